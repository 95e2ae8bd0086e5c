// Writes random records with Java's Avro, and reads them back: PACKAGES=avro run AvroRecords.java SEED RECORDS
// Each line of input is a JSON array of schemas, each after those that it refers to. Each line of output has the "records" of
// the last schema, with "payload" in base64 and "data" as the manual defines it, or the "error" with which Avro rejects it.

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.math.*;
import java.nio.*;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import org.apache.avro.*;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.Utf8;

public class AvroRecords {
    static final GenericData PLAIN = new GenericData(), LOGICAL = new GenericData();
    static final List<Conversion<?>> CONVERSIONS = List.of(
        new Conversions.DecimalConversion(), new Conversions.BigDecimalConversion(), new Conversions.UUIDConversion(),
        new Conversions.DurationConversion(), new TimeConversions.DateConversion(),
        new TimeConversions.TimeMillisConversion(), new TimeConversions.TimeMicrosConversion(),
        new TimeConversions.TimestampMillisConversion(), new TimeConversions.TimestampMicrosConversion(),
        new TimeConversions.TimestampNanosConversion(), new TimeConversions.LocalTimestampMillisConversion(),
        new TimeConversions.LocalTimestampMicrosConversion(), new TimeConversions.LocalTimestampNanosConversion());
    static Random random;

