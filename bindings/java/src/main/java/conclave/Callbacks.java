package conclave;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * The threads that run the program's code: listeners, and the stages of futures.
 *
 * <p>Any task may block, so another thread is always on its way while tasks are waiting. But only
 * one is on its way at a time, so a burst of short tasks does not start a thread for each.
 */
final class Callbacks {
  private static final long IDLE_SECONDS = 2;
  private static final long PAUSE_NANOS = 20_000_000;
  private static final Queue<Runnable> TASKS = new ConcurrentLinkedQueue<>();
  private static final AtomicBoolean SUMMONED = new AtomicBoolean();
  private static final Executor THREADS =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          task -> thread("callbacks", task));

  /** Tries again if no thread has come, as after a lack of memory. Null until prepare(). */
  private static volatile Thread summoner;

  private Callbacks() {}

  /** Does, while there is memory, what the JVM must do before the first task. */
  static synchronized void prepare() {
    if (summoner == null) {
      Thread thread = thread("summoner", Callbacks::summonAgain);
      thread.start();
      LockSupport.unpark(thread);
      summoner = thread;
      complete(() -> {});
      rehearseCompletion();
    }
  }

  /**
   * A future takes a stage off its stack before it runs it. In between are calls that the JVM links
   * at their first use. That needs memory, and without it the stage would be lost.
   */
  private static void rehearseCompletion() {
    CompletableFuture<Boolean> future = new CompletableFuture<>();
    future.handle((result, thrown) -> result).thenRun(() -> {});
    future.thenAccept(result -> {}).thenRun(() -> {});
    future.complete(true);
  }

  /** A thread that lets the JVM exit, and inherits no thread-local variable. */
  static Thread thread(String job, Runnable task) {
    Thread thread = new Thread(null, task, "conclave-" + job, 0, false);
    thread.setDaemon(true);
    return thread;
  }

  /** If it throws because the heap is full, the task does not run. */
  static void execute(Runnable task) {
    TASKS.add(task);
    summon();
  }

  /** As execute(), for a task that completes a future. It is repeated while the heap is full. */
  static void complete(Runnable task) {
    execute(() -> {
      while (true) {
        try {
          task.run();
          return;
        } catch (OutOfMemoryError | InternalError noMemory) {
          pause();
        }
      }
    });
  }

  /** As execute(), and waits while the heap is full. For a task that must release a lock. */
  static void executeSurely(Runnable task) {
    while (true) {
      try {
        execute(task);
        return;
      } catch (OutOfMemoryError | InternalError noMemory) {
        pause();
      }
    }
  }

  /**
   * Waits for the next attempt after a lack of memory, and needs none itself. The JDK reports that
   * lack as an InternalError if it was linking a call, so catch both errors.
   */
  static void pause() {
    LockSupport.parkNanos(PAUSE_NANOS);
  }

  private static void summon() {
    if (TASKS.isEmpty() || !SUMMONED.compareAndSet(false, true)) {
      return;
    }
    try {
      THREADS.execute(Callbacks::work);
    } catch (OutOfMemoryError | InternalError noThread) {
      SUMMONED.set(false);
    }
    LockSupport.unpark(summoner);
  }

  private static void summonAgain() {
    while (true) {
      LockSupport.park();
      Thread.interrupted(); // or park() would never sleep again
      pause();
      SUMMONED.set(false);
      summon();
    }
  }

  private static void work() {
    SUMMONED.set(false);
    for (Runnable task = TASKS.poll(); task != null; task = TASKS.poll()) {
      summon();
      try {
        task.run();
      } catch (Throwable thrown) {
        Thread thread = Thread.currentThread();
        thread.getUncaughtExceptionHandler().uncaughtException(thread, thrown);
      }
      Thread.interrupted(); // an interrupt is not meant for the next task
    }
  }
}
