import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;

/** Publishes three orders. The optional argument is the service URL. */
public class Produce {
    public static void main(String[] args) throws PulsarClientException {
        String url = args.length > 0 ? args[0] : "pulsar://localhost:6650";
        try (PulsarClient client = PulsarClient.builder().serviceUrl(url).build();
                Producer<String> producer = client.newProducer(Schema.STRING).topic("orders").create()) {
            for (int number = 1; number <= 3; number++) {
                // send() returns when the message is on disk. For throughput, use sendAsync().
                MessageId id = producer.newMessage().key("customer-" + number).value("order " + number).send();
                System.out.println("sent order " + number + " as " + id);
            }
        }
    }
}
