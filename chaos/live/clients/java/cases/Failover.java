package cases;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** Subscriptions with one consumer at work and others in reserve; and priorities, which choose among consumers. */
class Failover extends Case {
    /** Which partitions a consumer was told to be at work on. */
    private static final class Duty implements ConsumerEventListener {
        private static final long serialVersionUID = 1;
        private final transient Set<Integer> partitions = ConcurrentHashMap.newKeySet();

        @Override
        public void becameActive(Consumer<?> consumer, int partition) {
            partitions.add(partition);
        }

        @Override
        public void becameInactive(Consumer<?> consumer, int partition) {
            partitions.remove(partition);
        }
    }

    private ConsumerBuilder<String> named(String name) {
        return consumer(topic).subscriptionType(SubscriptionType.Failover).consumerName(name);
    }

    @Test
    void bringsTheReserveWhatTheFirstHasNotAcknowledged() throws Exception {
        var first = named("a").subscribe();
        var second = named("b").priorityLevel(1).subscribe();
        send(producer(topic), numbers(0, 6));
        var got = receive(first, 6);
        first.acknowledgeCumulative(got.get(2));
        assertQuiet(second);
        first.close();
        assertEquals(List.of("3", "4", "5"), take(second, 3));
    }

    @Test
    void tellsEachWhetherItIsAtWork() throws Exception {
        var duties = List.of(new Duty(), new Duty());
        var consumers = List.of(named("a").consumerEventListener(duties.get(0)).subscribe(),
            named("b").consumerEventListener(duties.get(1)).subscribe());
        until("one at work", () -> duties.get(0).partitions.size() + duties.get(1).partitions.size() == 1);
        // Which one is the broker's choice.
        int busy = duties.get(0).partitions.size();
        consumers.get(1 - busy).close();
        until("the other at work", () -> duties.get(busy).partitions.size() == 1);
    }

    @Test
    void sharesPartitionsOutBetweenConsumers() throws Exception {
        Admin.of("PUT", topic, "partitions", "6");
        var duties = List.of(new Duty(), new Duty(), new Duty());
        for (int i = 0; i < 3; i++) {
            named("c" + i).consumerEventListener(duties.get(i)).subscribe();
        }
        until("two partitions each", () -> duties.stream().allMatch(duty -> duty.partitions.size() == 2));
        var all = new HashSet<Integer>();
        duties.forEach(duty -> all.addAll(duty.partitions));
        assertEquals(6, all.size());
    }

    @Test
    void givesPartitionsToTheHighestPriorityAlone() throws Exception {
        Admin.of("PUT", topic, "partitions", "4");
        var duties = List.of(new Duty(), new Duty(), new Duty());
        named("a").priorityLevel(2).consumerEventListener(duties.get(0)).subscribe();
        var high = named("b").priorityLevel(1).consumerEventListener(duties.get(1)).subscribe();
        named("c").priorityLevel(2).consumerEventListener(duties.get(2)).subscribe();
        until("all for the highest", () -> duties.get(1).partitions.size() == 4
            && duties.get(0).partitions.isEmpty() && duties.get(2).partitions.isEmpty());
        high.close();
        until("shared by the others", () -> duties.get(0).partitions.size() == 2 && duties.get(2).partitions.size() == 2);
    }

    @Test
    void ofPartitionsLosesNothing() throws Exception {
        Admin.of("PUT", topic, "partitions", "3");
        var first = named("a").subscribe();
        var second = named("b").subscribe();
        var producer = producer(topic);
        sendTogether(producer, numbers(100, 130));
        var got = new TreeSet<>(gather(30, List.of(first, second)));
        sendTogether(producer, numbers(130, 160));
        first.close();
        until("everything", () -> {
            var message = second.receive(10, TimeUnit.MILLISECONDS);
            if (message != null) {
                got.add(message.getValue());
            }
            return got.size() == 60;
        });
    }

    @Test
    void priorityOfASharedSubscriptionKeepsOthersIdleWhileThereIsRoom() throws Exception {
        var builder = consumer(topic).subscriptionType(SubscriptionType.Shared);
        var low = builder.clone().priorityLevel(1).subscribe();
        var high = builder.clone().priorityLevel(0).receiverQueueSize(10).subscribe();
        var producer = producer(topic);
        send(producer, numbers(0, 10));
        assertEquals(numbers(0, 10), texts(receive(high, 10)));
        assertNull(low.receive(SILENCE_MS, TimeUnit.MILLISECONDS));
        high.pause();
        sendTogether(producer, numbers(10, 40));
        assertTrue(Integer.parseInt(next(low).getValue()) >= 10);
    }
}
