import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes records of 1,000 bytes without keys to leaders in its rack. Arguments: bootstrap servers, rack, topic, number of records. */
public final class KafkaZoneWriter {
    private KafkaZoneWriter() {}

    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "client.rack", args[1], "partitioner.rack.aware", true);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            var receipts = new ArrayList<Future<?>>();
            for (int left = Integer.parseInt(args[3]); left > 0; left--) {
                receipts.add(producer.send(new ProducerRecord<>(args[2], "x".repeat(1000))));
            }
            for (var receipt : receipts) {
                receipt.get();
            }
        }
    }
}
