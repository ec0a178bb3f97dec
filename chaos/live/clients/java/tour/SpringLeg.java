package tour;

import java.util.List;
import java.util.concurrent.Callable;

/**
 * The calls of Spring for Apache Pulsar over three starts of an application that declares topics. It learns what exists from the
 * list of the namespace alone, so partitions must be listed before anybody has used them.
 */
final class SpringLeg extends Leg {
    SpringLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("spring", ns -> {
            String plain = topic(ns, "plain");
            String parted = topic(ns, "parted");
            String part = parted + "-partition-";
            Callable<?> listed = () -> topics.getList(ns).stream().sorted().toList();
            gives(List.of(), listed);
            does(() -> topics.createNonPartitionedTopic(plain));
            does(() -> topics.createPartitionedTopic(parted, 2));
            gives(List.of(part + 0, part + 1, plain), listed);
            does(() -> topics.updatePartitionedTopic(parted, 3));
            gives(List.of(part + 0, part + 1, part + 2, plain), listed);
        });
    }
}
