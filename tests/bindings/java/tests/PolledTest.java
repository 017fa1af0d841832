import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertNotEquals;
import static org.junit.Assert.assertSame;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Bytes;
import conclave.ClientOptions;
import conclave.ClosedException;
import conclave.Completion;
import conclave.ElectionOptions;
import conclave.Failure;
import conclave.FullException;
import conclave.InvalidArgumentException;
import conclave.LeaseOptions;
import conclave.Lock;
import conclave.LockLostException;
import conclave.LockOptions;
import conclave.ObserveOptions;
import conclave.PolledClient;
import conclave.Relation;
import conclave.Transaction;
import conclave.WatchOptions;
import conclave.WriteOptions;
import java.nio.BufferOverflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.After;
import org.junit.Before;
import org.junit.Test;
import org.junit.function.ThrowingRunnable;

/** The operations of the polled client, and its misuse. */
public class PolledTest extends WithCluster {
  private static final WriteOptions PLAIN = new WriteOptions();

  private PolledClient polled;
  private Consumer<Completion> handler = completion -> {};
  private Bytes key;

  @Before
  public void openPolled() {
    polled = PolledClient.open(LONG_TIMEOUT, completion -> handler.accept(completion));
    key = Bytes.of(name);
  }

  @After
  public void closePolled() {
    handler = completion -> {};
    polled.close();
  }

  /** Polls until the item has a completion, and returns what the reader makes of it. */
  private <T> T await(long item, Function<Completion, T> reader) {
    List<T> results = new ArrayList<>();
    handler =
        completion -> {
          if (completion.item() == item) {
            results.add(reader.apply(completion));
          }
        };
    while (results.isEmpty()) {
      polled.poll(HOUR);
    }
    return results.get(0);
  }

  @Test
  public void observerBeginsWithThePresentLeader() throws Exception {
    long token = client.elect(name, "").token();
    expect(token, polled.observe(name, new ObserveOptions().requireQuorum(), 0), Completion::token);
  }

  private void expect(Object wanted, long item, Function<Completion, Object> reader) {
    assertEquals(wanted, await(item, reader));
  }

  private long done(long item) {
    expect("DONE ok", item, result -> result.kind() + " " + result.status());
    return item;
  }

  private static String text(Consumer<ByteBuffer> copier) {
    ByteBuffer buffer = ByteBuffer.allocate(200_000);
    copier.accept(buffer);
    return UTF_8.decode(buffer.flip()).toString();
  }

  private static void onAnotherThread(Runnable code) {
    CompletableFuture.runAsync(code, task -> new Thread(task).start()).join();
  }

  private static void illegal(ThrowingRunnable call) {
    assertThrows(IllegalStateException.class, call);
  }

  @Test
  public void locks() {
    long lock = polled.lock(name, new LockOptions().ttl(HOUR).shared(), -7);
    expect(-7L, lock, Completion::context);
    long token = polled.token(lock);
    assertTrue(polled.isHeld(lock) && polled.remainingMillis(lock) > 0);
    done(polled.checkToken(name, token, 0));
    long upgraded = await(polled.upgrade(lock, HOUR, 0), Completion::token);
    assertTrue(upgraded > token && upgraded == polled.token(lock));
    done(polled.downgrade(lock, 0));
    done(polled.release(lock, 0));
    assertThrows(LockLostException.class, () -> polled.check(lock));
    assertThrows(LockLostException.class, () -> polled.release(lock, 0));
    done(polled.lock(List.of(name, name + "/2"), LONG, 0));
    assertTrue(client.tryLock(name + "/2", LONG).isEmpty());
  }

  @Test
  public void keptLocks() {
    LockOptions told = new LockOptions().ttl(HOUR).keep(HOUR).tellWanted();
    assertEquals(0, polled.reuse(name, told, 0));
    assertEquals(Failure.NONE, polled.end(done(polled.lock(name, told, 0))));
    long lock = polled.reuse(name, told, 5);
    assertNotEquals(0, lock);
    client.withLockAsync(name, LONG, Lock::token);
    expect("WANTED 5", lock, notice -> notice.kind() + " " + notice.context());
    assertThrows(
        InvalidArgumentException.class, () -> polled.lock(name, told.onWanted(Lock::close), 0));
  }

  @Test
  public void electionsAndLeases() {
    long lease = polled.lease(name, new LeaseOptions().ttl(HOUR), 0);
    long id = await(lease, Completion::lease);
    long leader = done(polled.elect(name, key, new ElectionOptions().leaseItem(lease), 0));
    done(polled.checkLeader(name, polled.token(leader), 0));
    done(polled.proclaim(leader, Bytes.of("new"), 0));
    expect("new" + id, polled.leader(name, 0), found -> text(found::copyValue) + found.lease());
    polled.end(lease);
    expect("LOST LOCK_LOST", leader, loss -> loss.kind() + " " + loss.failure());
  }

