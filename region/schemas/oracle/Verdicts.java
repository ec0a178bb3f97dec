// Adds Apache Pulsar's verdicts to pairs of Avro definitions. See README.md.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.pulsar.broker.service.schema.AvroSchemaCompatibilityCheck;
import org.apache.pulsar.broker.service.schema.validator.StructSchemaDataValidator;
import org.apache.pulsar.common.policies.data.SchemaCompatibilityStrategy;
import org.apache.pulsar.common.protocol.schema.SchemaData;
import org.apache.pulsar.common.schema.SchemaType;

public class Verdicts {
    interface Check {
        void run() throws Exception;
    }

    /** Any exception is a refusal, as in the broker. A stack overflow is no verdict. */
    static Boolean passes(Check check) {
        try {
            check.run();
            return true;
        } catch (Exception refusal) {
            return false;
        } catch (StackOverflowError overflow) {
            return null;
        }
    }

    static SchemaData schema(JsonNode definition) {
        String text = definition.isTextual() ? definition.textValue() : definition.toString();
        return SchemaData.builder().type(SchemaType.AVRO).data(text.getBytes(StandardCharsets.UTF_8)).build();
    }

    public static void main(String[] arguments) throws Exception {
        var output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        System.setOut(new PrintStream(OutputStream.nullOutputStream())); // Pulsar logs every refusal there.
        var mapper = new ObjectMapper();
        var checker = new AvroSchemaCompatibilityCheck();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            var pair = (ObjectNode) mapper.readTree(line);
            ObjectNode row = mapper.createObjectNode().set("what", pair.get("what"));
            SchemaData before = schema(pair.get("old"));
            SchemaData after = pair.has("new") ? schema(pair.get("new")) : null;
            row.put("old_valid", passes(() -> StructSchemaDataValidator.of().validate(before)));
            if (after != null) {
                row.put("new_valid", passes(() -> StructSchemaDataValidator.of().validate(after)));
            }
            if (row.path("old_valid").asBoolean() && row.path("new_valid").asBoolean()) {
                row.put("backward", passes(() -> checker.checkCompatible(before, after, SchemaCompatibilityStrategy.BACKWARD)));
                row.put("forward", passes(() -> checker.checkCompatible(before, after, SchemaCompatibilityStrategy.FORWARD)));
            }
            output.println(row.setAll(pair.retain("old", "new")).toString());
        }
        output.flush();
    }
}
