package tour;

import static org.junit.jupiter.api.Assertions.assertThrows;

import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pulsar.client.admin.Packages;
import org.apache.pulsar.client.admin.PulsarAdminException;
import org.apache.pulsar.client.admin.ScalableTopics;
import org.apache.pulsar.common.functions.FunctionConfig;
import org.apache.pulsar.common.functions.FunctionState;
import org.apache.pulsar.common.functions.UpdateOptionsImpl;
import org.apache.pulsar.common.io.SinkConfig;
import org.apache.pulsar.common.io.SourceConfig;
import org.apache.pulsar.common.policies.data.AuthAction;

/** What a server without a worker lacks: each method, with arguments that the client accepts, must fail with the broker's 501. */
final class AbsentLeg extends Leg {
    private static final String NAMESPACE = "tour-namespace";
    private static final String NAME = "tour-name";
    private static final String TOPIC = TENANT + "/" + NAMESPACE + "/tour-topic";

    AbsentLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        // Functions and packages of a missing namespace get 404.
        stop(Calls.ASIDE, () -> namespaces.createNamespace(TENANT + "/" + NAMESPACE, 1));
        for (Object api : List.of(admin.functions(), admin.sinks(), admin.sources(), admin.packages(), admin.worker(),
            admin.scalableTopics(), admin.proxyStats(), admin.metadataMigration())) {
            var type = api.getClass().getInterfaces()[0];
            // That no metadata is being moved can be asked: `RegionLeg` does.
            var methods = Calls.methodsOf(type).stream().filter(method -> !method.getName().equals("status")).toList();
            if (site.pulsar()) {
                // It would do these things, and move its metadata.
                methods.forEach(site.calls()::excuse);
            } else {
                stop("absent-" + type.getSimpleName(), () -> methods.forEach(method -> refused(api, method)));
            }
        }
        stop(Calls.ASIDE, () -> namespaces.deleteNamespace(TENANT + "/" + NAMESPACE));
    }

    private void refused(Object api, Method method) {
        does(() -> {
            var file = Files.createTempFile("tour", ".jar");
            try {
                var arguments = new ArrayList<Object>();
                for (var parameter : method.getParameters()) {
                    arguments.add(parameter.getType() == String.class
                        ? text(api, parameter.getName(), file) : value(parameter.getType()));
                }
                // The client loses the code on some of its ways; the table of routes has it from the wire.
                assertThrows(PulsarAdminException.class, () -> Calls.invoke(api, method, arguments.toArray()));
            } finally {
                Files.deleteIfExists(file);
            }
        });
    }

    private static String text(Object api, String parameter, Path file) {
        return switch (parameter) {
            case "tenant", "role", "key", "subscription" -> "tour-" + parameter;
            case "subName" -> SUB;
            case "namespace" -> api instanceof Packages || api instanceof ScalableTopics ? TENANT + "/" + NAMESPACE : NAMESPACE;
            case "topic" -> (api instanceof ScalableTopics ? "topic://" : "persistent://") + TOPIC;
            case "segmentTopic" -> "segment://" + TOPIC + "/0000-ffff-1";
            case "packageName", "pkgUrl" -> "function://" + TENANT + "/" + NAMESPACE + "/" + NAME + "@tour-version";
            case "type" -> "function";
            case "fileName", "sourceFile", "destinationFile", "triggerFile", "path" -> file.toString();
            default -> NAME;
        };
    }

    private static Object value(Class<?> type) throws ReflectiveOperationException {
        return switch (type.getSimpleName()) {
            case "int", "Integer" -> 1;
            case "long", "Long" -> 1L;
            case "boolean" -> false;
            case "List" -> List.of(SUB);
            case "Set" -> Set.of(AuthAction.produce);
            case "Map" -> Map.of(KEY, VALUE);
            case "UpdateOptions" -> new UpdateOptionsImpl();
            case "FunctionState" -> FunctionState.builder().key(KEY).stringValue(VALUE).build();
            case "FunctionConfig" -> FunctionConfig.builder().tenant(TENANT).namespace(NAMESPACE).name(NAME).build();
            case "SinkConfig" -> SinkConfig.builder().tenant(TENANT).namespace(NAMESPACE).name(NAME).build();
            case "SourceConfig" -> SourceConfig.builder().tenant(TENANT).namespace(NAMESPACE).name(NAME).build();
            default -> type.isEnum() ? type.getEnumConstants()[0] : type.getConstructor().newInstance();
        };
    }
}
