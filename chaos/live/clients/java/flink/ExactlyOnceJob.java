import java.util.concurrent.locks.LockSupport;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.pulsar.sink.PulsarSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Writes the numbers below COUNT with Flink's Pulsar sink, exactly once, for python/transactions/flink.py.
 * Arguments: URL TOPIC COUNT CHECKPOINT_DIRECTORY [CHECKPOINT_TO_RESTORE].
 */
public final class ExactlyOnceJob {
    private static final long PAUSE_NANOS = 2_000_000;

    private ExactlyOnceJob() {
    }

    /** Slows the source down, and fails the first attempt of the job at one number. */
    private static final class Format extends RichMapFunction<Long, String> {
        private static final long serialVersionUID = 1;
        private final long failAt;

        Format(long failAt) {
            this.failAt = failAt;
        }

        @Override
        public String map(Long number) {
            if (number == failAt && getRuntimeContext().getAttemptNumber() == 0) {
                throw new IllegalStateException("injected task failure");
            }
            LockSupport.parkNanos(PAUSE_NANOS);
            return number.toString();
        }
    }

    public static void main(String[] arguments) throws Exception {
        long count = Long.parseLong(arguments[2]);
        boolean restores = arguments.length > 4;
        var config = new Configuration();
        for (String key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            config.setString(key, "127.0.0.1");
        }
        config.setString("rest.bind-port", "0");
        config.setString("execution.checkpointing.interval", "500 ms");
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        config.setString("state.checkpoints.dir", "file://" + arguments[3]);
        config.setString("restart-strategy.type", "fixed-delay");
        config.setString("restart-strategy.fixed-delay.attempts", "20");
        if (restores) {
            config.setString("execution.savepoint.path", "file://" + arguments[4]);
        }
        var sink = PulsarSink.<String>builder().setServiceUrl(arguments[0]).setTopics(arguments[1])
            .setSerializationSchema(new SimpleStringSchema()).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).build();
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        environment.fromSequence(0, count - 1).uid("numbers").map(new Format(restores ? -1 : 1000)).uid("format")
            .sinkTo(sink).uid("sink");
        environment.execute();
        System.exit(0);
    }
}
