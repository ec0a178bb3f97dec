import java.util.List;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.UnknownTopicIdException;

/** The admin client finds and deletes topics by id, and describes them in pages. */
final class TopicIds {
    private static final String TOPIC = "identified";
    private static final int PARTITIONS = 6;

    private TopicIds() {}

    private static Uuid create(Admin admin, String name) throws Exception {
        Uuid id = admin.createTopics(List.of(new NewTopic(name, PARTITIONS, (short) 1))).topicId(name).get();
        KafkaClients.await("the topic is listed", () -> admin.listTopics().listings().get().stream().anyMatch(one -> one.topicId().equals(id)));
        return id;
    }

    static void check(Admin admin) throws Exception {
        Uuid first = create(admin, TOPIC);
        create(admin, "paged");
        var byId = TopicCollection.ofTopicIds(List.of(first));
        KafkaClients.expect(TOPIC, admin.describeTopics(byId).allTopicIds().get().get(first).name(), "the name of an id");
        for (int limit : List.of(4, PARTITIONS)) {
            var options = new DescribeTopicsOptions().partitionSizeLimitPerResponse(limit);
            for (var topic : admin.describeTopics(List.of(TOPIC, "paged"), options).allTopicNames().get().values()) {
                var indexes = topic.partitions().stream().map(TopicPartitionInfo::partition).toList();
                KafkaClients.expect(IntStream.range(0, PARTITIONS).boxed().toList(), indexes, "pages of " + limit);
            }
        }
        admin.deleteTopics(byId).all().get();
        KafkaClients.await("the topic is gone", () -> !admin.listTopics().names().get().contains(TOPIC));
        KafkaClients.expect(false, first.equals(create(admin, TOPIC)), "a new topic has the old id");
        KafkaClients.expectError(UnknownTopicIdException.class, admin.deleteTopics(byId).all());
    }
}
