import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.utils.AppInfoParser;
import org.apache.kafka.tools.ConsumerPerformance;
import org.apache.kafka.tools.ProducerPerformance;

/** Runs Kafka's unmodified tools in one JVM. Each input line is a tab-separated command; the response is "ok" and its last line of output. */
public final class ToolRunner {
    public static void main(String[] unused) {
        PrintStream responses = System.out;
        try (var commands = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line; (line = commands.readLine()) != null; ) {
                var output = new ByteArrayOutputStream();
                System.setOut(new PrintStream(output, true));
                String[] words = line.split("\t");
                run(words[0], Arrays.copyOfRange(words, 1, words.length));
                responses.println("ok " + output.toString().lines().reduce("", (earlier, later) -> later));
            }
        } catch (Exception error) {
            System.err.println(error);
            System.exit(1);
        }
    }

    private static void run(String command, String[] args) throws Exception {
        switch (command) {
            case "version" -> System.out.println(AppInfoParser.getVersion());
            case "produce" -> ProducerPerformance.main(args);
            case "consume" -> ConsumerPerformance.main(args);
            case "storage" -> StorageTool.execute(args, System.out);
            default -> {
                try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[0]))) {
                    administer(admin, command, args);
                }
            }
        }
    }

    private static void administer(Admin admin, String command, String[] args) throws Exception {
        switch (command) {
            case "brokers" -> System.out.println(admin.describeCluster().nodes().get().size());
            case "create" -> admin.createTopics(List.of(new NewTopic(args[1], Integer.parseInt(args[2]), Short.parseShort(args[3]))))
                    .all().get();
            case "delete" -> admin.deleteTopics(List.of(args[1])).all().get();
            case "committed" -> System.out.println(admin.listConsumerGroupOffsets(args[1]).partitionsToOffsetAndMetadata().get()
                    .values().stream().mapToLong(OffsetAndMetadata::offset).sum());
            default -> throw new IllegalArgumentException(command);
        }
    }
}
