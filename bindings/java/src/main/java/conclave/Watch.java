package conclave;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A stream of changes. Events arrive in order, without gaps, and each one once. The watch pauses
 * while about 4 MiB of them are unread.
 *
 * <p>When a watch has ended, and its events are read, its methods fail with the reason. That is a
 * {@link ClosedException}, or a {@link CompactedException} if it has fallen too far behind. Then
 * watch again with {@link WatchOptions#present}. A silent cluster ends a watch only with {@link
 * WatchOptions#requireQuorum}. An event of more than 64 KiB ends it if the heap is full.
 */
public final class Watch implements AutoCloseable {
  private final Inbox<Event> inbox;

  Watch(Session session, Bytes name, WatchOptions options) {
    inbox = Inbox.open(session, call -> call.watch(name, options), Answer::event);
  }

  /**
   * Waits for the next event.
   *
   * @throws IllegalStateException if a future of {@link #nextAsync} is open
   */
  public Event next() throws InterruptedException {
    return inbox.take();
  }

  /** As {@link #next()}, but returns nothing if no event comes in time. */
  public Optional<Event> next(Duration wait) throws InterruptedException {
    return inbox.take(wait);
  }

  /**
   * Returns a future for the next event. If you cancel it, the event stays in the watch.
   *
   * @throws IllegalStateException if the previous future is still open
   */
  public CompletableFuture<Event> nextAsync() {
    return inbox.promise();
  }

  /** Ends the watch, and drops its unread events. It does not wait, and can be repeated. */
  @Override
  public void close() {
    inbox.close();
  }
}
