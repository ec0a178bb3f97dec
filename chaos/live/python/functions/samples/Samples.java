import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.stream.Collectors;
import org.apache.pulsar.functions.api.Context;
import org.apache.pulsar.functions.api.Function;
import org.apache.pulsar.functions.api.Record;
import org.apache.pulsar.functions.api.WindowContext;
import org.apache.pulsar.functions.api.WindowFunction;

/** Functions that use only Pulsar's API. */
public final class Samples {
    public static final class Count implements Function<String, String> {
        @Override
        public String process(String word, Context context) throws Exception {
            if (word.startsWith("/")) {
                return Files.readString(Path.of(word));
            }
            if (word.equals("allocate")) {
                return "allocated " + new byte[1 << 30].length;
            }
            context.incrCounter(word, 1);
            byte[] bytes = word.getBytes(StandardCharsets.UTF_8);
            var unflipped = ByteBuffer.allocate(bytes.length).put(bytes);
            long count = context.putStateAsync("last", unflipped).thenApply(done -> context.getCounter(word)).get();
            context.recordMetric("length", word.length());
            context.getLogger().info("counted {}", word);
            ByteBuffer unit = context.getState("unit");
            return String.format("%s %s %d %s", context.getUserConfigValueOrDefault("label", "-"), context.getSecret("password"),
                    count, unit == null ? "-" : StandardCharsets.UTF_8.decode(unit));
        }
    }

    public static final class Joined {
        public String words;
    }

    public static final class Join implements WindowFunction<String, Joined> {
        @Override
        public Joined process(Collection<Record<String>> window, WindowContext context) {
            var joined = new Joined();
            joined.words = window.stream().map(Record::getValue).collect(Collectors.joining("+"));
            return joined;
        }
    }
}
