package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.BatchReceivePolicy;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionMode;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** What fits nowhere else: numbers about consumers, and ways to receive. */
class Odds extends Case {
    @Test
    void statsTellOfAConsumerWhatItIsAndHolds() throws Exception {
        var consumer = consumer(topic).subscriptionType(SubscriptionType.Shared).consumerName("me").receiverQueueSize(10)
            .property("team", "blue").subscriptionProperties(Map.of("kind", "test")).subscribe();
        send(producer(topic), numbers(0, 4));
        var got = receive(consumer, 4);
        consumer.acknowledge(got.get(0));
        until("three left", () -> Admin.subscription(topic, "s").path("unackedMessages").asInt() == 3);
        var subscription = Admin.subscription(topic, "s");
        assertEquals("Shared test", subscription.path("type").asText() + " "
            + subscription.path("subscriptionProperties").path("kind").asText());
        var told = subscription.path("consumers").path(0);
        assertEquals("me blue 3 4", told.path("consumerName").asText() + " " + told.path("metadata").path("team").asText()
            + " " + told.path("unackedMessages").asInt() + " " + told.path("msgOutCounter").asInt());
        assertTrue(told.path("clientVersion").asText().startsWith("Pulsar-Java"), told::toString);
    }

    @Test
    void messagesAreReceivedByListeners() throws Exception {
        var got = Collections.synchronizedList(new ArrayList<String>());
        client.newConsumer(Schema.STRING).topic(topic).subscriptionName("s").messageListener((consumer, message) -> {
            got.add(message.getValue());
            consumer.acknowledgeAsync(message);
        }).subscribe();
        send(producer(topic), numbers(0, 10));
        until("all", () -> got.equals(numbers(0, 10)));
        until("nothing left", () -> Admin.backlog(topic, "s") == 0);
    }

    @Test
    void messagesAreReceivedAndAcknowledgedInGroups() throws Exception {
        var policy = BatchReceivePolicy.builder().maxNumMessages(5).timeout(PATIENCE_S, TimeUnit.SECONDS).build();
        var consumer = consumer(topic).subscriptionType(SubscriptionType.Shared).batchReceivePolicy(policy).subscribe();
        send(producer(topic), numbers(0, 10));
        var got = new ArrayList<String>();
        while (got.size() < 10) {
            var group = consumer.batchReceive();
            assertEquals(5, group.size());
            group.forEach(message -> got.add(message.getValue()));
            consumer.acknowledge(group);
        }
        assertEquals(numbers(0, 10), got);
        until("nothing left", () -> Admin.backlog(topic, "s") == 0);
    }

    @Test
    void aConsumerWithoutAQueueTakesOneAtATime() throws Exception {
        var builder = consumer(topic).subscriptionType(SubscriptionType.Shared).receiverQueueSize(0);
        var first = builder.clone().subscribe();
        var second = builder.clone().subscribe();
        send(producer(topic), numbers(0, 4));
        for (int i = 0; i < 4; i++) {
            var consumer = i % 3 == 0 ? first : second;
            var message = consumer.receiveAsync().get(PATIENCE_S, TimeUnit.SECONDS);
            assertEquals(Integer.toString(i), message.getValue());
            consumer.acknowledge(message);
        }
    }

    @Test
    void aPausedConsumerGoesOnWhereItWas() throws Exception {
        var consumer = consumer(topic).receiverQueueSize(4).startPaused(true).subscribe();
        send(producer(topic), numbers(0, 20));
        assertQuiet(consumer);
        consumer.resume();
        assertEquals(numbers(0, 20), take(consumer, 20));
    }

    @Test
    void aSubscriptionThatIsNotDurableEndsWithItsConsumer() throws Exception {
        var producer = producer(topic);
        send(producer, "before");
        var consumer = consumer(topic).subscriptionMode(SubscriptionMode.NonDurable).subscribe();
        assertEquals("before", next(consumer).getValue());
        consumer.close();
        until("no subscription", () -> Admin.stats(topic).path("subscriptions").isEmpty());
    }

    @Test
    void anEndedSubscriptionStartsAnew() throws Exception {
        var consumer = consumer(topic).subscribe();
        send(producer(topic), "one");
        take(consumer, 1);
        consumer.unsubscribe();
        assertEquals(List.of("one"), take(consumer(topic).subscribe(), 1));
    }

    @Test
    void aSubscriptionInUseIsEndedByForceOnly() throws Exception {
        var first = consumer(topic).subscriptionType(SubscriptionType.Shared).subscribe();
        consumer(topic).subscriptionType(SubscriptionType.Shared).subscribe();
        assertThrows(PulsarClientException.class, first::unsubscribe);
        first.unsubscribe(true);
    }

    @Test
    void allThatAMessageCarriesArrives() throws Exception {
        var consumer = consumer(topic).subscribe();
        var producer = producer(topic);
        producer.newMessage().key("k").orderingKey(new byte[] {1, 2}).eventTime(42).sequenceId(7).property("ä", "ö")
            .value("").send();
        producer.newMessage().keyBytes(new byte[] {-1, 0}).value(null).send();
        Message<String> full = next(consumer);
        assertEquals("k 42 7 ö 2 ", full.getKey() + " " + full.getEventTime() + " " + full.getSequenceId() + " "
            + full.getProperty("ä") + " " + full.getOrderingKey().length + " " + full.getValue());
        assertEquals(producer.getProducerName(), full.getProducerName());
        Message<String> empty = next(consumer);
        assertEquals("true -1 null", empty.hasBase64EncodedKey() + " " + empty.getKeyBytes()[0] + " " + empty.getValue());
    }
}
