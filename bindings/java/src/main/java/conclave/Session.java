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

  /** Starts a call with one result. The decoder runs on the dispatcher's thread. */
  <T> Request<T> request(Consumer<Call> encoder, Function<Answer, T> decoder) {
    Request<T> request =
        new Request<>(this) {
          @Override
          void done(Answer answer) {
            succeed(decoder.apply(answer));
          }
        };
    start(encoder, request);
    return request;
  }

  /** Starts a call for the item, which fails if the agent refuses. */
  void start(Consumer<Call> encoder, Item item) {
    ConclaveException refusal;
    dispatcher.starting.lock();
    try {
      encoder.accept(call);
      call.set(Abi.CALL_CONTEXT, --lastContext);
      item.context = lastContext;
      dispatcher.listen(lastContext, item); // the result may come before start() returns
      int status = agent.start(call);
      item.number = call.item();
      refusal = status == Abi.OK ? null : call.refusal(status);
    } finally {
      dispatcher.starting.unlock();
    }
    if (refusal != null) {
      item.fail(refusal);
    }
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
