package conclave;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;

/**
 * A lock, a leadership or a lease. A thread of the library renews it, even during a garbage
 * collection, until you release it or close the client. Any thread may use and release it. With a
 * {@link ClientOptions#watchdog watchdog}, the renewals also need liveness signals.
 *
 * <p>You can lose it, if the cluster is unreachable or an operator takes it. Nothing interrupts
 * your code then, so call {@link #check} before each piece of work, or use {@link #onLost}.
 */
public abstract class Hold implements AutoCloseable {
  private static final int HELD = 0;
  private static final int ENDING = 1;
  private static final int ENDED = 2;
  private static final AtomicIntegerFieldUpdater<Hold> STATE =
      AtomicIntegerFieldUpdater.newUpdater(Hold.class, "state");
  private static final AtomicReferenceFieldUpdater<Hold, Listener> LISTENER =
      AtomicReferenceFieldUpdater.newUpdater(Hold.class, Listener.class, "listener");

  final Session session;
  final long item;
  private volatile int state;
  private ConclaveException endedBy; // is written before ENDED. Null after a plain release
  private volatile Listener listener; // null until the program asks for a notice

  Hold(Session session, long item) {
    this.session = session;
    this.item = item;
    session.holds.incrementAndGet();
  }

  /** Returns whether it is certainly yours now, by the clock. It sends no packet. */
  public final boolean isHeld() {
    return session.agent.check(item) == Abi.OK;
  }

  /**
   * As {@link #isHeld}, but tells the reason.
   *
   * @throws LockLostException if it is lost or released
   * @throws ClosedException if the client is closed
   */
  public final void check() {
    Failure.check(session.agent.check(item));
  }

  /** Returns for how long it stays yours even without a renewal. Zero: it is not held. */
  public final Duration remaining() {
    return Duration.ofMillis(session.agent.remainingMs(item));
  }

  /**
   * Returns a new future, whose result is the reason of a loss: a {@link LockLostException}, or a
   * {@link ClosedException} if the client is closed. It also reports a loss that has happened
   * before. If you release in time, the future is cancelled, so {@code thenAccept} runs only after
   * a loss. Neither stages that block, nor a heap that was full, keep the notice from you.
   *
   * <p>Each future stays in memory until it is done. So ask once, or cancel those that you no
   * longer need, which does not affect the others. In a loop, use {@link #isHeld}.
   */
  public final CompletableFuture<ConclaveException> onLost() {
    return listen().newNotice();
  }

  private static void pass(ConclaveException loss, CompletableFuture<ConclaveException> notice) {
    if (loss == null) {
      notice.cancel(false);
    } else {
      notice.complete(loss);
    }
  }

  /**
   * Releases it, and waits for the cluster's answer, unless it is a kept lock. An interrupt does
   * not end this wait. Whatever it throws, you no longer hold it.
   *
   * @throws LockLostException if it was lost, or released before
   * @throws UnknownOutcomeException if the cluster is silent. The client goes on releasing it
   */
  public final void release() {
    if (!beginEnding()) {
      throw Failure.exception(Abi.NOT_HOLDER);
    }
    releaseNow();
  }

  /** As {@link #release}, but does not wait. Cancelling the future does not stop the release. */
  public final CompletableFuture<Void> releaseAsync() {
    if (!beginEnding()) {
      return CompletableFuture.failedFuture(Failure.exception(Abi.NOT_HOLDER));
    }
    if (!isKept()) {
      try {
        return releasing().future();
      } catch (VirtualMachineError noMemory) {
        throw endAfter(noMemory);
      }
    }
    ConclaveException loss = end();
    return loss == null
        ? CompletableFuture.completedFuture(null)
        : CompletableFuture.failedFuture(loss);
  }

  /** As {@link #release}, but does nothing if you have released or closed it before. */
  @Override
  public final void close() {
    if (beginEnding()) {
      releaseNow();
    }
  }

  boolean isKept() {
    return false;
  }

  /** Runs on the dispatcher's thread, after listen(). */
  void wanted() {}

  /** For a grant that the program has never got. */
  final void discard() {
    if (beginEnding()) {
      end();
    }
  }

  private boolean beginEnding() {
    return STATE.compareAndSet(this, HELD, ENDING);
  }

  private void releaseNow() {
    if (!isKept()) {
      try {
        releasing().join();
        return;
      } catch (VirtualMachineError noMemory) {
        throw endAfter(noMemory);
      }
    }
    ConclaveException loss = end();
    if (loss != null) {
      throw loss;
    }
  }

  /** A release that could not start can't be repeated, so the client would renew for ever. */
  private Error endAfter(VirtualMachineError noMemory) {
    session.agent.end(item);
    return noMemory;
  }

  private Request<Void> releasing() {
    Request<Void> request = session.request(call -> call.release(item), Requests::nothing);
    request.outcome.whenComplete((nothing, thrown) -> {
      boolean lost = thrown instanceof LockLostException || thrown instanceof ClosedException;
      finishEnding(lost ? (ConclaveException) thrown : null);
    });
    return request;
  }

  /** Ends it without waiting, and returns the loss or null. */
  private ConclaveException end() {
    int status = session.agent.end(item);
    ConclaveException loss = status == Abi.OK ? null : Failure.exception(status);
    finishEnding(loss);
    return loss;
  }

  private void finishEnding(ConclaveException loss) {
    endedBy = loss;
    STATE.lazySet(this, ENDED); // the next line orders it before the read of the listener
    session.holds.decrementAndGet();
    Listener listening = listener;
    if (listening != null) {
      listening.tell(loss);
    }
  }

  /**
   * Registers first, and looks afterwards. So either this method sees a loss or a release, or the
   * other thread sees the listener.
   */
  final Listener listen() {
    LISTENER.compareAndSet(this, null, new Listener());
    session.dispatcher.listen(item, listener);
    int status = session.agent.check(item);
    session.holds.get(); // pairs with the decrement in finishEnding()
    int seen = state;
    if (seen == ENDED) {
      listener.tell(endedBy);
    } else if (seen == HELD && status != Abi.OK) {
      listener.tell(Failure.exception(status));
    }
    return listener;
  }

  final class Listener implements Dispatcher.Receiver {
    /** Its result is the loss, or null after a release. */
    private final CompletableFuture<ConclaveException> end = new CompletableFuture<>();

    /** The program's open futures. As stages of end, they could not be removed after a cancel. */
    private final Set<CompletableFuture<ConclaveException>> notices = ConcurrentHashMap.newKeySet();

    /** Adds first, and looks afterwards. So either it sees the end, or tell() sees the notice. */
    private CompletableFuture<ConclaveException> newNotice() {
      CompletableFuture<ConclaveException> notice = new CompletableFuture<>();
      notices.add(notice);
      notice.handle((loss, thrown) -> notices.remove(notice));
      if (end.isDone()) {
        pass(end.join(), notice);
      }
      return notice;
    }

    @Override
    public void receive(Answer answer) {
      if (answer.kind() == Abi.COMPLETION_WANTED) {
        wanted();
      } else {
        tell(answer.exception());
      }
    }

    @Override
    public void fail(Throwable thrown) {
      listen();
    }

    /** Only the first reason counts. A repetition makes up for what a full heap has prevented. */
    private void tell(ConclaveException loss) {
      end.complete(loss);
      notices.forEach(notice -> Callbacks.complete(() -> pass(end.join(), notice)));
      session.dispatcher.forget(item);
    }
  }
}
