package tour;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.apache.pulsar.client.admin.Schemas;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.common.protocol.schema.PostSchemaPayload;
import org.apache.pulsar.common.schema.SchemaInfo;
import org.apache.pulsar.common.schema.SchemaType;

/** The versions of a topic's schema. */
final class SchemasLeg extends Leg {
    private static final String ID = "{\"name\":\"id\",\"type\":\"long\"}";
    private static final String FIRST = order(ID);
    private static final String SECOND = order(ID + ",{\"name\":\"note\",\"type\":\"string\",\"default\":\"\"}");
    private static final String UNFIT = order("{\"name\":\"id\",\"type\":\"boolean\"}");

    SchemasLeg(Site site) {
        super(site);
    }

    @Override
    void walk() {
        stopIn("schemas", ns -> versions(admin.schemas(), topic(ns, "a")));
    }

    private void versions(Schemas schemas, String topic) throws Exception {
        topics.createNonPartitionedTopic(topic);
        fails(404, () -> schemas.getSchemaInfo(topic));
        gives(List.of(), () -> schemas.getAllSchemas(topic));
        does(() -> schemas.createSchema(topic, payload(FIRST)));
        holds(() -> schemas.testCompatibility(topic, payload(SECOND)).isCompatibility());
        holds(() -> schemas.testCompatibility(topic, info(SECOND)).isCompatibility());
        offers(() -> assertEquals(false, schemas.testCompatibility(topic, info(UNFIT)).isCompatibility()));
        does(() -> schemas.createSchema(topic, info(SECOND)));
        fails(409, () -> schemas.createSchema(topic, info(UNFIT)));
        fails(422, () -> schemas.createSchema(topic, payload("{")));
        gives(SECOND, () -> schemas.getSchemaInfo(topic).getSchemaDefinition());
        gives(FIRST, () -> schemas.getSchemaInfo(topic, 0).getSchemaDefinition());
        gives(1L, () -> schemas.getSchemaInfoWithVersion(topic).getVersion());
        gives(0L, () -> schemas.getVersionBySchema(topic, payload(FIRST)));
        gives(1L, () -> schemas.getVersionBySchema(topic, info(SECOND)));
        gives(2, () -> schemas.getAllSchemas(topic).size());
        gives(2, () -> schemas.getSchemaMetadata(topic).getIndex().size());
        does(() -> schemas.deleteSchema(topic));
        fails(404, () -> schemas.getSchemaInfo(topic));
        does(() -> schemas.deleteSchema(topic, true));
        for (var schema : List.of(Schema.STRING, Schema.KeyValue(Schema.STRING, Schema.INT64))) {
            does(() -> schemas.createSchema(topic, schema.getSchemaInfo()));
            gives(schema.getSchemaInfo().getType(), () -> schemas.getSchemaInfo(topic).getType());
            does(() -> schemas.deleteSchema(topic, true));
        }
        does(() -> schemas.createSchema(topic, Schema.BYTES.getSchemaInfo()));
    }

    private static String order(String fields) {
        return "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[" + fields + "]}";
    }

    private static PostSchemaPayload payload(String definition) {
        return new PostSchemaPayload("AVRO", definition, Map.of());
    }

    private static SchemaInfo info(String definition) {
        return SchemaInfo.builder().name("Order").type(SchemaType.AVRO).schema(definition.getBytes(StandardCharsets.UTF_8))
            .properties(Map.of()).build();
    }
}
