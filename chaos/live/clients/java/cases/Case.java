package cases;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.fail;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.PulsarClientSharedResources;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.junit.jupiter.api.AfterEach;

/**
 * What cases share: a client of their own, a topic that no other has, and patience. `CONFORMANCE_BROKER` and `CONFORMANCE_HTTP`
 * name the broker, which may be Apache Pulsar: a case that fails there expects something that no client may rely on.
 */
abstract class Case {
    /** Long enough on a busy machine; a case that waits in vain fails. */
    static final int PATIENCE_S = 20;
    /** How long to look for something that must not come. */
    static final int SILENCE_MS = 500;
    /** Threads that all clients use: two for each of a hundred clients would be too many. */
    private static final PulsarClientSharedResources THREADS = PulsarClientSharedResources.builder().build();

    final PulsarClient client = connect();
    /** Short: Apache Pulsar tells nothing to those who subscribe by a pattern of more than 50 characters. */
    final String topic = "persistent://public/default/j" + UUID.randomUUID().toString().replace("-", "").substring(0, 12);
    private final List<PulsarClient> others = new ArrayList<>();

    @AfterEach
    void disconnect() {
        client.closeAsync();
        others.forEach(PulsarClient::closeAsync);
    }

    /** A second client, with connections of its own. */
    final PulsarClient another() {
        others.add(connect());
        return others.get(others.size() - 1);
    }

    /** Whether this case's clients connect to the transaction coordinators. */
    boolean usesTransactions() {
        return false;
    }

    private PulsarClient connect() {
        try {
            return PulsarClient.builder().serviceUrl(System.getenv("CONFORMANCE_BROKER")).sharedResources(THREADS)
                .enableTransaction(usesTransactions()).operationTimeout(PATIENCE_S, TimeUnit.SECONDS).build();
        } catch (PulsarClientException error) {
            throw new IllegalStateException(error);
        }
    }

    /** Sends each message by itself. */
    final Producer<String> producer(String topic) throws PulsarClientException {
        return client.newProducer(Schema.STRING).topic(topic).enableBatching(false).create();
    }

    /** Subscription `s`, from the first message on; what is acknowledged is told at once. */
    final ConsumerBuilder<String> consumer(String... topics) {
        var builder = client.newConsumer(Schema.STRING).subscriptionName("s")
            .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest).acknowledgmentGroupTime(0, TimeUnit.SECONDS);
        return topics.length == 0 ? builder : builder.topic(topics);
    }

    static List<MessageId> send(Producer<String> producer, List<String> texts) throws PulsarClientException {
        var ids = new ArrayList<MessageId>();
        for (String text : texts) {
            ids.add(producer.send(text));
        }
        return ids;
    }

    static List<MessageId> send(Producer<String> producer, String... texts) throws PulsarClientException {
        return send(producer, Arrays.asList(texts));
    }

    /** Sends all in as few batches as the producer may make. */
    static List<MessageId> sendTogether(Producer<String> producer, List<String> texts) throws Exception {
        var sent = texts.stream().map(producer::sendAsync).toList();
        producer.flush();
        var ids = new ArrayList<MessageId>();
        for (var one : sent) {
            ids.add(one.get(PATIENCE_S, TimeUnit.SECONDS));
        }
        return ids;
    }

    /** The next message, which must come. */
    static <T> Message<T> next(Consumer<T> consumer) throws PulsarClientException {
        var message = consumer.receive(PATIENCE_S, TimeUnit.SECONDS);
        assertNotNull(message, "no message came");
        return message;
    }

    /** The next messages, not acknowledged. */
    static List<Message<String>> receive(Consumer<String> consumer, int count) throws PulsarClientException {
        var messages = new ArrayList<Message<String>>();
        while (messages.size() < count) {
            messages.add(next(consumer));
        }
        return messages;
    }

    /** What the next messages say, acknowledged. */
    static List<String> take(Consumer<String> consumer, int count) throws PulsarClientException {
        var messages = receive(consumer, count);
        for (var message : messages) {
            consumer.acknowledge(message);
        }
        return texts(messages);
    }

    /** What comes to any of several consumers, acknowledged, in the order of arrival. */
    static List<String> gather(int count, List<Consumer<String>> consumers) throws Exception {
        var texts = new ArrayList<String>();
        until(count + " messages", () -> {
            for (var consumer : consumers) {
                for (var message = consumer.receive(10, TimeUnit.MILLISECONDS); message != null;
                        message = consumer.receive(10, TimeUnit.MILLISECONDS)) {
                    consumer.acknowledge(message);
                    texts.add(message.getValue());
                }
            }
            return texts.size() >= count;
        });
        return texts;
    }

    static List<String> texts(List<Message<String>> messages) {
        return messages.stream().map(Message::getValue).toList();
    }

    static List<String> numbers(int from, int to) {
        return IntStream.range(from, to).mapToObj(Integer::toString).toList();
    }

    static void assertQuiet(Consumer<?> consumer) throws PulsarClientException {
        var message = consumer.receive(SILENCE_MS, TimeUnit.MILLISECONDS);
        assertNull(message, () -> "came: " + new String(message.getData()));
    }

    /** Something that comes true by and by. */
    interface Condition {
        boolean holds() throws Exception;
    }

    static void until(String what, Condition condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_S);
        while (!condition.holds()) {
            if (System.nanoTime() > deadline) {
                fail("not in time: " + what);
            }
            Thread.sleep(10);
        }
    }
}
