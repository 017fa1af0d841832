import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.ClientOptions;
import conclave.InvalidArgumentException;
import conclave.Lock;
import conclave.LockOptions;
import java.time.Duration;
import org.junit.Test;

/** A JVM that stands still, because a collection waits for a thread that reaches no safepoint. */
public class WatchdogTest extends WithCluster {
  private static final Duration BRIEF = Duration.ofMillis(200);

  private static volatile long sink;

  /** With the serial collector, C2 puts no safepoint into a counted loop. */
  private static long count(int rounds) {
    long x = 1;
    for (int i = 0; i < rounds; i++) {
      x = (x + i) * 31 % (1_000_033 + i / 2) % (x % 977 + 7) % (x % 1013 + 5) + x % 1019;
    }
    return x;
  }

  public static void main(String[] arguments) throws Exception {
    for (int i = 0; i < 20_000; i++) {
      sink = count(100);
    }
    Client client = Client.open(new ClientOptions().timeout(HOUR).watchdog(BRIEF));
    client.lock(arguments[0], new LockOptions().ttl(BRIEF.multipliedBy(2)));
    System.out.print('L');
    System.out.flush();
    new Thread(() -> sink = count(Integer.MAX_VALUE - 1)).start();
    while (true) {
      Thread.sleep(BRIEF.toMillis());
      System.gc();
    }
  }

  @Test
  public void frozenJvmLosesItsLock() throws Exception {
    Process frozen = startMain("-XX:TieredStopAtLevel=4", "-XX:-TieredCompilation", "-Xbatch");
    assertEquals('L', frozen.getInputStream().read());
    try (Lock lock = client.lock(name, LONG)) {
      assertTrue(frozen.isAlive());
    }
  }

  @Test
  public void limitIsChecked() {
    ClientOptions options = new ClientOptions().timeout(HOUR).watchdog(Duration.ofMillis(1));
    Exception refusal = assertThrows(InvalidArgumentException.class, () -> Client.open(options));
    assertEquals("The watchdog's limit is 10 ms to 24 hours.", refusal.getMessage());
  }
}
