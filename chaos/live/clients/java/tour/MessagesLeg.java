package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.LongRunningProcessStatus;
import org.apache.pulsar.client.admin.PulsarAdminException;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;

/** Subscriptions, and the messages that they have yet to get. */
@SuppressWarnings("deprecation")
final class MessagesLeg extends Leg {
    MessagesLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("messages", ns -> {
            stop("subscriptions", () -> subscriptions(topic(ns, "subscriptions")));
            stop("reading", () -> reading(subscribed(ns, "reading")));
            stop("batches", () -> batches(subscribed(ns, "batches")));
            stop("cursors", () -> cursors(subscribed(ns, "cursors")));
            stop("upkeep", () -> upkeep(subscribed(ns, "upkeep")));
        });
    }

    private String subscribed(String ns, String name) throws PulsarAdminException {
        String topic = topic(ns, name);
        topics.createNonPartitionedTopic(topic);
        topics.createSubscription(topic, SUB, MessageId.earliest);
        return topic;
    }

    private void subscriptions(String topic) {
        does(() -> topics.createSubscription(topic + "-missing", SUB, MessageId.latest));
        does(() -> topics.createNonPartitionedTopic(topic));
        does(() -> topics.createSubscription(topic, SUB, MessageId.latest, true, Map.of(KEY, VALUE)));
        fails(409, () -> topics.createSubscription(topic, SUB, MessageId.latest));
        gives(List.of(SUB), () -> topics.getSubscriptions(topic));
        gives(Map.of(KEY, VALUE), () -> topics.getSubscriptionProperties(topic, SUB));
        does(() -> topics.updateSubscriptionProperties(topic, SUB, Map.of("more", "1")));
        gives(Map.of("more", "1"), () -> topics.getSubscriptionProperties(topic, SUB));
        gives(Map.of(topic, true), () -> topics.getReplicatedSubscriptionStatus(topic, SUB));
        does(() -> topics.setReplicatedSubscriptionStatus(topic, SUB, false));
        gives(Map.of(topic, false), () -> topics.getReplicatedSubscriptionStatus(topic, SUB));
        does(() -> topics.deleteSubscription(topic, SUB, true));
        fails(404, () -> topics.deleteSubscription(topic, SUB));
        fails(404, () -> topics.skipAllMessages(topic, SUB));
        String odd = SUB + "-a b+c%d";
        does(() -> topics.createSubscription(topic, odd, MessageId.latest));
        gives(List.of(odd), () -> topics.getSubscriptions(topic));
        does(() -> topics.deleteSubscription(topic, odd));
    }

    private void reading(String topic) throws Exception {
        var ids = publish(topic, 4);
        long ledger = ids.get(2).getLedgerId();
        long entry = ids.get(2).getEntryId();
        gives(List.of("m0", "m1"), () -> texts(topics.peekMessages(topic, SUB, 2)));
        gives(4, () -> topics.peekMessages(topic, SUB, 9).size());
        does(() -> {
            var message = topics.getMessageById(topic, ledger, entry);
            assertEquals(List.of("k2", VALUE, 1000L),
                Arrays.asList(message.getKey(), message.getProperty(KEY), message.getEventTime()));
        });
        gives(List.of("m2"), () -> texts(topics.getMessagesById(topic, ledger, entry)));
        gives(List.of("m1"), () -> texts(List.of(topics.examineMessage(topic, "earliest", 2))));
        gives(List.of("m3"), () -> texts(List.of(topics.examineMessage(topic, "latest", 1))));
        gives(ids.get(3), () -> topics.getLastMessageId(topic));
        gives(ids.get(0), () -> topics.getMessageIdByTimestamp(topic, 1));
        // Apache Pulsar numbers messages only with an interceptor.
        offers(() -> assertEquals(ids.get(2), topics.getMessageIdByIndex(topic, 2)));
        holds(() -> topics.getBacklogSizeByMessageId(topic, ids.get(0)) > topics.getBacklogSizeByMessageId(topic, ids.get(2)));
        gives(4L, () -> topics.analyzeSubscriptionBacklog(topic, SUB, Optional.empty()).getMessages());
        gives(2L, () -> topics.analyzeSubscriptionBacklog(topic, SUB, Optional.of(ids.get(2)), 100).getEntries());
        gives(4L, () -> topics.analyzeSubscriptionBacklog(topic, SUB, Optional.empty(), result -> true).getEntries());
    }

    private void batches(String topic) throws Exception {
        // Long enough to be compressed.
        var texts = List.of("a".repeat(5000), "b".repeat(5000), "c".repeat(5000));
        try (var producer = site.client().newProducer().topic(topic).compressionType(CompressionType.LZ4)
            .batchingMaxPublishDelay(1, TimeUnit.HOURS).create()) {
            texts.forEach(text -> producer.sendAsync(text.getBytes(StandardCharsets.UTF_8)));
            producer.flush();
        }
        holds(() -> texts.equals(texts(topics.peekMessages(topic, SUB, 3))));
        gives(2, () -> ((MessageIdAdv) topics.getLastMessageId(topic)).getBatchIndex());
        gives(3L, () -> topics.analyzeSubscriptionBacklog(topic, SUB, Optional.empty()).getMessages());
    }

    private void cursors(String topic) throws Exception {
        topics.createSubscription(topic, SUB + "-keeper", MessageId.earliest);
        var ids = publish(topic, 6);
        leaves(4, topic, () -> topics.skipMessages(topic, SUB, 2));
        leaves(0, topic, () -> topics.skipAllMessages(topic, SUB));
        leaves(3, topic, () -> topics.resetCursor(topic, SUB, ids.get(3)));
        leaves(2, topic, () -> topics.resetCursor(topic, SUB, ids.get(3), true));
        leaves(6, topic, () -> topics.resetCursor(topic, SUB, 1));
        leaves(4, topic, () -> topics.expireMessages(topic, SUB, ids.get(1), false));
        long published = System.currentTimeMillis();
        // Ages are asked for in whole seconds.
        comesTo(true, () -> System.currentTimeMillis() > published + 1600);
        leaves(0, topic, () -> topics.expireMessages(topic, SUB, 1));
        leaves(6, topic, () -> topics.resetCursor(topic, SUB, MessageId.earliest));
        leaves(0, topic, () -> topics.expireMessagesForAllSubscriptions(topic, 1));
    }

    private void upkeep(String topic) throws Exception {
        var ids = publish(topic, 3);
        gives(LongRunningProcessStatus.Status.NOT_RUN, () -> topics.compactionStatus(topic).status);
        does(() -> topics.triggerCompaction(topic));
        comesTo(LongRunningProcessStatus.Status.SUCCESS, () -> topics.compactionStatus(topic).status);
        gives(LongRunningProcessStatus.Status.NOT_RUN, () -> topics.offloadStatus(topic).getStatus());
        offers(() -> topics.triggerOffload(topic, ids.get(2)));
        leaves(3, topic, () -> topics.trimTopic(topic));
        leaves(0, topic, () -> topics.truncate(topic));
    }

    private static List<String> texts(List<Message<byte[]>> messages) {
        return messages.stream().map(message -> new String(message.getData(), StandardCharsets.UTF_8)).toList();
    }
}
