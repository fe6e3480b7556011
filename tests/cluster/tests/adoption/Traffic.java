import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Writes the numbers 0, 1, 2 and so on to each partition of `source`. A classic group copies them to `middle` in transactions, and a
 * second group from there to `sink`. The first error that any client reports ends the process.
 *
 * Arguments: the brokers, the delivery timeout in milliseconds, a file whose existence ends the writing, whether a share group
 * must also receive every record of `source`, and the protocol of the second group.
 */
public class Traffic {
    static final int PARTITIONS = 3;
    static String brokers;
    static int timeout;

    public static void main(String[] arguments) throws Exception {
        brokers = arguments[0];
        timeout = Integer.parseInt(arguments[1]);
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        new Thread(() -> copy("source", "middle", "classic")).start();
        new Thread(() -> copy("middle", "sink", arguments[4])).start();
        Set<String> shared = Boolean.parseBoolean(arguments[3]) ? share() : null;
        var slowest = new AtomicLong();
        int count = 0;
        try (var producer = producer(null)) {
            for (; !Files.exists(Path.of(arguments[2])); count++) {
                long sent = System.nanoTime();
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    producer.send(new ProducerRecord<>("source", partition, null, "" + count), (stored, error) -> {
                        if (error != null) fail(error);
                        slowest.accumulateAndGet(System.nanoTime() - sent, Math::max);
                    });
                }
                Thread.sleep(200);
            }
        }
        while (shared != null && shared.size() < count * PARTITIONS) Thread.sleep(100);
        System.out.println("written " + count + " " + slowest.get() / 1_000_000 + " ms at most");
    }

    /** Starts a member of a share group, and returns the growing set of the records that it has received. */
    static Set<String> share() throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "queue"), List.of(earliest))).all().get();
        }
        Set<String> received = Collections.synchronizedSet(new HashSet<>());
        new Thread(() -> {
            Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", "queue");
            var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of("source"));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) received.add(record.partition() + " " + record.value());
                LockSupport.parkNanos(400_000_000);
            }
        }).start();
        return received;
    }

    static void copy(String from, String to, String protocol) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "group.id", to, "group.protocol", protocol, "isolation.level", "read_committed",
            "enable.auto.commit", false, "auto.offset.reset", "earliest", "default.api.timeout.ms", 2 * timeout);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        var producer = producer(to);
        producer.initTransactions();
        consumer.subscribe(List.of(from));
        for (int transactions = 1; ; ) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) continue;
            producer.beginTransaction();
            for (var record : records) {
                producer.send(new ProducerRecord<>(to, record.partition(), null, record.value()), (stored, error) -> {
                    if (error != null) fail(error);
                });
            }
            producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
            producer.flush();
            // A transaction is open nearly all the time, so most replacements meet one.
            LockSupport.parkNanos(400_000_000);
            if (transactions++ % 4 != 0) {
                producer.commitTransaction();
                continue;
            }
            // Continuing from the coordinator's offsets turns a wrong offset into a gap or a duplicate.
            producer.abortTransaction();
            var committed = consumer.committed(consumer.assignment());
            for (TopicPartition partition : consumer.assignment()) {
                consumer.seek(partition, committed.get(partition) == null ? 0 : committed.get(partition).offset());
            }
        }
    }

    static KafkaProducer<String, String> producer(String transactionalId) {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", brokers, "delivery.timeout.ms", timeout, "request.timeout.ms", 15_000,
            "max.block.ms", 2 * timeout, "transaction.timeout.ms", 2 * timeout));
        settings.put("transactional.id", transactionalId);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