  @Test
  public void keys() {
    String large = "v".repeat(100_000);
    expect(Failure.NOT_FOUND, polled.get(key, 0), Completion::failure);
    long revision = await(polled.put(key, Bytes.of(large), PLAIN, 0), Completion::revision);
    expect(large, polled.get(key, 0), found -> text(to -> found.copyRowValue(0, to)));
    expect(revision, polled.get(key, 0), found -> found.rowCreated(0));
    expect(
        "CONFLICT 1",
        polled.put(key, key, new WriteOptions().ifVersion(9), 0),
        conflict -> conflict.exception().failure() + " " + conflict.version());
    done(polled.putSequential(key, key, PLAIN, 0));
    expect(2L, polled.keys(key, Bytes.EMPTY, 0), Completion::count);
    expect(
        name,
        polled.scan(key, Bytes.of(name + "0"), Bytes.EMPTY, 0),
        page -> text(to -> page.copyRowKey(page.rows() - 1, to)));
    done(polled.delete(key, PLAIN, 0));
    expect(-3L, polled.add(key, -3, PLAIN, 0), Completion::sum);
    Transaction steps = new Transaction().ifVersion(key, Relation.EQUAL, 9).delete(key);
    expect(Failure.CONFLICT, polled.commit(steps, 0), Completion::failure);
    expect(
        "false 0 7",
        polled.transaction(steps.otherwise().add(key, 10), 0),
        outcome -> outcome.succeeded() + " " + outcome.step() + " " + outcome.rowSum(0));
    expect(true, polled.decide(name, key, 0), Completion::ours);
    expect(name, polled.decided(name, 0), decision -> text(decision::copyValue));
  }

  @Test
  public void watchesAndEventLoops() {
    client.put(name, "there");
    long watch = polled.watch(key, new WatchOptions().present(), 0);
    assertEquals(1, polled.descriptors().length);
    assertTrue(polled.timeoutMillis() >= 0);
    expect(
        "PUT " + name + "there",
        watch,
        event -> event.what() + " " + text(event::copyName) + text(event::copyValue));
    List<String> last = new ArrayList<>();
    handler = end -> last.add(end.kind() + " " + end.failure());
    polled.close();
    assertEquals(List.of("END CLOSED"), last);
  }

  @Test
  public void endCancelsWait() throws Exception {
    try (Lock held = client.lock(name, LONG)) {
      long waiting = polled.lock(name, LONG, 0);
      done(polled.put(key, key, PLAIN, 0));
      assertEquals(Failure.CANCELLED, polled.end(waiting));
    }
    done(polled.lock(name, LONG, 0));
  }

  @Test
  public void limitIsReported() {
    try (PolledClient narrow = PolledClient.open(new ClientOptions().operations(1), done -> {})) {
      narrow.get(key, 0);
      assertThrows(FullException.class, () -> narrow.get(key, 0));
    }
  }

  @Test
  public void otherThreadsAreRefused() {
    onAnotherThread(() -> {
      illegal(polled::poll);
      illegal(polled::close);
      illegal(() -> polled.get(key, 0));
      illegal(() -> polled.isHeld(1));
      illegal(() -> polled.handOver(Thread.currentThread()));
    });
  }

  @Test
  public void anotherThreadTakesOver() throws Exception {
    Thread first = Thread.currentThread();
    Thread second =
        new Thread(() -> {
          done(polled.put(key, key, PLAIN, 0));
          polled.handOver(first);
        });
    polled.handOver(second);
    illegal(polled::poll);
    second.start();
    second.join();
    expect(1L, polled.get(key, 0), found -> found.rowVersion(0));
  }

  @Test
  public void viewIsValidOnlyInItsHandler() {
    Completion kept = await(polled.put(key, key, PLAIN, 0), completion -> completion);
    illegal(kept::revision);
    await(
        polled.get(key, 0),
        found -> {
          illegal(kept::rows);
          illegal(polled::poll);
          onAnotherThread(() -> illegal(found::rows));
          assertThrows(IndexOutOfBoundsException.class, () -> found.rowVersion(1));
          return assertThrows(
              BufferOverflowException.class, () -> found.copyRowValue(0, ByteBuffer.allocate(1)));
        });
  }

  @Test
  public void exceptionOfHandlerLosesNoCompletion() {
    RuntimeException thrown = new UnsupportedOperationException("on purpose");
    List<Long> contexts = new ArrayList<>();
    handler =
        completion -> {
          contexts.add(completion.context());
          throw thrown;
        };
    polled.beginBatch();
    for (int i = 0; i < 10; i++) {
      polled.get(key, i);
    }
    polled.endBatch();
    while (contexts.size() < 10) {
      try {
        assertEquals(0, polled.poll(HOUR));
      } catch (UnsupportedOperationException caught) {
        assertSame(thrown, caught);
      }
    }
    done(polled.put(key, key, PLAIN, 0));
  }

  @Test
  public void handlerClosesClient() {
    long lock = done(polled.lock(name, LONG, 0));
    List<Failure> seen = new ArrayList<>();
    handler =
        completion -> {
          seen.add(completion.failure());
          polled.close();
        };
    polled.get(key, 0);
    while (seen.isEmpty()) {
      polled.poll(HOUR);
    }
    assertEquals(List.of(Failure.NOT_FOUND, Failure.CLOSED), seen);
    assertFalse(polled.isHeld(lock));
    assertEquals(Failure.CLOSED, polled.end(lock));
    assertEquals(0, polled.descriptors().length);
    assertThrows(ClosedException.class, polled::poll);
    assertThrows(ClosedException.class, () -> polled.get(key, 0));
  }
}
