package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.PulsarClientException.NotAllowedException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.transaction.TransactionCoordinatorClientException.InvalidTxnStatusException;
import org.apache.pulsar.client.api.transaction.TransactionCoordinatorClientException.TransactionNotFoundException;
import org.apache.pulsar.client.api.transaction.TxnID;
import org.junit.jupiter.api.Test;

/** Transactions that are ended by their ID, twice, or too late. `docs/guides/transactions.md` says where Apache Pulsar differs. */
class TransactionOutcomes extends TransactionCase {
    @Test
    void anotherClientCommitsById() throws Exception {
        var consumer = consumer(topic).subscribe();
        var first = another();
        var txn = await(first.newTransaction().withTransactionTimeout(3, TimeUnit.HOURS).build());
        send(txn, first.newProducer(Schema.STRING).topic(topic).create(), "a");
        first.close();
        await(coordinator(client).commitAsync(txn.getTxnID()));
        assertEquals(List.of("a"), take(consumer, 1));
    }

    @Test
    void anEmptyTransactionEnds() throws Exception {
        await(begin().commit());
        await(begin().abort());
    }

    @Test
    void aRepeatedCommitSucceeds() throws Exception {
        var txn = begin();
        send(txn, producer(topic), "a");
        await(txn.commit());
        await(coordinator(another()).commitAsync(txn.getTxnID()));
        assertEquals(List.of("a"), readAll(topic));
    }

    @Test
    void aRepeatedAbortSucceeds() throws Exception {
        var txn = begin();
        send(txn, producer(topic), "a");
        await(txn.abort());
        await(coordinator(another()).abortAsync(txn.getTxnID()));
    }

    @Test
    void aCommittedTransactionCannotBeAborted() throws Exception {
        var txn = begin();
        send(txn, producer(topic), "a");
        await(txn.commit());
        assertFails(InvalidTxnStatusException.class, coordinator(client).abortAsync(txn.getTxnID()));
        assertEquals(List.of("a"), readAll(topic));
    }

    @Test
    void anAbortedTransactionCannotBeCommitted() throws Exception {
        var txn = begin();
        send(txn, producer(topic), "a");
        await(txn.abort());
        assertFails(TransactionNotFoundException.class, coordinator(client).commitAsync(txn.getTxnID()));
        assertEquals(List.of(), readAll(topic));
    }

    @Test
    void anUnknownTransactionIsNotFound() throws Exception {
        var unknown = new TxnID(begin().getTxnID().getMostSigBits(), Long.MAX_VALUE);
        assertFails(TransactionNotFoundException.class, coordinator(client).commitAsync(unknown));
        assertFails(TransactionNotFoundException.class, coordinator(client).addPublishPartitionToTxnAsync(unknown, List.of(topic)));
    }

    @Test
    void aSendAfterTheEndFailsAndTheProducerContinues() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        var txn = begin();
        send(txn, producer, "aborted");
        await(coordinator(another()).abortAsync(txn.getTxnID()));
        assertFails(NotAllowedException.class, producer.newMessage(txn).value("late").sendAsync());
        send(producer, "plain");
        assertEquals(List.of("plain"), take(consumer, 1));
    }
}
