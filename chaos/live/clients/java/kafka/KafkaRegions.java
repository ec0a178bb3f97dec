import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A client that runs until it is killed, for regions.py. The arguments are the bootstrap addresses, a topic, and what to run:
 * `producer`, which sends the numbers from 0 to partition 0, and consumers, which print their kind and each value. The kinds are
 * `assigned` and the group protocols.
 */
public final class KafkaRegions {
    public static void main(String[] arguments) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        for (String kind : List.of(arguments).subList(2, arguments.length)) {
            Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
            Runnable producer = () -> produce(settings, arguments[1]);
            new Thread(kind.equals("producer") ? producer : () -> consume(settings, arguments[1], kind)).start();
        }
    }

    /** Without a listener, a fenced KIP-848 consumer drops its partitions in another thread, and a concurrent `poll` can throw. */
    private static final class Listener implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
    }

    private static void fail(Throwable error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static void produce(Map<String, Object> settings, String topic) {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; ; number++) {
                producer.send(new ProducerRecord<>(topic, 0, null, "" + number), (stored, error) -> fail(error));
                Thread.sleep(10);
            }
        } catch (InterruptedException error) {
            fail(error);
        }
    }

    private static void consume(Map<String, Object> settings, String topic, String kind) {
        settings.putAll(Map.of("auto.offset.reset", "earliest", "auto.commit.interval.ms", "1000"));
        if (!kind.equals("assigned")) {
            settings.putAll(Map.of("group.id", topic + "-java-" + kind, "group.protocol", kind));
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (kind.equals("assigned")) {
                consumer.assign(List.of(new TopicPartition(topic, 0)));
            } else {
                consumer.subscribe(List.of(topic), new Listener());
            }
            while (true) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(kind + " " + record.value()));
            }
        }
    }
}
