import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.transaction.Transaction;
import org.apache.pulsar.client.impl.PulsarClientImpl;

/**
 * The Java client's transactions for Python scenarios. Each line of standard input gets the response `ok [RESULT]` or
 * `EXCEPTION_CLASS MESSAGE`. Any client may use any transaction.
 *
 * <pre>
 * CLIENT connect URL [TOKEN]
 * CLIENT begin TIMEOUT_SECONDS          responds with the transaction's ID
 * CLIENT send ID TOPIC KEY VALUE
 * CLIENT ack ID TOPIC SUBSCRIPTION      acknowledges the next message, and responds with its value
 * CLIENT commit ID
 * CLIENT abort ID
 * CLIENT close
 * </pre>
 */
public final class TransactionShell {
    private final Map<String, PulsarClientImpl> clients = new HashMap<>();
    private final Map<String, Transaction> transactions = new HashMap<>();

    private TransactionShell() {
    }

    private String execute(String[] words) throws Exception {
        var client = clients.get(words[0]);
        var txn = words.length > 2 ? transactions.get(words[2]) : null;
        switch (words[1]) {
            case "connect" -> {
                var builder = PulsarClient.builder().serviceUrl(words[2]).enableTransaction(true).maxBackoffInterval(1, TimeUnit.SECONDS);
                if (words.length > 3) {
                    builder.authentication(AuthenticationFactory.token(words[3]));
                }
                clients.put(words[0], (PulsarClientImpl) builder.build());
            }
            case "begin" -> {
                txn = client.newTransaction().withTransactionTimeout(Long.parseLong(words[2]), TimeUnit.SECONDS).build().get();
                transactions.put(txn.getTxnID().toString(), txn);
                return txn.getTxnID().toString();
            }
            case "send" -> {
                try (var producer = client.newProducer(Schema.BYTES).topic(words[3]).enableBatching(false).create()) {
                    producer.newMessage(txn).key(words[4]).value(words[5].getBytes()).sendAsync().get();
                }
            }
            case "ack" -> {
                try (var consumer = client.newConsumer().topic(words[3]).subscriptionName(words[4])
                        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest).subscribe()) {
                    var message = consumer.receive(30, TimeUnit.SECONDS);
                    consumer.acknowledgeAsync(message.getMessageId(), txn).get();
                    return new String(message.getData());
                }
            }
            case "commit" -> client.getTcClient().commitAsync(txn.getTxnID()).get();
            case "abort" -> client.getTcClient().abortAsync(txn.getTxnID()).get();
            case "close" -> client.close();
            default -> throw new IllegalArgumentException("unknown command " + words[1]);
        }
        return "";
    }

    public static void main(String[] unused) throws Exception {
        var shell = new TransactionShell();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                System.out.println("ok " + shell.execute(line.split(" ")));
            } catch (Exception error) {
                var cause = error instanceof ExecutionException ? error.getCause() : error;
                System.out.println(cause.getClass().getSimpleName() + " " + String.valueOf(cause.getMessage()).replace('\n', ' '));
            }
        }
        System.exit(0);
    }
}
