import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.ParameterTool;

/**
 * Reads the topic `items`, and writes each item's running count to `item-counts`, exactly once.
 * Options: `--bootstrap HOST:PORT`, and Flink's settings as `--NAME VALUE`.
 */
public final class CountItems {
    public static void main(String[] arguments) throws Exception {
        var options = ParameterTool.fromArgs(arguments);
        String bootstrap = options.get("bootstrap", "localhost:9092");

        var source = KafkaSource.<String>builder()
            .setBootstrapServers(bootstrap)
            .setTopics("items")
            .setGroupId("count-items")
            .setProperty("isolation.level", "read_committed")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(bootstrap)
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic("item-counts").setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("count-items")
            .build();

        var settings = options.getConfiguration();
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        var environment = StreamExecutionEnvironment.getExecutionEnvironment(settings);
        // Each checkpoint commits the sink's transactions.
        environment.enableCheckpointing(1000);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "items").uid("source")
            .map(item -> Tuple2.of(item, 1L)).returns(Types.TUPLE(Types.STRING, Types.LONG))
            .keyBy(count -> count.f0, Types.STRING)
            .sum(1).uid("counts")
            .map(count -> count.f0 + " " + count.f1)
            .sinkTo(sink).uid("sink");
        environment.execute("count-items");
    }
}
