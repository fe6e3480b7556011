import java.util.List;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

/** The arguments are pairs of rules and a Kerberos name. Prints the short name of each pair, or an empty line if Kafka gives none. */
public class ShortNames {
    public static void main(String[] arguments) {
        for (int at = 0; at < arguments.length; at += 2) {
            try {
                KerberosShortNamer namer = KerberosShortNamer.fromUnparsedRules("A.COM", List.of(arguments[at].split(",")));
                System.out.println(namer.shortName(KerberosName.parse(arguments[at + 1])));
            } catch (Exception refused) {
                System.out.println();
            }
        }
    }
}
