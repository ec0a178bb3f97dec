import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;

/** Receives and acknowledges three orders. The optional argument is the service URL. */
public class Consume {
    public static void main(String[] args) throws PulsarClientException {
        String url = args.length > 0 ? args[0] : "pulsar://localhost:6650";
        try (PulsarClient client = PulsarClient.builder().serviceUrl(url).build();
                Consumer<String> consumer = client.newConsumer(Schema.STRING)
                        .topic("orders")
                        .subscriptionName("billing")
                        // Consumers of a Shared subscription divide its messages.
                        .subscriptionType(SubscriptionType.Shared)
                        // The initial position only applies to a new subscription.
                        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
                        .subscribe()) {
            for (int count = 0; count < 3; count++) {
                Message<String> message = consumer.receive();
                System.out.println("received " + message.getValue() + " from " + message.getKey());
                // Acknowledge after processing: if the program crashes before this line, the message is redelivered.
                consumer.acknowledge(message);
            }
        }
    }
}
