package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.common.policies.data.AutoScalePolicyOverride;
import org.apache.pulsar.common.policies.data.AutoTopicCreationOverride;
import org.apache.pulsar.common.policies.data.BacklogQuota;
import org.apache.pulsar.common.policies.data.BookieAffinityGroupData;
import org.apache.pulsar.common.policies.data.PersistencePolicies;
import org.apache.pulsar.common.policies.data.RetentionPolicies;
import org.apache.pulsar.common.policies.data.SchemaAutoUpdateCompatibilityStrategy;
import org.apache.pulsar.common.policies.data.SchemaCompatibilityStrategy;
import org.apache.pulsar.common.policies.data.SubscriptionAuthMode;

/** Every policy of a namespace. */
@SuppressWarnings("deprecation")
final class NamespacePoliciesLeg extends PoliciesLeg {
    NamespacePoliciesLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("policy-namespace", this::regular);
        stopIn("policy-namespace-odd", this::irregular);
        stopIn("policy-namespace-optional", this::optionals);
        stopIn("namespace-filled", this::filled);
    }

    private void regular(String ns) {
        OF_BOTH.forEach((name, value) -> round(namespaces, ns, name, value));
        for (String name : List.of("NamespaceMessageTTL", "SubscriptionExpirationTime", "MaxProducersPerTopic",
            "MaxConsumersPerTopic", "MaxUnackedMessagesPerConsumer", "MaxUnackedMessagesPerSubscription",
            "MaxTopicsPerNamespace")) {
            round(namespaces, ns, name, 600);
        }
        round(namespaces, ns, "AutoSubscriptionCreation", NO_NEW_SUBSCRIPTIONS);
        round(namespaces, ns, "AutoTopicCreation", AutoTopicCreationOverride.builder().allowAutoTopicCreation(true)
            .topicType("partitioned").defaultNumPartitions(2).build());
        fails(412, () -> namespaces.setNamespaceMessageTTL(ns, -5));
        fails(412, () -> namespaces.setMaxProducersPerTopic(ns, -5));
        fails(400, () -> namespaces.setRetention(ns, new RetentionPolicies(0, 10)));
        fails(400, () -> namespaces.setPersistence(ns, new PersistencePolicies(1, 2, 3, 0)));
        fails(404, () -> namespaces.getRetention(ns + "-missing"));
    }

    private void irregular(String ns) {
        for (var type : BacklogQuota.BacklogQuotaType.values()) {
            round(Map.of(type, QUOTA), () -> namespaces.getBacklogQuotaMap(ns),
                () -> namespaces.setBacklogQuota(ns, QUOTA, type), () -> namespaces.removeBacklogQuota(ns, type));
        }
        round(DELAYED, () -> namespaces.getDelayedDelivery(ns),
            () -> namespaces.setDelayedDeliveryMessages(ns, DELAYED), () -> namespaces.removeDelayedDeliveryMessages(ns));
        round(true, () -> namespaces.getEncryptionRequiredStatus(ns),
            () -> namespaces.setEncryptionRequiredStatus(ns, true), () -> namespaces.setEncryptionRequiredStatus(ns, false));
        round(SubscriptionAuthMode.Prefix, () -> namespaces.getSubscriptionAuthMode(ns),
            () -> namespaces.setSubscriptionAuthMode(ns, SubscriptionAuthMode.Prefix),
            () -> namespaces.setSubscriptionAuthMode(ns, SubscriptionAuthMode.None));
        round(true, () -> namespaces.getSchemaValidationEnforced(ns),
            () -> namespaces.setSchemaValidationEnforced(ns, true), () -> namespaces.setSchemaValidationEnforced(ns, false));
        gives(false, () -> namespaces.getSchemaValidationEnforced(ns, true));
        round(false, () -> namespaces.getIsAllowAutoUpdateSchema(ns),
            () -> namespaces.setIsAllowAutoUpdateSchema(ns, false, null),
            () -> namespaces.setIsAllowAutoUpdateSchema(ns, true, true));
        round(SchemaCompatibilityStrategy.FORWARD, () -> namespaces.getSchemaCompatibilityStrategy(ns),
            () -> namespaces.setSchemaCompatibilityStrategy(ns, SchemaCompatibilityStrategy.FORWARD),
            () -> namespaces.setSchemaCompatibilityStrategy(ns, SchemaCompatibilityStrategy.UNDEFINED));
        gives(null, () -> namespaces.getSchemaAutoUpdateCompatibilityStrategy(ns));
        does(() -> namespaces.setSchemaAutoUpdateCompatibilityStrategy(ns, SchemaAutoUpdateCompatibilityStrategy.Backward));
        gives(SchemaAutoUpdateCompatibilityStrategy.Backward, () -> namespaces.getSchemaAutoUpdateCompatibilityStrategy(ns));
        round("tour-group", () -> namespaces.getNamespaceAntiAffinityGroup(ns),
            () -> namespaces.setNamespaceAntiAffinityGroup(ns, "tour-group"),
            () -> namespaces.deleteNamespaceAntiAffinityGroup(ns));
        round(Map.of(KEY, VALUE), () -> namespaces.getProperties(ns),
            () -> namespaces.setProperties(ns, Map.of(KEY, VALUE)), () -> namespaces.clearProperties(ns));
        round(VALUE, () -> namespaces.getProperty(ns, KEY),
            () -> namespaces.setProperty(ns, KEY, VALUE), () -> assertEquals(VALUE, namespaces.removeProperty(ns, KEY)));
        does(() -> namespaces.setNamespaceReplicationClusters(ns, Set.of(CLUSTER), false));
        gives(List.of(CLUSTER), () -> namespaces.getNamespaceReplicationClusters(ns));
        fails(403, () -> namespaces.setNamespaceReplicationClusters(ns, Set.of("tour-cluster-missing"), false));
        gives(List.of(), () -> namespaces.getNamespaceAllowedClusters(ns));
        does(() -> namespaces.setNamespaceAllowedClusters(ns, Set.of(CLUSTER)));
        gives(List.of(CLUSTER), () -> namespaces.getNamespaceAllowedClusters(ns));
    }

    private void optionals(String ns) {
        optional(null, () -> namespaces.getOffloadPolicies(ns),
            () -> namespaces.setOffloadPolicies(ns, OFFLOAD), () -> namespaces.removeOffloadPolicies(ns));
        optional(-1L, () -> namespaces.getOffloadThreshold(ns),
            () -> namespaces.setOffloadThreshold(ns, 1 << 30), () -> namespaces.setOffloadThreshold(ns, -1));
        optional(-1L, () -> namespaces.getOffloadThresholdInSeconds(ns),
            () -> namespaces.setOffloadThresholdInSeconds(ns, 600), () -> namespaces.setOffloadThresholdInSeconds(ns, -1));
        optional(null, () -> namespaces.getOffloadDeleteLagMs(ns),
            () -> namespaces.setOffloadDeleteLag(ns, 1, TimeUnit.HOURS), () -> namespaces.clearOffloadDeleteLag(ns));
        optional(null, () -> namespaces.getNamespaceEntryFilters(ns),
            () -> namespaces.setNamespaceEntryFilters(ns, FILTERS), () -> namespaces.removeNamespaceEntryFilters(ns));
        optional(false, () -> namespaces.getDispatcherPauseOnAckStatePersistent(ns),
            () -> namespaces.setDispatcherPauseOnAckStatePersistent(ns),
            () -> namespaces.removeDispatcherPauseOnAckStatePersistent(ns));
        optional(null, () -> namespaces.getAllowedTopicPropertyKeysForMetrics(ns),
            () -> namespaces.setAllowedTopicPropertyKeysForMetrics(ns, Set.of("team")),
            () -> namespaces.removeAllowedTopicPropertyKeysForMetrics(ns));
        var bookies = BookieAffinityGroupData.builder().bookkeeperAffinityGroupPrimary("tour-group").build();
        does(() -> namespaces.setBookieAffinityGroup(ns, bookies));
        gives(bookies, () -> namespaces.getBookieAffinityGroup(ns));
        does(() -> namespaces.deleteBookieAffinityGroup(ns));
        gives(null, () -> namespaces.getBookieAffinityGroup(ns));
        offers(() -> namespaces.setPersistence(ns, new PersistencePolicies(1, 1, 1, 0.5)));
        offers(() -> namespaces.updateMigrationState(ns, true));
        does(() -> namespaces.updateMigrationState(ns, false));
        offers(() -> namespaces.getReplicationConfigVersion(ns));
        offers(() -> assertEquals(null, namespaces.getScalableTopicAutoScalePolicy(ns)));
        offers(() -> namespaces.setScalableTopicAutoScalePolicy(ns, AutoScalePolicyOverride.builder().enabled(true).build()));
        offers(() -> namespaces.removeScalableTopicAutoScalePolicy(ns));
    }

    /** All policies in one record, which makes another namespace just like it. */
    private void filled(String ns) throws Exception {
        does(() -> namespaces.setRetention(ns, new RetentionPolicies(60, 100)));
        does(() -> namespaces.setBacklogQuota(ns, QUOTA));
        does(() -> namespaces.setDispatchRate(ns, DISPATCH));
        does(() -> namespaces.setDelayedDeliveryMessages(ns, DELAYED));
        var policies = namespaces.getPolicies(ns);
        assertEquals(DELAYED, policies.delayed_delivery_policies);
        does(() -> namespaces.createNamespace(ns + "-copy", policies));
        gives(policies, () -> namespaces.getPolicies(ns + "-copy"));
        does(() -> namespaces.deleteNamespace(ns + "-copy"));
    }
}
