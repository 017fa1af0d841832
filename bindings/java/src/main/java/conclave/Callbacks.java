package conclave;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The threads that run the program's code: listeners, and the stages of futures.
 *
 * <p>Any task may block, so another thread is always on its way while tasks are waiting. But only
 * one is on its way at a time, so a burst of short tasks does not start a thread for each.
 */
final class Callbacks {
  private static final long IDLE_SECONDS = 2;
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

  private Callbacks() {}

  /** A thread that lets the JVM exit, and inherits no thread-local variable. */
  static Thread thread(String job, Runnable task) {
    Thread thread = new Thread(null, task, "conclave-" + job, 0, false);
    thread.setDaemon(true);
    return thread;
  }

  static void execute(Runnable task) {
    TASKS.add(task);
    summon();
  }

  private static void summon() {
    if (TASKS.isEmpty() || !SUMMONED.compareAndSet(false, true)) {
      return;
    }
    try {
      THREADS.execute(Callbacks::work);
    } catch (OutOfMemoryError noThread) {
      // The tasks wait for a running thread, or for the next attempt.
      SUMMONED.set(false);
      report(noThread);
    }
  }

  private static void work() {
    SUMMONED.set(false);
    for (Runnable task = TASKS.poll(); task != null; task = TASKS.poll()) {
      summon();
      try {
        task.run();
      } catch (Throwable thrown) {
        report(thrown);
      }
      Thread.interrupted(); // an interrupt is not meant for the next task
    }
  }

  private static void report(Throwable thrown) {
    Thread thread = Thread.currentThread();
    thread.getUncaughtExceptionHandler().uncaughtException(thread, thrown);
  }
}
