import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import javax.management.InstanceNotFoundException;
import javax.management.ObjectName;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Starts Apache Kafka, and answers each line of input with the numeric attributes of its beans and the line `end`. The lines
 * `use` and `share` first send the same traffic to each address.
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
        var commands = new Scanner(System.in);
        while (commands.hasNextLine()) {
            String command = commands.nextLine();
            for (String address : List.of(arguments).subList(2, arguments.length)) {
                if (command.equals("use")) {
                    use(address);
                } else if (command.equals("share")) {
                    share(address);
                }
            }
            printBeans();
        }
        Runtime.getRuntime().halt(0);
    }

    static void printBeans() throws Exception {
        var beans = ManagementFactory.getPlatformMBeanServer();
        var text = new StringBuilder();
        for (ObjectName name : beans.queryNames(new ObjectName("kafka.*:*"), null)) {
            try {
                for (var attribute : beans.getMBeanInfo(name).getAttributes()) {
                    for (var found : beans.getAttributes(name, new String[] {attribute.getName()}).asList()) {
                        if (found.getValue() instanceof Number value) {
                            text.append(name.getCanonicalName() + " " + found.getName() + " " + value + "\n");
                        }
                    }
                }
            } catch (InstanceNotFoundException gone) {
                // Kafka registers a bean anew whenever it gains an attribute.
            }
        }
        System.out.println(text + "end");
    }

    /** Accepts and rejects records. The client might or might not fetch a released one again. */
    static void share(String address) throws Exception {
        Map<String, Object> client = new HashMap<>(Map.of("bootstrap.servers", address, "enable.metrics.push", false));
        var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());
        client.putAll(Map.of("group.id", "s", "share.acknowledgement.mode", "explicit"));
        var types = List.of(AcknowledgeType.ACCEPT, AcknowledgeType.REJECT, AcknowledgeType.ACCEPT);
        for (var type : types) {
            producer.send(new ProducerRecord<>("queue", type.name())).get();
        }
        var consumer = new KafkaShareConsumer<>(client, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("queue"));
        var records = consumer.poll(Duration.ofSeconds(120));
        if (records.count() != types.size()) {
            throw new AssertionError("got " + records.count() + " records");
        }
        records.forEach(record -> consumer.acknowledge(record, AcknowledgeType.valueOf(record.value())));
        consumer.commitSync();
    }

    static void use(String address) throws Exception {
        Map<String, Object> client = new HashMap<>(Map.of("bootstrap.servers", address, "enable.metrics.push", false));
        Admin admin = Admin.create(client);
        // The broker applies metadata in order, so it has this setting once it leads the topics.
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "s"), List.of(earliest))).all().get();
        admin.createTopics(List.of(
            new NewTopic("queue", 1, (short) 1).configs(Map.of("compression.type", "gzip")),
            new NewTopic("plain", 2, (short) 1).configs(Map.of("segment.bytes", "1048576")),
            new NewTopic("keyed", 1, (short) 1).configs(Map.of("cleanup.policy", "compact", "max.message.bytes", "1000"))
        )).all().get();
        client.putAll(Map.of("group.id", "g", "enable.auto.commit", false, "auto.offset.reset", "none"));
        var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer());
        // Waits for the leaders, so that no produce is repeated.
        consumer.endOffsets(List.of(PLAIN, KEYED, new TopicPartition("queue", 0)));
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
    }
}
