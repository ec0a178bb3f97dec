package tour;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pulsar.client.admin.TopicPolicies;
import org.apache.pulsar.common.policies.data.BacklogQuota;
import org.apache.pulsar.common.policies.data.PersistencePolicies;
import org.apache.pulsar.common.policies.data.SchemaCompatibilityStrategy;

/** Every policy of a topic: of this region, of all regions, and by the older methods of `Topics`. */
@SuppressWarnings("deprecation")
final class TopicPoliciesLeg extends PoliciesLeg {
    TopicPoliciesLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("topic-policies", ns -> {
            String plain = topic(ns, "plain");
            String parted = topic(ns, "parted");
            String older = topic(ns, "older");
            topics.createNonPartitionedTopic(plain);
            topics.createPartitionedTopic(parted, 2);
            topics.createNonPartitionedTopic(older);
            stop("policy-topic", () -> current(admin.topicPolicies(), plain));
            stop("policy-global", () -> regular(admin.topicPolicies(true), parted));
            stop("policy-older", () -> older(older));
            stop("policy-levels", () -> levels(ns, parted));
            stop("policy-topic-optional", () -> optionals(admin.topicPolicies(), plain));
        });
    }

    private void regular(Object api, String topic) {
        OF_BOTH.forEach((name, value) -> round(api, topic, name, value));
        for (String name : List.of("MessageTTL", "MaxProducers", "MaxConsumers", "MaxMessageSize",
            "MaxUnackedMessagesOnConsumer", "MaxUnackedMessagesOnSubscription")) {
            round(api, topic, name, 600);
        }
        round(api, topic, "DelayedDeliveryPolicy", DELAYED);
    }

    private void current(TopicPolicies api, String topic) {
        regular(api, topic);
        round(api, topic, "SubscriptionExpirationTime", 600);
        round(api, topic, "SchemaCompatibilityStrategy", SchemaCompatibilityStrategy.FORWARD);
        round(api, topic, "AutoSubscriptionCreation", NO_NEW_SUBSCRIPTIONS);
        for (var type : BacklogQuota.BacklogQuotaType.values()) {
            round(Map.of(type, QUOTA), () -> api.getBacklogQuotaMap(topic),
                () -> api.setBacklogQuota(topic, QUOTA, type), () -> api.removeBacklogQuota(topic, type));
        }
        gives(2, () -> api.getBacklogQuotaMap(topic, true).size());
        round(DISPATCH, () -> api.getSubscriptionDispatchRate(topic, SUB),
            () -> api.setSubscriptionDispatchRate(topic, SUB, DISPATCH), () -> api.removeSubscriptionDispatchRate(topic, SUB));
        holds(() -> api.getSubscriptionDispatchRate(topic, SUB, true).getDispatchThrottlingRateInMsg() <= 0);
        round(Set.of(CLUSTER), () -> api.getReplicationClusters(topic, false),
            () -> await(api.setReplicationClusters(topic, List.of(CLUSTER))), () -> api.removeReplicationClusters(topic));
        round(7, () -> api.getMaxProducers(topic), () -> api.setMaxProducers(topic, 7), () -> api.deleteTopicPolicies(topic));
        fails(412, () -> api.setMaxProducers(topic, -5));
        fails(412, () -> api.setMessageTTL(topic, -5));
        fails(404, () -> api.getRetention(topic + "-missing"));
    }

    private void older(String topic) {
        regular(topics, topic);
        round(Map.of(BacklogQuota.BacklogQuotaType.destination_storage, QUOTA), () -> topics.getBacklogQuotaMap(topic),
            () -> topics.setBacklogQuota(topic, QUOTA), () -> topics.removeBacklogQuota(topic));
        gives(2, () -> topics.getBacklogQuotaMap(topic, true).size());
        round(true, () -> topics.getDeduplicationEnabled(topic),
            () -> topics.enableDeduplication(topic, true), () -> topics.disableDeduplication(topic));
        round(Set.of(CLUSTER), () -> topics.getReplicationClusters(topic, false),
            () -> topics.setReplicationClusters(topic, List.of(CLUSTER)), () -> topics.removeReplicationClusters(topic));
        round(true, () -> topics.getSchemaValidationEnforced(topic, true),
            () -> topics.setSchemaValidationEnforced(topic, true), () -> topics.setSchemaValidationEnforced(topic, false));
        optional(null, () -> topics.getOffloadPolicies(topic),
            () -> topics.setOffloadPolicies(topic, OFFLOAD), () -> topics.removeOffloadPolicies(topic));
        gives(null, () -> topics.getOffloadPolicies(topic, false));
    }

    private void levels(String ns, String topic) {
        var local = admin.topicPolicies();
        var global = admin.topicPolicies(true);
        does(() -> namespaces.setNamespaceMessageTTL(ns, 100));
        gives(100, () -> local.getMessageTTL(topic, true));
        does(() -> global.setMessageTTL(topic, 200));
        gives(200, () -> global.getMessageTTL(topic));
        gives(null, () -> local.getMessageTTL(topic));
        does(() -> local.setMessageTTL(topic, 300));
        gives(300, () -> local.getMessageTTL(topic, true));
        gives(200, () -> global.getMessageTTL(topic));
    }

    private void optionals(TopicPolicies api, String topic) {
        optional(null, () -> api.getOffloadPolicies(topic),
            () -> api.setOffloadPolicies(topic, OFFLOAD), () -> api.removeOffloadPolicies(topic));
        gives(null, () -> api.getOffloadPolicies(topic, false));
        optional(null, () -> api.getEntryFiltersPerTopic(topic, false),
            () -> api.setEntryFiltersPerTopic(topic, FILTERS), () -> api.removeEntryFiltersPerTopic(topic));
        optional(false, () -> api.getDispatcherPauseOnAckStatePersistent(topic, true).get(),
            () -> await(api.setDispatcherPauseOnAckStatePersistent(topic)),
            () -> await(api.removeDispatcherPauseOnAckStatePersistent(topic)));
        offers(() -> api.setPersistence(topic, new PersistencePolicies(1, 1, 1, 0.5)));
        offers(() -> topics.createShadowTopic(topic + "-shadow", topic));
        optional(null, () -> topics.getShadowTopics(topic),
            () -> topics.setShadowTopics(topic, List.of(topic + "-shadow")), () -> topics.removeShadowTopics(topic));
        gives(null, () -> topics.getShadowSource(topic));
    }
}
