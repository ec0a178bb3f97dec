import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's Java clients with default settings. The argument is the bootstrap address. Also passes against Apache Kafka. */
public final class KafkaClients {
    private static final String TOPIC = "orders";
    private static final String GROUP = "billing";
    private static final int PARTITIONS = 3;
    private static final int ROUND = 300;
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final TopicPartition FIRST = new TopicPartition(TOPIC, 0);

    private final String bootstrap;
    private final Admin admin;
    /** Records per partition so far. A record's key and value are derived from its offset. */
    private int produced;

    private KafkaClients(String bootstrap, Admin admin) {
        this.bootstrap = bootstrap;
        this.admin = admin;
    }

    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            var clients = new KafkaClients(arguments[0], admin);
            clients.createTopic();
            clients.produce(Map.of());
            clients.consumeFrom(0);
            // Java frames Snappy and LZ4 differently from librdkafka.
            for (String codec : List.of("gzip", "snappy", "lz4", "zstd")) {
                clients.produce(Map.of("compression.type", codec));
            }
            clients.consumeFrom(ROUND);
            clients.deleteGroup();
            clients.growAndDeleteTopic();
            TopicIds.check(admin);
        }
    }

    private void createTopic() throws Exception {
        expect(1, admin.describeCluster().nodes().get().size(), "nodes");
        var topic = new NewTopic(TOPIC, PARTITIONS, (short) 1).configs(Map.of("retention.ms", "3600000"));
        admin.createTopics(List.of(topic)).all().get();
        expectError(TopicExistsException.class, admin.createTopics(List.of(topic)).all());
        await("the topic is listed", () -> admin.listTopics().names().get().contains(TOPIC));
        expect(PARTITIONS, partitions(), "partitions");
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        var config = admin.describeConfigs(List.of(resource)).all().get().get(resource);
        expect("3600000", config.get("retention.ms").value(), "retention.ms");
    }

    private void produce(Map<String, Object> overrides) throws Exception {
        var settings = new HashMap<>(overrides);
        settings.put("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            List<Future<RecordMetadata>> results = new ArrayList<>();
            for (int index = 0; index < ROUND * PARTITIONS; index++) {
                int offset = produced + index / PARTITIONS;
                var record = new ProducerRecord<>(TOPIC, index % PARTITIONS, "key-" + offset, value(offset));
                record.headers().add("origin", "java".getBytes(StandardCharsets.UTF_8));
                results.add(producer.send(record));
            }
            for (int index = 0; index < results.size(); index++) {
                expect((long) produced + index / PARTITIONS, results.get(index).get().offset(), "produced offset");
            }
        }
        produced += ROUND;
        var latest = admin.listOffsets(Map.of(FIRST, OffsetSpec.latest())).partitionResult(FIRST).get();
        expect((long) produced, latest.offset(), "end offset");
    }

    /** A new member starts at the group's committed offsets, reads to the end, and commits when it closes. */
    private void consumeFrom(long start) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", GROUP, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(TOPIC));
            long[] counts = new long[PARTITIONS];
            await("all records arrive", () -> {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    long offset = start + counts[record.partition()]++;
                    expect(offset, record.offset(), "consumed offset");
                    expect("key-" + offset, record.key(), "key");
                    expect(value(offset), record.value(), "value");
                    expect("java", new String(record.headers().lastHeader("origin").value(), StandardCharsets.UTF_8), "header");
                }
                return Arrays.stream(counts).allMatch(count -> start + count == produced);
            });
            var group = admin.describeConsumerGroups(List.of(GROUP)).all().get().get(GROUP);
            expect(GroupState.STABLE, group.groupState(), "group state");
            var assignments = group.members().stream().map(member -> member.assignment().topicPartitions()).toList();
            expect(List.of(consumer.assignment()), assignments, "assignments");
            expectError(GroupNotEmptyException.class, admin.deleteConsumerGroups(List.of(GROUP)).all());
        }
        expect((long) produced, committed().get(FIRST).offset(), "committed offset");
    }

    private void deleteGroup() throws Exception {
        expect(List.of(GROUP), groups(), "groups");
        admin.deleteConsumerGroupOffsets(GROUP, Set.of(FIRST)).all().get();
        expect(Set.of(new TopicPartition(TOPIC, 1), new TopicPartition(TOPIC, 2)), committed().keySet(), "remaining offsets");
        admin.deleteConsumerGroups(List.of(GROUP)).all().get();
        expect(List.of(), groups(), "groups");
    }

    private void growAndDeleteTopic() throws Exception {
        admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(PARTITIONS + 1))).all().get();
        await("the partition is added", () -> partitions() == PARTITIONS + 1);
        admin.deleteTopics(List.of(TOPIC)).all().get();
        await("the topic is gone", () -> !admin.listTopics().names().get().contains(TOPIC));
    }

    private int partitions() throws Exception {
        return admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().size();
    }

    private List<String> groups() throws Exception {
        return admin.listGroups().all().get().stream().map(GroupListing::groupId).toList();
    }

    private Map<TopicPartition, OffsetAndMetadata> committed() throws Exception {
        return admin.listConsumerGroupOffsets(GROUP).partitionsToOffsetAndMetadata().get();
    }

    private static String value(long offset) {
        return offset % 10 == 9 ? null : ("value " + offset).repeat(10);
    }

    static void expect(Object expected, Object actual, String what) {
        if (!Objects.equals(expected, actual)) {
            throw new AssertionError(what + ": expected " + expected + ", got " + actual);
        }
    }

    static void expectError(Class<?> type, Future<?> future) throws InterruptedException {
        try {
            future.get();
        } catch (ExecutionException error) {
            expect(type, error.getCause().getClass(), error.getMessage());
            return;
        }
        throw new AssertionError("expected " + type.getSimpleName());
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        Instant deadline = Instant.now().plus(TIMEOUT);
        while (!condition.call()) {
            if (Instant.now().isAfter(deadline)) {
                throw new AssertionError("not within " + TIMEOUT + ": " + what);
            }
            Thread.sleep(10);
        }
    }
}
