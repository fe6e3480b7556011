import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.File;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/**
 * Starts a node, uses it with each kind of client, and writes the metrics of them all to the working directory: for each
 * file of rules, the JMX exporter's page to `FILE.prom`; without such files, the metrics reporter's page to `reporter.prom`.
 * Arguments: the node's properties file, a cluster id, the node's address, and the files of rules.
 */
public class MetricsOracle {
    static final String REPORTER = "io.strimzi.kafka.metrics.prometheus.";

    public static void main(String[] arguments) throws Exception {
        // The node's threads would keep the JVM alive after a failure.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        List<String> rules = List.of(arguments).subList(3, arguments.length);
        kafka.tools.StorageTool.execute(new String[] {"format", "--standalone", "-t", arguments[1], "-c", arguments[0]}, System.out);
        Properties node = new Properties(), client = new Properties();
        node.load(Files.newBufferedReader(Path.of(arguments[0])));
        if (rules.isEmpty()) {
            node.put("kafka.metrics.reporters", REPORTER + "ServerYammerMetricsReporter");
            node.put("metric.reporters", REPORTER + "ServerKafkaMetricsReporter");
            node.put("prometheus.metrics.reporter.listener.enable", "false");
            client.put("metric.reporters", REPORTER + "ClientMetricsReporter");
            client.put("prometheus.metrics.reporter.listener.enable", "false");
        }
        new kafka.server.KafkaRaftServer(kafka.server.KafkaConfig.fromProps(node), Time.SYSTEM).startup();
        client.putAll(Map.of("bootstrap.servers", arguments[2], "client.id", "a->b"));
        use(client);
        // A single node follows no leader.
        new kafka.server.FetcherLagMetrics(new kafka.server.ClientIdTopicPartition("Replica", new TopicPartition("t", 0)));
        Class.forName("org.apache.kafka.server.purgatory.DelayedRemoteListOffsets");
        // Kafka creates these when a share group is first used.
        var shareGroups = new org.apache.kafka.server.share.metrics.ShareGroupMetrics(Time.SYSTEM);
        shareGroups.recordTopicPartitionsFetchRatio("g", 100);
        shareGroups.recordTopicPartitionsAcquireTimeMs("g", 0);
        var sharePartition = new org.apache.kafka.server.share.metrics.SharePartitionMetrics("g", "t", 0);
        sharePartition.registerInFlightBatchCount(() -> 0);
        sharePartition.registerInFlightMessageCount(() -> 0);

        if (rules.isEmpty()) {
            write(PrometheusRegistry.defaultRegistry, "reporter");
        }
        for (String file : rules) {
            // By reflection, because the reporter's class path lacks the exporter.
            Object collector = Class.forName("io.prometheus.jmx.JmxCollector").getConstructor(File.class).newInstance(new File(file));
            PrometheusRegistry registry = new PrometheusRegistry();
            collector.getClass().getMethod("register", PrometheusRegistry.class).invoke(collector, registry);
            write(registry, new File(file).getName());
        }
        Runtime.getRuntime().halt(0);
    }

    /** Leaves the clients open, so that their metrics stay registered. */
    static void use(Properties client) throws Exception {
        Admin admin = Admin.create(client);
        var quotas = List.of("producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate");
        admin.alterClientQuotas(List.of(
            new ClientQuotaAlteration(
                new ClientQuotaEntity(Map.of("user", "ANONYMOUS", "client-id", "a->b")),
                quotas.stream().map(key -> new ClientQuotaAlteration.Op(key, 1e6)).toList()),
            new ClientQuotaAlteration(
                new ClientQuotaEntity(Map.of("ip", "127.0.0.1")), List.of(new ClientQuotaAlteration.Op("connection_creation_rate", 1e3)))
        )).all().get();
        admin.createTopics(List.of(new NewTopic("first", 1, (short) 1))).all().get();
        admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
        var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer());
        producer.send(new ProducerRecord<>("t", "value")).get();
        client.putAll(Map.of("group.id", "g", "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("t"));
        consumer.poll(Duration.ofSeconds(60));
    }

    /** Makes the node register the metrics of tiered storage. */
    public static class UnusedStore implements RemoteStorageManager {
        public void configure(Map<String, ?> settings) {}
        public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data) { return Optional.empty(); }
        public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) { return null; }
        public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end) { return null; }
        public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) { return null; }
        public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) {}
        public void close() {}
    }

    static void write(PrometheusRegistry registry, String name) throws Exception {
        try (var file = Files.newOutputStream(Path.of(name + ".prom"))) {
            new PrometheusTextFormatWriter(false).write(file, registry.scrape());
        }
    }
}