    public static void main(String[] arguments) throws IOException {
        random = new Random(Long.parseLong(arguments[0]));
        CONVERSIONS.forEach(LOGICAL::addLogicalTypeConversion);
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            Object result;
            try {
                result = Map.of("records", records(parse(json.readValue(line, String[].class)), Integer.parseInt(arguments[1])));
            } catch (AvroRuntimeException | NullPointerException error) {
                result = Map.of("error", error.toString());
            }
            System.out.write(json.writeValueAsBytes(result));
            System.out.println();
        }
    }

    // Like Confluent's client, this checks neither names nor defaults.
    static Schema parse(String[] texts) {
        var parser = new Schema.Parser(NameValidator.NO_VALIDATION).setValidateDefaults(false);
        Schema schema = null;
        for (String text : texts) schema = parser.parse(text);
        return schema;
    }

    static List<Object> records(Schema schema, int count) throws IOException {
        var records = new ArrayList<Object>();
        while (records.size() < count) {
            var payload = new ByteArrayOutputStream();
            var encoders = new EncoderFactory().configureBlockSize(64);
            var encoder = random.nextBoolean() ? encoders.binaryEncoder(payload, null) : encoders.blockingBinaryEncoder(payload, null);
            new GenericDatumWriter<>(schema, PLAIN).write(generate(schema, 0), encoder);
            encoder.flush();
            var decoder = DecoderFactory.get().binaryDecoder(payload.toByteArray(), null);
            var data = shown(schema, new GenericDatumReader<>(schema, schema, PLAIN).read(null, decoder));
            var record = new HashMap<String, Object>(Map.of("payload", payload.toByteArray()));
            record.put("data", data);
            records.add(record);
        }
        return records;
    }

    static Object generate(Schema schema, int depth) {
        if (depth > 25) throw new AvroRuntimeException("a record contains itself");
        var logical = schema.getLogicalType() == null ? "" : schema.getLogicalType().getName();
        int items = depth > 4 ? 0 : random.nextInt(4);
        switch (schema.getType()) {
            case NULL: return null;
            case BOOLEAN: return random.nextBoolean();
            case INT: return (int) number(logical, random.nextInt() >> random.nextInt(32));
            case LONG: return number(logical, random.nextLong() >> random.nextInt(64));
            case FLOAT: return random.nextInt(-4000, 4000) / (random.nextInt(10) == 0 ? 0f : 8f);
            case DOUBLE: return Double.longBitsToDouble(random.nextLong());
            case STRING: return logical.isEmpty() ? text("") : new UUID(random.nextLong(), random.nextLong()).toString();
            case FIXED: return new GenericData.Fixed(schema, bytes(schema.getFixedSize()));
            case ENUM: return new GenericData.EnumSymbol(schema, choose(schema.getEnumSymbols()));
            case UNION: return generate(depth > 4 ? schema.getTypes().get(0) : choose(schema.getTypes()), depth + 1);
            case BYTES:
                if (!logical.equals("big-decimal")) return ByteBuffer.wrap(bytes(random.nextInt(logical.isEmpty() ? 0 : 1, 20)));
                var decimal = new BigDecimal(new BigInteger(bytes(random.nextInt(1, 20))), random.nextInt(30));
                return new Conversions.BigDecimalConversion().toBytes(decimal, schema, schema.getLogicalType());
            case ARRAY:
                var array = new ArrayList<Object>();
                while (array.size() < items) array.add(generate(schema.getElementType(), depth + 1));
                return array;
            case MAP:
                var map = new HashMap<Utf8, Object>();
                while (map.size() < items) map.put(text("k" + map.size()), generate(schema.getValueType(), depth + 1));
                return map;
            default:
                var record = new GenericData.Record(schema);
                for (var field : schema.getFields()) record.put(field.pos(), generate(field.schema(), depth + 1));
                return record;
        }
    }

    // Dates stay within years of four digits, and times within a day.
    static long number(String logical, long any) {
        return switch (logical) {
            case "date" -> any % 300_000;
            case "time-millis" -> Math.floorMod(any, 86_400_000L);
            case "time-micros" -> Math.floorMod(any, 86_400_000_000L);
            case "timestamp-millis", "local-timestamp-millis" -> any % 30_000_000_000_000L;
            case "timestamp-micros", "local-timestamp-micros" -> any % 30_000_000_000_000_000L;
            default -> any;
        };
    }

    // Some texts are Latin-1, and some end within a character.
    static Utf8 text(String prefix) {
        var text = prefix + choose(List.of("", "K\u00f6ln", "\"\\\n\u001b", "{[,:", "5 \u20ac", "\ud83d\ude00"));
        var bytes = text.getBytes(random.nextInt(8) == 0 ? StandardCharsets.ISO_8859_1 : StandardCharsets.UTF_8);
        return new Utf8(Arrays.copyOf(bytes, Math.max(prefix.length(), bytes.length - random.nextInt(8) / 7)));
    }

    static byte[] bytes(int length) {
        var bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    static <T> T choose(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    // Jackson writes bytes as base64, and NaN and the infinities as strings.
    static Object shown(Schema schema, Object datum) {
        var logical = schema.getLogicalType();
        if (logical != null) {
            return shownLogical(Conversions.convertToLogicalType(datum, schema, logical, LOGICAL.getConversionFor(logical)));
        }
        var object = new HashMap<String, Object>();
        switch (schema.getType()) {
            case STRING, ENUM: return datum.toString();
            case FIXED: return ((GenericFixed) datum).bytes();
            case UNION: return shown(schema.getTypes().get(PLAIN.resolveUnion(schema, datum)), datum);
            case ARRAY: return ((List<?>) datum).stream().map(item -> shown(schema.getElementType(), item)).toList();
            case MAP:
                ((Map<?, ?>) datum).forEach((key, value) -> object.put(shownKey((Utf8) key), shown(schema.getValueType(), value)));
                return object;
            case RECORD:
                for (var field : schema.getFields()) object.put(field.name(), shown(field.schema(), ((GenericRecord) datum).get(field.pos())));
                return object;
            default: return datum;
        }
    }

    // Each invalid byte follows its replacement character.
    static String shownKey(Utf8 key) {
        var bytes = ByteBuffer.wrap(key.getBytes(), 0, key.getByteLength());
        var text = CharBuffer.allocate(3 * bytes.remaining());
        while (StandardCharsets.UTF_8.newDecoder().decode(bytes, text, true).isError()) text.put("\ufffd%02X".formatted(bytes.get()));
        return text.flip().toString();
    }

    static Object shownLogical(Object value) {
        if (value instanceof BigDecimal decimal) return decimal.toPlainString();
        if (value instanceof LocalTime time) return DateTimeFormatter.ISO_LOCAL_TIME.format(time);
        if (value instanceof LocalDateTime time) return DateTimeFormatter.ISO_LOCAL_DATE_TIME.format(time);
        if (value instanceof Instant time) return DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time.atOffset(ZoneOffset.UTC));
        if (value instanceof org.apache.avro.util.TimePeriod period) {
            return Map.of("months", period.getMonths(), "days", period.getDays(), "milliseconds", period.getMillis());
        }
        return value.toString();
    }
}
