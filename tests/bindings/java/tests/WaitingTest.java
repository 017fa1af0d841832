import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.BusyException;
import conclave.Client;
import conclave.ClientOptions;
import conclave.ClosedException;
import conclave.Listing;
import conclave.Lock;
import conclave.LockOptions;
import conclave.PolledClient;
import conclave.UnavailableException;
import conclave.Watch;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.junit.Test;

/** Interrupts, cancellations and virtual threads. */
public class WaitingTest extends WithCluster {
  /** Stays open, because a client goes on sending to it until the JVM exits. */
  private static DatagramSocket silent;

  /** Spins for up to a millisecond, so that the rounds meet each phase of an acquire. */
  private static void pause(int round) {
    long end = System.nanoTime() + round % 100 * 10_000;
    while (System.nanoTime() < end) {
      Thread.yield();
    }
  }

  private static Throwable failureOf(Future<?> future) {
    return assertThrows(ExecutionException.class, future::get).getCause();
  }

  /** Returns the task's thread, when that waits inside C. */
  private static Thread blockedIn(Runnable task) throws Exception {
    Thread thread = new Thread(task);
    thread.start();
    eventually(() -> Arrays.toString(thread.getStackTrace()).contains("conclave.Agent.await("));
    return thread;
  }

  @Test
  public void interruptEndsWaitAtOnce() throws Exception {
    try (Lock held = client.lock(name, LONG);
        Client narrow = Client.open(new ClientOptions().timeout(HOUR).locks(1))) {
      FutureTask<Lock> waiting = new FutureTask<>(() -> narrow.lock(name, LONG));
      blockedIn(waiting).interrupt();
      narrow.lock(name + "/free", LONG).release();
      assertEquals(InterruptedException.class, failureOf(waiting).getClass());
      held.release();
      narrow.lock(name, LONG).release();
    }
  }

  @Test
  public void closeEndsWait() throws Exception {
    client.lock(name, LONG);
    FutureTask<Lock> waiting = new FutureTask<>(() -> client.lock(name, LONG));
    blockedIn(waiting);
    client.close();
    assertEquals(ClosedException.class, failureOf(waiting).getClass());
  }

  @Test
  public void poolRunsOtherTasksDuringWait() throws Exception {
    ForkJoinPool pool = new ForkJoinPool(1);
    Lock held = client.lock(name, LONG);
    Future<Lock> waiting =
        pool.submit(() -> {
          pool.execute(held::release);
          return client.lock(name, LONG);
        });
    eventually(waiting::isDone); // get() could run the task on this thread
    waiting.get().release();
    pool.shutdown();
  }

  @Test
  public void longListArrivesOnBothWays() throws Exception {
    for (int i = 0; i < 30; i++) {
      client.put(name + "/" + i, Integer.toString(i).repeat(500));
    }
    Listing listing = client.keys(name);
    assertEquals(30, listing.entries().size());
    assertEquals(listing.entries(), client.keysAsync(name).get().entries());
  }

  @Test
  public void interruptedThreadTakesNoKeptLock() throws Exception {
    client.lock(name, KEPT).release();
    Thread.currentThread().interrupt();
    assertThrows(InterruptedException.class, () -> client.lock(name, KEPT));
    assertFalse(Thread.interrupted());
  }

