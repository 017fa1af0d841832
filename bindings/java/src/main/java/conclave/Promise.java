package conclave;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * The program's future of a request. If the program completes it, the call ends before its stages
 * run and its waiters wake, which may make the next call.
 */
final class Promise<T> extends CompletableFuture<T> {
  private final Request<T> request;

  Promise(Request<T> request) {
    this.request = request;
    whenComplete((result, thrown) -> request.giveUp()); // for completeAsync() and obtrudeValue()
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    request.giveUp();
    return super.cancel(mayInterruptIfRunning);
  }

  @Override
  public boolean complete(T value) {
    request.giveUp();
    return super.complete(value);
  }

  @Override
  public boolean completeExceptionally(Throwable thrown) {
    Objects.requireNonNull(thrown);
    request.giveUp();
    return super.completeExceptionally(thrown);
  }

  /** Passes on the outcome of the request, which is done. It can be repeated. */
  void pass() {
    T result;
    try {
      result = request.outcome.join();
    } catch (CompletionException failure) {
      super.completeExceptionally(failure.getCause());
      return;
    }
    if (!super.complete(result) && (isCompletedExceptionally() || super.join() != result)) {
      Request.discard(result);
    }
  }
}
