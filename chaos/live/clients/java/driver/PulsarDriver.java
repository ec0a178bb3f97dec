// The driver of Apache Pulsar's Java client.

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.PulsarVersion;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

public final class PulsarDriver extends Driver {
    private final Map<String, PulsarClient> clients = new HashMap<>();
    private Producer<byte[]> producer;
    private Consumer<byte[]> consumer;
    private Message<byte[]> last;

    public static void main(String[] arguments) {
        new PulsarDriver().serve();
    }

    @Override
    String version() {
        return PulsarVersion.getVersion();
    }

    @Override
    void create(String url, String topic) throws Exception {
        subscribe(url, topic, 1).close();
    }

    @Override
    void drop(String url, String topic) throws Exception {
        subscribe(url, topic, 1).unsubscribe();
    }

    @Override
    void openWriter(String url, String topic, String batching) throws Exception {
        producer = client(url).newProducer().topic(topic)
                .enableBatching(batching.equals("batched")).batchingMaxPublishDelay(10, TimeUnit.MILLISECONDS)
                .maxPendingMessages(WINDOW).blockIfQueueFull(true).sendTimeout(0, TimeUnit.SECONDS)
                .create();
    }

    @Override
    void openReader(String url, String topic) throws Exception {
        consumer = subscribe(url, topic, WINDOW);
    }

    @Override
    void send(byte[] message, java.util.function.Consumer<Throwable> done) {
        producer.sendAsync(message).whenComplete((id, error) -> done.accept(error));
    }

    @Override
    void flush() throws Exception {
        producer.flush();
    }

    @Override
    byte[] receive() throws Exception {
        last = consumer.receive();
        return last.getData();
    }

    @Override
    void acknowledge() {
        consumer.acknowledgeCumulativeAsync(last);
    }

    @Override
    void close() throws Exception {
        if (producer != null) {
            producer.close();
            producer = null;
        }
        if (consumer != null) {
            consumer.close();
            consumer = null;
        }
    }

    private Consumer<byte[]> subscribe(String url, String topic, int window) throws Exception {
        return client(url).newConsumer().topic(topic).subscriptionName("peers").receiverQueueSize(window).subscribe();
    }

    private PulsarClient client(String url) throws Exception {
        if (!clients.containsKey(url)) {
            clients.put(url, PulsarClient.builder().serviceUrl(url).build());
        }
        return clients.get(url);
    }
}
