package cases;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.transaction.Transaction;
import org.apache.pulsar.client.api.transaction.TransactionCoordinatorClient;
import org.apache.pulsar.client.impl.PulsarClientImpl;

/** Fixture of the transaction cases. Apache Pulsar needs `transactionCoordinatorEnabled=true` for them. */
abstract class TransactionCase extends Case {
    @Override
    final boolean usesTransactions() {
        return true;
    }

    final Transaction begin() throws Exception {
        return begin(300);
    }

    final Transaction begin(int timeoutSeconds) throws Exception {
        return await(client.newTransaction().withTransactionTimeout(timeoutSeconds, TimeUnit.SECONDS).build());
    }

    /** Ends transactions by their ID, as Flink does, without the checks of the client's `Transaction` object. */
    static TransactionCoordinatorClient coordinator(PulsarClient client) {
        return ((PulsarClientImpl) client).getTcClient();
    }

    static <T> T await(CompletableFuture<T> future) throws Exception {
        return future.get(PATIENCE_S, TimeUnit.SECONDS);
    }

    static void assertFails(Class<? extends Throwable> expected, CompletableFuture<?> future) {
        assertInstanceOf(expected, assertThrows(ExecutionException.class, () -> await(future)).getCause());
    }

    /** Sends the texts in the transaction, as one batch if the producer batches, and waits for their receipts. */
    static List<MessageId> send(Transaction txn, Producer<String> producer, String... texts) throws Exception {
        var pending = new ArrayList<CompletableFuture<MessageId>>();
        for (String text : texts) {
            pending.add(producer.newMessage(txn).value(text).sendAsync());
        }
        // The client queues a message only once the coordinator has registered its topic.
        until("receipts", () -> {
            producer.flush();
            return pending.stream().allMatch(CompletableFuture::isDone);
        });
        return pending.stream().map(CompletableFuture::join).toList();
    }

    /** Everything that a new reader is told is available. */
    final List<String> readAll(String topic) throws PulsarClientException {
        var texts = new ArrayList<String>();
        var reader = client.newReader(Schema.STRING).topic(topic).startMessageId(MessageId.earliest).create();
        while (reader.hasMessageAvailable()) {
            var message = reader.readNext(PATIENCE_S, TimeUnit.SECONDS);
            if (message == null) {
                throw new AssertionError("a message is reported as available after " + texts + ", but is not delivered");
            }
            texts.add(message.getValue());
        }
        reader.closeAsync();
        return texts;
    }
}
