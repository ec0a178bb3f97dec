import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.admin.PulsarAdminException;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.common.util.ObjectMapperFactory;

/**
 * Calls Pulsar's admin client for `functions/java_runtime.py`. Arguments: the URL, and optionally a token.
 * An input line is JSON such as ["functions", "getFunctions", ["public", "default"]].
 */
public class FunctionsAdmin {
    private static final ObjectMapper JSON = ObjectMapperFactory.create();

    public static void main(String[] args) throws Exception {
        var builder = PulsarAdmin.builder().serviceHttpUrl(args[0]);
        if (args.length > 1) {
            builder.authentication(AuthenticationFactory.token(args[1]));
        }
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (PulsarAdmin admin = builder.build()) {
            for (String line; (line = input.readLine()) != null; ) {
                System.out.println(JSON.writeValueAsString(call(admin, JSON.readTree(line))));
            }
        }
    }

    private static Map<String, Object> call(PulsarAdmin admin, JsonNode request) throws Exception {
        Method group = PulsarAdmin.class.getMethod(request.get(0).asText());
        var arguments = new Object[request.get(2).size()];
        Method method = Arrays.stream(group.getReturnType().getMethods())
                .filter(each -> each.getName().equals(request.get(1).asText()) && each.getParameterCount() == arguments.length)
                .findFirst().orElseThrow();
        for (int index = 0; index < arguments.length; index++) {
            arguments[index] = JSON.treeToValue(request.get(2).get(index), method.getParameterTypes()[index]);
        }
        try {
            return Collections.singletonMap("result", method.invoke(group.invoke(admin), arguments));
        } catch (InvocationTargetException failure) {
            if (failure.getCause() instanceof PulsarAdminException error) {
                return Map.of("status", error.getStatusCode(), "error", error.toString());
            }
            throw failure;
        }
    }
}
