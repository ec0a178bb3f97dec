package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.Namespaces;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.admin.PulsarAdminException;
import org.apache.pulsar.client.admin.Topics;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.PulsarClientException;

/**
 * A part of the tour, made of stops, and the checks that it is written in. A check that fails is told, and the next one runs.
 * Whatever is made is named `tour-KIND` or `tour-KIND-...`: so the route can be read from a request's path.
 */
abstract class Leg {
    static final String CLUSTER = "standalone";
    static final String TENANT = "tour-tenant";
    static final String SUB = "tour-subscription";
    static final String ROLE = "tour-role";
    static final String KEY = "tour-key";
    static final String VALUE = "tour-value";
    /** The one bundle of a namespace of the tour. */
    static final String BUNDLE = "0x00000000_0xffffffff";

    final Site site;
    final PulsarAdmin admin;
    final Namespaces namespaces;
    final Topics topics;

    interface Action {
        void run() throws Exception;
    }

    interface Visit {
        void run(String namespace) throws Exception;
    }

    Leg(Site site) {
        this.site = site;
        admin = site.admin();
        namespaces = admin.namespaces();
        topics = admin.topics();
    }

    abstract void walk();

    final void stop(String name, Action action) {
        site.calls().beginStop(name);
        does(action);
    }

    /** A stop in a namespace of its own, which is deleted afterwards. */
    final void stopIn(String name, Visit visit) {
        String namespace = TENANT + "/tour-namespace-" + Long.toHexString(System.nanoTime());
        stop(name, () -> {
            namespaces.createNamespace(namespace, 1);
            visit.run(namespace);
        });
        stop(Calls.ASIDE, () -> {
            for (String topic : topics.getPartitionedTopicList(namespace)) {
                topics.deletePartitionedTopic(topic, true);
            }
            // A topic goes before its shadow, which it would create again.
            for (String topic : topics.getList(namespace).stream().sorted().toList()) {
                topics.delete(topic, true);
            }
            namespaces.deleteNamespace(namespace);
        });
    }

    static String topic(String namespace, String name) {
        return "persistent://" + namespace + "/tour-topic-" + name;
    }

    /** Publishes `m0`, `m1`, ..., each an entry of its own. */
    final List<MessageIdAdv> publish(String topic, int count) throws PulsarClientException {
        var ids = new ArrayList<MessageIdAdv>();
        try (var producer = site.client().newProducer().topic(topic).enableBatching(false).create()) {
            for (int n = 0; n < count; n++) {
                var message = producer.newMessage().key("k" + n).eventTime(1000).property(KEY, VALUE);
                ids.add((MessageIdAdv) message.value(("m" + n).getBytes(StandardCharsets.UTF_8)).send());
            }
        }
        return ids;
    }

    /** Checks that an action leaves the subscription so many messages. A wrong count is the action's failure. */
    final void leaves(long count, String topic, Action action) {
        does(() -> {
            action.run();
            within(10, () -> assertEquals(count, site.calls().aside(() ->
                topics.getStats(topic, true).getSubscriptions().get(SUB).getMsgBacklog())));
        });
    }

    final void does(Action action) {
        site.calls().beginCheck();
        try {
            action.run();
        } catch (Exception | AssertionError failure) {
            site.calls().fail(failure);
        }
    }

    /** Apache Pulsar shows some changes a moment after it has confirmed them; Meridian must show them at once. */
    final void gives(Object expected, Callable<?> call) {
        does(() -> within(site.pulsar() ? 3 : 0, () -> assertEquals(expected, call.call())));
    }

    final void holds(Callable<Boolean> call) {
        gives(true, call);
    }

    /** For work that goes on after its answer. */
    final void comesTo(Object expected, Callable<?> call) {
        does(() -> within(10, () -> assertEquals(expected, call.call())));
    }

    final void fails(int status, Action action) {
        does(() -> assertEquals(status, assertThrows(PulsarAdminException.class, action::run).getStatusCode()));
    }

    /** What a broker may do, or refuse with a reason. The table of routes says which it is. */
    final void offers(Action action) {
        does(() -> {
            try {
                action.run();
            } catch (PulsarAdminException refusal) {
                assertTrue(site.pulsar() || Set.of(400, 404, 405, 412, 501).contains(refusal.getStatusCode()), refusal::toString);
            }
        });
    }

    static void await(Future<?> future) throws Exception {
        try {
            future.get();
        } catch (ExecutionException wrapped) {
            throw wrapped.getCause() instanceof Exception cause ? cause : wrapped;
        }
    }

    static void within(int seconds, Action check) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        while (true) {
            try {
                check.run();
                return;
            } catch (AssertionError notYet) {
                if (System.nanoTime() >= deadline) {
                    throw notYet;
                }
                Thread.sleep(50);
            }
        }
    }
}
