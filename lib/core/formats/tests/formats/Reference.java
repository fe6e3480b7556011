// Draws random data with the formats' own libraries. Each line of the input is a JSON array that begins with a referenced
// schema and a schema, and each line of the output is a JSON array. The argument is the task:
//   avro, protobuf  answers with records, each as bytes and as the JSON that the library prints
//   parse           reads triples of a message's name, its bytes and our JSON, and answers with those that differ

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.*;
import com.google.protobuf.Descriptors.*;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.util.*;
import com.google.type.*;
import java.io.*;
import java.math.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.avro.Conversions;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

public class Reference {
    static final int RECORDS = 5;
    static final int DEPTH_MAX = 3;
    static final Random random = new Random(1);
    static final List<String> TEXTS = List.of("", "done", "1250", "map", "NaN", "\"\\/\n\u0000", "\u00e9\ud83d\ude00<");
    static final List<FileDescriptor> BUILT_IN = List.of(
        AnyProto.getDescriptor(), TimestampProto.getDescriptor(), DurationProto.getDescriptor(), FieldMaskProto.getDescriptor(),
        StructProto.getDescriptor(), EmptyProto.getDescriptor(), WrappersProto.getDescriptor(), SourceContextProto.getDescriptor(),
        TypeProto.getDescriptor(), ApiProto.getDescriptor(), CalendarPeriodProto.getDescriptor(), ColorProto.getDescriptor(),
        DateProto.getDescriptor(), DateTimeProto.getDescriptor(), DayOfWeekProto.getDescriptor(), DecimalProto.getDescriptor(),
        ExprProto.getDescriptor(), FractionProto.getDescriptor(), IntervalProto.getDescriptor(), LatLngProto.getDescriptor(),
        LocalizedTextProto.getDescriptor(), MoneyProto.getDescriptor(), MonthProto.getDescriptor(), PhoneNumberProto.getDescriptor(),
        PostalAddressProto.getDescriptor(), QuaternionProto.getDescriptor(), TimeOfDayProto.getDescriptor());

