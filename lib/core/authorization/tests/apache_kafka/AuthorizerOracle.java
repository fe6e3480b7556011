import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.*;
import org.apache.kafka.server.authorizer.*;

/**
 * Apache Kafka's own StandardAuthorizer, for the test that compares our verdicts with its.
 *
 * Reads tab-separated commands from the file that is its argument; types, operations and permissions are codes, and a name
 * that is not given is \0:
 *   world SUPER_USERS ALLOWS                              begins anew, with these settings and no rules
 *   rule TYPE NAME PATTERN PRINCIPAL HOST OPERATION PERMISSION
 *   ask KIND NAME HOST OPERATION TYPE RESOURCE            answers ALLOWED or DENIED
 *   any KIND NAME HOST OPERATION TYPE                     the same for any resource of a type
 *   filter TYPE NAME PATTERN PRINCIPAL HOST OPERATION PERMISSION
 *                                                         answers the numbers of the rules that are selected
 *   host TEXT                                             answers ok, or why a rule cannot have this host
 */
public class AuthorizerOracle {
    private static final PrintStream OUT = new PrintStream(new FileOutputStream(FileDescriptor.out), false, StandardCharsets.UTF_8);

    private static StandardAuthorizer authorizer;
    private static final Map<AclBinding, Integer> rules = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        System.setOut(System.err);
        for (String line : Files.readAllLines(Path.of(arguments[0]), StandardCharsets.UTF_8)) {
            String[] words = line.split("\t", -1);
            switch (words[0]) {
                case "world": begin(words); break;
                case "rule": add(words); break;
                case "ask": OUT.println(ask(words)); break;
                case "any": OUT.println(authorizer.authorizeByResourceType(asker(words), operation(words[4]), type(words[5]))); break;
                case "filter": OUT.println(select(words)); break;
                case "host": OUT.println(validate(words[1])); break;
                default: throw new IllegalArgumentException("unknown command " + words[0]);
            }
        }
        OUT.flush();
    }

    private static void begin(String[] words) {
        authorizer = new StandardAuthorizer();
        authorizer.configure(Map.of("node.id", "1", StandardAuthorizer.SUPER_USERS_CONFIG, words[1],
            StandardAuthorizer.ALLOW_EVERYONE_IF_NO_ACL_IS_FOUND_CONFIG, words[2]));
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.completeInitialLoad();
        rules.clear();
    }

    private static void add(String[] words) {
        StandardAcl acl = new StandardAcl(type(words[1]), words[2], PatternType.fromCode(code(words[3])), words[4], words[5],
            operation(words[6]), AclPermissionType.fromCode(code(words[7])));
        authorizer.addAcl(Uuid.randomUuid(), acl);
        rules.put(acl.toBinding(), rules.size());
    }

    private static AuthorizationResult ask(String[] words) throws Exception {
        ResourcePattern resource = new ResourcePattern(type(words[5]), words[6], PatternType.LITERAL);
        Action action = new Action(operation(words[4]), resource, 1, false, false);
        return authorizer.authorize(asker(words), List.of(action)).get(0);
    }

    private static String select(String[] words) {
        AclBindingFilter filter = new AclBindingFilter(
            new ResourcePatternFilter(type(words[1]), orNull(words[2]), PatternType.fromCode(code(words[3]))),
            new AccessControlEntryFilter(orNull(words[4]), orNull(words[5]), operation(words[6]), AclPermissionType.fromCode(code(words[7]))));
        TreeSet<Integer> selected = new TreeSet<>();
        authorizer.acls(filter).forEach(binding -> selected.add(rules.get(binding)));
        return selected.toString();
    }

    private static String validate(String host) throws Exception {
        Class<?> manager = Class.forName("org.apache.kafka.controller.AclControlManager");
        Method validate = manager.getDeclaredMethod("validateHostPattern", String.class, boolean.class);
        validate.setAccessible(true);
        try {
            validate.invoke(null, host, true);
            return "ok";
        } catch (InvocationTargetException refused) {
            return refused.getCause().getMessage();
        }
    }

    private static AuthorizableRequestContext asker(String[] words) throws Exception {
        KafkaPrincipal principal = new KafkaPrincipal(words[1], words[2]);
        InetAddress address = InetAddress.getByName(words[3]);
        return new AuthorizableRequestContext() {
            public String listenerName() { return "PLAINTEXT"; }
            public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
            public KafkaPrincipal principal() { return principal; }
            public InetAddress clientAddress() { return address; }
            public int requestType() { return 0; }
            public int requestVersion() { return 13; }
            public String clientId() { return "oracle"; }
            public int correlationId() { return 1; }
        };
    }

    private static String orNull(String word) { return word.equals("\0") ? null : word; }
    private static byte code(String word) { return Byte.parseByte(word); }
    private static AclOperation operation(String word) { return AclOperation.fromCode(code(word)); }
    private static ResourceType type(String word) { return ResourceType.fromCode(code(word)); }
}
