import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/** Writes and verifies like the command `run` of StreamsSmokeTest. Arguments: the bootstrap servers and the guarantee. */
public class Driver {
    private static final int KEYS = 20;
    private static final int RECORDS_PER_KEY = 1000;
    /**
     * Apache's verification reads the high watermark before the last stable offset, and reports this if a transaction ends in between.
     * That stops happening once the application has caught up.
     */
    private static final String RACE = "is larger than topic endOffset";

    public static void main(String[] arguments) {
        var written = SmokeTestDriver.generate(arguments[0], KEYS, RECORDS_PER_KEY, Duration.ofSeconds(90));
        boolean isExact = arguments[1].equals("exactly_once_v2");
        while (SmokeTestDriver.verify(arguments[0], written, RECORDS_PER_KEY, isExact).result().contains(RACE)) {
            System.out.println("verifying again");
        }
    }
}
