package conclave;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * The program's future of a call. If the program completes it, the call ends before its stages run
 * and its waiters wake, which may make the next call.
 */
final class Promise<T> extends CompletableFuture<T> {
  private final Runnable giveUp;

  /** {@code giveUp} must do nothing once the call is done. */
  Promise(Runnable giveUp) {
    this.giveUp = giveUp;
    whenComplete((result, thrown) -> giveUp.run()); // for completeAsync() and obtrudeValue()
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    giveUp.run();
    return super.cancel(mayInterruptIfRunning);
  }

  @Override
  public boolean complete(T value) {
    giveUp.run();
    return super.complete(value);
  }

  @Override
  public boolean completeExceptionally(Throwable thrown) {
    Objects.requireNonNull(thrown);
    giveUp.run();
    return super.completeExceptionally(thrown);
  }
}
