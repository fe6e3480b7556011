// Writes the JVM's trust store: java TrustStore.java BUNDLE STORE. keytool would need one run for each certificate.

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;

public class TrustStore {
    public static void main(String[] arguments) throws Exception {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        try (var bundle = new FileInputStream(arguments[0]); var output = new FileOutputStream(arguments[1])) {
            for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(bundle)) {
                store.setCertificateEntry("ca-" + store.size(), certificate);
            }
            // The password that every JDK uses, and that users' Dockerfiles pass to keytool.
            store.store(output, "changeit".toCharArray());
        }
    }
}