    public static void main(String[] arguments) throws Exception {
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            var texts = json.readValue(line, String[].class);
            var answer = new ArrayList<Object>();
            for (int count = 0; count < RECORDS; count++) {
                switch (arguments[0]) {
                    case "avro" -> answer.add(avro(texts));
                    case "protobuf" -> answer.add(protobuf(load(texts), count));
                    default -> parse(load(texts), Arrays.copyOfRange(texts, 2 + 3 * count, 5 + 3 * count), answer);
                }
            }
            System.out.write(json.writeValueAsBytes(answer));
            System.out.println();
        }
    }

    static Map<String, Object> avro(String[] texts) throws IOException {
        var parser = new Schema.Parser();
        parser.parse(texts[0]);
        var schema = parser.parse(texts[1]);
        var record = draw(schema, 0);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(), text = new ByteArrayOutputStream();
        for (var encoder : List.of(EncoderFactory.get().binaryEncoder(bytes, null), EncoderFactory.get().jsonEncoder(schema, text))) {
            new GenericDatumWriter<Object>(schema).write(record, encoder);
            encoder.flush();
        }
        return Map.of("bytes", bytes.toByteArray(), "json", text.toString(StandardCharsets.UTF_8), "values", values(schema, record));
    }

    static Object draw(Schema schema, int depth) {
        var logical = schema.getLogicalType();
        if (logical instanceof LogicalTypes.Decimal decimal) {
            var number = new BigDecimal(integer(decimal.getPrecision()), decimal.getScale());
            var conversion = new Conversions.DecimalConversion();
            return schema.getType() == Schema.Type.FIXED ? conversion.toFixed(number, schema, logical) : conversion.toBytes(number, schema, logical);
        }
        if (logical instanceof LogicalTypes.BigDecimal) {
            return new Conversions.BigDecimalConversion().toBytes(new BigDecimal(integer(50), random.nextInt(40) - 10), schema, logical);
        }
        int count = depth < DEPTH_MAX ? random.nextInt(3) : 0;
        return switch (schema.getType()) {
            case NULL -> null;
            case BOOLEAN -> random.nextBoolean();
            case INT -> anyInt();
            case LONG -> anyLong();
            case FLOAT -> anyFloat();
            case DOUBLE -> anyDouble();
            case STRING -> logical == null ? any(TEXTS) : new UUID(anyLong(), anyLong()).toString();
            case BYTES -> ByteBuffer.wrap(random.nextInt(4) == 0 ? "done".getBytes() : bytes(random.nextInt(20)));
            case FIXED -> new GenericData.Fixed(schema, bytes(schema.getFixedSize()));
            case ENUM -> new GenericData.EnumSymbol(schema, any(schema.getEnumSymbols()));
            case ARRAY -> {
                var items = new ArrayList<>();
                while (items.size() < count) items.add(draw(schema.getElementType(), depth + 1));
                yield items;
            }
            case MAP -> {
                var members = new LinkedHashMap<>();
                while (members.size() < count) members.put(random.nextBoolean() ? "map" : any(TEXTS), draw(schema.getValueType(), depth + 1));
                yield members;
            }
            // Every generated union has null, which ends a recursion.
            case UNION -> depth < DEPTH_MAX ? draw(any(schema.getTypes()), depth + 1) : null;
            case RECORD -> {
                var record = new GenericData.Record(schema);
                schema.getFields().forEach(field -> record.put(field.pos(), draw(field.schema(), depth)));
                yield record;
            }
        };
    }

    // Returns a datum as plain JSON, with its decimals converted, and each number as a text under the name of its kind.
    static Object values(Schema schema, Object datum) {
        var logical = schema.getLogicalType();
        if (logical instanceof LogicalTypes.Decimal || logical instanceof LogicalTypes.BigDecimal) {
            var conversion = logical instanceof LogicalTypes.Decimal ? new Conversions.DecimalConversion() : new Conversions.BigDecimalConversion();
            return Map.of("#exact", Conversions.convertToLogicalType(datum, schema, logical, conversion).toString());
        }
        var members = new LinkedHashMap<Object, Object>();
        switch (schema.getType()) {
            case INT, LONG -> members.put("#exact", datum.toString());
            case FLOAT, DOUBLE -> members.put("#" + schema.getType().getName(), datum.toString());
            case MAP -> ((Map<?, ?>) datum).forEach((key, value) -> members.put(key, values(schema.getValueType(), value)));
            case RECORD -> schema.getFields().forEach(one -> members.put(one.name(), values(one.schema(), ((GenericRecord) datum).get(one.pos()))));
            default -> {
                return switch (schema.getType()) {
                    case UNION -> values(schema.getTypes().get(GenericData.get().resolveUnion(schema, datum)), datum);
                    case ARRAY -> ((List<?>) datum).stream().map(item -> values(schema.getElementType(), item)).toList();
                    case BYTES -> ((ByteBuffer) datum).array();
                    case FIXED -> ((GenericFixed) datum).bytes();
                    case ENUM -> datum.toString();
                    default -> datum;
                };
            }
        }
        return members;
    }

    static FileDescriptor load(String[] texts) throws Exception {
        var files = new ArrayList<>(BUILT_IN);
        for (int index = 0; index < 2; index++) {
            var proto = DescriptorProtos.FileDescriptorProto.parseFrom(Base64.getDecoder().decode(texts[index])).toBuilder();
            proto.setName("file" + index).clearDependency().addAllDependency(files.stream().map(FileDescriptor::getName).toList());
            files.add(FileDescriptor.buildFrom(proto.build(), files.toArray(FileDescriptor[]::new)));
        }
        return files.get(files.size() - 1);
    }

    static JsonFormat.TypeRegistry types(FileDescriptor file) {
        return JsonFormat.TypeRegistry.newBuilder().add(file.getMessageTypes()).build();
    }

    static Map<String, Object> protobuf(FileDescriptor file, int count) throws Exception {
        var type = count < 3 ? file.findMessageTypeByName("A") : file.findMessageTypeByName("B").findNestedTypeByName("N");
        var message = draw(type, file, 0);
        var json = JsonFormat.printer().usingTypeRegistry(types(file)).omittingInsignificantWhitespace().print(message);
        return Map.of("type", type.getFullName(), "bytes", message.toByteArray(), "json", json);
    }

    static void parse(FileDescriptor file, String[] triple, List<Object> differences) throws Exception {
        var parsed = DynamicMessage.newBuilder(types(file).find(triple[0]));
        JsonFormat.parser().usingTypeRegistry(types(file)).merge(triple[2], parsed);
        var printer = JsonFormat.printer().usingTypeRegistry(types(file)).omittingInsignificantWhitespace();
        var expected = printer.print(DynamicMessage.parseFrom(parsed.getDescriptorForType(), Base64.getDecoder().decode(triple[1])));
        // Java's parser, but not its printer, drops the sign of a zero.
        var again = DynamicMessage.newBuilder(parsed.getDescriptorForType());
        JsonFormat.parser().usingTypeRegistry(types(file)).merge(expected, again);
        if (!parsed.build().toByteString().equals(again.build().toByteString())) differences.add(List.of(triple[2], expected));
    }

    static Message draw(Descriptor type, FileDescriptor file, int depth) {
        int nanos = any(List.of(0, 500_000_000, 1_000, 999_999_999)), sign = any(List.of(1, -1));
        switch (type.getFullName()) {
            case "google.protobuf.Timestamp":
                return Timestamp.newBuilder().setSeconds(random.nextLong(-62135596800L, 253402300800L)).setNanos(nanos).build();
            case "google.protobuf.Duration":
                return Duration.newBuilder().setSeconds(sign * any(List.of(0L, 1L, 315576000000L))).setNanos(sign * nanos).build();
            case "google.protobuf.FieldMask":
                return FieldMaskUtil.fromString(any(List.of("", "user.display_name,photo")));
            case "google.protobuf.Value":
                var number = Values.of(any(List.of(0d, 1.5, -1e300, 9007199254740992d)));
                return any(List.of(Values.ofNull(), number, Values.of(any(TEXTS)), Values.of(true), Values.of(List.of(number)), Values.of(Structs.of("fields", number))));
            case "google.protobuf.Struct":
                // Protobuf leaves the order of a map open, and whether an empty key is written. We sort the keys of a Struct.
                var value = (Value) draw(Value.getDescriptor(), file, depth);
                return any(List.of(Struct.getDefaultInstance(), Structs.of("@type", value, "a", Values.ofNull(), "b", value)));
            case "google.protobuf.Any":
                var packed = any(List.of(file.findMessageTypeByName("B"), Duration.getDescriptor(), Int64Value.getDescriptor(), Struct.getDescriptor(), type));
                return random.nextInt(8) == 0 ? Any.getDefaultInstance() : Any.pack(draw(packed, file, depth + 1));
        }
        var message = DynamicMessage.newBuilder(type);
        for (var field : type.getFields()) {
            // Newer releases of Protobuf have added these to its types for reflection.
            if (field.getName().equals("edition") || field.getName().equals("syntax")) continue;
            var isTooDeep = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE && DEPTH_MAX <= depth;
            if (!field.isRequired() && !type.getOptions().getMapEntry() && (isTooDeep || random.nextInt(4) == 0)) continue;
            var items = new LinkedHashMap<Object, Object>();
            for (int count = 0; field.isRepeated() && count < 3; count++) {
                var item = draw(field, file, depth);
                items.put(field.isMapField() ? ((Message) item).getField(field.getMessageType().findFieldByNumber(1)) : count, item);
            }
            message.setField(field, field.isRepeated() ? new ArrayList<>(items.values()) : draw(field, file, depth));
        }
        return message.build();
    }

    static Object draw(FieldDescriptor field, FileDescriptor file, int depth) {
        return switch (field.getJavaType()) {
            case INT -> anyInt();
            case LONG -> anyLong();
            case FLOAT -> anyFloat();
            case DOUBLE -> anyDouble();
            case BOOLEAN -> random.nextBoolean();
            case STRING -> any(TEXTS);
            case BYTE_STRING -> ByteString.copyFrom(bytes(random.nextInt(6)));
            case ENUM -> any(field.getEnumType().getValues());
            case MESSAGE -> draw(field.getMessageType(), file, depth + 1);
        };
    }

    static int anyInt() {
        return any(List.of(0, -1, Integer.MIN_VALUE, Integer.MAX_VALUE, random.nextInt()));
    }

    static long anyLong() {
        return any(List.of(0L, -1L, Long.MIN_VALUE, Long.MAX_VALUE, random.nextLong()));
    }

    static float anyFloat() {
        var drawn = Float.intBitsToFloat(random.nextInt() & ~(1 << 23));
        return any(List.of(0f, -0f, 0.1f, Float.MAX_VALUE, Float.MIN_VALUE, Float.NaN, Float.NEGATIVE_INFINITY, drawn, drawn));
    }

    static double anyDouble() {
        var drawn = Double.longBitsToDouble(random.nextLong() & ~(1L << 52));
        return any(List.of(0d, -0d, 0.1, Double.MAX_VALUE, Double.MIN_VALUE, Double.NaN, Double.POSITIVE_INFINITY, drawn, drawn));
    }

    static BigInteger integer(int digits) {
        var limit = BigInteger.TEN.pow(1 + random.nextInt(digits));
        var number = any(List.of(BigInteger.ZERO, BigInteger.TEN.pow(digits).subtract(BigInteger.ONE), new BigInteger(300, random).mod(limit)));
        return random.nextBoolean() ? number : number.negate();
    }

    static byte[] bytes(int count) {
        var bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    static <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
