package tour;

import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.admin.Transactions;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.transaction.TxnID;
import org.apache.pulsar.common.stats.PositionInPendingAckStats.State;

/** One transaction that publishes and acknowledges, seen through the admin API and then aborted by it. */
final class TransactionsLeg extends Leg {
    private final Transactions transactions = admin.transactions();
    private final String broker;

    TransactionsLeg(Site site, String broker) {
        super(site);
        this.broker = broker;
    }

    @Override
    void walk() {
        stopIn("transactions", namespace -> {
            try (var client = PulsarClient.builder().serviceUrl(broker).enableTransaction(true).build()) {
                open(client, topic(namespace, "a"));
            }
        });
    }

    private void open(PulsarClient client, String topic) throws Exception {
        var consumer = client.newConsumer().topic(topic).subscriptionName(SUB).subscribe();
        var plain = publish(topic, 2);
        var producer = client.newProducer().topic(topic).enableBatching(false).create();
        var txn = client.newTransaction().withTransactionTimeout(5, TimeUnit.MINUTES).build().get();
        var first = (MessageIdAdv) producer.newMessage(txn).value(new byte[1]).send();
        await(consumer.acknowledgeCumulativeAsync(consumer.receive(10, TimeUnit.SECONDS).getMessageId(), txn));
        var id = txn.getTxnID();
        coordinators(id, topic, first);
        gives(text(first), () -> transactions.getTransactionInBufferStats(id, topic).startPosition);
        gives(text(plain.get(1)), () -> transactions.getTransactionBufferStats(topic).maxReadPosition);
        gives(1L, () -> transactions.getTransactionBufferStats(topic).ongoingTxnSize);
        gives(text(plain.get(0)), () -> transactions.getTransactionInPendingAckStats(id, topic, SUB).cumulativeAckPosition);
        gives("Ready", () -> transactions.getPendingAckStats(topic, SUB).state);
        gives(State.NotInPendingAck, () -> state(topic, plain.get(1)));
        offers(() -> transactions.getTransactionBufferInternalStats(topic, false));
        offers(() -> transactions.getPendingAckInternalStats(topic, SUB, false));
        does(() -> transactions.abortTransaction(id));
        gives(0L, () -> transactions.getTransactionBufferStats(topic).ongoingTxnSize);
        gives(Set.of(), () -> transactions.getSlowTransactions(0, TimeUnit.SECONDS).keySet());
        fails(404, () -> transactions.getTransactionMetadata(new TxnID(0, Long.MAX_VALUE)));
        offers(() -> transactions.scaleTransactionCoordinators(32));
    }

    private void coordinators(TxnID id, String topic, MessageIdAdv first) {
        int coordinator = (int) id.getMostSigBits();
        holds(() -> transactions.listTransactionCoordinators().get(0).getBrokerServiceUrl().startsWith("pulsar://"));
        gives(1L, () -> transactions.getCoordinatorStatsById(coordinator).ongoingTxnSize);
        gives("Ready", () -> transactions.getCoordinatorStats().get(coordinator).state);
        holds(() -> transactions.getCoordinatorInternalStats(coordinator, false)
            .transactionLogStats.managedLedgerInternalStats.numberOfEntries > 0);
        gives("OPEN", () -> transactions.getTransactionMetadata(id).status);
        gives(TimeUnit.MINUTES.toMillis(5), () -> transactions.getTransactionMetadata(id).timeoutAt);
        gives(text(first), () -> transactions.getTransactionMetadata(id).producedPartitions.get(topic).startPosition);
        gives(Set.of(SUB), () -> transactions.getTransactionMetadata(id).ackedPartitions.get(topic).keySet());
        comesTo(Set.of(id.toString()), () -> transactions.getSlowTransactions(0, TimeUnit.SECONDS).keySet());
        gives(Set.of(), () -> transactions.getSlowTransactionsByCoordinatorId(coordinator, 1, TimeUnit.HOURS).keySet());
    }

    private State state(String topic, MessageIdAdv id) throws Exception {
        return transactions.getPositionStatsInPendingAck(topic, SUB, id.getLedgerId(), id.getEntryId(), null).state;
    }

    private static String text(MessageIdAdv id) {
        return id.getLedgerId() + ":" + id.getEntryId();
    }
}
