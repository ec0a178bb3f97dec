import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactions of Kafka's Java client. The arguments are the bootstrap address, and `rules` or `copy`. */
public final class KafkaTransactions {
    private static final TopicPartition RULES = new TopicPartition("rules", 0);
    private static final Duration POLL = Duration.ofMillis(100);

    private final String bootstrap;

    private KafkaTransactions(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) throws Exception {
        var clients = new KafkaTransactions(arguments[0]);
        if (arguments[1].equals("copy")) {
            clients.copy();
        }
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            clients.checkRules(admin);
        }
    }

    private KafkaProducer<String, String> producer(String id) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", id);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private KafkaConsumer<String, String> consumer() {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", bootstrap, "group.id", "java", "group.instance.id", "only",
                "isolation.level", "read_committed", "enable.auto.commit", false, "auto.offset.reset", "earliest");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    /** Copies the topic `input` to `java` until it is killed, and aborts every fifth transaction. */
    private void copy() {
        try (var producer = producer("java"); var consumer = consumer()) {
            consumer.subscribe(List.of("input"));
            int attempts = 0;
            while (true) {
                var records = consumer.poll(POLL);
                while (!records.isEmpty()) {
                    producer.beginTransaction();
                    records.forEach(one -> producer.send(new ProducerRecord<>("java", one.partition(), null, one.value())));
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    if (++attempts % 5 != 0) {
                        producer.commitTransaction();
                        break;
                    }
                    producer.abortTransaction();
                }
            }
        }
    }

    private void checkRules(Admin admin) throws Exception {
        admin.createTopics(List.of(new NewTopic(RULES.topic(), 1, (short) 1))).all().get();
        try (var producer = producer("rules")) {
            begin(producer, "committed");
            var open = describe(admin);
            expect(TransactionState.ONGOING, open.state());
            expect(Set.of(RULES), open.topicPartitions());
            expect(List.of("rules"), ongoing(admin));
            var writer = admin.describeProducers(List.of(RULES)).partitionResult(RULES).get().activeProducers().get(0);
            expect(open.producerId(), writer.producerId());
            expect(0L, writer.currentTransactionStartOffset().orElseThrow());
            producer.commitTransaction();
            expect(TransactionState.COMPLETE_COMMIT, describe(admin).state());
            expect(open.producerEpoch() + 1, describe(admin).producerEpoch());
            expect(List.of(), ongoing(admin));
            begin(producer, "aborted");
            producer.abortTransaction();
            begin(producer, "fenced");
            admin.fenceProducers(List.of("rules")).all().get();
            try {
                producer.commitTransaction();
                throw new AssertionError("a fenced producer has committed");
            } catch (ProducerFencedException expected) {
                expect(TransactionState.EMPTY, describe(admin).state());
            }
        }
        try (var consumer = consumer()) {
            consumer.assign(List.of(RULES));
            expect(Map.of(RULES, 3L), consumer.endOffsets(List.of(RULES)));
            List<String> values = new ArrayList<>();
            while (consumer.position(RULES) < 3) {
                consumer.poll(POLL).forEach(one -> values.add(one.value()));
            }
            expect(List.of("committed"), values);
        }
    }

    private static void begin(KafkaProducer<String, String> producer, String value) throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(RULES.topic(), value)).get();
    }

    private static TransactionDescription describe(Admin admin) throws Exception {
        return admin.describeTransactions(List.of("rules")).description("rules").get();
    }

    private static List<String> ongoing(Admin admin) throws Exception {
        var options = new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING));
        return admin.listTransactions(options).all().get().stream().map(TransactionListing::transactionalId).toList();
    }

    private static void expect(Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) {
            throw new AssertionError("expected " + expected + ", got " + actual);
        }
    }
}
