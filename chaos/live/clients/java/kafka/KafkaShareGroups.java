import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ShareGroupDescription;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Share consumers and their administration, on one partition. The argument is the bootstrap address. */
public final class KafkaShareGroups {
    static final String TOPIC = "jobs";
    /** Needs escaping in a URL. */
    static final String GROUP = "work/ers +%41?\u00e9";

    private static final TopicPartition FIRST = new TopicPartition(TOPIC, 0);
    private static final ConfigResource CONFIG = new ConfigResource(ConfigResource.Type.GROUP, GROUP);
    private static final String LOCK = "share.record.lock.duration.ms";

    private final String bootstrap;
    private final Admin admin;
    private int produced;

    private KafkaShareGroups(String bootstrap, Admin admin) {
        this.bootstrap = bootstrap;
        this.admin = admin;
    }

    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
            var checks = new KafkaShareGroups(arguments[0], admin);
            checks.configs();
            checks.acknowledgements();
            checks.locks();
            checks.offsets();
        }
    }

    private void configs() throws Exception {
        expectError(InvalidConfigurationException.class, configure(admin, LOCK, "0"));
        expectError(InvalidConfigurationException.class, configure(admin, "share.auto.offset.reset", "by_duration:1H"));
        configure(admin, "share.auto.offset.reset", "by_duration:P1DT2H").get();
        configure(admin, "share.delivery.count.limit", "3").get();
        var config = admin.describeConfigs(List.of(CONFIG)).all().get().get(CONFIG);
        expect(ConfigEntry.ConfigSource.DYNAMIC_GROUP_CONFIG, config.get("share.delivery.count.limit").source());
        expect("30000", config.get(LOCK).value());
    }

    private void acknowledgements() throws Exception {
        produceBatch(4);
        try (var consumer = consumer(bootstrap)) {
            var records = take(consumer, 1, 0, 1, 2, 3);
            commit(consumer, records, AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE, AcknowledgeType.REJECT, AcknowledgeType.RELEASE);
            expect(1L, startOffset());
            commit(consumer, take(consumer, 2, 1, 3), AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE);
            commit(consumer, take(consumer, 3, 3), AcknowledgeType.RENEW);
            commit(consumer, take(consumer, 3, 3), AcknowledgeType.RELEASE);
            expect(4L, startOffset());

            expect(Set.of(FIRST), describe().members().iterator().next().assignment().topicPartitions());
            var listed = admin.listGroups(ListGroupsOptions.forShareGroups()).all().get();
            expect(true, listed.stream().map(GroupListing::groupId).anyMatch(GROUP::equals));
            expectError(GroupNotEmptyException.class, admin.deleteShareGroups(List.of(GROUP)).all());
            expectError(GroupNotEmptyException.class, admin.alterShareGroupOffsets(GROUP, Map.of(FIRST, 0L)).all());
        }
    }

    /** A time-out and a closed consumer each count as a delivery, and the limit ends them. */
    private void locks() throws Exception {
        configure(admin, LOCK, "1000").get();
        produceBatch(1);
        try (var slow = consumer(bootstrap)) {
            var record = take(slow, 1, 4).get(0);
            configure(admin, LOCK, null).get();
            for (int count : List.of(2, 3)) {
                try (var other = consumer(bootstrap)) {
                    take(other, count, 4);
                    expect(30_000, other.acquisitionLockTimeoutMs().orElseThrow());
                }
            }
            slow.acknowledge(record);
            expect(InvalidRecordStateException.class, slow.commitSync().values().iterator().next().orElseThrow().getClass());
            produceBatch(1);
            commit(slow, take(slow, 1, 5), AcknowledgeType.ACCEPT);
            expect(6L, startOffset());
        }
    }

    private void offsets() throws Exception {
        await("the group is empty", () -> describe().groupState() == GroupState.EMPTY);
        admin.deleteShareGroupOffsets(GROUP, Set.of(TOPIC)).all().get();
        expect(null, startOffset());
        for (long offset : List.of(99L, 0L, 6L, 2L)) {
            admin.alterShareGroupOffsets(GROUP, Map.of(FIRST, offset)).all().get();
            expect(Math.min(offset, 6), startOffset());
        }
        try (var consumer = consumer(bootstrap)) {
            expect(2L, poll(consumer).get(0).offset());
        }
        await("the group is empty again", () -> describe().groupState() == GroupState.EMPTY);
        admin.deleteShareGroups(List.of(GROUP)).all().get();
        expectError(GroupIdNotFoundException.class, admin.describeShareGroups(List.of(GROUP)).all());
    }

    private ShareGroupDescription describe() throws Exception {
        return admin.describeShareGroups(List.of(GROUP)).all().get().get(GROUP);
    }

    private Long startOffset() throws Exception {
        return startOffset(admin, FIRST);
    }

    static Long startOffset(Admin admin, TopicPartition partition) throws Exception {
        var info = admin.listShareGroupOffsets(Map.of(GROUP, new ListShareGroupOffsetsSpec())).all().get().get(GROUP).get(partition);
        return info == null ? null : info.startOffset();
    }

    /** A record's value is its offset. */
    private void produceBatch(int count) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 60_000, "compression.type", "gzip");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int index = 0; index < count; index++) {
                producer.send(new ProducerRecord<>(TOPIC, Integer.toString(produced++)));
            }
        }
    }

    /** A null value restores the default. */
    static Future<Void> configure(Admin admin, String name, String value) {
        var change = new AlterConfigOp(new ConfigEntry(name, value), value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        return admin.incrementalAlterConfigs(Map.of(CONFIG, List.of(change))).all();
    }

    static KafkaShareConsumer<String, String> consumer(String bootstrap) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", bootstrap, "group.id", GROUP, "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 100);
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(TOPIC));
        return consumer;
    }

    private static List<ConsumerRecord<String, String>> poll(KafkaShareConsumer<String, String> consumer) throws Exception {
        var records = new ArrayList<ConsumerRecord<String, String>>();
        await("records arrive", () -> {
            consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
            return !records.isEmpty();
        });
        return records;
    }

    private static List<ConsumerRecord<String, String>> take(KafkaShareConsumer<String, String> consumer, int deliveryCount, Integer... offsets)
            throws Exception {
        var records = poll(consumer);
        expect(List.of(offsets), records.stream().map(record -> (int) record.offset()).toList());
        for (var record : records) {
            expect(Long.toString(record.offset()), record.value());
            expect((short) deliveryCount, record.deliveryCount().orElseThrow());
        }
        return records;
    }

    private static void commit(KafkaShareConsumer<String, String> consumer, List<ConsumerRecord<String, String>> records, AcknowledgeType... types) {
        for (int index = 0; index < types.length; index++) {
            consumer.acknowledge(records.get(index), types[index]);
        }
        expect(null, consumer.commitSync().values().iterator().next().orElse(null));
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        var deadline = Instant.now().plusSeconds(90);
        while (!condition.call()) {
            if (Instant.now().isAfter(deadline)) {
                throw new AssertionError("timed out until " + what);
            }
            Thread.sleep(20);
        }
    }

    private static void expect(Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) {
            throw new AssertionError("expected " + expected + ", got " + actual);
        }
    }

    private static void expectError(Class<?> expected, Future<?> future) throws InterruptedException {
        try {
            future.get();
            throw new AssertionError("expected " + expected);
        } catch (ExecutionException error) {
            expect(expected, error.getCause().getClass());
        }
    }
}
