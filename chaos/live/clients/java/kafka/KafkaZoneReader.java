import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads records that start with their offsets. Arguments: bootstrap servers, rack, topic, number of records. */
public final class KafkaZoneReader {
    private KafkaZoneReader() {}

    public static void main(String[] args) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", args[0], "client.rack", args[1], "group.id", args[2], "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            for (int left = Integer.parseInt(args[3]); left > 0; ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (!record.value().startsWith(record.offset() + " ")) {
                        throw new AssertionError("unexpected record " + record);
                    }
                    left--;
                }
            }
        }
    }
}
