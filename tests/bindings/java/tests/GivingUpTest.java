import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.ElectionOptions;
import conclave.Hold;
import conclave.Lease;
import conclave.LeaseOptions;
import conclave.Lock;
import conclave.LockOptions;
import java.lang.ref.WeakReference;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.junit.Test;

/** Futures of locks, leaderships and leases, after the program has given up its wait. */
@SuppressWarnings("deprecation")
public class GivingUpTest extends WithCluster {
  private static <T> CompletableFuture<T> timedOut(CompletableFuture<T> future) {
    assertThrows(TimeoutException.class, () -> future.get(1, MILLISECONDS));
    return future;
  }

  private static void collectUntil(Callable<Boolean> condition) throws Exception {
    eventually(
        () -> {
          System.gc();
          return condition.call();
        });
  }

  private void releasesAfter(Consumer<CompletableFuture<Lock>> givingUp) throws Exception {
    try (Lock held = client.lock(name, LONG)) {
      givingUp.accept(client.lockAsync(name, LONG));
    }
    collectUntil(client.withLockAsync(name, LONG, Lock::token)::isDone);
  }

  @Test
  public void lockThatNobodyCanReachIsReleased() throws Exception {
    releasesAfter(GivingUpTest::timedOut);
    releasesAfter(future -> future.thenAccept(Lock::close).cancel(false));
    releasesAfter(
        future -> {
          Thread.currentThread().interrupt();
          assertThrows(InterruptedException.class, future::get);
        });
  }

  @Test
  public void soAreLeadershipsAndSeveralLocks() throws Exception {
    ElectionOptions options = new ElectionOptions().ttl(HOUR);
    try (Hold leadership = client.elect(name, "", options);
        Hold held = client.lock(name, LONG)) {
      timedOut(client.electAsync(name, ""));
      timedOut(client.lockAsync(List.of(name), LONG));
    }
    collectUntil(client.electAsync(name, "")::isDone);
    collectUntil(client.lockAsync(name, LONG)::isDone);
  }

  /** Returns when the cleaner has seen that the hold is unreachable. */
  private void collect(WeakReference<? extends Hold> hold) throws Exception {
    collectUntil(() -> hold.get() == null);
    releasesAfter(GivingUpTest::timedOut);
    releasesAfter(GivingUpTest::timedOut);
  }

  /** The future does not notice this way to its result. */
  private static <T> T unnoticed(CompletableFuture<? extends T> future, Class<T> type) {
    return type.cast(CompletableFuture.anyOf(future, new CompletableFuture<>()).join());
  }

  private WeakReference<Lock> dropAfter(String own, Consumer<CompletableFuture<Lock>> use)
      throws Exception {
    Lock held = client.lock(own, LONG);
    CompletableFuture<Lock> future = client.lockAsync(own, LONG);
    if (use != null) {
      timedOut(future);
    }
    held.release();
    WeakReference<Lock> dropped = new WeakReference<>(unnoticed(future, Lock.class));
    if (use != null) {
      use.accept(future);
    }
    return dropped;
  }

  private static void resultNow(CompletableFuture<Lock> future) {
    try {
      assertTrue(CompletableFuture.class.getMethod("resultNow").invoke(future) instanceof Lock);
    } catch (ReflectiveOperationException failure) {
      throw new AssertionError(failure);
    }
  }

  @Test
  public void lockThatTheProgramMayUseStaysHeld() throws Exception {
    Map<String, Consumer<CompletableFuture<Lock>>> uses = new HashMap<>();
    uses.put("/patient", null);
    uses.put("/join", CompletableFuture::join);
    uses.put("/now", future -> future.getNow(null));
    uses.put("/stage", future -> future.thenAccept(Lock::check));
    uses.put("/done", future -> assertTrue(future.isDone()));
    uses.put("/composed", future -> CompletableFuture.completedFuture(0).thenCompose(x -> future));
    uses.put("/minimal", CompletableFuture::minimalCompletionStage);
    if (Runtime.version().feature() >= 19) {
      uses.put("/result", GivingUpTest::resultNow);
    }
    for (String use : uses.keySet()) {
      collect(dropAfter(name + use, uses.get(use)));
    }
    List<String> released =
        uses.keySet().stream().filter(use -> client.tryLock(name + use).isPresent()).toList();
    assertEquals(List.of(), released);
  }

  private Lease leaseAfterTimeout() throws Exception {
    LeaseOptions options = new LeaseOptions().ttl(HOUR);
    return unnoticed(inSilence(() -> timedOut(client.leaseAsync(name, options))), Lease.class);
  }

  @Test
  public void leaseIsReleasedUnlessALockNeedsIt() throws Exception {
    Lease unused = leaseAfterTimeout();
    Lease used = leaseAfterTimeout();
    Lock lock = client.lock(name + "/under", new LockOptions().lease(used));
    Lock probe = client.lock(name + "/probe", new LockOptions().leaseItem(itemOf(unused)));
    WeakReference<Lease> dropped = new WeakReference<>(used);
    unused = null;
    used = null;
    collect(dropped);
    collectUntil(() -> !probe.isHeld());
    lock.release();
  }

  private static long itemOf(Hold hold) throws ReflectiveOperationException {
    Field item = Hold.class.getDeclaredField("item");
    item.setAccessible(true);
    return item.getLong(hold);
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
