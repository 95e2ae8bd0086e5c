// Apache Flink in one process: it copies the values of a topic into another one, exactly once, until it is killed.
//
// java FlinkCopy.java BROKERS GROUP FROM TO CHECKPOINT_DIRECTORY [CHECKPOINT]
// Without a checkpoint to recover from, it begins at the start of the topic.

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkCopy {
    public static void main(String[] arguments) throws Exception {
        var source = KafkaSource.<String>builder()
                .setBootstrapServers(arguments[0])
                .setGroupId(arguments[1])
                .setTopics(arguments[2])
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setValueOnlyDeserializer(new SimpleStringSchema())
                .build();
        var sink = KafkaSink.<String>builder()
                .setBootstrapServers(arguments[0])
                .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                        .setTopic(arguments[3])
                        .setValueSerializationSchema(new SimpleStringSchema())
                        .build())
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix(arguments[1])
                // Flink's default of an hour is more than brokers allow.
                .setProperty("transaction.timeout.ms", "600000")
                .build();

        // A checkpoint has the offsets of the source and the open transaction of the sink, which is committed afterwards.
        var settings = new Configuration();
        settings.setString("execution.checkpointing.dir", arguments[4]);
        if (arguments.length > 5) settings.setString("execution.state-recovery.path", arguments[5]);
        var flink = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        flink.enableCheckpointing(500);
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "source").sinkTo(sink);
        flink.execute();
    }
}
