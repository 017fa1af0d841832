package conclave;

import java.lang.ref.Reference;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The future of a lock, a leadership or a lease. If the program has given up its wait, and has
 * never taken the result, then the result is released once it is unreachable. Any other result
 * stays held, because a program may work under a lock without a reference to it.
 */
final class HoldPromise<T extends Hold> extends Promise<T> {
  /** What the cleaner knows. It must refer neither to the future nor to its result. */
  static final class Interest {
    /** The calls that have got the result, and the stages that will. */
    private final AtomicInteger takers = new AtomicInteger();

    private volatile boolean hasGivenUp;

    void take() {
      takers.incrementAndGet();
    }

    private void endIfUnwanted(Session session, long item) {
      if (hasGivenUp && takers.get() == 0 && session.agent.end(item) != Abi.NOT_HOLDER) {
        session.holds.decrementAndGet();
      }
    }
  }

  private final Interest interest; // null while Promise adds its own stage

  private HoldPromise(Request<T> request) {
    super(request);
    interest = new Interest();
  }

  static <T extends Hold> CompletableFuture<T> start(Request<T> request) {
    return request.future(new HoldPromise<>(request));
  }

  @Override
  void pass(T hold) {
    Interest known = interest;
    Session session = hold.session;
    long item = hold.item;
    hold.interest = known;
    Agent.CLEANER.register(hold, () -> known.endIfUnwanted(session, item));
    super.pass(hold);
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    try {
      return taken(super.get());
    } catch (InterruptedException interrupt) {
      interest.hasGivenUp = true;
      throw interrupt;
    }
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      return taken(super.get(timeout, unit));
    } catch (InterruptedException | TimeoutException ended) {
      interest.hasGivenUp = true;
      throw ended;
    }
  }

  @Override
  public T join() {
    return taken(super.join());
  }

  @Override
  public T getNow(T otherwise) {
    return isDone() ? join() : otherwise;
  }

  /** A loop that waits until this is true may then work without the result. */
  @Override
  public boolean isDone() {
    boolean isDone = super.isDone();
    if (isDone) {
      taken(null);
    }
    return isDone;
  }

  /** The stages of other futures, such as thenCompose and thenCombine, begin with this call. */
  @Override
  public CompletableFuture<T> toCompletableFuture() {
    taken(null);
    return this;
  }

  @Override
  public CompletionStage<T> minimalCompletionStage() {
    return copy().minimalCompletionStage();
  }

  private T taken(T hold) {
    interest.take();
    Reference.reachabilityFence(this);
    return hold;
  }

  /** Each stage comes from here. One that is done before this future never runs. */
  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    CompletableFuture<U> stage = new CompletableFuture<>();
    if (interest != null) {
      interest.take();
      stage.whenComplete(
          (result, thrown) -> {
            if (!super.isDone()) {
              interest.hasGivenUp = true;
              interest.takers.decrementAndGet();
            }
          });
    }
    return stage;
  }
}
