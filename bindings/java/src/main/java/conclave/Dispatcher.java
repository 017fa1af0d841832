package conclave;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The thread of a shared client. It opens the agent, hands each completion that no {@link Waiter}
 * gets to its receiver, and closes the agent. It runs no code of the program.
 *
 * <p>The <i>key</i> of a receiver is the item of a hold, which is positive, or else the context of
 * a call, which is negative.
 */
final class Dispatcher {
  /** Gets the completions of one key on the dispatcher's thread, and must not block. */
  interface Receiver {
    void receive(Answer answer);

    /** Is told if receive() has thrown. */
    void fail(Throwable thrown);
  }

  /** Is held while a call starts. Unlike a monitor, it pins no virtual thread. */
  final ReentrantLock starting = new ReentrantLock();

  private final Map<Long, Receiver> receivers = new ConcurrentHashMap<>();
  private final CompletableFuture<Agent> opened = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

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

  /** Returns a future that is done when all receivers have heard of the close. */
  CompletableFuture<Void> close() {
    if (!ended.isDone()) {
      opened.join().post();
    }
    return ended;
  }

  private void run(ClientOptions options) {
    Answer answer;
    Agent agent;
    try {
      answer = new Answer();
      agent = new Agent(options, null);
    } catch (Throwable thrown) {
      opened.completeExceptionally(thrown);
      return;
    }
    opened.complete(agent);
    try {
      dispatchAll(agent, answer);
    } finally {
      agent.close(); // after an error here, nobody would hear of a loss
      receivers.values().forEach(receiver -> receiver.fail(Failure.exception(Abi.CLOSED)));
      receivers.clear();
      ended.complete(null);
    }
  }

  private void dispatchAll(Agent agent, Answer answer) {
    while (true) {
      long completion = agent.take();
      if (completion == 0) {
        continue; // a signal has come
      }
      answer.load(completion);
      if (answer.kind() != Abi.COMPLETION_POST) {
        dispatch(answer);
      } else if (answer.status() == Abi.CLOSED) {
        return;
      } else {
        agent.close();
      }
    }
  }

  private static long keyOf(Answer answer) {
    return switch (answer.kind()) {
      case Abi.COMPLETION_DONE, Abi.COMPLETION_EVENT, Abi.COMPLETION_END -> answer.context();
      default -> answer.item();
    };
  }

  private void dispatch(Answer answer) {
    if (answer.kind() == Abi.COMPLETION_WANTED) {
      // A kept lock listens only after it has been reused, but before it gives up this lock.
      starting.lock();
      starting.unlock();
    }
    Receiver receiver = receivers.get(keyOf(answer));
    if (receiver == null) {
      return;
    }
    try {
      receiver.receive(answer);
    } catch (Throwable thrown) {
      receiver.fail(thrown);
    }
  }
}
