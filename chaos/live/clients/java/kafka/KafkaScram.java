import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.errors.SaslAuthenticationException;

/** Creates a topic named after each SCRAM mechanism. Arguments: the bootstrap server, the user name and the password. */
public final class KafkaScram {
    private KafkaScram() {}

    public static void main(String[] args) throws Exception {
        for (String mechanism : List.of("SCRAM-SHA-256", "SCRAM-SHA-512")) {
            createTopic(args[0], mechanism, args[1], args[2]);
            try {
                createTopic(args[0], mechanism, args[1], "wrong");
                throw new AssertionError(mechanism + " accepted a wrong password");
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof SaslAuthenticationException)) {
                    throw error;
                }
            }
        }
    }

    private static void createTopic(String server, String mechanism, String user, String password) throws Exception {
        String login = "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";";
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", server,
                "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", mechanism,
                "sasl.jaas.config", login.formatted(user, password));
        try (Admin admin = Admin.create(settings)) {
            admin.createTopics(List.of(new NewTopic("java-" + mechanism, 1, (short) 1))).all().get();
        }
    }
}
