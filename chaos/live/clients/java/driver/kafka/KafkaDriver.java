// The driver of Kafka's Java client. Its topics have one partition, which the broker syncs before each receipt.
// A URL that ends in /no-fsync leaves that to the broker, and /default-producer leaves the producer untuned.

import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class KafkaDriver extends Driver {
    /** Near the most that a broker takes: it syncs for each batch, so small ones would hold it back. */
    private static final int BATCH_BYTES = 1_000_000;

    private final Map<String, Admin> admins = new HashMap<>();
    private KafkaProducer<byte[], byte[]> producer;
    private KafkaConsumer<byte[], byte[]> consumer;
    private TopicPartition partition;
    private Iterator<ConsumerRecord<byte[], byte[]>> fetched = Collections.emptyIterator();
    private long nextOffset;

    public static void main(String[] arguments) {
        new KafkaDriver().serve();
    }

    @Override
    String version() {
        String jar = Admin.class.getProtectionDomain().getCodeSource().getLocation().getPath();
        return jar.replaceAll(".*kafka-clients-|\\.jar$", "");
    }

    @Override
    void create(String url, String topic) throws Exception {
        // With a sync for each, the requests that the broker's compiler needs would take minutes.
        var syncs = Map.of("flush.messages", topic.startsWith("peers-drill-") ? "100" : "1");
        Map<String, String> configs = url.contains("/no-fsync") ? Map.of() : syncs;
        admin(url).createTopics(List.of(new NewTopic(topic, 1, (short) 1).configs(configs))).all().get();
        // A reader learns its position only once the partition has a leader.
        openReader(url, topic);
        close();
    }

    @Override
    void drop(String url, String topic) throws Exception {
        admin(url).deleteTopics(List.of(topic)).all().get();
    }

    @Override
    void openWriter(String url, String topic, String batching) {
        var settings = settings(url);
        settings.putAll(switch (batching) {
            case "batched" -> Map.of("linger.ms", 10, "batch.size", BATCH_BYTES);
            case "single" -> Map.of("linger.ms", 0, "batch.size", 0);
            // What queues behind a slow sync goes as one batch: Kafka's way to share syncs.
            default -> Map.of("linger.ms", 0);
        });
        settings.put("acks", "all");
        // The other servers do not deduplicate here either.
        settings.put("enable.idempotence", false);
        if (url.contains("/default-producer") && batching.equals("batched")) {
            settings = settings(url);
        }
        producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        partition = new TopicPartition(topic, 0);
        producer.partitionsFor(topic);
    }

    @Override
    void openReader(String url, String topic) {
        var settings = settings(url);
        settings.putAll(Map.of("group.id", topic, "enable.auto.commit", false, "max.poll.records", ACK_EVERY));
        // Closing waits for the fetch that is under way.
        settings.put("fetch.max.wait.ms", 50);
        consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        partition = new TopicPartition(topic, 0);
        consumer.assign(List.of(partition));
        consumer.seekToBeginning(List.of(partition));
        nextOffset = consumer.position(partition);
    }

    @Override
    void send(byte[] message, Consumer<Throwable> done) {
        producer.send(new ProducerRecord<>(partition.topic(), 0, null, message), (stored, error) -> done.accept(error));
    }

    @Override
    void flush() {
        producer.flush();
    }

    @Override
    byte[] receive() {
        while (!fetched.hasNext()) {
            fetched = consumer.poll(Duration.ofSeconds(1)).iterator();
        }
        var record = fetched.next();
        nextOffset = record.offset() + 1;
        return record.value();
    }

    @Override
    void acknowledge() {
        consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(nextOffset)), null);
    }

    @Override
    void close() {
        if (producer != null) {
            producer.close();
            producer = null;
        }
        if (consumer != null) {
            consumer.close();
            consumer = null;
        }
    }

    private Admin admin(String url) {
        return admins.computeIfAbsent(url, key -> Admin.create(settings(key)));
    }

    /** Socket buffers are left to the system, as the other clients leave them. */
    private static Map<String, Object> settings(String url) {
        return new HashMap<>(Map.of("bootstrap.servers", URI.create(url).getAuthority(), "retry.backoff.ms", 5,
                "send.buffer.bytes", -1, "receive.buffer.bytes", -1, "enable.metrics.push", false));
    }
}
