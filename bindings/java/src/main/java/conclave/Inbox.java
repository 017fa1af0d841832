package conclave;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The unread events of a {@link Watch}. An event that is offered to a future stays first until the
 * next reader sees that the future has got it. So a cancellation can't lose or reorder events.
 */
final class Inbox extends Item {
  private static final int REPORT_BYTES = 64 << 10; // see conclave_agent_read()

  private record Unread(Event event, long bytes) {}

  private final ReentrantLock mutex = new ReentrantLock();
  private final Condition changed = mutex.newCondition();
  private final Queue<Unread> events = new ArrayDeque<>();
  private long readBytes;
  private Throwable ending;
  private CompletableFuture<Event> promised;
  private boolean offered;

  Inbox(Session session) {
    super(session);
  }

  @Override
  public void receive(Answer answer) {
    if (answer.kind() == Abi.COMPLETION_END) {
      throw answer.exception();
    }
    Unread unread = new Unread(answer.event(), answer.get(Abi.ANSWER_BYTES));
    change(
        () -> {
          if (ending == null) {
            events.add(unread);
          }
        });
  }

  @Override
  public void fail(Throwable thrown) {
    end();
    change(() -> ending = ending == null ? thrown : ending);
  }

  void close() {
    end();
    change(
        () -> {
          events.clear();
          ending = new ClosedException("", "The watch is closed: open another one.");
        });
  }

  /** Throws the agent's refusal. Session.start() has reported it on this thread. */
  void checkStarted() {
    if (number == 0) {
      throw Request.rethrow(ending);
    }
  }

  /** Returns null if no event comes in time. */
  Event take(long nanos) throws InterruptedException {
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
  CompletableFuture<Event> promise() {
    CompletableFuture<Event> future = new CompletableFuture<>();
    change(
        () -> {
          settlePromise();
          promised = future;
          offered = false;
        });
    return future;
  }

  private void change(Runnable change) {
    mutex.lock();
    try {
      change.run();
      changed.signalAll();
      offer();
    } finally {
      mutex.unlock();
    }
  }

  private void offer() {
    CompletableFuture<Event> future = promised;
    Unread first = events.peek();
    Throwable reason = ending;
    if (future == null || offered || (first == null && reason == null)) {
      return;
    }
    offered = true;
    if (first == null) {
      Callbacks.execute(() -> future.completeExceptionally(reason));
    } else {
      Callbacks.execute(() -> future.complete(first.event()));
    }
  }

  private void settlePromise() {
    if (promised == null) {
      return;
    }
    if (!promised.isDone()) {
      throw new IllegalStateException(
          "The future of nextAsync() is still open: wait for it, or cancel it.");
    }
    Event got = promised.isCompletedExceptionally() ? null : promised.join();
    if (!events.isEmpty() && events.peek().event() == got) {
      removeFirst();
    }
    promised = null;
  }

  private Event removeFirst() {
    Unread first = events.remove();
    readBytes += first.bytes();
    if (readBytes >= REPORT_BYTES) {
      session.agent.read(number, readBytes);
      readBytes = 0;
    }
    return first.event();
  }
}
