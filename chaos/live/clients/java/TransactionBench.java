import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * The load of python/figures/transactions.py. Each line of standard input is a trial: `URL TOPIC plain|transactional LANES
 * MESSAGES SECONDS`. Each lane has a producer, sends MESSAGES messages as one batch, waits until they have receipts or are
 * committed, and repeats. The response is the messages per second, and the median milliseconds of the last step: from the first
 * send to the last receipt, or the commit.
 */
public final class TransactionBench {
    private static final byte[] PAYLOAD = new byte[1024];

    private TransactionBench() {
    }

    private static List<Long> lane(PulsarClient client, Producer<byte[]> producer, boolean transactional, int messages, long end)
            throws Exception {
        var nanos = new ArrayList<Long>();
        var receipts = new CompletableFuture<?>[messages];
        while (System.nanoTime() < end) {
            var txn = transactional ? client.newTransaction().withTransactionTimeout(1, TimeUnit.MINUTES).build().get() : null;
            long start = System.nanoTime();
            for (int index = 0; index < messages; index++) {
                receipts[index] = (transactional ? producer.newMessage(txn) : producer.newMessage()).value(PAYLOAD).sendAsync();
            }
            CompletableFuture.allOf(receipts).get();
            if (transactional) {
                start = System.nanoTime();
                txn.commit().get();
            }
            nanos.add(System.nanoTime() - start);
        }
        return nanos;
    }

    private static String trial(PulsarClient client, String topic, boolean transactional, int lanes, int messages, double seconds)
            throws Exception {
        var producers = new ArrayList<Producer<byte[]>>();
        while (producers.size() < lanes) {
            // A batch is sent when it is full, never by the timer.
            producers.add(client.newProducer().topic(topic).enableBatching(messages > 1).batchingMaxMessages(messages)
                .batchingMaxBytes(1 << 20).batchingMaxPublishDelay(1, TimeUnit.MINUTES).sendTimeout(0, TimeUnit.SECONDS).create());
        }
        long start = System.nanoTime();
        long end = start + (long) (seconds * 1e9);
        var tasks = producers.stream().<Callable<List<Long>>>map(producer -> () -> lane(client, producer, transactional, messages, end));
        var threads = Executors.newFixedThreadPool(lanes);
        var nanos = new ArrayList<Long>();
        for (var result : threads.invokeAll(tasks.toList())) {
            nanos.addAll(result.get());
        }
        double elapsed = (System.nanoTime() - start) / 1e9;
        threads.shutdown();
        for (var producer : producers) {
            producer.close();
        }
        nanos.sort(null);
        return nanos.size() * (double) messages / elapsed + " " + nanos.get(nanos.size() / 2) / 1e6;
    }

    public static void main(String[] unused) {
        Map<String, PulsarClient> clients = new HashMap<>();
        try (var input = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                if (!clients.containsKey(words[0])) {
                    clients.put(words[0], PulsarClient.builder().serviceUrl(words[0]).enableTransaction(true).build());
                }
                System.out.println(trial(clients.get(words[0]), words[1], words[2].equals("transactional"), Integer.parseInt(words[3]),
                    Integer.parseInt(words[4]), Double.parseDouble(words[5])));
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }
}
