package conclave;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** How to take a lock. By default it is exclusive, and the call waits without a limit. */
public final class LockOptions extends GrantOptions<LockOptions> {
  static final LockOptions DEFAULTS = new LockOptions();

  private boolean shared;
  private int permits;
  private long keepMs;
  private boolean tellsWanted;
  private Consumer<Lock> onWanted;

  /** Begins with the defaults. */
  public LockOptions() {}

  /** Holds the lock together with other shared holders. */
  public LockOptions shared() {
    shared = true;
    return this;
  }

  /** Takes one permit of a semaphore that has so many: 1 to 65,535. */
  public LockOptions permits(int count) {
    Arguments.require(count > 0, "A semaphore has at least one permit.");
    permits = count;
    return this;
  }

  /**
   * Keeps the lock for this time after its release, or until another client wants it. Meanwhile the
   * next acquire needs no packet, and gets the same token. The time is at most 24 hours, or {@code
   * ChronoUnit.FOREVER.getDuration()}.
   *
   * <p>If your work fails, a write with that token may still be on its way, so call {@link
   * Lock#giveBack} before the release. {@link Client#withLock} does that for you. A {@code try}
   * statement does not tell the lock of an exception.
   */
  public LockOptions keep(Duration keep) {
    keepMs = Arguments.millis(keep);
    return this;
  }

  /**
   * Calls the listener when another client or thread wants the lock. Nothing is taken from you. It
   * runs on a thread for callbacks, where it may block and may call the client. Its exceptions go
   * to the default {@link Thread.UncaughtExceptionHandler}. Only for a {@link Client}.
   */
  public LockOptions onWanted(Consumer<Lock> listener) {
    onWanted = Objects.requireNonNull(listener);
    return tellWanted();
  }

  /** Makes a {@link PolledClient} deliver {@link Completion.Kind#WANTED}. */
  public LockOptions tellWanted() {
    tellsWanted = true;
    return this;
  }

  boolean keeps() {
    return keepMs != 0;
  }

  /** May be null. */
  Consumer<Lock> listener() {
    return onWanted;
  }

  @Override
  LockOptions self() {
    return this;
  }

  @Override
  void writeTo(Call call) {
    super.writeTo(call);
    call.set(Abi.CALL_KIND, shared ? Abi.SHARED : permits > 0 ? Abi.PERMIT : Abi.EXCLUSIVE);
    call.set(Abi.CALL_PERMITS, permits);
    call.set(Abi.CALL_KEEP_MS, keepMs);
    call.flag(tellsWanted ? Abi.AGENT_TELL_WANTED : 0);
  }
}
