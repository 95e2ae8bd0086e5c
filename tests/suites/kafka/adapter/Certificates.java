package chronik.adapter;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.Map;

/** Converts a test's key store into PEM files. */
final class Certificates {
    /** Returns the listener's `tls` setting. */
    static String export(Map<String, String> properties, Path directory) throws IOException {
        try {
            var file = new File(properties.get("ssl.keystore.location"));
            var store = KeyStore.getInstance(file, properties.get("ssl.keystore.password").toCharArray());
            String alias = store.aliases().nextElement();
            var key = store.getKey(alias, properties.get("ssl.key.password").toCharArray());
            write(directory.resolve("node.pem"), "CERTIFICATE", store.getCertificate(alias).getEncoded());
            write(directory.resolve("node.key"), "PRIVATE KEY", key.getEncoded());
            return "tls = { cert_file = 'node.pem', key_file = 'node.key' }";
        } catch (GeneralSecurityException error) {
            throw new IOException("cannot read the test's key store", error);
        }
    }

    private static void write(Path file, String label, byte[] content) throws IOException {
        String text = Base64.getMimeEncoder().encodeToString(content);
        Files.writeString(file, "-----BEGIN %1$s-----\n%2$s\n-----END %1$s-----\n".formatted(label, text));
    }
}
