import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterClientQuotasOptions;
import org.apache.kafka.common.errors.ClusterAuthorizationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.quota.ClientQuotaFilterComponent;

/** Client quotas with Kafka's admin client. Arguments: address, namespace, a tenant admin's token, another role's token. */
public class KafkaQuotas {
    static final String PRODUCE = "producer_byte_rate", CONSUME = "consumer_byte_rate";

    public static void main(String[] args) throws Exception {
        ClientQuotaEntity app = entity("user", "app"), anyone = entity("user", null), byId = entity("client-id", "app");
        try (Admin boss = connect(args, args[2]); Admin other = connect(args, args[3])) {
            var results = boss.alterClientQuotas(
                List.of(set(app, PRODUCE, 1000.0), set(anyone, CONSUME, 2000.0), set(byId, PRODUCE, 1.0))).values();
            results.get(app).get();
            fails(results.get(byId), InvalidRequestException.class);
            boss.alterClientQuotas(List.of(set(app, CONSUME, 5.0))).all().get();
            boss.alterClientQuotas(List.of(set(app, CONSUME, null))).all().get();
            boss.alterClientQuotas(List.of(set(app, PRODUCE, 9.0)), new AlterClientQuotasOptions().validateOnly(true)).all().get();
            fails(boss.alterClientQuotas(List.of(set(app, "request_percentage", 50.0))).all(), InvalidRequestException.class);
            fails(other.alterClientQuotas(List.of(set(app, PRODUCE, null))).all(), ClusterAuthorizationException.class);
            fails(other.describeClientQuotas(ClientQuotaFilter.all()).entities(), ClusterAuthorizationException.class);

            equal(boss.describeClientQuotas(ClientQuotaFilter.all()).entities().get(),
                Map.of(app, Map.of(PRODUCE, 1000.0), anyone, Map.of(CONSUME, 2000.0)));
            var onlyDefault = ClientQuotaFilter.containsOnly(List.of(ClientQuotaFilterComponent.ofDefaultEntity("user")));
            equal(boss.describeClientQuotas(onlyDefault).entities().get(), Map.of(anyone, Map.of(CONSUME, 2000.0)));
        }
    }

    static Admin connect(String[] args, String token) {
        String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"token:%s\";";
        return Admin.create(Map.<String, Object>of("bootstrap.servers", args[0], "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", "PLAIN", "sasl.jaas.config", String.format(login, args[1], token)));
    }

    static ClientQuotaEntity entity(String type, String name) {
        return new ClientQuotaEntity(Collections.singletonMap(type, name));
    }

    static ClientQuotaAlteration set(ClientQuotaEntity entity, String key, Double value) {
        return new ClientQuotaAlteration(entity, List.of(new ClientQuotaAlteration.Op(key, value)));
    }

    static void equal(Object actual, Object expected) {
        if (!actual.equals(expected)) throw new AssertionError(actual + " is not " + expected);
    }

    static void fails(Future<?> result, Class<?> expected) throws InterruptedException {
        try {
            throw new AssertionError("expected " + expected + ", got " + result.get());
        } catch (ExecutionException error) {
            equal(error.getCause().getClass(), expected);
        }
    }
}
