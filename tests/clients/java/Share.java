import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Kafka's own share consumer, behind the commands of the README beside this folder. */
public class Share {
    final KafkaShareConsumer<String, String> consumer;
    final List<ConsumerRecord<String, String>> held = new ArrayList<>();

    public static void main(String[] arguments) {
        Map<String, Share> members = new HashMap<>();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String[] words = input.nextLine().split(" ");
            String answer = "";
            try {
                switch (words[0]) {
                    case "join" -> members.put(words[1], new Share(arguments[1], words[2], words[3], words[4], words[5]));
                    case "poll" -> answer = members.get(words[1]).poll();
                    case "acknowledge" -> members.get(words[1]).acknowledge(List.of(words).subList(2, words.length));
                    case "leave" -> members.remove(words[1]).consumer.close();
                    default -> throw new IllegalArgumentException(words[0]);
                }
            } catch (KafkaException error) {
                answer = "error: " + error;
            }
            System.out.println(answer);
        }
    }

    Share(String bootstrap, String group, String topic, String mode, String limit) {
        Map<String, Object> settings = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "group.id", group, "share.acknowledgement.mode", mode, "fetch.max.wait.ms", 100));
        settings.computeIfAbsent("client.id", key -> System.getenv("CLIENT_ID"));
        if (!limit.equals("0")) {
            settings.putAll(Map.of("share.acquire.mode", "record_limit", "max.poll.records", limit));
        }
        consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    String poll() {
        held.clear();
        consumer.poll(Duration.ofMillis(200)).forEach(held::add);
        return held.stream()
            .map(record -> record.offset() + ":" + record.deliveryCount().orElseThrow() + ":" + record.value())
            .collect(Collectors.joining(" "));
    }

    void acknowledge(List<String> types) {
        for (int index = 0; index < types.size(); index++) {
            consumer.acknowledge(held.get(index), AcknowledgeType.valueOf(types.get(index).toUpperCase(Locale.ROOT)));
        }
        for (var error : consumer.commitSync().values()) {
            if (error.isPresent()) {
                throw error.get();
            }
        }
    }
}
