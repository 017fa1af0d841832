import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import conclave.Bytes;
import conclave.ClosedException;
import conclave.Event;
import conclave.LeaderObserver;
import conclave.Watch;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.Test;

/** The futures of watches, and their flow control. */
public class WatchTest extends WithCluster {
  @Test
  public void cancelledFutureLosesNoEvent() throws Exception {
    try (Watch watch = client.watch(name)) {
      for (int round = 1; round <= ROUNDS; round++) {
        CompletableFuture<Event> future = watch.nextAsync();
        client.add(name, 1);
        Event event = future.cancel(false) ? watch.next() : future.get();
        assertEquals(Integer.toString(round), event.value().toString());
        client.get(name);
        assertTrue(watch.nextAsync().cancel(false));
      }
      assertTrue(watch.next(Duration.ZERO).isEmpty());
    }
  }

  @Test
  public void futuresGetEventsInOrder() throws Exception {
    try (Watch watch = client.watch(name)) {
      for (int i = 0; i < 20; i++) {
        client.add(name, 1);
      }
      for (int version = 1; version <= 20; version++) {
        assertEquals(version, watch.nextAsync().get().version());
      }
    }
  }

  @Test
  public void futuresOfObserverGetEachState() throws Exception {
    try (LeaderObserver observer = client.observe(name)) {
      assertTrue(observer.nextAsync().get().isEmpty());
      assertThrows(TimeoutException.class, () -> observer.next(Duration.ZERO));
      client.elect(name, "first").release();
      assertEquals("first", observer.nextAsync().get().orElseThrow().value().toString());
      assertTrue(observer.next().isEmpty());
    }
  }

  @Test
  public void closeEndsTheOneOpenFuture() throws Exception {
    Watch watch = client.watch(name);
    CompletableFuture<Event> future = watch.nextAsync();
    assertThrows(IllegalStateException.class, watch::nextAsync);
    assertThrows(IllegalStateException.class, watch::next);
    watch.close();
    assertTrue(future.handle((event, error) -> error instanceof ClosedException).get());
    assertThrows(ClosedException.class, watch::next);
    watch.close();
  }

  @Test
  public void eventsThatWereReadDoNotPauseIt() throws Exception {
    Bytes value = Bytes.of(new byte[1 << 20]);
    try (Watch watch = client.watch(name)) {
      for (int i = 0; i < 6; i++) {
        client.put(Bytes.of(name), value);
        assertEquals(value, (i % 2 == 0 ? watch.next() : watch.nextAsync().get()).value());
      }
    }
  }
}
