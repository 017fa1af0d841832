import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Lock;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Prints the median microseconds in which jetcd acquires and releases a free lock. Its arguments
 * are etcd's HOST:PORT and the number of pairs.
 */
public final class JetcdPairs {
  private static final ByteSequence NAME = ByteSequence.from("jetcd", StandardCharsets.UTF_8);
  private static final long TTL_SECONDS = 3600; // so that it needs no renewal

  private JetcdPairs() {}

  private static long medianNanos(Lock locks, long lease, int count) throws Exception {
    long[] times = new long[count];
    for (int i = 0; i < count; i++) {
      long started = System.nanoTime();
      locks.unlock(locks.lock(NAME, lease).get().getKey()).get();
      times[i] = System.nanoTime() - started;
    }
    Arrays.sort(times);
    return times[count / 2];
  }

  public static void main(String[] arguments) throws Exception {
    int count = Integer.parseInt(arguments[1]);
    try (Client client = Client.builder().endpoints("http://" + arguments[0]).build()) {
      long lease = client.getLeaseClient().grant(TTL_SECONDS).get().getID();
      medianNanos(client.getLockClient(), lease, 4 * count); // until the JVM has compiled it
      System.out.println(medianNanos(client.getLockClient(), lease, count) / 1e3);
    }
  }
}
