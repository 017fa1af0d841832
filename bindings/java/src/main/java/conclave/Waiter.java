package conclave;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.util.concurrent.ForkJoinWorkerThread;

/**
 * Waits inside C for one answer, as src/main/c/waiter.h describes. It is a channel, because only a
 * channel hears of an interrupt while its thread is in native code.
 */
final class Waiter extends AbstractInterruptibleChannel {
  private final Request<?> request;
  private final long address = Agent.newWaiter();

  Waiter(Request<?> request) {
    this.request = request;
    requireMemory(address != 0);
  }

  /** A scheduler must know when its thread waits, so that it can run other tasks meanwhile. */
  static boolean suits(Thread thread) {
    return !(thread instanceof ForkJoinWorkerThread || thread.isVirtual());
  }

  /**
   * Starts the request's call, and passes its answer on. Call it exactly once.
   *
   * @return false if an interrupt has ended the item. The thread is still interrupted
   */
  boolean call(boolean interruptible) {
    boolean open = false;
    try {
      open = request.session.start(request::encode, request, address);
      if (!open) {
        return true;
      }
      boolean answered = await(interruptible);
      open = false;
      if (answered) {
        ByteBuffer frame = Agent.answerOf(address);
        requireMemory(frame != null);
        request.done(new Answer(frame));
      }
      return answered;
    } finally {
      if (!open) { // otherwise an error of the JVM has ended the wait, and C may still write to it
        Agent.freeWaiter(address);
      }
      Reference.reachabilityFence(request.session); // or the cleaner could close it during the wait
    }
  }

  private boolean await(boolean interruptible) {
    try {
      try {
        if (interruptible) {
          begin();
        }
        Agent.await(address);
      } finally {
        if (interruptible) {
          end(false);
        }
      }
      return true;
    } catch (IOException closed) {
      return false;
    }
  }

  /** Runs on the thread that interrupts. If the call is no longer open, its answer wakes us. */
  @Override
  protected void implCloseChannel() {
    if (request.session.agent.end(request.number) == Abi.CANCELLED) {
      Agent.wake(address);
    }
  }

  private static void requireMemory(boolean has) {
    if (!has) {
      throw new OutOfMemoryError("Conclave has no native memory for the answer to a call.");
    }
  }
}
