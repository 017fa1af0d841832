package conclave;

import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The thread of a shared client. It opens the agent, and hands each completion that no {@link
 * Waiter} gets to its receiver. It runs no code of the program, and outlasts a full heap.
 *
 * <p>The <i>key</i> of a receiver is the item of a hold, which is positive, or else the context of
 * a call, which is negative.
 */
final class Dispatcher {
  /**
   * Gets the completions of one key on the dispatcher's thread, and must not block. If the heap is
   * full, a method is called again with the same argument. Only the result of a call comes once.
   */
  interface Receiver {
    void receive(Answer answer);

    /** Is told if the dispatcher gives up a receive() that has thrown. */
    void fail(Throwable thrown);
  }

  /** A larger event may never fit into the heap, and would keep the notices behind it waiting. */
  private static final int REPEATED_EVENT_BYTES = 64 << 10;

  /** Is held while a call starts. Unlike a monitor, it pins no virtual thread. */
  final ReentrantLock starting = new ReentrantLock();

  private final Map<Long, Receiver> receivers = new ConcurrentHashMap<>();
  private final CompletableFuture<Agent> opened = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile boolean closing;

  /** Starts the thread, and waits until it has opened the agent. */
  Agent open(ClientOptions options) {
    Callbacks.thread("dispatcher", () -> run(options)).start();
    return Request.join(opened);
  }

  void listen(long key, Receiver receiver) {
    receivers.put(key, receiver);
  }

  void forget(long key) {
    receivers.remove(key);
  }

  /**
   * Waits until all receivers have heard of the close, or the heap is full. Closing the agent can
   * wait for the cluster, so the dispatcher must be free to report the losses meanwhile.
   */
  void close() {
    closing = true;
    Agent agent = opened.join();
    try {
      if (Waiter.suits(Thread.currentThread())) {
        agent.close();
      } else {
        Callbacks.execute(agent::close);
      }
      ended.join();
    } catch (OutOfMemoryError | InternalError noMemory) {
      agent.close(); // this needs none
    }
  }

  private void run(ClientOptions options) {
    Answer answer;
    Agent agent;
    try {
      answer = new Answer();
      // A class whose initialization meets a full heap is unusable for ever.
      Failure.exception(Abi.CLOSED);
      for (Class<?> type : List.of(Hold.class, What.class)) {
        MethodHandles.lookup().ensureInitialized(type);
      }
      Callbacks.prepare();
      agent = new Agent(options, null);
    } catch (Throwable thrown) {
      opened.completeExceptionally(thrown);
      return;
    }
    opened.complete(agent);
    try {
      dispatchAll(agent, answer);
    } finally {
      try {
        agent.close(); // after an error here, nobody would hear of a loss
        failAll();
      } finally {
        ended.complete(null);
      }
    }
  }

  private void dispatchAll(Agent agent, Answer answer) {
    while (true) {
      long completion = agent.take();
      if (completion == 0) {
        continue; // a signal has come, or the watchdog wants a liveness signal
      }
      answer.load(completion);
      if (answer.kind() == Abi.COMPLETION_POST) {
        return; // the agent is closed
      }
      while (!dispatch(answer)) {
        awaitMemory();
      }
    }
  }

  private static long keyOf(Answer answer) {
    return switch (answer.kind()) {
      case Abi.COMPLETION_DONE, Abi.COMPLETION_EVENT, Abi.COMPLETION_END -> answer.context();
      default -> answer.item();
    };
  }

  /** Returns false if the completion must be repeated. */
  private boolean dispatch(Answer answer) {
    Receiver receiver = null;
    try {
      if (answer.kind() == Abi.COMPLETION_WANTED) {
        // A kept lock listens only after it has been reused, but before it gives up this lock.
        starting.lock();
        starting.unlock();
      }
      receiver = receivers.get(keyOf(answer));
      if (receiver != null) {
        receiver.receive(answer);
      }
    } catch (OutOfMemoryError | InternalError noMemory) {
      boolean isResult = answer.kind() == Abi.COMPLETION_DONE;
      if (receiver == null || !isResult && answer.get(Abi.ANSWER_SIZE) <= REPEATED_EVENT_BYTES) {
        return false;
      }
      fail(receiver, noMemory);
    } catch (Throwable thrown) {
      fail(receiver, thrown);
    }
    return true;
  }

  private void fail(Receiver receiver, Throwable thrown) {
    while (true) {
      try {
        receiver.fail(thrown);
        return;
      } catch (OutOfMemoryError | InternalError noMemory) {
        awaitMemory();
      }
    }
  }

  private void failAll() {
    while (!receivers.isEmpty()) {
      try {
        receivers.values().forEach(receiver -> fail(receiver, Failure.exception(Abi.CLOSED)));
        receivers.clear();
      } catch (OutOfMemoryError | InternalError noMemory) {
        awaitMemory();
      }
    }
  }

  /** The heap may stay full until close() has returned. */
  private void awaitMemory() {
    if (closing) {
      ended.complete(null);
    }
    Callbacks.pause();
  }
}
