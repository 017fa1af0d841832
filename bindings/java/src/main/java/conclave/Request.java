package conclave;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** A call of a shared client. One of join(), await() and future() starts it. */
abstract class Request<T> extends Item {
  /** The dispatcher may complete it, so the program must never get it. */
  final CompletableFuture<T> outcome = new CompletableFuture<>();

  private boolean needsDispatcher;
  private Promise<T> promise; // null for a blocking call

  Request(Session session) {
    super(session);
  }

  abstract void encode(Call call);

  /** Calls succeed(), or throws. Otherwise a further call follows. */
  abstract void done(Answer answer);

  /** Makes done() run on the dispatcher's thread, and so before any later completion arrives. */
  final Request<T> inOrder() {
    needsDispatcher = true;
    return this;
  }

  private void start() {
    session.start(this::encode, this, 0);
  }

  /** Where it can, it also waits for the outcome, or for an interrupt if that may end it. */
  private void startBlocking(boolean interruptible) {
    if (needsDispatcher || !Waiter.suits(Thread.currentThread())) {
      start();
      return;
    }
    try {
      boolean goesOn = true;
      while (goesOn && !outcome.isDone()) {
        goesOn = new Waiter(this).call(interruptible);
      }
    } catch (RuntimeException failure) {
      outcome.completeExceptionally(failure);
    } catch (Error error) {
      end(); // nobody could release a grant
      outcome.completeExceptionally(error);
    }
  }

  @Override
  public final void receive(Answer answer) {
    forget();
    done(answer);
    if (!outcome.isDone()) {
      start();
    }
  }

  @Override
  public final void fail(Throwable thrown) {
    if (thrown instanceof Error && !outcome.isDone()) {
      end(); // nobody could release a grant
    } else {
      forget();
    }
    outcome.completeExceptionally(thrown);
    passOn();
  }

  final void succeed(T result) {
    if (outcome.complete(result)) {
      passOn();
    } else {
      discard(result);
    }
  }

  /** As a stage of the outcome, this would hide a full heap from the dispatcher. */
  private void passOn() {
    if (promise != null && !outcome.isCancelled()) { // or the program is completing the future
      Callbacks.complete(this::pass);
    }
  }

  /** Completes the program's future with the outcome, which is done. It can be repeated. */
  private void pass() {
    T result;
    try {
      result = outcome.join();
    } catch (CompletionException failure) {
      promise.completeExceptionally(failure.getCause());
      return;
    }
    if (promise.complete(result)) {
      return;
    }
    if (promise.isCompletedExceptionally() || promise.join() != result) {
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
    startBlocking(false);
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
    startBlocking(true);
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
    promise = new Promise<>(this::giveUp);
    start();
    return promise;
  }

  /** A second thread must not go on before the first one has ended the call. */
  private synchronized void giveUp() {
    if (!outcome.isDone() && outcome.cancel(false)) {
      end();
    }
  }
}
