package conclave;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** A call of a shared client, and the three ways to wait for its result. */
abstract class Request<T> extends Item {
  /** The dispatcher completes it, so the program must never get it. */
  final CompletableFuture<T> outcome = new CompletableFuture<>();

  Request(Session session) {
    super(session);
  }

  /** Calls succeed(), starts a further call, or throws. */
  abstract void done(Answer answer);

  @Override
  public final void receive(Answer answer) {
    forget();
    done(answer);
  }

  @Override
  public final void fail(Throwable thrown) {
    forget();
    outcome.completeExceptionally(thrown);
  }

  final void succeed(T result) {
    if (!outcome.complete(result)) {
      discard(result);
    }
  }

  /** Gives up the call. A grant that has come, or still comes, is released. */
  private void abandon() {
    if (outcome.cancel(false)) {
      end();
    } else if (!outcome.isCompletedExceptionally()) {
      discard(outcome.join());
    }
  }

  private static void discard(Object result) {
    if (result instanceof Hold) {
      ((Hold) result).discard();
    }
  }

  /** For calls that the timeout limits. An interrupt would only make their outcome unknown. */
  final T join() {
    return join(outcome);
  }

  static <T> T join(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException failure) {
      throw rethrow(failure.getCause());
    }
  }

  /** For calls that wait for other clients. */
  final T await() throws InterruptedException {
    try {
      return outcome.get();
    } catch (InterruptedException interrupt) {
      abandon();
      throw interrupt;
    } catch (ExecutionException failure) {
      throw rethrow(failure.getCause());
    }
  }

  /** The stack of the dispatcher would not show which call has failed. */
  static RuntimeException rethrow(Throwable thrown) {
    if (thrown instanceof ConclaveException) {
      thrown.fillInStackTrace();
    }
    if (thrown instanceof Error) {
      throw (Error) thrown;
    }
    throw (RuntimeException) thrown;
  }

  /** A future for the program. If the program completes or cancels it, the call is given up. */
  final CompletableFuture<T> future() {
    CompletableFuture<T> future = new CompletableFuture<>();
    future.whenComplete(
        (result, thrown) -> {
          if (!outcome.isDone()) {
            abandon();
          }
        });
    outcome.whenComplete((result, thrown) -> Callbacks.execute(() -> pass(future, result, thrown)));
    return future;
  }

  private void pass(CompletableFuture<T> future, T result, Throwable thrown) {
    if (thrown != null) {
      future.completeExceptionally(thrown);
    } else if (!future.complete(result)) {
      discard(result);
    }
  }
}
