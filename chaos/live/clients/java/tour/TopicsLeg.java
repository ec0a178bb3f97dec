package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.GetStatsOptions;
import org.apache.pulsar.client.admin.ListTopicsOptions;
import org.apache.pulsar.client.admin.Topics;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.common.naming.TopicDomain;

/** Topics from their creation to their deletion, and their statistics. */
@SuppressWarnings({"deprecation", "try"})
final class TopicsLeg extends Leg {
    private static final GetStatsOptions EVERYTHING = new GetStatsOptions(true, true, true, false, false);

    TopicsLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("topics", this::plain);
        stopIn("partitioned", this::partitioned);
        stopIn("stats", this::stats);
        stopIn("non-persistent", this::nonPersistent);
    }

    private void plain(String ns) {
        String topic = topic(ns, "a");
        does(() -> topics.createNonPartitionedTopic(topic, Map.of(KEY, VALUE)));
        fails(409, () -> topics.createNonPartitionedTopic(topic));
        gives(List.of(topic), () -> topics.getList(ns));
        gives(List.of(), () -> topics.getList(ns, TopicDomain.non_persistent));
        gives(List.of(topic), () -> topics.getList(ns, TopicDomain.persistent, Map.of(Topics.QueryParam.Bundle, BUNDLE)));
        gives(List.of(topic), () -> topics.getList(ns, TopicDomain.persistent, ListTopicsOptions.EMPTY));
        gives(0, () -> topics.getPartitionedTopicMetadata(topic).partitions);
        properties(topic);
        does(() -> topics.unload(topic));
        does(() -> assertEquals(publish(topic, 2).get(1), topics.terminateTopic(topic)));
        does(() -> topics.createSubscription(topic, SUB, MessageId.earliest));
        does(() -> topics.delete(topic));
        fails(404, () -> topics.delete(topic, false, true));
        fails(404, () -> topics.getStats(topic));
        fails(404, () -> topics.getPartitionedTopicMetadata(topic));
        String odd = topic(ns, "a b+c%d");
        does(() -> topics.createNonPartitionedTopic(odd));
        holds(() -> topics.getList(ns).contains(odd));
        does(() -> topics.delete(odd));
    }

    private void properties(String topic) {
        gives(Map.of(KEY, VALUE), () -> topics.getProperties(topic));
        does(() -> topics.updateProperties(topic, Map.of("more", "1")));
        does(() -> topics.removeProperties(topic, KEY));
        gives(Map.of("more", "1"), () -> topics.getProperties(topic));
    }

    private void partitioned(String ns) {
        String topic = topic(ns, "a");
        does(() -> topics.createPartitionedTopic(topic, 1, Map.of(KEY, VALUE)));
        fails(409, () -> topics.createPartitionedTopic(topic, 2));
        gives(List.of(topic), () -> topics.getPartitionedTopicList(ns));
        gives(List.of(topic), () -> topics.getPartitionedTopicList(ns, ListTopicsOptions.EMPTY));
        does(() -> topics.createSubscription(topic, SUB, MessageId.earliest));
        does(() -> topics.updatePartitionedTopic(topic, 2));
        does(() -> topics.updatePartitionedTopic(topic, 3, false));
        does(() -> topics.updatePartitionedTopic(topic, 4, false, true));
        fails(422, () -> topics.updatePartitionedTopic(topic, 2));
        does(() -> topics.createMissedPartitions(topic));
        gives(4, () -> topics.getPartitionedTopicMetadata(topic).partitions);
        gives(4, () -> admin.lookups().lookupPartitionedTopic(topic).size());
        gives(List.of(SUB), () -> topics.getSubscriptions(topic + "-partition-3"));
        properties(topic);
        does(() -> publish(topic, 8));
        gives(8L, () -> topics.getPartitionedStats(topic, false).getSubscriptions().get(SUB).getMsgBacklog());
        gives(4, () -> topics.getPartitionedStats(topic, true, EVERYTHING).getPartitions().size());
        gives(4, () -> topics.getPartitionedInternalStats(topic).partitions.size());
        holds(() -> topics.getInternalInfo(topic).contains("partition-3"));
        fails(405, () -> topics.peekMessages(topic, SUB, 1));
        fails(405, () -> topics.terminateTopic(topic));
        does(() -> topics.skipAllMessages(topic, SUB));
        gives(0L, () -> topics.getPartitionedStats(topic, false).getSubscriptions().get(SUB).getMsgBacklog());
        gives(Set.of(0, 1, 2, 3), () -> topics.terminatePartitionedTopic(topic).keySet());
        does(() -> topics.deletePartitionedTopic(topic));
        fails(404, () -> topics.deletePartitionedTopic(topic, false, true));
    }

    private void stats(String ns) throws Exception {
        String topic = topic(ns, "a");
        try (var consumer = site.client().newConsumer().topic(topic).subscriptionName(SUB).consumerName("reader")
                .subscriptionType(SubscriptionType.Shared).subscribe();
            var producer = site.client().newProducer().topic(topic).producerName("writer").create()) {
            producer.send(new byte[100]);
            consumer.receive(10, TimeUnit.SECONDS);
            does(() -> {
                var stats = topics.getStats(topic, EVERYTHING);
                var subscription = stats.getSubscriptions().get(SUB);
                assertEquals(1, stats.getMsgInCounter());
                assertEquals("writer", stats.getPublishers().get(0).getProducerName());
                assertEquals("reader", subscription.getConsumers().get(0).getConsumerName());
                assertEquals(1, subscription.getUnackedMessages());
                assertTrue(subscription.getBacklogSize() > 100, "the size of the backlog");
                assertTrue(subscription.getEarliestMsgPublishTimeInBacklog() > 0, "the age of the backlog");
            });
            gives(List.of(), () -> topics.getStats(topic, new GetStatsOptions(false, false, false, true, true)).getPublishers());
            gives(1L, () -> topics.getInternalStats(topic).numberOfEntries);
            gives(Set.of(SUB), () -> topics.getInternalStats(topic, true).cursors.keySet());
            holds(() -> topics.getInternalInfo(topic).contains(SUB));
            fails(412, () -> topics.delete(topic));
            fails(412, () -> topics.deleteSubscription(topic, SUB));
        }
    }

    private void nonPersistent(String ns) throws Exception {
        var api = admin.nonPersistentTopics();
        String topic = "non-" + topic(ns, "a");
        String parted = "non-" + topic(ns, "parted");
        try (var consumer = site.client().newConsumer().topic(topic).subscriptionName(SUB).subscribe()) {
            gives(List.of(topic), () -> api.getList(ns));
            gives(List.of(topic), () -> api.getListInBundle(ns, BUNDLE));
            gives(List.of(topic), () -> topics.getListInBundle(ns, BUNDLE));
            gives(Set.of(SUB), () -> topics.getStats(topic).getSubscriptions().keySet());
            gives(Set.of(SUB), () -> api.getStats(topic).getSubscriptions().keySet());
            gives(Set.of(SUB), () -> api.getInternalStats(topic).cursors.keySet());
        }
        does(() -> api.unload(topic));
        does(() -> api.createPartitionedTopic(parted, 2));
        gives(2, () -> api.getPartitionedTopicMetadata(parted).partitions);
    }
}
