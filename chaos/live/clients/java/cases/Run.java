package cases;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectPackage;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestExecutionResult.Status;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs all cases side by side, or those whose names hold one of the given words. Says `ok NAME` or `FAILED NAME: why` for each,
 * and ends with 1 when one has failed or none has run.
 */
public final class Run implements TestExecutionListener {
    /** Most cases wait for an answer: many at a time keep two cores busy. */
    private static final Map<String, String> SIDE_BY_SIDE = Map.of(
        "junit.jupiter.execution.parallel.enabled", "true",
        "junit.jupiter.execution.parallel.mode.default", "concurrent",
        "junit.jupiter.execution.parallel.config.strategy", "fixed",
        "junit.jupiter.execution.parallel.config.fixed.parallelism", "16",
        "junit.jupiter.execution.parallel.config.executor-service", "worker_thread_pool",
        "junit.jupiter.execution.timeout.testable.method.default", "45 s");

    /** This much is told of a reason. */
    private static final int LONGEST = 500;

    private final AtomicInteger ran = new AtomicInteger();
    private final AtomicInteger failed = new AtomicInteger();
    private final Map<String, Long> began = new ConcurrentHashMap<>();

    private Run() {
    }

    public static void main(String[] words) {
        var run = new Run();
        var request = LauncherDiscoveryRequestBuilder.request().selectors(selectPackage("cases"))
            .configurationParameters(SIDE_BY_SIDE).filters(named(List.of(words))).build();
        LauncherFactory.create().execute(request, run);
        System.out.println(run.ran.get() - run.failed.get() + " passed, " + run.failed.get() + " failed");
        System.exit(run.failed.get() == 0 && run.ran.get() > 0 ? 0 : 1);
    }

    private static PostDiscoveryFilter named(List<String> words) {
        return test -> FilterResult.includedIf(words.isEmpty() || test.getSource().filter(MethodSource.class::isInstance)
            .map(source -> name((MethodSource) source)).filter(name -> words.stream().anyMatch(name::contains)).isPresent());
    }

    private static String name(MethodSource source) {
        return source.getClassName().replace("cases.", "") + "." + source.getMethodName();
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        began.put(test.getUniqueId(), System.nanoTime());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        boolean passed = result.getStatus() == Status.SUCCESSFUL;
        if (!test.isTest() && passed) {
            return;
        }
        String name = test.getSource().filter(MethodSource.class::isInstance).map(source -> name((MethodSource) source))
            .orElse(test.getDisplayName());
        ran.incrementAndGet();
        if (passed) {
            long took = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began.get(test.getUniqueId()));
            // Standard output is reported first, and CI may keep only the start of a report.
            System.err.println("ok " + name + " (" + took + " ms)");
        } else {
            failed.incrementAndGet();
            System.out.println("FAILED " + name + ": " + result.getThrowable().map(Run::why).orElse("no reason given"));
        }
    }

    /** What went wrong, and which line of the case says so. */
    private static String why(Throwable error) {
        String text = String.valueOf(error).replaceAll("\\s+", " ");
        text = text.length() > LONGEST ? text.substring(0, LONGEST) + "…" : text;
        for (var frame : error.getStackTrace()) {
            if (frame.getClassName().startsWith("cases.") && !frame.getClassName().equals(Case.class.getName())) {
                return text + " (" + frame.getFileName() + ":" + frame.getLineNumber() + ")";
            }
        }
        return text;
    }
}
