import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;

/**
 * Formats and starts a node, and uses it with each kind of client, so that the JVM loads the classes that most tests need.
 * Arguments: the node's properties file, a cluster id and the node's address.
 */
public class Training {
    public static void main(String[] arguments) throws Exception {
        // The node's threads would keep the JVM alive after a failure.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        String[] format = {"format", "--standalone", "-t", arguments[1], "-c", arguments[0]};
        kafka.tools.StorageTool.execute(format, System.out);
        Properties node = new Properties();
        node.load(Files.newBufferedReader(Path.of(arguments[0])));
        var server = new kafka.server.KafkaRaftServer(kafka.server.KafkaConfig.fromProps(node), Time.SYSTEM);
        server.startup();

        Properties client = new Properties();
        client.put("bootstrap.servers", arguments[2]);
        try (Admin admin = Admin.create(client)) {
            admin.createTopics(List.of(new NewTopic("training", 1, (short) 1))).all().get();
        }
        try (var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("training", "value")).get();
        }
        client.put("group.id", "training");
        client.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("training"));
            consumer.poll(Duration.ofSeconds(60));
        }
        server.shutdown();
        System.exit(0);
    }
}
