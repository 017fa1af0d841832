import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.Lock;
import java.lang.ref.WeakReference;
import java.lang.reflect.Method;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.Test;

/** Futures of locks, leaderships and leases, after a wait for them has timed out. */
@SuppressWarnings("deprecation")
public class GivingUpTest extends WithCluster {
  /** A future cannot notice that anyOf() or allOf() has told the program of its result. */
  private WeakReference<Object> grantAfterTimeout() throws Exception {
    CompletableFuture<Lock> future;
    try (Lock held = client.lock(name, LONG)) {
      future = client.lockAsync(name, LONG);
      assertThrows(TimeoutException.class, () -> future.get(1, MILLISECONDS));
    }
    return new WeakReference<>(CompletableFuture.anyOf(future, new CompletableFuture<>()).join());
  }

  @Test
  public void collectionReleasesNoLock() throws Exception {
    WeakReference<Object> lock = grantAfterTimeout();
    eventually(() -> {
      System.gc();
      return lock.get() == null;
    });
    Thread.sleep(200); // for a cleaner
    assertTrue(client.tryLock(name).isEmpty());
  }

  @Test
  public void everyFutureOfAHoldIsDeprecated() {
    int found = 0;
    for (Method method : Client.class.getMethods()) {
      String result = method.getGenericReturnType().getTypeName();
      if (result.matches(".*Future<conclave.(Lock|Leadership|Lease)>")) {
        assertTrue(method.toString(), method.isAnnotationPresent(Deprecated.class));
        found++;
      }
    }
    assertEquals(7, found);
  }
}
