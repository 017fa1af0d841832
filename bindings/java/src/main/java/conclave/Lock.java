package conclave;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * An exclusive or shared lock, a permit of a semaphore, or several locks that were taken together.
 * Locks are not re-entrant: the threads of one client exclude each other too.
 */
public final class Lock extends Grant {
  private final boolean kept;
  private final Consumer<Lock> onWanted;

  /** The last token that was seen after an upgrade has started, and 0 before. */
  private volatile long upgradedToken;

  Lock(Session session, long item, long token, boolean kept, Consumer<Lock> onWanted) {
    super(session, item, token);
    this.kept = kept;
    this.onWanted = onWanted;
  }

  /** {@inheritDoc} An upgrade changes it, perhaps even one that you have given up. */
  @Override
  public long token() {
    if (upgradedToken == 0) {
      return super.token();
    }
    long present = session.agent.token(item);
    if (present != 0) {
      upgradedToken = present;
    }
    return upgradedToken;
  }

  /**
   * Stops {@link LockOptions#keep keeping} this lock, so that the next acquire gets a new token.
   * Call it before the release, if a write to another resource may still be on its way.
   */
  public void giveBack() {
    session.agent.giveBack(item);
  }

  /** As {@link #upgrade(Duration)}, and waits without a limit. */
  public long upgrade() throws InterruptedException {
    Requests.checkInterrupt();
    return upgrading(Arguments.FOREVER).await();
  }

  /**
   * Makes a shared lock exclusive, and returns its new token. It waits until the other holders have
   * released, and no writer gets the lock in between.
   *
   * @throws BusyException if the time is over. You still hold the shared lock
   * @throws ConflictException if another holder is upgrading. Release, and acquire again
   * @throws InterruptedException if the thread is interrupted. The upgrade may still succeed
   */
  public long upgrade(Duration wait) throws InterruptedException {
    Requests.checkInterrupt();
    return upgrading(Arguments.millis(wait)).await();
  }

  /** As {@link #upgrade(Duration)}, with a future. */
  public CompletableFuture<Long> upgradeAsync(Duration wait) {
    return upgrading(Arguments.millis(wait)).future();
  }

  private Request<Long> upgrading(long waitMs) {
    upgradedToken = token();
    return session.request(
        call -> call.upgrade(item, waitMs),
        answer -> {
          long token = answer.ok().get(Abi.ANSWER_TOKEN);
          upgradedToken = token;
          return token;
        });
  }

  /** Makes an exclusive lock shared, with the same token. Whatever it throws, you may only read. */
  public void downgrade() {
    downgrading().join();
  }

  /** As {@link #downgrade}, with a future. */
  public CompletableFuture<Void> downgradeAsync() {
    return downgrading().future();
  }

  private Request<Void> downgrading() {
    return session.request(call -> call.downgrade(item), Requests::nothing);
  }

  Lock listening() {
    if (onWanted != null) {
      listen();
    }
    return this;
  }

  @Override
  boolean isKept() {
    return kept;
  }

  @Override
  void wanted() {
    if (onWanted != null) {
      Callbacks.execute(() -> onWanted.accept(this));
    }
  }
}
