package conclave;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/** Finds and loads the native library. */
@SuppressWarnings("restricted") // System.load(): programs allow it with --enable-native-access
final class NativeLibrary {
  private static final String PROPERTY = "conclave.library";

  private NativeLibrary() {}

  static void load() {
    String chosen = System.getProperty(PROPERTY, System.getProperty("java.io.tmpdir"));
    Path place = Path.of(chosen).toAbsolutePath();
    try {
      if (Files.isRegularFile(place)) {
        System.load(place.toString());
      } else {
        unpackAndLoad(place);
      }
    } catch (IOException | UnsatisfiedLinkError cause) {
      String message =
          "Conclave could not load its native library in %s: %s. The system property %s can name"
              + " a copy of the library, or a writable folder that is not mounted with noexec.";
      Error error = new UnsatisfiedLinkError(message.formatted(place, cause, PROPERTY));
      error.initCause(cause);
      throw error;
    }
  }

  private static void unpackAndLoad(Path folder) throws IOException {
    String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
    String platform = system + "-" + System.getProperty("os.arch");
    try (InputStream packed =
        NativeLibrary.class.getResourceAsStream(platform + "/libconclave-jni.so")) {
      if (packed == null) {
        throw new IOException("the jar has none for " + platform + ", so build it on such a host");
      }
      // Writing into this file, instead of replacing it, keeps it private to the user.
      Path file = Files.createTempFile(folder, "libconclave-jni", ".so");
      try {
        try (OutputStream unpacked = Files.newOutputStream(file)) {
          packed.transferTo(unpacked);
        }
        System.load(file.toString());
      } finally {
        Files.deleteIfExists(file);
      }
    }
  }
}
