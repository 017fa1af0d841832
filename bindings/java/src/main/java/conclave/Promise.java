package conclave;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * The program's future of a request. If the program completes it, the call ends before its stages
 * run and its waiters wake, which may make the next call.
 */
class Promise<T> extends CompletableFuture<T> {
  private final Request<T> request;

  Promise(Request<T> request) {
    this.request = request;
    whenComplete((result, thrown) -> request.giveUp()); // for completeAsync() and obtrudeValue()
  }

  @Override
  public final boolean cancel(boolean mayInterruptIfRunning) {
    request.giveUp();
    return super.cancel(mayInterruptIfRunning);
  }

  @Override
  public final boolean complete(T value) {
    request.giveUp();
    return super.complete(value);
  }

  @Override
  public final boolean completeExceptionally(Throwable thrown) {
    Objects.requireNonNull(thrown);
    request.giveUp();
    return super.completeExceptionally(thrown);
  }

  /**
   * Overrides a method of JDK 19, so that {@link HoldPromise} notices it. In that class, the bound
   * of T would give the method another signature.
   */
  public T resultNow() {
    if (!isDone() || isCompletedExceptionally()) {
      throw new IllegalStateException("The future has no result.");
    }
    return join();
  }

  /** Passes on the outcome of the request, which is done. It can be repeated. */
  final void pass() {
    T result;
    try {
      result = request.outcome.join();
    } catch (CompletionException failure) {
      super.completeExceptionally(failure.getCause());
      return;
    }
    pass(result);
  }

  void pass(T result) {
    if (!super.complete(result) && (isCompletedExceptionally() || super.join() != result)) {
      Request.discard(result);
    }
  }
}
