package tour;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.lang.reflect.Method;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.common.policies.data.AutoSubscriptionCreationOverride;
import org.apache.pulsar.common.policies.data.BacklogQuota;
import org.apache.pulsar.common.policies.data.DelayedDeliveryPolicies;
import org.apache.pulsar.common.policies.data.DispatchRate;
import org.apache.pulsar.common.policies.data.EntryFilters;
import org.apache.pulsar.common.policies.data.InactiveTopicDeleteMode;
import org.apache.pulsar.common.policies.data.InactiveTopicPolicies;
import org.apache.pulsar.common.policies.data.OffloadPolicies;
import org.apache.pulsar.common.policies.data.PersistencePolicies;
import org.apache.pulsar.common.policies.data.PublishRate;
import org.apache.pulsar.common.policies.data.RetentionPolicies;
import org.apache.pulsar.common.policies.data.SubscribeRate;

/** What the policies of namespaces and of topics share: values to set, and the round of reading, setting and removing one. */
abstract class PoliciesLeg extends Leg {
    static final DispatchRate DISPATCH = DispatchRate.builder().dispatchThrottlingRateInMsg(1000)
        .dispatchThrottlingRateInByte(1 << 20).ratePeriodInSecond(2).build();
    static final DelayedDeliveryPolicies DELAYED = DelayedDeliveryPolicies.builder().active(true).tickTime(500)
        .maxDeliveryDelayInMillis(60_000).build();
    static final BacklogQuota QUOTA = BacklogQuota.builder().limitSize(1 << 20).limitTime(600)
        .retentionPolicy(BacklogQuota.RetentionPolicy.producer_exception).build();
    static final AutoSubscriptionCreationOverride NO_NEW_SUBSCRIPTIONS = AutoSubscriptionCreationOverride.builder()
        .allowAutoSubscriptionCreation(false).build();
    static final OffloadPolicies OFFLOAD = OffloadPolicies.builder().managedLedgerOffloadDriver("filesystem")
        .fileSystemURI("file:///tour").managedLedgerOffloadThresholdInBytes(1L << 30).build();
    static final EntryFilters FILTERS = new EntryFilters("jms");

    /** Those that have one name at both levels. */
    static final Map<String, Object> OF_BOTH = new TreeMap<>(Map.ofEntries(
        Map.entry("CompactionThreshold", 1L << 30),
        Map.entry("DeduplicationSnapshotInterval", 30),
        Map.entry("DeduplicationStatus", true),
        Map.entry("DispatchRate", DISPATCH),
        Map.entry("InactiveTopicPolicies",
            new InactiveTopicPolicies(InactiveTopicDeleteMode.delete_when_subscriptions_caught_up, 3600, true)),
        Map.entry("MaxConsumersPerSubscription", 11),
        Map.entry("MaxSubscriptionsPerTopic", 12),
        Map.entry("Persistence", new PersistencePolicies(1, 1, 1, 0)),
        Map.entry("PublishRate", new PublishRate(1000, 1 << 20)),
        Map.entry("ReplicatorDispatchRate", DISPATCH),
        Map.entry("Retention", new RetentionPolicies(60, 100)),
        Map.entry("SubscribeRate", new SubscribeRate(50, 10)),
        Map.entry("SubscriptionDispatchRate", DISPATCH),
        Map.entry("SubscriptionTypesEnabled", Set.of(SubscriptionType.Exclusive))));

    PoliciesLeg(Site site) {
        super(site);
    }

    /** The round of `getNAME`, `setNAME` and `removeNAME`; also of what is applied, where the client can ask for it. */
    final void round(Object api, String owner, String name, Object value) {
        var plain = find(api, "get" + name, 1);
        var applied = methods(api, "get" + name, 2).filter(method -> method.getParameterTypes()[1] == boolean.class).findAny();
        Callable<?> get = () -> plain.isPresent() ? Calls.invoke(api, plain.get(), owner)
            : Calls.invoke(api, applied.orElseThrow(), owner, false);
        Action set = () -> Calls.invoke(api, find(api, "set" + name, 2).orElseThrow(), owner, value);
        Action remove = () -> Calls.invoke(api, find(api, "remove" + name, 1).orElseThrow(), owner);
        applied.ifPresent(method -> does(() -> Calls.invoke(api, method, owner, true)));
        round(value, get, set, () -> {
            applied.ifPresent(method -> gives(value, () -> Calls.invoke(api, method, owner, true)));
            remove.run();
        });
    }

    /** A policy is not `value` at first, is that when set, and as at first when removed. */
    final void round(Object value, Callable<?> get, Action set, Action remove) {
        var first = new AtomicReference<Object>();
        does(() -> {
            first.set(get.call());
            assertNotEquals(value, first.get());
        });
        does(set);
        gives(value, get);
        does(remove);
        gives(first.get(), get);
    }

    /** A policy that a broker may refuse to set: it reads as unset before and after its removal. */
    final void optional(Object unset, Callable<?> get, Action set, Action remove) {
        gives(unset, get);
        offers(set);
        does(remove);
        gives(unset, get);
    }

    private static Optional<Method> find(Object api, String name, int parameters) {
        return methods(api, name, parameters).findAny();
    }

    private static Stream<Method> methods(Object api, String name, int parameters) {
        return Stream.of(api.getClass().getInterfaces()[0].getMethods())
            .filter(method -> method.getName().equals(name) && method.getParameterCount() == parameters);
    }
}
