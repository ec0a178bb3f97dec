import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.pulsar.client.api.v5.Checkpoint;
import org.apache.pulsar.client.api.v5.CheckpointConsumer;
import org.apache.pulsar.client.api.v5.Message;
import org.apache.pulsar.client.api.v5.Producer;
import org.apache.pulsar.client.api.v5.PulsarClient;
import org.apache.pulsar.client.api.v5.QueueConsumer;
import org.apache.pulsar.client.api.v5.config.BackoffPolicy;
import org.apache.pulsar.client.api.v5.config.DeadLetterPolicy;
import org.apache.pulsar.client.api.v5.schema.Schema;

/** Drives Pulsar 5's new client API: reads `COMMAND NAME` lines, and answers each with `result ok` or `result ERROR`. */
public class V5Client {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int KEYS = 24;

    private record Handles(Producer<String> producer, QueueConsumer<String> queue, CheckpointConsumer<String> reader) {}

    private final PulsarClient client;
    private final Map<String, Handles> topics = new HashMap<>();
    private int sent;

    private V5Client(String url) throws Exception {
        client = PulsarClient.builder().serviceUrl(url).build();
    }

    public static void main(String[] arguments) throws Exception {
        var driver = new V5Client(arguments[0]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            try {
                driver.run(words[0], words[1]);
                System.out.println("result ok");
            } catch (Exception error) {
                System.out.println("result " + error.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private void run(String command, String name) throws Exception {
        switch (command) {
            case "open" -> topics.put(name, new Handles(producer(name), queue(name), reader(name, Checkpoint.earliest())));
            case "exchange" -> exchange(topics.get(name));
            case "resume" -> resume(name);
            case "dead-letter" -> deadLetter(name);
            case "stream" -> client.newStreamConsumer(Schema.string()).topic(name).subscriptionName("stream").subscribe();
            case "group" -> client.newCheckpointConsumer(Schema.string()).topic(name).consumerGroup("group").create();
            case "namespace" -> client.newQueueConsumer(Schema.string()).namespace(name).subscriptionName("all").subscribe();
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
    }

    private Producer<String> producer(String topic) throws Exception {
        return client.newProducer(Schema.string()).topic(topic).sendTimeout(TIMEOUT).create();
    }

    private QueueConsumer<String> queue(String topic) throws Exception {
        return client.newQueueConsumer(Schema.string()).topic(topic).subscriptionName("queue").subscribe();
    }

    private CheckpointConsumer<String> reader(String topic, Checkpoint start) throws Exception {
        return client.newCheckpointConsumer(Schema.string()).topic(topic).startPosition(start).create();
    }

    private static Message<String> require(Message<String> message) {
        return Objects.requireNonNull(message, "no message within " + TIMEOUT);
    }

    /** Publishes a new value under each key. Both consumers must receive all of them; redeliveries are allowed. */
    private Set<String> exchange(Handles handles) throws Exception {
        Set<String> values = new HashSet<>();
        for (int key = 0; key < KEYS; key++) {
            String value = Integer.toString(sent++);
            handles.producer().newMessage().key("key-" + key).value(value).send();
            values.add(value);
        }
        for (Set<String> missing = new HashSet<>(values); !missing.isEmpty(); ) {
            var message = require(handles.queue().receive(TIMEOUT));
            missing.remove(message.value());
            handles.queue().acknowledge(message.id());
        }
        for (Set<String> missing = new HashSet<>(values); !missing.isEmpty(); ) {
            missing.remove(require(handles.reader().receive(TIMEOUT)).value());
        }
        return values;
    }

    /** A consumer that starts at a serialized checkpoint receives exactly the messages published after it. */
    private void resume(String topic) throws Exception {
        Handles handles = topics.get(topic);
        byte[] checkpoint = handles.reader().checkpoint().toByteArray();
        Set<String> missing = exchange(handles);
        try (var resumed = reader(topic, Checkpoint.fromByteArray(checkpoint))) {
            while (!missing.isEmpty()) {
                String value = require(resumed.receive(TIMEOUT)).value();
                if (!missing.remove(value)) {
                    throw new IllegalStateException("unexpected message " + value + " after the checkpoint");
                }
            }
        }
    }

    /** A message that is negatively acknowledged too often arrives on the dead letter topic. */
    private void deadLetter(String topic) throws Exception {
        var policy = DeadLetterPolicy.builder().maxRedeliverCount(1).deadLetterTopic(topic + "-dead").build();
        var backoff = BackoffPolicy.exponential(Duration.ofMillis(10), Duration.ofMillis(100));
        try (var dead = client.newQueueConsumer(Schema.bytes()).topic(topic + "-dead").subscriptionName("queue").subscribe();
             var failing = client.newQueueConsumer(Schema.string()).topic(topic).subscriptionName("queue")
                 .deadLetterPolicy(policy).negativeAckRedeliveryBackoff(backoff).subscribe();
             var producer = producer(topic)) {
            producer.newMessage().value("poison").send();
            for (int delivery = 0; delivery < 2; delivery++) {
                failing.negativeAcknowledge(require(failing.receive(TIMEOUT)).id());
            }
            var message = Objects.requireNonNull(dead.receive(TIMEOUT), "no dead letter");
            if (!new String(message.value()).equals("poison")) {
                throw new IllegalStateException("unexpected dead letter " + message.id());
            }
        }
    }
}
