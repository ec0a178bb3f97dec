import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;

/** The Java client of python/geo/connected.py, which describes its input and output. */
public final class Numbers {
    private Numbers() {
    }

    public static void main(String[] arguments) throws Exception {
        var client = PulsarClient.builder().serviceUrl(arguments[0]).build();
        client.newConsumer().topic(arguments[1]).subscriptionName("app").subscriptionType(SubscriptionType.Shared)
            .messageListener((consumer, message) -> {
                System.out.println("received " + new String(message.getData()));
                // An acknowledgement may fail during a reconnect; the message is then redelivered.
                consumer.acknowledgeAsync(message);
            }).subscribe();
        var producer = client.newProducer().topic(arguments[1]).sendTimeout(0, TimeUnit.SECONDS).blockIfQueueFull(true).create();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(number -> producer.sendAsync(number.getBytes())
            .whenComplete((id, error) -> System.out.println(error == null ? "receipt " + number : "error " + error)));
        System.exit(0);
    }
}
