// Answers questions about pairs of schemas with the formats' own libraries. The argument is AVRO or PROTOBUF. Each line of
// the input is a JSON array of a reader and a writer, and each line of the output an object. Its "data" is "read" if
// random data of the writer could be read, and otherwise says why not.

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.*;
import com.google.protobuf.Descriptors.*;
import com.google.protobuf.Descriptors.FileDescriptor;
import java.io.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.avro.AvroTypeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

public class Witness {
    static final int RECORDS = 10;
    static final int DEPTH_MAX = 3;
    static final Random random = new Random(1);

    public static void main(String[] arguments) throws Exception {
        // Otherwise the decoder rejects a writer's default after it has applied the reader's aliases. The parser still checks.
        Schema.setValidateDefaults(false);
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            var texts = json.readValue(line, String[].class);
            var answer = arguments[0].equals("AVRO") ? avro(texts[0], texts[1]) : protobuf(texts[0], texts[1]);
            System.out.write(json.writeValueAsBytes(answer));
            System.out.println();
        }
    }

    static Map<String, Object> avro(String readerText, String writerText) throws IOException {
        Schema reader = new Schema.Parser().parse(readerText), writer = new Schema.Parser().parse(writerText);
        var reasons = new ArrayList<String>();
        for (var found : SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities()) {
            // If a missing field is an enum with a default, Java compares it with the enclosing record, whose generated name
            // is the shorter one. We report the missing field.
            Schema read = found.getReaderFragment(), written = found.getWriterFragment();
            var isMissing = read.getType() == Schema.Type.ENUM && written.getType() == Schema.Type.RECORD
                && found.getLocation().endsWith("/type")
                && written.getName().replace("X", "").length() < read.getName().replace("X", "").length();
            reasons.add(isMissing
                ? "READER_FIELD_MISSING_DEFAULT_VALUE " + found.getLocation().replaceFirst("/type$", "")
                : found.getType() + " " + found.getLocation());
        }
        var data = "read";
        if (!reads(reader, writer)) {
            // Java's checker ignores namespaces, but its decoder needs them to find an enum in a union.
            java.util.function.Function<String, Schema> merged = text -> new Schema.Parser().parse(text.replace("\"a.b", "\"a"));
            data = reasons.isEmpty() && reads(merged.apply(readerText), merged.apply(writerText)) ? "a namespace changed" : "failed";
        }
        return Map.of("canonical", reader.toString(), "reasons", reasons, "data", data);
    }

    static boolean reads(Schema reader, Schema writer) throws IOException {
        var datumReader = new GenericDatumReader<Object>(writer, reader, new GenericData().setFastReaderEnabled(false));
        for (int count = 0; count < RECORDS; count++) {
            var bytes = new ByteArrayOutputStream();
            new GenericDatumWriter<Object>(writer).write(draw(writer, 0), EncoderFactory.get().directBinaryEncoder(bytes, null));
            try {
                // Avro 1.12.2 checks the remaining bytes against the reader's item size, which is too much after a promotion.
                var padded = Arrays.copyOf(bytes.toByteArray(), bytes.size() + 1000);
                datumReader.read(null, DecoderFactory.get().binaryDecoder(padded, null));
            } catch (AvroTypeException | org.apache.avro.SchemaParseException failure) {
                return false;
            }
        }
        return true;
    }

    static Object draw(Schema schema, int depth) {
        return switch (schema.getType()) {
            case NULL -> null;
            case BOOLEAN -> true;
            case INT -> random.nextInt();
            case LONG -> random.nextLong();
            case FLOAT -> random.nextFloat();
            case DOUBLE -> random.nextDouble();
            case STRING -> "text";
            case BYTES -> ByteBuffer.wrap(new byte[] {1});
            case FIXED -> new GenericData.Fixed(schema, new byte[schema.getFixedSize()]);
            case ENUM -> new GenericData.EnumSymbol(schema, any(schema.getEnumSymbols()));
            case ARRAY -> Collections.singletonList(draw(schema.getElementType(), depth));
            case MAP -> Collections.singletonMap("key", draw(schema.getValueType(), depth));
            // The first branch of every generated union is null, which ends a recursion.
            case UNION -> depth < DEPTH_MAX ? draw(any(schema.getTypes()), depth + 1) : null;
            case RECORD -> {
                var record = new GenericData.Record(schema);
                schema.getFields().forEach(field -> record.put(field.pos(), draw(field.schema(), depth)));
                yield record;
            }
        };
    }

    static Map<String, Object> protobuf(String readerText, String writerText) throws Exception {
        FileDescriptor reader = load(readerText), writer = load(writerText);
        var problems = new TreeSet<String>();
        for (var written : writer.getMessageTypes()) {
            var read = reader.findMessageTypeByName(written.getName());
            for (int count = 0; read != null && count < RECORDS; count++) {
                var sent = draw(written, 0);
                try {
                    var received = DynamicMessage.newBuilder(read).mergeFrom(sent.toByteString()).buildPartial();
                    compare(sent, received, problems);
                } catch (InvalidProtocolBufferException failure) {
                    problems.add("!malformed");
                }
            }
            if (read == null) problems.add("!no such message");
        }
        // A problem without a name sorts first, so that a known one cannot hide it.
        var descriptor = Base64.getEncoder().encodeToString(reader.toProto().toByteArray());
        return Map.of("descriptor", descriptor, "data", problems.isEmpty() ? "read" : problems.first());
    }

    static FileDescriptor load(String text) throws Exception {
        var proto = DescriptorProtos.FileDescriptorProto.parseFrom(Base64.getDecoder().decode(text));
        return FileDescriptor.buildFrom(proto, new FileDescriptor[0]);
    }

    // Every value is 1 or "1", which all types of an encoding can hold, and a list has one item.
    static Message draw(Descriptor type, int depth) {
        var message = DynamicMessage.newBuilder(type);
        for (var field : type.getFields()) {
            var isTooDeep = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE && DEPTH_MAX <= depth;
            if (!field.isRequired() && !type.getOptions().getMapEntry() && (isTooDeep || random.nextInt(3) == 0)) continue;
            Object value = switch (field.getJavaType()) {
                case INT -> 1;
                case LONG -> 1L;
                case FLOAT -> 1f;
                case DOUBLE -> 1d;
                case BOOLEAN -> true;
                case STRING -> "1";
                case BYTE_STRING -> ByteString.copyFromUtf8("1");
                case ENUM -> field.getEnumType().findValueByNumber(1);
                case MESSAGE -> draw(field.getMessageType(), depth + 1);
            };
            message.setField(field, field.isRepeated() ? List.of(value) : value);
        }
        return message.build();
    }

    // Checks that every field that was sent, and whose number the reader knows, has arrived with its value.
    static void compare(Message sent, Message received, Set<String> problems) {
        var arrived = received.getAllFields();
        for (var read : received.getDescriptorForType().getFields()) {
            var written = sent.getDescriptorForType().findFieldByNumber(read.getNumber());
            Object before = written == null ? null : only(sent.getAllFields().get(written)), after = only(arrived.get(read));
            if (before == null) {
                if (read.isRequired()) problems.add(written == null ? "!a required field is new" : "a field became required");
            } else if (after == null) {
                problems.add(written.isPacked() && !read.isRepeated() ? "packed numbers in a singular field" : "!lost");
            } else if (before instanceof Message inner && after instanceof Message innerAfter) {
                compare(inner, innerAfter, problems);
            } else if (!isOne(before) || !isOne(after)) {
                problems.add("!changed");
            }
        }
    }

    static boolean isOne(Object value) {
        return value instanceof Number number ? number.doubleValue() == 1
            : value instanceof EnumValueDescriptor constant ? constant.getNumber() == 1
            : List.of(true, "1", ByteString.copyFromUtf8("1")).contains(value);
    }

    static Object only(Object value) {
        return value instanceof List<?> list ? list.get(0) : value;
    }

    static <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
