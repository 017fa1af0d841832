import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.Lock;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.lang.ref.WeakReference;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.Test;

/** Clients that nobody closes, and the loading of the native library. */
public class LifetimeTest extends WithCluster {
  private static Set<Thread> dispatchers() {
    Set<Thread> threads = new HashSet<>(Thread.getAllStackTraces().keySet());
    threads.removeIf(thread -> !thread.getName().equals("conclave-dispatcher"));
    return threads;
  }

  /** Returns the dispatcher of the client that the code opens. */
  private static Thread dispatcherOf(Callable<?> code) throws Exception {
    Set<Thread> before = dispatchers();
    code.call();
    Set<Thread> after = dispatchers();
    after.removeAll(before);
    assertEquals(1, after.size());
    return after.iterator().next();
  }

  /** Returns when the collector and the cleaner have dealt with a client that was dropped now. */
  private void dropClient() throws Exception {
    Client[] only = new Client[1];
    Thread dispatcher = dispatcherOf(() -> only[0] = Client.open(LONG_TIMEOUT));
    only[0].withLock(name + "/released", LONG, lock -> lock.onLost().isDone());
    only[0].watch(name).close();
    only[0] = null;
    eventually(() -> {
      System.gc();
      dispatcher.join(100);
      return !dispatcher.isAlive();
    });
  }

  @Test
  public void blockingCallsLeaveDispatcherAsleep() throws Exception {
    client.close();
    long id = dispatcherOf(() -> client = Client.open(LONG_TIMEOUT)).threadId();
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    eventually(() -> {
      long before = threads.getThreadCpuTime(id);
      client.withLock(name, LONG, lock -> client.put(name, ""));
      return before > 0 && threads.getThreadCpuTime(id) == before;
    });
  }

  @Test
  public void droppedClientEndsItsThread() throws Exception {
    dropClient();
  }

  @Test
  public void droppedLockIsStillRenewed() throws Exception {
    Thread dispatcher = dispatcherOf(() -> Client.open(LONG_TIMEOUT).lock(name, LONG));
    dropClient();
    dropClient();
    assertTrue(dispatcher.isAlive());
    assertTrue(client.tryLock(name, LONG).isEmpty());
  }

  @Test
  public void openCallKeepsDroppedClient() throws Exception {
    CompletableFuture<Long> future;
    try (Lock held = client.lock(name, LONG)) {
      future = Client.open(LONG_TIMEOUT).withLockAsync(name, LONG, Lock::token);
      dropClient();
      assertFalse(future.isDone());
    }
    future.get();
  }

  @Test
  public void releasedLockIsNotRemembered() throws Exception {
    Lock lock = client.lock(name, LONG);
    lock.onLost();
    lock.release();
    WeakReference<Lock> reference = new WeakReference<>(lock);
    lock = null;
    eventually(() -> {
      System.gc();
      return reference.get() == null;
    });
  }

  /** A program that returns from main() with a lock, a wait and a watch. */
  public static void main(String[] arguments) throws InterruptedException {
    Client open = Client.open(LONG_TIMEOUT);
    open.lock(arguments[0], LONG).onLost();
    open.withLockAsync(arguments[0], LONG, Lock::token);
    open.watch(arguments[0]).nextAsync();
    System.out.print(Client.version());
  }

  @Test
  public void jvmExitsWithOpenClient() throws Exception {
    assertEquals(Client.version(), outputOf(startMain(), 0));
  }

  @Test
  public void wrongLibraryIsExplained() throws Exception {
    String output = outputOf(startMain("-Dconclave.library=/nonexistent/library.so"), 1);
    assertTrue(output, output.contains("UnsatisfiedLinkError: Conclave could not load"));
    assertTrue(output, output.contains("/nonexistent/library.so"));
  }
}
