import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.sasl.SaslClient;
import javax.security.sasl.SaslException;
import javax.security.sasl.SaslServer;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.security.plain.PlainAuthenticateCallback;
import org.apache.kafka.common.security.plain.internals.PlainSaslServer;
import org.apache.kafka.common.security.scram.ScramCredentialCallback;
import org.apache.kafka.common.security.scram.internals.ScramFormatter;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.scram.internals.ScramSaslClient;
import org.apache.kafka.common.security.scram.internals.ScramSaslServer;

/**
 * One side of logins, by Kafka's own classes. Each line of the input is answered by one line:
 * "client MECHANISM USER PASSWORD" and "server MECHANISM USER PASSWORD" begin a login, "say MESSAGE" goes on with it.
 * All but the mechanism are in base64. A refusal is answered with a minus sign and the reason.
 */
public final class SaslOracle {
    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        SaslClient client = null;
        SaslServer server = null;
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ", -1);
            byte[] said = new byte[0];
            try {
                if (words[0].equals("say")) {
                    byte[] message = Base64.getDecoder().decode(words[1]);
                    said = client != null ? client.evaluateChallenge(message) : server.evaluateResponse(message);
                } else {
                    CallbackHandler account = account(words[1], text(words[2]), text(words[3]));
                    client = null;
                    if (words[0].equals("client")) {
                        client = new ScramSaslClient(ScramMechanism.forMechanismName(words[1]), account);
                        said = client.evaluateChallenge(said);
                    } else if (words[1].equals("PLAIN")) {
                        server = new PlainSaslServer(account);
                    } else {
                        server = new ScramSaslServer(ScramMechanism.forMechanismName(words[1]), Map.of(), account);
                    }
                }
                System.out.println(said == null ? "" : Base64.getEncoder().encodeToString(said));
            } catch (SaslException | AuthenticationException refusal) {
                System.out.println("-" + refusal.getMessage());
            }
        }
    }

    private static String text(String word) {
        return new String(Base64.getDecoder().decode(word), StandardCharsets.UTF_8);
    }

    /** Answers what either side wants to know of the only account that there is. */
    private static CallbackHandler account(String mechanism, String user, String password) {
        return callbacks -> {
            boolean isKnown = false;
            for (Callback callback : callbacks) {
                if (callback instanceof NameCallback name) {
                    isKnown = user.equals(name.getDefaultName());
                    name.setName(user);
                } else if (callback instanceof PasswordCallback asked) {
                    asked.setPassword(password.toCharArray());
                } else if (callback instanceof PlainAuthenticateCallback asked) {
                    asked.authenticated(isKnown && Arrays.equals(asked.password(), password.toCharArray()));
                } else if (callback instanceof ScramCredentialCallback asked && isKnown) {
                    try {
                        ScramFormatter formatter = new ScramFormatter(ScramMechanism.forMechanismName(mechanism));
                        asked.scramCredential(formatter.generateCredential(password, 4096));
                    } catch (java.security.NoSuchAlgorithmException error) {
                        throw new IllegalStateException(error);
                    }
                }
            }
        };
    }
}
