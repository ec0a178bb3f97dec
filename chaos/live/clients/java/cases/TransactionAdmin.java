package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.PulsarAdmin;
import org.apache.pulsar.client.admin.PulsarAdminException.NotFoundException;
import org.apache.pulsar.client.admin.Transactions;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.transaction.TxnID;
import org.apache.pulsar.common.stats.PositionInPendingAckStats.State;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** `/admin/v3/transactions` with the official admin client, while transactions are open. */
class TransactionAdmin extends TransactionCase {
    private static PulsarAdmin admin;
    private static Transactions transactions;

    @BeforeAll
    static void connectAdmin() throws PulsarClientException {
        admin = PulsarAdmin.builder().serviceHttpUrl(System.getenv("CONFORMANCE_HTTP")).build();
        transactions = admin.transactions();
    }

    @AfterAll
    static void closeAdmin() {
        admin.close();
    }

    @Test
    void coordinatorsAreListedWithTheirStats() throws Exception {
        int id = (int) begin().getTxnID().getMostSigBits();
        assertEquals(transactions.listTransactionCoordinators().size(), transactions.getCoordinatorStats().size());
        var stats = transactions.getCoordinatorStatsById(id);
        assertEquals("Ready", stats.state);
        assertTrue(stats.ongoingTxnSize >= 1);
    }

    @Test
    void anOpenTransactionShowsItsTopicsAndSubscriptions() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        send(producer, "input");
        var txn = begin(120);
        var input = (MessageIdAdv) next(consumer).getMessageId();
        await(consumer.acknowledgeAsync(input, txn));
        var output = (MessageIdAdv) send(txn, producer, "output").get(0);

        var metadata = transactions.getTransactionMetadata(txn.getTxnID());
        assertEquals(List.of(txn.getTxnID().toString(), "OPEN", 120_000L), List.of(metadata.txnId, metadata.status, metadata.timeoutAt));
        assertEquals(Set.of(topic), metadata.producedPartitions.keySet());
        assertEquals(Set.of("s"), metadata.ackedPartitions.get(topic).keySet());
        var inBuffer = transactions.getTransactionInBufferStats(txn.getTxnID(), topic);
        assertEquals(output.getLedgerId() + ":" + output.getEntryId(), inBuffer.startPosition);
        assertEquals(1, transactions.getTransactionBufferStats(topic).ongoingTxnSize);
        assertEquals(1, transactions.getPendingAckStats(topic, "s").ongoingTxnSize);
        var position = transactions.getPositionStatsInPendingAck(topic, "s", input.getLedgerId(), input.getEntryId(), null);
        assertEquals(State.PendingAck, position.state);
    }

    @Test
    void anOperatorFindsAndAbortsASlowTransaction() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        var txn = begin();
        send(txn, producer, "stuck");
        send(producer, "plain");
        until("a slow transaction", () -> transactions.getSlowTransactions(1, TimeUnit.MILLISECONDS).containsKey(txn.getTxnID().toString()));
        transactions.abortTransaction(txn.getTxnID());
        assertEquals(List.of("plain"), take(consumer, 1));
    }

    @Test
    void anUnknownTransactionIsNotFound() {
        assertThrows(NotFoundException.class, () -> transactions.getTransactionMetadata(new TxnID(0, Long.MAX_VALUE)));
    }
}
