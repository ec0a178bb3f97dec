package tour;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.apache.pulsar.client.admin.PulsarAdmin;

/** Sees every call of the admin client, gives it a name that is the same in each run, and knows which methods were never called. */
final class Calls {
    static final String ASIDE = "aside";

    private final Set<Method> called = new HashSet<>();
    /** For each method, the checks of this stop that called it. */
    private final Map<String, Set<Integer>> callers = new HashMap<>();
    private volatile String current = "";
    private String stop = "";
    private int checks;
    private int failures;

    /** The methods that must be called: not those that only call another one, and of twins the one that waits. */
    static List<Method> methodsOf(Class<?> api) {
        var names = Stream.of(api.getMethods()).map(Method::getName).toList();
        return Stream.of(api.getMethods()).filter(method -> Modifier.isAbstract(method.getModifiers()))
            .filter(method -> !method.getName().endsWith("Async") || !names.contains(method.getName().replace("Async", "")))
            .sorted(Comparator.comparing(Method::toString)).toList();
    }

    /** Calls a method, waits where it gives a future, and throws what it throws. */
    static Object invoke(Object api, Method method, Object... arguments) throws Exception {
        try {
            var result = method.invoke(api, arguments);
            return result instanceof Future<?> future ? future.get() : result;
        } catch (InvocationTargetException | ExecutionException wrapped) {
            throw wrapped.getCause() instanceof Exception cause ? cause : wrapped;
        }
    }

    <T> T watch(Class<T> api, Object real) {
        return api.cast(Proxy.newProxyInstance(api.getClassLoader(), new Class<?>[] {api}, (self, method, arguments) -> {
            if (api == PulsarAdmin.class) {
                return watch(method.getReturnType(), method.invoke(real, arguments));
            }
            if (method.isDefault()) {
                return InvocationHandler.invokeDefault(self, method, arguments);
            }
            note(method);
            try {
                return method.invoke(real, arguments);
            } catch (InvocationTargetException wrapped) {
                throw wrapped.getCause();
            }
        }));
    }

    private void note(Method method) {
        called.add(method);
        var before = callers.computeIfAbsent(stop + "/" + method.getName(), name -> new HashSet<>());
        before.add(checks);
        current = stop + "/" + method.getName() + "#" + before.size();
    }

    /** Makes calls that only serve another one: their answers are not compared. */
    <T> T aside(Callable<T> call) throws Exception {
        String served = current;
        String at = stop;
        stop = ASIDE;
        try {
            return call.call();
        } finally {
            stop = at;
            current = served;
        }
    }

    void excuse(Method method) {
        called.add(method);
    }

    void beginStop(String name) {
        stop = name;
        callers.clear();
    }

    void beginCheck() {
        checks++;
        current = stop;
    }

    String current() {
        return current;
    }

    void fail(Throwable why) {
        failures++;
        String text = why.toString().replaceAll("\\s+", " ");
        System.out.println("FAILED\t" + current + "\t" + text.substring(0, Math.min(text.length(), 400)));
    }

    /** Whether everything was called and held. */
    boolean report() {
        var all = methodsOf(PulsarAdmin.class).stream().map(Method::getReturnType).filter(Class::isInterface)
            .flatMap(api -> methodsOf(api).stream()).distinct().toList();
        var forgotten = all.stream().filter(method -> !called.contains(method)).toList();
        forgotten.forEach(method -> System.out.println("UNCALLED\t" + method));
        System.out.println("DONE\t" + all.size() + " methods, " + checks + " checks, " + failures + " failed");
        return failures == 0 && forgotten.isEmpty();
    }
}
