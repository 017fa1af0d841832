import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.Lock;
import java.lang.ref.WeakReference;
import java.lang.reflect.Method;
import org.junit.Test;

/** Locks, leaderships and leases that a program could lose track of. */
public class GivingUpTest extends WithCluster {
  @Test
  public void collectionReleasesNoLock() throws Exception {
    WeakReference<Lock> lock = new WeakReference<>(client.lock(name, LONG));
    eventually(() -> {
      System.gc();
      return lock.get() == null;
    });
    Thread.sleep(200); // for a cleaner
    assertTrue(client.tryLock(name).isEmpty());
  }

  /** Such a future cannot notice that a get() has timed out, so its hold would leak. */
  @Test
  public void noMethodReturnsTheFutureOfAHold() {
    for (Method method : Client.class.getMethods()) {
      String result = method.getGenericReturnType().getTypeName();
      assertFalse(method.toString(), result.matches(".*Future<conclave.(Lock|Leadership|Lease)>"));
    }
  }
}
