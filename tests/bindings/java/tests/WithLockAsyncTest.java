import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertNotEquals;
import static org.junit.Assert.assertSame;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.BusyException;
import conclave.Client;
import conclave.Lock;
import conclave.LockOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.Logger;
import org.junit.Test;

/** However the future of withLockAsync ends, the lock gets free. */
public class WithLockAsyncTest extends WithCluster {
  private static Throwable failureOf(Future<?> future) {
    return assertThrows(ExecutionException.class, future::get).getCause();
  }

  private CompletableFuture<Long> count(LockOptions options) {
    return client.withLockAsync(name, options, lock -> client.add(name, 1));
  }

  @Test
  public void waitThatEndsSkipsTheWork() throws Exception {
    try (Lock held = client.lock(name, LONG)) {
      assertTrue(count(LONG).cancel(false));
      Future<Long> timed = count(LONG).orTimeout(1, TimeUnit.MILLISECONDS);
      assertTrue(failureOf(timed) instanceof TimeoutException);
      LockOptions brief = new LockOptions().ttl(HOUR).waitAtMost(Duration.ZERO);
      assertTrue(failureOf(count(brief)) instanceof BusyException);
    }
    assertEquals(1, (long) count(LONG).get());
  }

  @Test
  public void timeoutOfLaterStageLeaksNothing() throws Exception {
    CompletableFuture<Long> counted;
    try (Lock held = client.lock(name, LONG)) {
      counted = count(LONG);
      Future<Long> later = counted.thenApply(sum -> sum).orTimeout(1, TimeUnit.MILLISECONDS);
      assertTrue(failureOf(later) instanceof TimeoutException);
    }
    assertEquals(1, (long) counted.get());
    client.tryLock(name, LONG).orElseThrow().release();
  }

  @Test
  public void workThatHasBegunKeepsTheLockUntilItReturns() throws Exception {
    CompletableFuture<Lock> begun = new CompletableFuture<>();
    CompletableFuture<Boolean> gate = new CompletableFuture<>();
    Future<Boolean> result = client.withLockAsync(name, LONG, l -> begun.complete(l) && gate.get());
    Lock lock = begun.get();
    assertTrue(result.cancel(true));
    assertTrue(client.tryLock(name, LONG).isEmpty() && lock.isHeld());
    gate.complete(true);
    client.lock(name, LONG).release();
  }

  @Test
  public void cancelThatRacesWithGrantLeaksNothing() throws Exception {
    for (int round = 0; round < ROUNDS / 10; round++) {
      for (LockOptions options : new LockOptions[] {LONG, KEPT}) {
        client.lock(name, options).release();
        count(options).cancel(false);
      }
    }
    client.lock(name, LONG).release();
  }

  @Test
  public void composeKeepsTheLockUntilTheStageIsComplete() throws Exception {
    for (boolean cancels : new boolean[] {false, true}) {
      CompletableFuture<Lock> begun = new CompletableFuture<>();
      CompletableFuture<String> stage = new CompletableFuture<>();
      Future<String> result =
          client.withLockCompose(name, LONG, lock -> begun.complete(lock) ? stage : null);
      Lock lock = begun.get();
      eventually(() -> stage.getNumberOfDependents() > 0);
      assertTrue(!cancels || result.cancel(true));
      assertTrue(client.tryLock(name, LONG).isEmpty() && lock.isHeld());
      stage.complete("done");
      assertTrue(cancels || result.get().equals("done") && !lock.isHeld());
      client.lock(name, LONG).release();
    }
  }

  @Test
  public void composeGivesKeptLockBackAfterEachKindOfFailure() throws Exception {
    IOException thrown = new IOException("on purpose");
    List<Client.Work<CompletableFuture<String>, ?>> works =
        List.of(
            lock -> CompletableFuture.failedFuture(thrown).thenApply(Object::toString),
            lock -> {
              throw thrown;
            });
    for (Client.Work<CompletableFuture<String>, ?> work : works) {
      long token = client.withLock(name, KEPT, Lock::token);
      assertSame(thrown, client.withLockCompose(name, KEPT, work).handle((v, e) -> e).get());
      assertNotEquals(token, (long) client.withLock(name, KEPT, Lock::token));
    }
    assertTrue(
        failureOf(client.withLockCompose(name, LONG, l -> null)) instanceof NullPointerException);
    client.tryLock(name, LONG).orElseThrow().release();
  }

  @Test
  public void workThatReturnsAnOpenFutureIsWarnedOnce() throws Exception {
    List<String> warnings = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger("conclave");
    logger.setFilter(record -> !warnings.add(record.getMessage()));
    client.withLockAsync(name, LONG, CompletableFuture::completedFuture).get();
    assertEquals(List.of(), warnings);
    client.withLockAsync(name, LONG, lock -> new CompletableFuture<>()).get();
    client.withLock(name, LONG, lock -> new CompletableFuture<>());
    logger.setFilter(null);
    assertEquals(1, warnings.size());
    assertTrue(warnings.get(0).contains("use withLockCompose"));
  }

  @Test
  public void failedWorkGivesKeptLockBack() throws Exception {
    long token = client.withLockAsync(name, KEPT, Lock::token).get();
    IOException thrown = new IOException("on purpose");
    Future<Void> failed =
        client.withLockAsync(
            name,
            KEPT,
            lock -> {
              throw thrown;
            });
    assertSame(thrown, failureOf(failed));
    assertNotEquals(token, (long) client.withLockAsync(name, KEPT, Lock::token).get());
  }
}