  @Test
  public void threadsReuseTheirOwnKeptLocks() throws Exception {
    List<FutureTask<Void>> users = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      String own = name + "/" + i;
      long token = client.withLock(own, KEPT, Lock::token);
      users.add(
          new FutureTask<>(() -> {
            for (int round = 0; round < 100 * ROUNDS; round++) {
              assertEquals(token, (long) client.withLock(own, KEPT, Lock::token));
            }
            return null;
          }));
    }
    users.forEach(user -> new Thread(user).start());
    for (Future<Void> user : users) {
      user.get();
    }
  }

  @Test
  public void interruptedThreadWritesAndReleases() throws Exception {
    long token;
    try (Lock lock = client.lock(name, LONG)) {
      token = lock.token();
      Thread.currentThread().interrupt();
      assertEquals(1, client.put(name, "last words").version());
    }
    assertFalse(client.checkToken(name, token));
    assertTrue(Thread.interrupted());
  }

  @Test
  public void grantThatRacesWithInterruptIsReleased() throws Exception {
    LockOptions dispatched = new LockOptions().ttl(HOUR).onWanted(lock -> {});
    for (int round = 0; round < ROUNDS; round++) {
      LockOptions options = round % 2 == 0 ? LONG : dispatched;
      FutureTask<Boolean> use =
          new FutureTask<>(() -> client.withLock(name, options, Lock::isHeld));
      Thread thread = new Thread(use);
      thread.start();
      pause(round / 2);
      thread.interrupt();
      try {
        assertTrue(use.get());
      } catch (ExecutionException failure) {
        assertEquals(InterruptedException.class, failure.getCause().getClass());
      }
    }
    client.lock(name, LONG).release();
  }

  private static CompletableFuture<Long> tokenOf(Client client, String name, LockOptions options) {
    return client.withLockAsync(name, options, Lock::token);
  }

  @Test
  public void grantThatRacesWithCancelIsReleased() throws Exception {
    for (int round = 0; round < ROUNDS; round++) {
      CompletableFuture<Long> future = tokenOf(client, name, LONG);
      pause(round);
      if (!future.cancel(false)) {
        future.get();
      }
    }
    client.lock(name, LONG).release();
  }

  @Test
  public void futureThatTheProgramEndsFreesItsPlace() throws Exception {
    try (Lock held = client.lock(name, LONG);
        Client narrow = Client.open(new ClientOptions().timeout(HOUR).locks(1))) {
      assertTrue(tokenOf(narrow, name, LONG).cancel(false));
      assertTrue(tokenOf(narrow, name, LONG).complete(null));
      Future<Long> timed = tokenOf(narrow, name, LONG).orTimeout(1, TimeUnit.MILLISECONDS);
      assertEquals(TimeoutException.class, failureOf(timed).getClass());
      eventually(() -> tokenOf(narrow, name + "/free", LONG).handle((l, e) -> e == null).get());
    }
  }

  @Test
  public void callEndsBeforeTheStagesOfItsFutureRun() throws Exception {
    List<Consumer<CompletableFuture<Long>>> endings =
        List.of(
            future -> future.cancel(false),
            future -> future.orTimeout(1, TimeUnit.MILLISECONDS),
            future -> future.completeOnTimeout(null, 1, TimeUnit.MILLISECONDS));
    try (Lock held = client.lock(name, LONG);
        Client narrow = Client.open(new ClientOptions().timeout(HOUR).locks(1))) {
      narrow.lock(name + "/free", LONG).release();
      for (Consumer<CompletableFuture<Long>> ending : endings) {
        CompletableFuture<Long> waiting = tokenOf(narrow, name, LONG);
        narrow.get(name); // by now it has the only place
        Future<Long> next = waiting.handle((l, e) -> tokenOf(narrow, name + "/free", LONG).join());
        ending.accept(waiting);
        next.get();
      }
    }
  }

  @Test
  public void triesAndLimitedWaits() throws Exception {
    LockOptions brief = new LockOptions().ttl(HOUR).waitAtMost(Duration.ofNanos(1));
    try (Lock held = client.tryLock(name, LONG).orElseThrow()) {
      assertTrue(client.tryLock(name, LONG).isEmpty());
      BusyException busy = assertThrows(BusyException.class, () -> client.lock(name, brief));
      assertEquals("rounded up, and not to no wait", "wait_timeout", busy.status());
      assertTrue(List.of(busy.getStackTrace()).toString().contains(name));
      assertEquals(busy.toString(), failureOf(tokenOf(client, name, brief)).toString());
    }
  }

  /** own.sh allows only one carrier. */
  @Test
  public void virtualThreadsWaitWithoutCarrier() throws Exception {
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    List<Future<?>> waiters = new ArrayList<>();
    try (Watch watch = client.watch(name);
        Lock held = client.lock(name, LONG)) {
      Future<?> reader = threads.submit(() -> watch.next());
      for (int i = 0; i < 100; i++) {
        waiters.add(threads.submit(() -> client.withLock(name, LONG, Lock::token)));
      }
      threads.submit(() -> client.put(name, "still running")).get();
      reader.get(); // closing the watch would drop its event
    }
    for (Future<?> waiter : waiters) {
      waiter.get();
    }
  }

  @Test
  public void virtualThreadOpensWithoutCarrier() throws Exception {
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    silent = new DatagramSocket(0, InetAddress.getByName("127.0.0.1"));
    ClientOptions options =
        new ClientOptions().endpoints("127.0.0.1:" + silent.getLocalPort()).timeout(HOUR);
    Future<Client> opening = threads.submit(() -> Client.open(options));
    silent.receive(new DatagramPacket(new byte[1], 1));
    threads.submit(() -> client.put(name, "still running")).get();
    assertFalse(opening.isDone());
    assertThrows(
        UnavailableException.class, () -> Client.open(options.timeout(Duration.ofMillis(10))));
  }

  @Test
  public void virtualThreadCannotPoll() throws Exception {
    Future<?> opening =
        Executors.newVirtualThreadPerTaskExecutor()
            .submit(() -> PolledClient.open(LONG_TIMEOUT, done -> {}));
    assertEquals(IllegalStateException.class, failureOf(opening).getClass());
  }
}
