import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/** The Java client of python/delivery/gap_trials.py, which describes the commands on standard input. */
public class Gaps {
    private static final int LAST = 200;

    private final Consumer<byte[]> consumer;
    private final Producer<byte[]> producer;
    private final boolean cumulative;
    private MessageId first;

    private Gaps(PulsarClient client, String topic) throws Exception {
        cumulative = topic.endsWith("cumulative");
        var builder = client.newConsumer().topic(topic).subscriptionName("s").replicateSubscriptionState(true);
        if (topic.contains("seek")) {
            // The client keeps grouped batch acknowledgements over a seek, and would apply them to the redelivered messages.
            builder.acknowledgmentGroupTime(0, TimeUnit.SECONDS);
        }
        consumer = builder.subscribe();
        producer = client.newProducer().topic(topic).batchingMaxMessages(10).create();
        for (int number = 0; number < LAST; number++) {
            producer.sendAsync(String.valueOf(number).getBytes());
        }
        producer.flush();
    }

    /** Receives and acknowledges messages until the one with this number, and returns their numbers. */
    private List<String> receiveThrough(int number) throws Exception {
        List<String> received = new ArrayList<>();
        while (received.isEmpty() || !received.get(received.size() - 1).equals(String.valueOf(number))) {
            var message = Objects.requireNonNull(consumer.receive(1, TimeUnit.MINUTES), () -> "nothing after " + received);
            first = first == null ? message.getMessageId() : first;
            // An acknowledgement may fail during a reconnect; the message is then redelivered.
            if (cumulative) {
                consumer.acknowledgeCumulativeAsync(message);
            } else {
                consumer.acknowledgeAsync(message);
            }
            received.add(new String(message.getData()));
        }
        return received;
    }

    private List<String> run(String command) throws Exception {
        switch (command) {
            case "start":
                return receiveThrough(4);
            case "seek":
                consumer.seek(first);
                return List.of();
            case "drain":
                return receiveThrough(LAST - 1);
            default:
                producer.send(String.valueOf(LAST).getBytes());
                var received = receiveThrough(LAST);
                producer.close();
                consumer.close();
                return received;
        }
    }

    public static void main(String[] arguments) throws Exception {
        var trials = new HashMap<String, Gaps>();
        var input = new BufferedReader(new InputStreamReader(System.in));
        try (var client = PulsarClient.builder().serviceUrl(arguments[0]).build()) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                if (words[0].equals("start")) {
                    trials.put(words[1], new Gaps(client, words[1]));
                }
                System.out.println("received " + String.join(" ", trials.get(words[1]).run(words[0])));
            }
        }
    }
}
