package conclave;

import java.lang.ref.Reference;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * What a {@link Client} shares with its requests, holds and watches. The dispatcher refers to it
 * only through receivers. So it becomes unreachable, and closes itself, once the program has
 * dropped everything and waits for nothing.
 */
final class Session {
  final Dispatcher dispatcher;
  final Agent agent;

  /** The holds that were not released. A program may work under one without a reference to it. */
  final AtomicLong holds;

  private final Call call; // these two are guarded by dispatcher.starting
  private long lastContext;

  Session(ClientOptions options) {
    Dispatcher thread = new Dispatcher();
    AtomicLong unreleased = new AtomicLong();
    call = new Call();
    agent = thread.open(options);
    dispatcher = thread;
    holds = unreleased;
    Agent.CLEANER.register(
        this,
        () -> {
          if (unreleased.get() == 0) {
            thread.close();
          }
        });
  }

  /** Prepares a call with one result. The decoder may run on the dispatcher's thread. */
  <T> Request<T> request(Consumer<Call> encoder, Function<Answer, T> decoder) {
    return new Request<>(this) {
      @Override
      void encode(Call call) {
        encoder.accept(call);
      }

      @Override
      void done(Answer answer) {
        succeed(decoder.apply(answer));
      }
    };
  }

  /** Starts a call whose completions the dispatcher gives to the item. */
  void start(Consumer<Call> encoder, Item item) {
    start(encoder, item, 0);
  }

  /**
   * Starts a call whose result goes to the waiter, unless that is 0.
   *
   * @return false if the agent has refused it. The item has then failed
   */
  boolean start(Consumer<Call> encoder, Item item, long waiter) {
    ConclaveException refusal;
    dispatcher.starting.lock();
    try {
      encoder.accept(call);
      if (waiter != 0) {
        call.with(Abi.CALL_CONTEXT, waiter).set(Abi.CALL_HAS_WAITER, 1);
      } else {
        call.set(Abi.CALL_CONTEXT, --lastContext);
        item.context = lastContext;
        dispatcher.listen(lastContext, item); // the result may come before start() returns
      }
      int status = agent.start(call);
      item.number = call.item();
      refusal = status == Abi.OK ? null : call.refusal(status);
    } finally {
      dispatcher.starting.unlock();
    }
    if (refusal != null) {
      item.fail(refusal);
    }
    return refusal == null;
  }

  /** Returns the lock if the agent has kept it, and otherwise null. */
  Lock reuse(String name, LockOptions options) {
    if (!options.keeps()) {
      return null;
    }
    dispatcher.starting.lock();
    try {
      if (agent.reuse(call.lock(name, options)) != Abi.OK) {
        return null;
      }
      long token = call.get(Abi.CALL_RECEIPT_TOKEN);
      return new Lock(this, call.item(), token, true, options.listener()).listening();
    } finally {
      dispatcher.starting.unlock();
      Reference.reachabilityFence(this); // until the lock counts in holds
    }
  }
}
