package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.PulsarClientException.TransactionConflictException;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** Acknowledgements in transactions. */
class TransactionalAcks extends TransactionCase {
    private Consumer<String> subscribe(SubscriptionType type) throws PulsarClientException {
        return consumer(topic).subscriptionType(type).enableBatchIndexAcknowledgment(true).subscribe();
    }

    @Test
    void anIndividualAckTakesEffectAtCommit() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        send(producer(topic), "a", "b");
        var txn = begin();
        await(consumer.acknowledgeAsync(receive(consumer, 2).get(0).getMessageId(), txn));
        assertEquals(2, Admin.backlog(topic, "s"));
        await(txn.commit());
        until("a backlog of one", () -> Admin.backlog(topic, "s") == 1);
        consumer.close();
        assertEquals(List.of("b"), take(subscribe(SubscriptionType.Shared), 1));
    }

    @Test
    void anAbortRedeliversIndividuallyAcknowledgedMessages() throws Exception {
        send(producer(topic), "a");
        for (var type : SubscriptionType.values()) {
            var consumer = consumer(topic).subscriptionName(type.name()).subscriptionType(type).subscribe();
            var txn = begin();
            await(consumer.acknowledgeAsync(next(consumer).getMessageId(), txn));
            await(txn.abort());
            assertEquals(List.of("a"), take(consumer, 1), type.name());
        }
    }

    @Test
    void aTimeoutRedelivers() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        send(producer(topic), "a");
        var id = next(consumer).getMessageId();
        await(consumer.acknowledgeAsync(id, begin(5)));
        assertEquals(id, next(consumer).getMessageId());
    }

    @Test
    void aPendingAckIsNotDeliveredToTheNextConsumerUntilItIsAborted() throws Exception {
        var first = subscribe(SubscriptionType.Shared);
        send(producer(topic), "a", "b");
        var txn = begin();
        await(first.acknowledgeAsync(receive(first, 2).get(0).getMessageId(), txn));
        first.close();
        Admin.of("PUT", topic, "unload", "");
        var second = subscribe(SubscriptionType.Shared);
        assertEquals(List.of("b"), take(second, 1));
        assertQuiet(second);
        await(txn.abort());
        assertEquals(List.of("a"), take(second, 1));
    }

    @Test
    void aPendingAckIsCommittedAfterAnUnload() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        send(producer(topic), "a");
        var txn = begin();
        await(consumer.acknowledgeAsync(next(consumer).getMessageId(), txn));
        Admin.of("PUT", topic, "unload", "");
        await(txn.commit());
        until("no backlog", () -> Admin.backlog(topic, "s") == 0);
    }

    @Test
    void aCumulativeAckIsCommittedOrAborted() throws Exception {
        var consumer = subscribe(SubscriptionType.Failover);
        send(producer(topic), numbers(0, 4));
        var aborted = begin();
        await(consumer.acknowledgeCumulativeAsync(receive(consumer, 4).get(2).getMessageId(), aborted));
        await(aborted.abort());
        consumer.close();
        consumer = subscribe(SubscriptionType.Failover);
        var messages = receive(consumer, 4);
        assertEquals(numbers(0, 4), texts(messages));
        var committed = begin();
        await(consumer.acknowledgeCumulativeAsync(messages.get(1).getMessageId(), committed));
        await(consumer.acknowledgeCumulativeAsync(messages.get(2).getMessageId(), committed));
        await(committed.commit());
        consumer.close();
        assertEquals(List.of("3"), take(subscribe(SubscriptionType.Failover), 1));
    }

    @Test
    void aCumulativeAckEndsInsideABatch() throws Exception {
        var consumer = subscribe(SubscriptionType.Exclusive);
        sendTogether(BatchAcks.batching(client, topic), numbers(0, 4));
        var txn = begin();
        await(consumer.acknowledgeCumulativeAsync(receive(consumer, 4).get(1).getMessageId(), txn));
        await(txn.commit());
        consumer.close();
        assertEquals(numbers(2, 4), take(subscribe(SubscriptionType.Exclusive), 2));
    }

    @Test
    void twoTransactionsShareABatch() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        sendTogether(BatchAcks.batching(client, topic), numbers(0, 4));
        var messages = receive(consumer, 4);
        var committed = begin();
        var aborted = begin();
        for (int index = 0; index < 4; index++) {
            await(consumer.acknowledgeAsync(messages.get(index).getMessageId(), index % 2 == 0 ? committed : aborted));
        }
        await(committed.commit());
        await(aborted.abort());
        var again = receive(consumer, 2);
        assertEquals(List.of("1", "3"), texts(again));
        var last = begin();
        for (var message : again) {
            await(consumer.acknowledgeAsync(message.getMessageId(), last));
        }
        await(last.commit());
        until("no backlog", () -> Admin.backlog(topic, "s") == 0);
    }

    @Test
    void aMessageThatIsPendingOrAcknowledgedConflicts() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        send(producer(topic), "a");
        var id = next(consumer).getMessageId();
        var winner = begin();
        await(consumer.acknowledgeAsync(id, winner));
        assertFails(TransactionConflictException.class, consumer.acknowledgeAsync(id, begin()));
        await(winner.commit());
        until("no backlog", () -> Admin.backlog(topic, "s") == 0);
        assertFails(TransactionConflictException.class, consumer.acknowledgeAsync(id, begin()));
    }

    @Test
    void aBatchIndexThatIsPendingConflicts() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        sendTogether(BatchAcks.batching(client, topic), numbers(0, 3));
        var id = receive(consumer, 3).get(1).getMessageId();
        await(consumer.acknowledgeAsync(id, begin()));
        assertFails(TransactionConflictException.class, consumer.acknowledgeAsync(id, begin()));
    }

    /** Otherwise a message that is redelivered with its batch could be processed twice. */
    @Test
    void aBatchIndexThatIsAcknowledgedConflicts() throws Exception {
        var consumer = subscribe(SubscriptionType.Shared);
        sendTogether(BatchAcks.batching(client, topic), numbers(0, 3));
        var id = receive(consumer, 3).get(1).getMessageId();
        var winner = begin();
        await(consumer.acknowledgeAsync(id, winner));
        await(winner.commit());
        assertFails(TransactionConflictException.class, consumer.acknowledgeAsync(id, begin()));
    }

    @Test
    void twoCumulativeAcksConflict() throws Exception {
        var consumer = subscribe(SubscriptionType.Exclusive);
        send(producer(topic), "a", "b");
        var messages = receive(consumer, 2);
        await(consumer.acknowledgeCumulativeAsync(messages.get(0).getMessageId(), begin()));
        assertFails(TransactionConflictException.class, consumer.acknowledgeCumulativeAsync(messages.get(1).getMessageId(), begin()));
    }

    @Test
    void consumeTransformProduceWritesEachResultOnce() throws Exception {
        var input = subscribe(SubscriptionType.Shared);
        var output = producer(topic + "out");
        var results = consumer(topic + "out").subscribe();
        send(producer(topic), numbers(0, 10));
        for (int attempt = 0, committed = 0; committed < 10; attempt++) {
            var message = next(input);
            var txn = begin();
            send(txn, output, message.getValue());
            await(input.acknowledgeAsync(message.getMessageId(), txn));
            boolean fails = attempt % 3 == 0;
            await(fails ? txn.abort() : txn.commit());
            committed += fails ? 0 : 1;
        }
        assertEquals(numbers(0, 10), take(results, 10).stream().sorted().toList());
        assertQuiet(results);
        until("no backlog", () -> Admin.backlog(topic, "s") == 0);
    }
}
