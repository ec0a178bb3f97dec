package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** What consumers and readers see of messages that are published in transactions. */
class TransactionalPublishing extends TransactionCase {
    @Test
    void messagesAppearAtCommit() throws Exception {
        var consumer = consumer(topic).subscribe();
        var txn = begin();
        var ids = send(txn, producer(topic), "a", "b");
        assertQuiet(consumer);
        await(txn.commit());
        var messages = receive(consumer, 2);
        assertEquals(List.of("a", "b"), texts(messages));
        assertEquals(ids.get(1), messages.get(1).getMessageId());
    }

    @Test
    void abortedMessagesReachNoSubscriptionTypeAndLeaveNoBacklog() throws Exception {
        var producer = producer(topic);
        var txn = begin();
        send(txn, producer, "aborted", "aborted");
        await(txn.abort());
        send(producer, "plain");
        for (var type : SubscriptionType.values()) {
            var consumer = consumer(topic).subscriptionName(type.name()).subscriptionType(type).subscribe();
            assertEquals(List.of("plain"), take(consumer, 1));
            until("no backlog on " + type, () -> Admin.backlog(topic, type.name()) == 0);
        }
    }

    @Test
    void anOpenTransactionHoldsBackLaterMessagesOnly() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        var first = begin();
        var second = begin();
        send(producer, "before");
        send(first, producer, "first");
        send(second, producer, "second");
        send(producer, "after");
        await(second.commit());
        assertEquals(List.of("before"), take(consumer, 1));
        assertQuiet(consumer);
        await(first.commit());
        assertEquals(List.of("first", "second", "after"), take(consumer, 3));
    }

    @Test
    void aTimeoutAbortsAndReleasesLaterMessages() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        send(begin(5), producer, "expired");
        send(producer, "plain");
        assertEquals(List.of("plain"), take(consumer, 1));
    }

    @Test
    void oneTransactionSpansTopicsAndPartitions() throws Exception {
        String partitioned = topic + "p";
        Admin.of("PUT", partitioned, "partitions", "3");
        var consumer = consumer(topic, partitioned).subscribe();
        var single = producer(topic);
        var spread = producer(partitioned);
        var aborted = begin();
        var committed = begin();
        send(aborted, single, "x");
        send(committed, single, "0");
        send(committed, spread, "1", "2", "3");
        send(aborted, spread, "x", "x", "x");
        await(aborted.abort());
        await(committed.commit());
        assertEquals(Set.copyOf(numbers(0, 4)), new HashSet<>(take(consumer, 4)));
        assertQuiet(consumer);
    }

    @Test
    void batchesAreCommittedAndAbortedWhole() throws Exception {
        var producer = BatchAcks.batching(client, topic);
        var aborted = begin();
        var committed = begin();
        send(committed, producer, "0", "1", "2");
        send(aborted, producer, "x", "x", "x");
        send(committed, producer, "3", "4");
        await(committed.commit());
        await(aborted.abort());
        assertEquals(numbers(0, 5), take(consumer(topic).subscribe(), 5));
    }

    @Test
    void aChunkedMessageIsCommitted() throws Exception {
        var producer = client.newProducer(Schema.STRING).topic(topic).enableBatching(false).enableChunking(true)
            .chunkMaxMessageSize(1000).create();
        var aborted = begin();
        send(aborted, producer, "x".repeat(5000));
        await(aborted.abort());
        var committed = begin();
        send(committed, producer, "c".repeat(5000));
        await(committed.commit());
        assertEquals(List.of("c".repeat(5000)), take(consumer(topic).subscribe(), 1));
    }

    @Test
    void aDelayedMessageIsDeliveredOnlyIfCommitted() throws Exception {
        var consumer = consumer(topic).subscriptionType(SubscriptionType.Shared).subscribe();
        var producer = producer(topic);
        var aborted = begin();
        var committed = begin();
        producer.newMessage(aborted).value("aborted").deliverAfter(1, TimeUnit.SECONDS).send();
        producer.newMessage(committed).value("committed").deliverAfter(2, TimeUnit.SECONDS).send();
        await(aborted.abort());
        await(committed.commit());
        assertEquals(List.of("committed"), take(consumer, 1));
        assertQuiet(consumer);
    }

    @Test
    void readersAreNotPromisedOpenOrAbortedMessages() throws Exception {
        var producer = producer(topic);
        send(producer, "plain");
        var aborted = begin();
        send(aborted, producer, "aborted");
        assertEquals(List.of("plain"), readAll(topic));
        await(aborted.abort());
        assertEquals(List.of("plain"), readAll(topic));
        var committed = begin();
        send(committed, producer, "committed");
        await(committed.commit());
        assertEquals(List.of("plain", "committed"), readAll(topic));
    }

    @Test
    void aTopicWithOnlyAbortedMessagesIsEmptyToReaders() throws Exception {
        var txn = begin();
        send(txn, producer(topic), "aborted");
        assertEquals(List.of(), readAll(topic));
        await(txn.abort());
        assertEquals(List.of(), readAll(topic));
        var latest = client.newReader().topic(topic).startMessageId(MessageId.latest).startMessageIdInclusive().create();
        assertFalse(latest.hasMessageAvailable());
    }

    @Test
    void transactionsSurviveAnUnloadOfTheirTopic() throws Exception {
        var producer = producer(topic);
        var aborted = begin();
        var open = begin();
        send(aborted, producer, "aborted");
        send(open, producer, "0");
        await(aborted.abort());
        Admin.of("PUT", topic, "unload", "");
        send(open, producer, "1");
        var consumer = consumer(topic).subscribe();
        assertQuiet(consumer);
        await(open.commit());
        assertEquals(numbers(0, 2), take(consumer, 2));
    }

    @Test
    void compactionKeepsTheLastCommittedValue() throws Exception {
        var producer = producer(topic);
        consumer(topic).subscribe();
        var committed = begin();
        producer.newMessage(committed).key("k").value("committed").send();
        await(committed.commit());
        var aborted = begin();
        producer.newMessage(aborted).key("k").value("aborted").send();
        await(aborted.abort());
        producer.newMessage().key("other").value("plain").send();
        Admin.of("PUT", topic, "compaction", "");
        until("a compacted topic", () -> Admin.of("GET", topic, "compaction", "").path("status").asText().equals("SUCCESS"));
        var consumer = consumer(topic).subscriptionName("compacted").readCompacted(true).subscribe();
        assertEquals(List.of("committed", "plain"), texts(receive(consumer, 2)));
    }
}
