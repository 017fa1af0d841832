import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.Assert.assertArrayEquals;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Bytes;
import conclave.ClientOptions;
import conclave.ConflictException;
import conclave.ElectionOptions;
import conclave.InvalidArgumentException;
import conclave.Lock;
import conclave.LockLostException;
import conclave.LockOptions;
import conclave.Relation;
import conclave.Space;
import conclave.Transaction;
import conclave.Watch;
import conclave.WatchOptions;
import conclave.WriteOptions;
import conclave.Written;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.Test;
import org.junit.function.ThrowingRunnable;

/** What happens between the types of Java and those of C. */
public class ArgumentsTest extends WithCluster {
  private static void refused(ThrowingRunnable call) {
    assertThrows(InvalidArgumentException.class, call);
  }

  @Test
  public void namesArriveAsUtf8() throws Exception {
    StringBuilder edges = new StringBuilder(name);
    for (int character : new int[] {0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xe000, 0xffff, 0x10000}) {
      edges.appendCodePoint(character);
    }
    String text = edges.appendCodePoint(Character.MAX_CODE_POINT).toString();
    try (Watch watch = client.watch(name, new WatchOptions().space(Space.LOCK).prefix());
        Lock lock = client.lock(text, LONG)) {
      assertArrayEquals(text.getBytes(UTF_8), watch.next().name().toByteArray());
    }
  }

  @Test
  public void unpairedSurrogatesAreRefused() {
    for (String text : List.of("\ud800", "\ud800a", "a\udc00", "\udc00\ud800")) {
      refused(() -> client.lock(text));
      refused(() -> client.lock(List.of(name, text), LONG));
      refused(() -> client.lock(name, new LockOptions().note(text)));
      refused(() -> client.put(name, text));
    }
  }

  @Test
  public void hugeArgumentsAreRefusedAndNotCut() {
    refused(() -> client.put(Bytes.of(name), Bytes.of(new byte[3 << 20])));
    refused(() -> client.lock("x".repeat(3 << 20)));
    refused(() -> client.lock(Collections.nCopies(5000, name), LONG));
    Transaction many = new Transaction();
    for (int i = 0; i < 10_000; i++) {
      many.get(name);
    }
    refused(() -> client.transaction(many));
    assertTrue(client.get(name).isEmpty());
  }

  @Test
  public void numbersNeverWrap() throws Exception {
    Duration forever = ChronoUnit.FOREVER.getDuration();
    client.lock(name, new LockOptions().ttl(HOUR).waitAtMost(forever).keep(forever)).release();
    refused(() -> client.lock(name, new LockOptions().ttl(forever)));
    refused(() -> client.lock(name, new LockOptions().waitAtMost(Duration.ofDays(50))));
    refused(() -> client.put(name, "", new WriteOptions().ttl(forever)));
    refused(() -> new LockOptions().waitAtMost(Duration.ofMillis(-1)));
    refused(() -> new WriteOptions().ttl(Duration.ZERO));
    refused(() -> new WriteOptions().ifVersion(-1));
    refused(() -> new ElectionOptions().priority(1L << 32));
    refused(() -> new ClientOptions().locks(-1));
  }

  @Test
  public void noConditionIsIgnored() throws Exception {
    WriteOptions first = new WriteOptions().ifVersion(0);
    refused(() -> client.add(name, 1, first));
    refused(() -> new Transaction().put(Bytes.of(name), Bytes.EMPTY, first));
    refused(() -> new WriteOptions().ifItem(0));
    try (Lock lock = client.lock(name, LONG)) {
      refused(() -> client.put(name, "", new WriteOptions().ifItem(lock.token())));
    }
    assertThrows(NullPointerException.class, () -> new WriteOptions().ifToken(null));
    assertThrows(NullPointerException.class, () -> client.lock(null));
    assertTrue(client.get(name).isEmpty());
  }

  @Test
  public void secondFenceIsRefused() throws Exception {
    Lock lost = client.lock(name, LONG);
    lost.release();
    try (Lock held = client.lock(name, LONG)) {
      WriteOptions options = new WriteOptions().ifToken(lost);
      refused(() -> options.ifToken(held));
      refused(() -> new WriteOptions().ifItem(1).ifItem(2));
      assertThrows(LockLostException.class, () -> client.put(name, "", options));
      client.put(name, "", options.withoutToken().ifToken(held));
    }
  }

  @Test
  public void conflictHasVersionAndStep() {
    client.put(name, "1");
    client.put(name, "2");
    WriteOptions stale = new WriteOptions().ifVersion(1);
    assertEquals(
        2, assertThrows(ConflictException.class, () -> client.put(name, "", stale)).version());
    Transaction steps =
        new Transaction().ifVersion(name, Relation.EQUAL, 2).ifValue(name, Relation.LESS, "2");
    assertEquals(1, assertThrows(ConflictException.class, () -> client.commit(steps)).step());
  }

  @Test
  public void viewIsReadWhenTheCallStarts() throws Exception {
    ByteBuffer buffer = ByteBuffer.allocateDirect(100).put(("--" + name + "\0").getBytes(UTF_8));
    Bytes view = Bytes.viewOf(buffer.flip().position(2));
    CompletableFuture<Written> future = client.putSequentialAsync(view, view, new WriteOptions());
    assertEquals(2, buffer.position());
    buffer.put(2, (byte) '?').clear();
    assertEquals(name + "\0", client.get(future.get().key()).orElseThrow().value().toString());
  }
}
