import java.nio.file.Files;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.state.Stores;

/**
 * Kafka Streams with exactly_once_v2 behind the command copy. It does not copy values but counts records, through a repartition topic and
 * a store with a changelog. So the output equals a numbered input only if the state, too, has seen each record once.
 */
public class Streams {
    public static void main(String[] arguments) throws Exception {
        Properties settings = Client.settings(arguments[1]);
        settings.put("application.id", arguments[4]);
        settings.put("processing.guarantee", StreamsConfig.EXACTLY_ONCE_V2);
        settings.put("state.dir", Files.createTempDirectory("streams").toString());
        settings.put("statestore.cache.max.bytes", 0);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        if ("streams".equals(System.getenv("CLIENT_GROUP_PROTOCOL"))) {
            settings.put("group.protocol", "streams");
        } else {
            settings.put("session.timeout.ms", System.getenv("CLIENT_SESSION_MS"));
            settings.put("heartbeat.interval.ms", 500);
        }

        StreamPartitioner<String, String> byKey = (topic, key, value, count) -> Optional.of(Set.of(Integer.parseInt(key)));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(arguments[2])
            .repartition(Repartitioned.streamPartitioner(byKey))
            .groupByKey()
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream()
            .mapValues(count -> Long.toString(count - 1))
            .to(arguments[3], Produced.streamPartitioner(byKey));

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        streams.start();
    }
}
