// Prints a serialized key as Kafka Streams writes it with a time window, into the changelog of a window store, and with a session:
// run WindowedKeys.java HEX START END SEQUENCE

import java.util.HexFormat;
import java.util.stream.Stream;
import org.apache.kafka.common.serialization.BytesSerializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.kstream.internals.*;
import org.apache.kafka.streams.state.internals.WindowKeySchema;

public class WindowedKeys {
    public static void main(String[] arguments) {
        var key = Bytes.wrap(HexFormat.of().parseHex(arguments[0]));
        long start = Long.parseLong(arguments[1]), end = Long.parseLong(arguments[2]);
        var timed = new Windowed<>(key, new TimeWindow(start, end));
        var session = new Windowed<>(key, new SessionWindow(start, end));
        var keys = Stream.of(
            new TimeWindowedSerializer<>(new BytesSerializer()).serialize("topic", timed),
            WindowKeySchema.toStoreKeyBinary(timed, Integer.parseInt(arguments[3])).get(),
            new SessionWindowedSerializer<>(new BytesSerializer()).serialize("topic", session));
        System.out.println(keys.map(bytes -> '"' + HexFormat.of().formatHex(bytes) + '"').toList());
    }
}
