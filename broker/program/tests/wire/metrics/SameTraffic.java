import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import javax.management.ObjectName;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Starts Apache Kafka, sends the same traffic to each address, and prints the numeric attributes of Kafka's beans.
 * Arguments: the node's properties file, a cluster id, and the addresses.
 */
public class SameTraffic {
    static final TopicPartition PLAIN = new TopicPartition("plain", 0), KEYED = new TopicPartition("keyed", 0);

    public static void main(String[] arguments) throws Exception {
        // The node's threads would keep the JVM alive after a failure.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        kafka.tools.StorageTool.execute(new String[] {"format", "--standalone", "-t", arguments[1], "-c", arguments[0]}, System.err);
        new kafka.server.KafkaRaftServer(kafka.server.KafkaConfig.fromProps(Utils.loadProps(arguments[0])), Time.SYSTEM).startup();
        for (String address : List.of(arguments).subList(2, arguments.length)) {
            use(address);
        }
        var beans = ManagementFactory.getPlatformMBeanServer();
        for (ObjectName name : beans.queryNames(new ObjectName("kafka.*:*"), null)) {
            for (var attribute : beans.getMBeanInfo(name).getAttributes()) {
                for (var found : beans.getAttributes(name, new String[] {attribute.getName()}).asList()) {
                    if (found.getValue() instanceof Number value) {
                        System.out.println(name.getCanonicalName() + " " + found.getName() + " " + value);
                    }
                }
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static void use(String address) throws Exception {
        Map<String, Object> client = new HashMap<>(Map.of("bootstrap.servers", address, "enable.metrics.push", false));
        Admin admin = Admin.create(client);
        admin.createTopics(List.of(
            new NewTopic("plain", 2, (short) 1).configs(Map.of("segment.bytes", "1048576")),
            new NewTopic("keyed", 1, (short) 1).configs(Map.of("cleanup.policy", "compact", "max.message.bytes", "1000"))
        )).all().get();
        client.putAll(Map.of("group.id", "g", "enable.auto.commit", false, "auto.offset.reset", "none"));
        var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer());
        // Waits for the leaders, so that no produce is repeated.
        consumer.endOffsets(List.of(PLAIN, KEYED));
        var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());
        for (int number = 0; number < 5; number++) {
            producer.send(new ProducerRecord<>("plain", 0, null, "x".repeat(400_000))).get();
        }
        for (var invalid : List.of(new ProducerRecord<String, String>("keyed", "no key"), new ProducerRecord<>("keyed", "k", "x".repeat(2000)))) {
            try {
                producer.send(invalid).get();
                throw new AssertionError("an invalid record was accepted");
            } catch (ExecutionException expected) {
                // The metrics tell the reasons apart.
            }
        }
        admin.deleteRecords(Map.of(PLAIN, RecordsToDelete.beforeOffset(1))).all().get();
        consumer.assign(List.of(PLAIN));
        consumer.seek(PLAIN, 0);
        try {
            consumer.poll(Duration.ofSeconds(60));
            throw new AssertionError("a deleted offset was accepted");
        } catch (OffsetOutOfRangeException expected) {
            consumer.seek(PLAIN, 4);
        }
        consumer.poll(Duration.ofSeconds(60));
        consumer.commitSync();
        // Waits until all coordinators are loaded.
        admin.listGroups().all().get();
    }
}
