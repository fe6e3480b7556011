// Confluent's Java client for schema registries with Flink's Avro coder. README.md describes the requests.

import java.io.*;
import java.util.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.*;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.*;
import org.apache.flink.avro.shaded.org.apache.avro.io.*;
import org.apache.flink.formats.avro.registry.confluent.ConfluentSchemaRegistryCoder;

public class Serializer {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            Object response;
            try {
                response = respond(arguments[0], JSON.readTree(line));
            } catch (Exception error) {
                response = Map.of("error", error + ": " + error.getCause());
            }
            System.out.println(JSON.writeValueAsString(response));
        }
    }

    static Object respond(String url, JsonNode request) throws Exception {
        var client = new CachedSchemaRegistryClient(url, 100);
        var coder = new ConfluentSchemaRegistryCoder(request.get("topic").asText() + "-value", client);
        var schema = new Schema.Parser().parse(request.get("schema").asText());
        if (request.has("bytes")) {
            var bytes = new ByteArrayInputStream(JSON.treeToValue(request.get("bytes"), byte[].class));
            var reader = new GenericDatumReader<GenericRecord>(coder.readSchema(bytes), schema);
            return Map.of("value", JSON.readTree(reader.read(null, DecoderFactory.get().binaryDecoder(bytes, null)).toString()));
        }
        var record = new GenericData.Record(schema);
        request.get("value").fields().forEachRemaining(field -> record.put(field.getKey(), field.getValue().asText()));
        var bytes = new ByteArrayOutputStream();
        coder.writeSchema(schema, bytes);
        new GenericDatumWriter<>(schema).write(record, EncoderFactory.get().directBinaryEncoder(bytes, null));
        var numbers = new ArrayList<Integer>();
        for (byte value : bytes.toByteArray()) numbers.add(value & 0xff);
        return Map.of("bytes", numbers);
    }
}
