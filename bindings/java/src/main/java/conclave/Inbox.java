package conclave;

import java.time.Duration;
import java.util.Deque;
import java.util.LinkedList;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The unread events of a {@link Watch} or a {@link LeaderObserver}. An event that is offered to a
 * future stays first until the next reader sees that the future has got it. So a cancellation can't
 * lose or reorder events.
 */
final class Inbox<T> extends Item {
  private static final int REPORT_BYTES = 64 << 10; // see conclave_agent_read()

  private record Unread<T>(T event, long bytes, boolean known) {}

  private final Function<Answer, T> decoder;
  private final ReentrantLock mutex = new ReentrantLock();
  private final Condition changed = mutex.newCondition();
  private final Deque<Unread<T>> events = new LinkedList<>(); // a full heap can empty an ArrayDeque
  private long readBytes;
  private Throwable ending;
  private CompletableFuture<T> promised;
  private boolean offered;
  private boolean known = true;

  private Inbox(Session session, Function<Answer, T> decoder) {
    super(session);
    this.decoder = decoder;
  }

  /** Starts the call, or throws the agent's refusal. */
  static <T> Inbox<T> open(Session session, Consumer<Call> encoder, Function<Answer, T> decoder) {
    Inbox<T> inbox = new Inbox<>(session, decoder);
    if (!session.start(encoder, inbox, 0)) {
      throw Request.rethrow(inbox.ending);
    }
    return inbox;
  }

  @Override
  public void receive(Answer answer) {
    if (answer.kind() == Abi.COMPLETION_END) {
      throw answer.exception();
    }
    boolean isKnown = answer.get(Abi.ANSWER_WHAT) != Abi.LEADER_UNKNOWN;
    Unread<T> unread = new Unread<>(decoder.apply(answer), answer.get(Abi.ANSWER_BYTES), isKnown);
    change(() -> add(unread));
  }

  /** If the heap is full, nothing changes, so that the dispatcher can repeat the event. */
  private void add(Unread<T> unread) {
    if (ending != null) {
      return;
    }
    events.add(unread);
    try {
      offer();
    } catch (VirtualMachineError noMemory) {
      events.removeLast();
      throw noMemory;
    }
  }

  @Override
  public void fail(Throwable thrown) {
    end();
    change(() -> ending = ending == null ? thrown : ending);
  }

  void close() {
    end();
    change(() -> {
      events.clear();
      ending = new ClosedException("", "The watch is closed: open another one.");
    });
  }

  T take() throws InterruptedException {
    T event = null;
    while (event == null) {
      event = take(Long.MAX_VALUE);
    }
    return event;
  }

  Optional<T> take(Duration wait) throws InterruptedException {
    long millis = Arguments.atMost(Arguments.millis(wait), Long.MAX_VALUE);
    return Optional.ofNullable(take(TimeUnit.MILLISECONDS.toNanos(millis)));
  }

  /** Returns null if no event comes in time. */
  private T take(long nanos) throws InterruptedException {
    mutex.lockInterruptibly();
    try {
      for (long left = nanos; ; left = changed.awaitNanos(left)) {
        settlePromise();
        if (!events.isEmpty()) {
          return removeFirst();
        }
        if (ending != null) {
          throw Request.rethrow(ending);
        }
        if (left <= 0) {
          return null;
        }
      }
    } finally {
      mutex.unlock();
    }
  }

  /** Never completes the future itself, because a loop of stages would overflow the stack. */
  CompletableFuture<T> promise() {
    CompletableFuture<T> future = new CompletableFuture<>();
    change(() -> {
      settlePromise();
      promised = future;
      offered = false;
    });
    return future;
  }

  /** False if the last event that a reader has got was {@link What#LEADER_UNKNOWN}. */
  boolean known() {
    mutex.lock();
    try {
      if (promised != null && promised.isDone()) {
        settlePromise();
      }
      return known;
    } finally {
      mutex.unlock();
    }
  }

  private void change(Runnable change) {
    mutex.lock();
    try {
      changed.signalAll(); // first, because it can need memory
      change.run();
      offer();
    } finally {
      mutex.unlock();
    }
  }

  private void offer() {
    CompletableFuture<T> future = promised;
    Unread<T> first = events.peek();
    Throwable reason = ending;
    if (future == null || offered || (first == null && reason == null)) {
      return;
    }
    if (first == null) {
      Callbacks.complete(() -> future.completeExceptionally(reason));
    } else {
      Callbacks.complete(() -> future.complete(first.event()));
    }
    offered = true;
  }

  private void settlePromise() {
    if (promised == null) {
      return;
    }
    if (!promised.isDone()) {
      throw new IllegalStateException(
          "The future of nextAsync() is still open: wait for it, or cancel it.");
    }
    T got = promised.isCompletedExceptionally() ? null : promised.join();
    if (!events.isEmpty() && events.peek().event() == got) {
      removeFirst();
    }
    promised = null;
  }

  private T removeFirst() {
    Unread<T> first = events.remove();
    known = first.known();
    readBytes += first.bytes();
    if (readBytes >= REPORT_BYTES) {
      session.agent.read(number, readBytes);
      readBytes = 0;
    }
    return first.event();
  }
}
