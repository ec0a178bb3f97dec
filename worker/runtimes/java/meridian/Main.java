package meridian;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.opentelemetry.api.OpenTelemetry;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import meridian.Channel.Kind;
import org.apache.commons.lang3.exception.ExceptionUtils;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.ClientBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SizeUnit;
import org.apache.pulsar.common.functions.FunctionConfig;
import org.apache.pulsar.common.functions.FunctionDefinition;
import org.apache.pulsar.common.util.DirectMemoryUtils;
import org.apache.pulsar.common.util.ObjectMapperFactory;
import org.apache.pulsar.functions.instance.InstanceConfig;
import org.apache.pulsar.functions.instance.JavaInstanceRunnable;
import org.apache.pulsar.functions.proto.InstanceCommunication.FunctionStatus.ExceptionInformation;
import org.apache.pulsar.functions.runtime.thread.ThreadRuntime;
import org.apache.pulsar.functions.secretsprovider.SecretsProvider;
import org.apache.pulsar.functions.utils.FunctionConfigUtils;
import org.apache.pulsar.functions.utils.FunctionFilePackage;
import org.apache.pulsar.functions.utils.functioncache.FunctionCacheManagerImpl;

/** Runs one instance in Pulsar's runtime. It replaces Pulsar's JavaInstanceStarter, which listens on two ports. */
public final class Main {
    private static final ObjectMapper JSON = ObjectMapperFactory.create();
    private static final String SCRATCH = System.getProperty("java.io.tmpdir");

    /** Shares only the libraries of Pulsar's API with the function, which can thus bring its own versions of the others. */
    private static final class ApiClassLoader extends ClassLoader {
        private static final List<String> SHARED = List.of("org.apache.pulsar.", "org.slf4j.", "org.apache.logging.",
                "org.apache.avro.", "com.fasterxml.jackson.", "com.google.protobuf.", "com.google.gson.");

        ApiClassLoader() {
            super(getPlatformClassLoader());
        }

        @Override
        protected Class<?> findClass(String name) throws ClassNotFoundException {
            return SHARED.stream().anyMatch(name::startsWith) ? getSystemClassLoader().loadClass(name) : super.findClass(name);
        }
    }

    private Main() {}

    public static void main(String[] args) {
        try {
            System.setIn(InputStream.nullInputStream());
            Logs.install();
            run(JSON.readTree(Channel.receive().body()));
        } catch (Throwable error) {
            Throwable cause = ExceptionUtils.getRootCause(error);
            String text = cause == error ? error.toString() : error + ", caused by " + cause;
            Kind kind = cause instanceof OutOfMemoryError ? Kind.OUT_OF_MEMORY : Kind.FATAL;
            Channel.send(kind, "Pulsar's Java runtime stopped with " + text + "; check the function's settings and its log");
        }
        System.exit(0);
    }

    private static void run(JsonNode setup) throws Throwable {
        InstanceConfig config = instanceConfig(setup);
        ClassLoader loader = ThreadRuntime.loadJars(setup.get("code").asText(), config, config.getFunctionId(),
                config.getFunctionDetails().getName(), SCRATCH, new FunctionCacheManagerImpl(new ApiClassLoader()));
        SecretsProvider secrets = (name, reference) -> setup.at("/info/secrets").path(name).textValue();
        ClientBuilder client = clientBuilder(setup);
        // Any state URL enables the provider.
        var instance = new JavaInstanceRunnable(config, client, client.build(), null,
                WorkerState.Provider.class.getName(), "worker", secrets, null, loader, null);
        var function = new Thread(instance, "function");
        function.start();
        new Thread(() -> {
            Channel.readResponses();
            function.interrupt();
        }, "channel").start();
        boolean isRunning = false;
        while (function.isAlive()) {
            // There are no stats until the instance has subscribed and initialized the function.
            isRunning = isRunning || !instance.getStatsAsString().isEmpty();
            if (isRunning) {
                reportStatus(instance);
            }
            function.join(isRunning ? 1000 : 50);
        }
        throw instance.getDeathException();
    }

    private static InstanceConfig instanceConfig(JsonNode setup) throws IOException {
        FunctionConfig function = JSON.treeToValue(setup.get("config"), FunctionConfig.class);
        function.setJar(setup.get("code").asText());
        FunctionConfigUtils.inferMissingArguments(function, true);
        var config = new InstanceConfig();
        try (var jar = new FunctionFilePackage(new File(function.getJar()), SCRATCH, false, FunctionDefinition.class)) {
            config.setFunctionDetails(FunctionConfigUtils.convert(function, jar));
        }
        config.setFunctionId(setup.at("/info/functionId").asText());
        config.setFunctionVersion(setup.at("/info/version").asText());
        config.setInstanceId(setup.at("/info/instanceId").asInt());
        config.setClusterName(setup.get("region").asText());
        config.setMaxPendingAsyncRequests(function.getMaxPendingAsyncRequests());
        return config;
    }

    private static ClientBuilder clientBuilder(JsonNode setup) {
        ClientBuilder builder = PulsarClient.builder()
                .serviceUrl(setup.get("serviceUrl").asText())
                .memoryLimit(DirectMemoryUtils.jvmMaxDirectMemory() / 2, SizeUnit.BYTES)
                .openTelemetry(OpenTelemetry.noop())
                .enableTlsHostnameVerification(true)
                .tlsTrustCertsFilePath(setup.get("trustCerts").textValue());
        String tokenFile = setup.get("tokenFile").textValue();
        return tokenFile == null ? builder : builder.authentication(AuthenticationFactory.token(() -> read(tokenFile)));
    }

    private static String read(String file) {
        try {
            return Files.readString(Path.of(file));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static void reportStatus(JavaInstanceRunnable instance) throws IOException {
        var status = instance.getFunctionStatus();
        var metrics = new HashMap<>(instance.getMetrics().getUserMetricsMap());
        metrics.values().removeIf(value -> !Double.isFinite(value));
        if (instance.getDeathException() != null) {
            // An instance that is closing reports zeros.
            return;
        }
        Channel.send(Kind.REPORT, JSON.writeValueAsString(Map.of(
                "received", status.getNumReceived(),
                "processed", status.getNumSuccessfullyProcessed(),
                "user_errors", status.getNumUserExceptions(),
                "system_errors", status.getNumSystemExceptions(),
                "last_invocation_ms", status.getLastInvocationTime(),
                "average_latency_ms", status.getAverageLatency(),
                "latest_user_errors", errors(status.getLatestUserExceptionsList()),
                "latest_system_errors", errors(status.getLatestSystemExceptionsList()),
                "metrics", metrics)).getBytes(UTF_8));
    }

    private static List<?> errors(List<ExceptionInformation> errors) {
        return errors.stream().map(error -> List.of(error.getMsSinceEpoch(), Channel.shortened(error.getExceptionString()))).toList();
    }
}
