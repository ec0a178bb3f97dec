import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.client.api.transaction.Transaction;
import org.apache.pulsar.client.api.transaction.TransactionCoordinatorClientException.InvalidTxnStatusException;
import org.apache.pulsar.client.api.transaction.TransactionCoordinatorClientException.TransactionNotFoundException;
import org.apache.pulsar.client.api.transaction.TxnID;
import org.apache.pulsar.client.impl.PulsarClientImpl;

/**
 * Consume-transform-produce for python/transactions/atomicity.py, until standard input ends. Arguments: URL INPUT OUTPUT….
 * Each transaction acknowledges one input message and writes `INPUT_VALUE TRANSACTION_ID` to every output.
 * Prints `committed`, `aborted` or `unknown` with that text for each transaction.
 */
public final class TransactionWorkers {
    private static final int WORKERS = 8;
    private static final int ABORT_EVERY = 7;
    private static final int TIMEOUT_S = 60;

    private final PulsarClientImpl client;
    private final Consumer<byte[]> input;
    private final List<Producer<byte[]>> outputs = new ArrayList<>();
    private final AtomicInteger attempts = new AtomicInteger();
    private volatile boolean stopping;

    private TransactionWorkers(String url, String inputTopic, List<String> outputTopics) throws PulsarClientException {
        client = (PulsarClientImpl) PulsarClient.builder().serviceUrl(url).enableTransaction(true)
            .maxBackoffInterval(1, TimeUnit.SECONDS).build();
        input = client.newConsumer().topic(inputTopic).subscriptionName("workers")
            .subscriptionType(SubscriptionType.Shared).receiverQueueSize(2 * WORKERS).enableBatchIndexAcknowledgment(true)
            .negativeAckRedeliveryDelay(100, TimeUnit.MILLISECONDS).subscribe();
        for (String topic : outputTopics) {
            outputs.add(client.newProducer().topic(topic).sendTimeout(0, TimeUnit.SECONDS).create());
        }
    }

    private void work() {
        try {
            while (!stopping) {
                var message = input.receive(100, TimeUnit.MILLISECONDS);
                if (message != null && !process(message)) {
                    input.negativeAcknowledge(message);
                }
            }
        } catch (PulsarClientException | InterruptedException error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    /** Whether the message's transaction is known to have committed. */
    private boolean process(Message<byte[]> message) throws InterruptedException {
        Transaction txn;
        try {
            txn = client.newTransaction().withTransactionTimeout(TIMEOUT_S, TimeUnit.SECONDS).build().get();
        } catch (ExecutionException error) {
            return false;
        }
        String text = new String(message.getData()) + " " + txn.getTxnID();
        var steps = new ArrayList<CompletableFuture<?>>();
        outputs.forEach(output -> steps.add(output.newMessage(txn).value(text.getBytes()).sendAsync()));
        steps.add(input.acknowledgeAsync(message.getMessageId(), txn));
        boolean succeeded = CompletableFuture.allOf(steps.toArray(CompletableFuture<?>[]::new))
            .handle((unused, error) -> error == null).join();
        String outcome = end(txn.getTxnID(), succeeded && attempts.incrementAndGet() % ABORT_EVERY != 0);
        System.out.println(outcome + " " + text);
        return outcome.equals("committed");
    }

    /** Repeats the request until the coordinator reports an outcome. */
    private String end(TxnID id, boolean commit) throws InterruptedException {
        while (true) {
            try {
                (commit ? client.getTcClient().commitAsync(id) : client.getTcClient().abortAsync(id)).get();
                return commit ? "committed" : "aborted";
            } catch (ExecutionException error) {
                if (error.getCause() instanceof InvalidTxnStatusException) {
                    return "unknown";
                }
                if (error.getCause() instanceof TransactionNotFoundException) {
                    // Meridian reports an aborted transaction like this, and Pulsar any finished one. An abort tells them apart.
                    return commit ? end(id, false) : "unknown";
                }
                Thread.sleep(100);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        var workers = new TransactionWorkers(arguments[0], arguments[1], Arrays.asList(arguments).subList(2, arguments.length));
        var threads = new ArrayList<Thread>();
        for (int index = 0; index < WORKERS; index++) {
            threads.add(new Thread(workers::work));
        }
        threads.forEach(Thread::start);
        System.in.readAllBytes();
        workers.stopping = true;
        for (var thread : threads) {
            thread.join();
        }
        System.exit(0);
    }
}
