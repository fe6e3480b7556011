import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.kafka.common.errors.ThrottlingQuotaExceededException;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.network.Session;
import org.apache.kafka.server.config.ClientQuotaManagerConfig;
import org.apache.kafka.server.quota.*;
import org.apache.kafka.server.quota.ClientQuotaEntity.ConfigEntity;

/** Runs the commands in a file against Kafka's quota managers, and prints one line for each use of a quota. */
public class QuotaOracle {
    static long now;
    static ClientQuotaManager manager;

    public static void main(String[] arguments) throws Exception {
        Time time = (Time) Proxy.newProxyInstance(Time.class.getClassLoader(), new Class<?>[] {Time.class},
            (proxy, method, values) -> method.getName().equals("milliseconds") ? now : now * 1_000_000);
        StringBuilder out = new StringBuilder();
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] words = line.split("\t", -1);
            switch (words[0]) {
                case "world" -> {
                    if (manager != null) manager.initiateShutdown();
                    var config = new ClientQuotaManagerConfig(Integer.parseInt(words[2]), Integer.parseInt(words[3]));
                    manager = words[1].equals("Mutation")
                        ? new ControllerMutationQuotaManager(config, new Metrics(time), time, "", Optional.empty())
                        : new ClientQuotaManager(config, new Metrics(time), QuotaType.FETCH, time, "");
                }
                case "set" -> manager.updateQuota(
                    entity(words[1], ClientQuotaManager.DEFAULT_USER_ENTITY, new ClientQuotaManager.UserEntity(words[1])),
                    entity(words[2], ClientQuotaManager.DEFAULT_USER_CLIENT_ID, new ClientQuotaManager.ClientIdEntity(words[2])),
                    Optional.of(Quota.upperBound(Double.parseDouble(words[3]))));
                default -> {
                    now = 1_700_000_000_000L + Long.parseLong(words[4]);
                    var session = new Session(new KafkaPrincipal("User", words[1]), InetAddress.getLoopbackAddress());
                    out.append(use(words[0].equals("admit"), session, words[2], Double.parseDouble(words[3]))).append('\n');
                }
            }
        }
        System.out.print(out);
        System.exit(0);
    }

    static Optional<ConfigEntity> entity(String word, ConfigEntity byDefault, ConfigEntity named) {
        return word.equals("-") ? Optional.empty() : Optional.of(word.equals("*") ? byDefault : named);
    }

    static int use(boolean isStrict, Session session, String clientId, double amount) {
        if (manager instanceof ControllerMutationQuotaManager mutations) {
            var quota = isStrict ? mutations.newStrictQuotaFor(session, clientId) : mutations.newPermissiveQuotaFor(session, clientId);
            try {
                quota.record(amount);
            } catch (ThrottlingQuotaExceededException refusal) {
                return refusal.throttleTimeMs();
            }
            return quota.throttleTime();
        }
        int throttleMs = manager.maybeRecordAndGetThrottleTimeMs(session, clientId, amount, now);
        if (isStrict && 0 < throttleMs) manager.unrecordQuotaSensor(session, clientId, amount, now);
        return throttleMs;
    }
}
