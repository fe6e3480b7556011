// Reads a mirror's internal topics with MirrorMaker's own classes, and prints one line for each entry:
//
//   sync - TOPIC PARTITION SOURCE_OFFSET TARGET_OFFSET            from the offset syncs on the source
//   checkpoint GROUP TOPIC PARTITION SOURCE_OFFSET TARGET_OFFSET  from the checkpoints on the target
//   translated GROUP TOPIC PARTITION -1 TARGET_OFFSET             from RemoteClusterUtils
//
// Arguments: the source's and the target's bootstrap servers, their aliases, and the groups to translate.

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.connect.mirror.Checkpoint;
import org.apache.kafka.connect.mirror.DefaultReplicationPolicy;
import org.apache.kafka.connect.mirror.OffsetSync;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

public class MirrorReader {
    public static void main(String[] arguments) throws Exception {
        String source = arguments[0], target = arguments[1], sourceAlias = arguments[2], targetAlias = arguments[3];
        var policy = new DefaultReplicationPolicy();
        for (var record : read(source, policy.offsetSyncsTopic(targetAlias))) {
            var sync = OffsetSync.deserializeRecord(record);
            print("sync", "-", sync.topicPartition(), sync.upstreamOffset(), sync.downstreamOffset());
        }
        for (var record : read(target, policy.checkpointsTopic(sourceAlias))) {
            var point = Checkpoint.deserializeRecord(record);
            print("checkpoint", point.consumerGroupId(), point.topicPartition(), point.upstreamOffset(), point.downstreamOffset());
        }
        for (String group : List.of(arguments).subList(4, arguments.length)) {
            RemoteClusterUtils.translateOffsets(properties(target), sourceAlias, group, Duration.ofSeconds(60))
                .forEach((partition, offset) -> print("translated", group, partition, -1, offset.offset()));
        }
    }

    static List<ConsumerRecord<byte[], byte[]>> read(String bootstrap, String topic) {
        var partition = new TopicPartition(topic, 0);
        var records = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        try (var consumer = new KafkaConsumer<>(properties(bootstrap), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) {
                consumer.poll(Duration.ofMillis(200)).forEach(records::add);
            }
        }
        return records;
    }

    static Map<String, Object> properties(String bootstrap) {
        // Closing a consumer waits for its last fetch.
        return new HashMap<>(Map.of("bootstrap.servers", bootstrap, "fetch.max.wait.ms", "10", "consumer.fetch.max.wait.ms", "10"));
    }

    static void print(String kind, String group, TopicPartition partition, long source, long target) {
        System.out.println(String.join(" ", kind, group, partition.topic(), "" + partition.partition(), "" + source, "" + target));
    }
}
