import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.InvalidRegularExpression;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A group with the consumer protocol. It prints "ready", and continues when its input ends: after the coordinator's kill. */
public final class ConsumerProtocol {
    private static final String TOPIC = "java-orders";
    private static final String GROUP = "java-billing";
    private static final int PARTITIONS = 6;

    private final String bootstrap;
    private final List<KafkaConsumer<String, String>> members = new ArrayList<>();
    private final Set<String> received = new HashSet<>();

    private ConsumerProtocol(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
            var test = new ConsumerProtocol(arguments[0]);
            test.refusedPattern("(");
            test.refusedPattern(".*a.{20}");
            test.group(admin);
        }
    }

    private KafkaConsumer<String, String> consumer() {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", bootstrap, "group.id", GROUP, "group.protocol", "consumer", "auto.offset.reset", "earliest");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private void refusedPattern(String pattern) throws Exception {
        try (var consumer = consumer()) {
            consumer.subscribe(new SubscriptionPattern(pattern));
            KafkaClients.await(pattern + " is refused", () -> {
                try {
                    consumer.poll(Duration.ofMillis(50));
                    return false;
                } catch (InvalidRegularExpression expected) {
                    return true;
                }
            });
        }
    }

    private void group(Admin admin) throws Exception {
        KafkaClients.expectError(GroupIdNotFoundException.class, admin.describeConsumerGroups(List.of(GROUP)).all());
        members.addAll(List.of(consumer(), consumer()));
        members.get(0).subscribe(List.of(TOPIC));
        members.get(1).subscribe(new SubscriptionPattern("java-ord\\w+"));
        exchange();
        var before = members.get(0).assignment();
        System.out.println("ready");
        System.in.readAllBytes();

        exchange();
        KafkaClients.expect(before, members.get(0).assignment(), "the assignment after the kill");
        var group = admin.describeConsumerGroups(List.of(GROUP)).all().get().get(GROUP);
        KafkaClients.expect(GroupType.CONSUMER, group.type(), "type");
        KafkaClients.expect(true, group.members().stream().anyMatch(one -> one.assignment().topicPartitions().equals(before)), group.toString());
        members.remove(0).close();
        exchange();
        members.remove(0).close();
        var offsets = admin.listConsumerGroupOffsets(GROUP).partitionsToOffsetAndMetadata().get().values();
        KafkaClients.expect(3L * PARTITIONS, offsets.stream().mapToLong(one -> one.offset()).sum(), "committed");
        admin.deleteConsumerGroups(List.of(GROUP)).all().get();
    }

    /** The members get equal shares, and then receive and commit one new record of each partition. */
    private void exchange() throws Exception {
        int goal = received.size() + PARTITIONS;
        KafkaClients.await("equal shares", () -> {
            poll();
            return members.stream().allMatch(one -> one.assignment().size() == PARTITIONS / members.size());
        });
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap), new StringSerializer(), new StringSerializer())) {
            IntStream.range(0, PARTITIONS).forEach(index -> producer.send(new ProducerRecord<>(TOPIC, index, null, goal + "/" + index)));
        }
        KafkaClients.await("every partition delivers", () -> poll() == goal);
        members.forEach(KafkaConsumer::commitSync);
    }

    private int poll() {
        for (var member : members) {
            member.poll(Duration.ofMillis(20)).forEach(record -> KafkaClients.expect(true, received.add(record.value()), "new: " + record));
        }
        return received.size();
    }
}
