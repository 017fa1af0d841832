package conclave;

import java.lang.ref.Reference;
import java.util.concurrent.atomic.AtomicBoolean;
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

  /** For kept locks. Nobody waits for it, so it costs half as much as dispatcher.starting. */
  private final Call spare = new Call();

  private final AtomicBoolean spareIsTaken = new AtomicBoolean();

  /** For the one thread that receives its own answer, and so must not have dispatcher.starting. */
  private final Call receiving = new Call();

  private final AtomicBoolean hasReceiver = new AtomicBoolean();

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
            Callbacks.execute(thread::close);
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

  /**
   * Starts a call whose result goes to the waiter. If that is 0, the item gets the completions.
   *
   * @return false if the agent has refused it. The item has then failed
   */
  boolean start(Consumer<Call> encoder, Item item, long waiter) {
    ConclaveException refusal;
    boolean receives = waiter != 0 && hasReceiver.compareAndSet(false, true);
    Call frame = receives ? receiving : call;
    if (!receives) {
      dispatcher.starting.lock();
    }
    try {
      encoder.accept(frame);
      if (waiter != 0) {
        frame.with(Abi.CALL_CONTEXT, waiter).set(Abi.CALL_HAS_WAITER, 1);
      } else {
        frame.set(Abi.CALL_CONTEXT, --lastContext);
        item.context = lastContext;
        dispatcher.listen(lastContext, item); // the result may come before start() returns
      }
      int status = receives ? agent.run(frame) : agent.start(frame);
      item.number = frame.item();
      refusal = status == Abi.OK ? null : frame.refusal(status);
    } finally {
      if (receives) {
        hasReceiver.setRelease(false);
      } else {
        dispatcher.starting.unlock();
      }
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
    if (options.listener() == null && spareIsTaken.compareAndSet(false, true)) {
      try {
        return reuse(spare, name, options);
      } finally {
        spareIsTaken.setRelease(false);
      }
    }
    dispatcher.starting.lock();
    try {
      return reuse(call, name, options);
    } finally {
      dispatcher.starting.unlock();
    }
  }

  private Lock reuse(Call frame, String name, LockOptions options) {
    if (agent.reuse(frame.lock(name, options)) != Abi.OK) {
      return null;
    }
    long token = frame.get(Abi.CALL_RECEIPT_TOKEN);
    Lock lock = new Lock(this, frame.item(), token, true, options.listener()).listening();
    Reference.reachabilityFence(this); // until the lock counts in holds
    return lock;
  }
}
