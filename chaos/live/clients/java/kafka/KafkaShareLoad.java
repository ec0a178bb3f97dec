import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer and two share consumers. Echoes each line of its input once all partitions and members have made progress. At the end
 * of the input, checks that every record was accepted. Fails if a record comes again after its acceptance was confirmed.
 */
public final class KafkaShareLoad {
    private static final int PARTITIONS = 6;
    private static final Set<Integer> accepted = ConcurrentHashMap.newKeySet();
    /** When each acceptance was confirmed. */
    private static final Map<Integer, Long> confirmed = new ConcurrentHashMap<>();
    private static final Set<Thread> served = ConcurrentHashMap.newKeySet();
    private static volatile int sent;
    private static volatile boolean isProducing = true;

    private KafkaShareLoad() {}

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            KafkaShareGroups.configure(admin, "share.auto.offset.reset", "earliest").get();
            KafkaShareGroups.configure(admin, "share.heartbeat.interval.ms", "500").get();
        }
        var producer = new Thread(() -> produce(arguments[0]));
        var members = List.of(new Thread(() -> consume(arguments[0])), new Thread(() -> consume(arguments[0])));
        producer.start();
        members.forEach(Thread::start);
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String line = input.nextLine();
            int target = sent + 200;
            served.clear();
            KafkaShareGroups.await("both members work " + line, () -> areAccepted(target) && served.size() == members.size());
            System.out.println(line);
        }
        isProducing = false;
        producer.join();
        KafkaShareGroups.await("every record is accepted", () -> areAccepted(sent));
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            for (int index = 0; index < PARTITIONS; index++) {
                var partition = new TopicPartition(KafkaShareGroups.TOPIC, index);
                KafkaShareGroups.await(partition + " has no backlog", () -> KafkaShareGroups.startOffset(admin, partition) == sent / PARTITIONS);
            }
        }
        System.out.println(confirmed.size() + " " + sent);
        System.exit(0);
    }

    private static boolean areAccepted(int count) {
        return IntStream.range(0, count).allMatch(accepted::contains);
    }

    private static void produce(String bootstrap) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 100);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (; isProducing || sent % PARTITIONS != 0; sent++) {
                producer.send(new ProducerRecord<>(KafkaShareGroups.TOPIC, sent % PARTITIONS, null, Integer.toString(sent)));
                LockSupport.parkNanos(3_000_000);
            }
        }
    }

    /** Releasing some records keeps batches partly acknowledged when a node is killed. */
    private static boolean accepts(ConsumerRecord<String, String> record) {
        return record.offset() % 3 != 0 || record.deliveryCount().orElseThrow() > 1;
    }

    private static void consume(String bootstrap) {
        var consumer = KafkaShareGroups.consumer(bootstrap);
        while (true) {
            long polledAt = System.nanoTime();
            var records = consumer.poll(Duration.ofMillis(200));
            for (var record : records) {
                if (confirmed.getOrDefault(Integer.valueOf(record.value()), Long.MAX_VALUE) < polledAt) {
                    throw new AssertionError("delivered after its acceptance was confirmed: " + record);
                }
                consumer.acknowledge(record, accepts(record) ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                if (accepts(record)) {
                    accepted.add(Integer.valueOf(record.value()));
                }
            }
            consumer.commitSync(Duration.ofSeconds(5)).forEach((partition, error) -> {
                for (var record : records.records(partition.topicPartition())) {
                    if (error.isEmpty() && accepts(record)) {
                        confirmed.put(Integer.valueOf(record.value()), System.nanoTime());
                        served.add(Thread.currentThread());
                    }
                }
            });
        }
    }
}
