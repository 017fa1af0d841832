import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;

/** What the drivers in Java share: see bench/languages/README.md. */
record Request(String operation, int size, double seconds) {
  static final int LISTED_KEYS = 1000;
  static final String SMALL = "v".repeat(16);
  private static final long[] SAMPLES = new long[100_000];

  interface Step {
    void run() throws Exception;
  }

  interface Driver {
    long serve(Request request) throws Exception;
  }

  static void serveAll(Driver driver) throws Exception {
    for (String line = IO.readln(); line != null; line = IO.readln()) {
      String[] words = line.split(" ");
      int size = Integer.parseInt(words[1]);
      IO.println(driver.serve(new Request(words[0], size, Double.parseDouble(words[2]))));
    }
  }

  static long timeOfDay() {
    return ChronoUnit.NANOS.between(Instant.EPOCH, Instant.now());
  }

  static void expect(boolean isTrue, String what) {
    if (!isTrue) {
      throw new IllegalStateException("expected " + what);
    }
  }

  String prefix() {
    return "list/" + size + "/";
  }

  long median(Step step) throws Exception {
    int count = 0;
    long now = System.nanoTime();
    long end = now + (long) (seconds * 1e9);
    do {
      long began = now;
      step.run();
      now = System.nanoTime();
      SAMPLES[count++] = now - began;
    } while (now - end < 0 && count < SAMPLES.length);
    Arrays.sort(SAMPLES, 0, count);
    return SAMPLES[count / 2];
  }
}
