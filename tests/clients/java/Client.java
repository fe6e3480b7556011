import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's own Java client, idempotent as it is by default, behind the commands of the README beside this folder. */
public class Client {
    static final ObjectMapper JSON = new ObjectMapper();
    static final int PATIENCE_MS = 1000 * Integer.parseInt(System.getenv().getOrDefault("CLIENT_PATIENCE_SECONDS", "60"));

    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("produce")) {
            produce(arguments[1], arguments[2], arguments.length > 3 ? arguments[3] : "none");
        } else if (arguments[0].equals("copy")) {
            copy(arguments[1], arguments[2], arguments[3], arguments[4], arguments[5], Integer.parseInt(arguments[6]));
        } else if (arguments[0].equals("tail")) {
            tail(arguments[1], arguments[2]);
        } else {
            consume(arguments[1], arguments[2], arguments[3], Long.parseLong(arguments[4]));
        }
    }

    /** Further settings come from the file that CLIENT_SETTINGS names, and a login from the variables of the README. */
    static Properties settings(String bootstrap) throws Exception {
        Properties settings = new Properties();
        String file = System.getenv("CLIENT_SETTINGS");
        if (file != null) {
            try (FileReader reader = new FileReader(file, StandardCharsets.UTF_8)) {
                settings.load(reader);
            }
        }
        String authority = System.getenv("CLIENT_AUTHORITY");
        String login = System.getenv("CLIENT_LOGIN");
        if (authority != null) {
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", authority);
            settings.putIfAbsent("security.protocol", "SSL");
            String identity = System.getenv("CLIENT_IDENTITY");
            if (identity != null) {
                settings.put("ssl.keystore.type", "PEM");
                settings.put("ssl.keystore.location", identity);
            }
        }
        if (login != null) {
            String[] account = login.split(" ");
            String module = account[0].equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
            settings.put("security.protocol", authority == null ? "SASL_PLAINTEXT" : "SASL_SSL");
            settings.put("sasl.mechanism", account[0]);
            settings.put("sasl.jaas.config", "org.apache.kafka.common.security." + module + " required username=\""
                + account[1] + "\" password=\"" + account[2] + "\";");
            if (account[0].equals("OAUTHBEARER")) {
                var token = java.nio.file.Files.writeString(java.nio.file.Files.createTempFile("token", ""), account[2]);
                token.toFile().deleteOnExit();
                System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", "file:" + token);
                settings.put("sasl.oauthbearer.token.endpoint.url", "file:" + token);
                String classes = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin";
                settings.put("sasl.login.callback.handler.class", classes + "CallbackHandler");
                settings.put("sasl.jaas.config", classes + "Module required;");
            }
        }
        settings.computeIfAbsent("client.id", key -> System.getenv("CLIENT_ID"));
        settings.put("bootstrap.servers", bootstrap);
        return settings;
    }

    static void produce(String bootstrap, String topic, String codec) throws Exception {
        Properties settings = settings(bootstrap);
        settings.put("compression.type", codec);
        settings.put("linger.ms", "5");
        settings.put("delivery.timeout.ms", PATIENCE_MS);
        settings.put("request.timeout.ms", "20000");
        List<Future<RecordMetadata>> answers = new ArrayList<>();
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                JsonNode record = JSON.readTree(line);
                ProducerRecord<String, String> sent = new ProducerRecord<>(topic, text(record.get("key")), text(record.get("value")));
                for (JsonNode header : record.withArray("headers")) {
                    sent.headers().add(header.get(0).asText(), header.get(1).asText().getBytes(StandardCharsets.UTF_8));
                }
                answers.add(producer.send(sent));
            }
            producer.flush();
        }
        for (Future<RecordMetadata> answer : answers) {
            answer.get();
        }
        System.out.println("{\"acknowledged\": " + answers.size() + "}");
    }

    static Properties memberSettings(String bootstrap, String group) throws Exception {
        Properties settings = settings(bootstrap);
        settings.put("group.id", group);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        settings.put("isolation.level", "read_committed");
        if ("consumer".equals(System.getenv("CLIENT_GROUP_PROTOCOL"))) {
            settings.put("group.protocol", "consumer");
        } else {
            settings.put("partition.assignment.strategy", "org.apache.kafka.clients.consumer.RangeAssignor");
        }
        return settings;
    }

    /** Partitions change owners only within poll, so each poll's records are one transaction. */
    static void copy(String bootstrap, String from, String to, String group, String transactionalId, int size) throws Exception {
        Properties reading = memberSettings(bootstrap, group);
        reading.put("max.poll.records", size);
        if (!reading.containsKey("group.protocol")) {
            reading.put("session.timeout.ms", System.getenv("CLIENT_SESSION_MS"));
            reading.put("heartbeat.interval.ms", 500);
        }
        Properties writing = settings(bootstrap);
        writing.put("transactional.id", transactionalId);
        KafkaProducer<String, String> producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(from));
        try {
            for (;;) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(to, records.iterator().next().partition(), null, "aborted")).get();
                producer.abortTransaction();

                producer.beginTransaction();
                records.forEach(record -> producer.send(new ProducerRecord<>(to, record.partition(), record.key(), record.value())));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
            }
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }

    static void consume(String bootstrap, String topic, String group, long count) throws Exception {
        Properties settings = memberSettings(bootstrap, group);
        long seen = 0;
        long patience = count == 0 ? 2000 : PATIENCE_MS;
        long last = System.currentTimeMillis();
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (count == 0 || seen < count) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println(render(record));
                    seen++;
                    last = System.currentTimeMillis();
                }
                if (consumer.assignment().isEmpty() && count == 0) {
                    last = System.currentTimeMillis(); // still joining
                }
                if (System.currentTimeMillis() - last > patience) {
                    break;
                }
            }
            consumer.commitSync();
        }
        if (seen < count) {
            throw new IllegalStateException("saw " + seen + " of " + count + " records");
        }
    }

    static void tail(String bootstrap, String topic) throws Exception {
        Properties settings = settings(bootstrap);
        settings.put("auto.offset.reset", "none");
        settings.put("isolation.level", "read_committed");
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList());
            consumer.seekToBeginning(consumer.assignment());
            for (;;) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println(render(record));
                }
            }
        }
    }

    static String render(ConsumerRecord<String, String> record) throws Exception {
        ObjectNode node = JSON.createObjectNode();
        node.put("partition", record.partition());
        node.put("offset", record.offset());
        node.put("timestamp", record.timestamp());
        node.put("key", record.key());
        node.put("value", record.value());
        ArrayNode headers = node.putArray("headers");
        for (Header header : record.headers()) {
            headers.addArray().add(header.key()).add(new String(header.value(), StandardCharsets.UTF_8));
        }
        return JSON.writeValueAsString(node);
    }

    static String text(JsonNode node) {
        return node == null || node.isNull() ? null : node.asText();
    }
}
