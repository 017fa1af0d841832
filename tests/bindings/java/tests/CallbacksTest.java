import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertNotEquals;
import static org.junit.Assert.assertSame;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Client;
import conclave.ClosedException;
import conclave.ConclaveException;
import conclave.Lease;
import conclave.LeaseOptions;
import conclave.Lock;
import conclave.LockLostException;
import conclave.LockOptions;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.Test;

/** Stages of futures, listeners, and notices of losses. */
public class CallbacksTest extends WithCluster {
  @Test
  public void stagesThatBlockStopNothing() throws Exception {
    Semaphore entered = new Semaphore(0);
    CompletableFuture<Void> gate = new CompletableFuture<>();
    List<CompletableFuture<Void>> stages = new ArrayList<>();
    LockOptions shared = new LockOptions().ttl(HOUR).shared();
    try (Lock held = client.lock(name, LONG)) { // so no stage runs on this thread
      for (int i = 0; i < 40; i++) {
        stages.add(
            client
                .withLockAsync(name, shared, Lock::token)
                .thenAccept(token -> {
                  client.addAsync(name, 1).join();
                  entered.release();
                  gate.join();
                }));
      }
    }
    entered.acquire(stages.size());
    assertEquals(stages.size(), client.add(name, 0));
    assertEquals(stages.size(), (long) client.addAsync(name, 0).get());
    gate.complete(null);
    stages.forEach(CompletableFuture::join);
  }

  @Test
  public void stageClosesClient() throws Exception {
    Lock held = client.lock(name, LONG);
    CompletableFuture<Void> closed =
        client.withLockAsync(name, LONG, Lock::token).thenRun(client::close);
    held.releaseAsync();
    closed.get();
    assertThrows(ClosedException.class, () -> client.get(name));
    assertTrue(client.getAsync(name).handle((entry, e) -> e instanceof ClosedException).get());
  }

  @Test
  public void lossIsReportedWheneverYouAsk() throws Exception {
    Lease lease = client.lease(name, new LeaseOptions().ttl(HOUR));
    Lock early = client.lock(name + "/early", new LockOptions().lease(lease));
    Lock late = client.lock(name + "/late", new LockOptions().lease(lease).keep(HOUR));
    early.onLost().cancel(false);
    CompletableFuture<ConclaveException> notice = early.onLost();
    assertFalse(notice.isDone());
    lease.release();
    assertEquals("no_lease", notice.get().status());
    eventually(
        () -> assertThrows(LockLostException.class, late::check).status().equals("no_lease"));
    assertThrows(LockLostException.class, late::close);
    assertEquals("no_lease", late.onLost().get().status());
    assertThrows(LockLostException.class, early::close);
    early.close();
  }

  private static boolean someThreadCloses() {
    return Thread.getAllStackTraces().values().stream()
        .anyMatch(stack -> Arrays.toString(stack).contains("conclave.Agent.close("));
  }

  /** The close waits a moment for the release, which the silent cluster does not answer. */
  @Test
  public void noticeDoesNotWaitForTheEndOfTheClose() throws Exception {
    eventually(() -> {
      Client closing = Client.open(LONG_TIMEOUT);
      String own = name + System.nanoTime();
      Lock released = closing.lock(own + "/released", KEPT);
      Future<Boolean> early = closing.lock(own, LONG).onLost().thenApply(e -> someThreadCloses());
      return inSilence(() -> {
        released.release();
        closing.close();
        return early.get();
      });
    });
  }

  @Test
  public void cancelledNoticeIsFreedAndLeavesOthers() throws Exception {
    Lock lock = client.lock(name, LONG);
    CompletableFuture<ConclaveException> other = lock.onLost();
    CompletableFuture<ConclaveException> notice = lock.onLost();
    WeakReference<?> weak = new WeakReference<>(notice);
    notice.cancel(false);
    notice = null;
    eventually(() -> {
      System.gc();
      return weak.get() == null;
    });
    client.close();
    assertTrue(other.get() instanceof ClosedException);
  }

  @Test
  public void releaseCancelsNotice() throws Exception {
    for (LockOptions options : List.of(LONG, KEPT)) {
      Lock lock = client.lock(name, options);
      CompletableFuture<ConclaveException> notice = lock.onLost();
      lock.releaseAsync().get();
      assertThrows(CancellationException.class, notice::get);
      assertThrows(CancellationException.class, lock.onLost()::get);
      assertThrows(LockLostException.class, lock::release);
      lock.close();
    }
  }

  @Test
  public void noticeThatRacesWithReleaseIsNoLoss() throws Exception {
    for (int round = 0; round < ROUNDS; round++) {
      Lock lock = client.lock(name, round % 2 == 0 ? LONG : KEPT);
      CompletableFuture<Void> released = lock.releaseAsync();
      assertThrows(CancellationException.class, lock.onLost()::get);
      released.get();
    }
  }

  @Test
  public void reusedLockHearsThatItIsWanted() throws Exception {
    LockOptions yielding = new LockOptions().ttl(HOUR).keep(HOUR).onWanted(Lock::release);
    long token = client.withLock(name, yielding, Lock::token);
    assertEquals(token, client.lock(name, yielding).token());
    assertEquals(1, (long) client.counters().get("kept_reused"));
    client.lock(name, LONG).release();
  }

  @Test
  public void lockThatIsWantedAtItsGrantHearsOfIt() throws Exception {
    LockOptions yielding = new LockOptions().ttl(HOUR).onWanted(Lock::close);
    for (int round = 0; round < ROUNDS / 10; round++) {
      Lock first = client.lock(name, LONG);
      FutureTask<Lock> second = new FutureTask<>(() -> client.lock(name, yielding));
      Thread thread = new Thread(second);
      thread.start();
      eventually(() -> thread.getState() == Thread.State.WAITING);
      Future<Long> third = client.withLockAsync(name, LONG, Lock::token);
      first.release();
      third.get();
      second.get().close();
    }
  }

  @Test
  public void exceptionOfListenerIsReported() throws Exception {
    CompletableFuture<Throwable> uncaught = new CompletableFuture<>();
    RuntimeException thrown = new IllegalStateException("on purpose");
    LockOptions throwing =
        new LockOptions()
            .ttl(HOUR)
            .onWanted(lock -> {
              throw thrown;
            });
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> uncaught.complete(error));
    try (Lock lock = client.lock(name, throwing)) {
      client.withLockAsync(name, LONG, Lock::token);
      assertSame(thrown, uncaught.get());
    } finally {
      Thread.setDefaultUncaughtExceptionHandler(null);
    }
  }

  @Test
  public void failedWorkGivesKeptLockBack() throws Exception {
    long token = client.withLock(name, KEPT, Lock::token);
    assertEquals(token, (long) client.withLock(name, KEPT, Lock::token));
    assertThrows(
        IOException.class,
        () ->
            client.withLock(
                name,
                KEPT,
                lock -> {
                  throw new IOException("on purpose");
                }));
    assertNotEquals(token, (long) client.withLock(name, KEPT, Lock::token));
  }
}
