import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Counts the records of each key, through a repartition topic and a state store. The arguments are the bootstrap address, and
 * further settings as KEY=VALUE.
 */
public final class Counting {
    private Counting() {}

    public static void main(String[] arguments) {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
                .groupBy((key, value) -> key)
                .count()
                .toStream()
                .mapValues(count -> Long.toString(count - 1))
                .to("counts", Produced.streamPartitioner((topic, key, value, all) -> Optional.of(Set.of(Integer.valueOf(key)))));

        var settings = new Properties();
        settings.put("application.id", "counting");
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("num.stream.threads", 2);
        settings.put("session.timeout.ms", 10_000);
        settings.put("repartition.purge.interval.ms", 1_000);
        // Without a cache, every count is written.
        settings.put("statestore.cache.max.bytes", 0);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        for (int index = 1; index < arguments.length; index++) {
            var setting = arguments[index].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
        new KafkaStreams(builder.build(), settings).start();
    }
}
