package conclave;

import java.time.Duration;

/**
 * What the options of locks and elections have in common.
 *
 * @param <T> the subclass, which the setters return
 */
public abstract class GrantOptions<T extends GrantOptions<T>> extends HoldOptions<T> {
  private long waitMs = Arguments.FOREVER;
  private long lease;

  GrantOptions() {}

  /**
   * Gives up after this time: with a {@link BusyException} if another client holds it, and with an
   * {@link UnavailableException} if the cluster is silent. The time is at most 24 hours, or {@code
   * ChronoUnit.FOREVER.getDuration()}, which is the default.
   */
  public final T waitAtMost(Duration wait) {
    waitMs = Arguments.millis(wait);
    return self();
  }

  /** Holds it under this lease, which then sets the TTL, the margin, the delay and the note. */
  public final T lease(Lease lease) {
    return leaseItem(lease.item);
  }

  /** As {@link #lease}, with the item of a {@link PolledClient}. */
  public final T leaseItem(long item) {
    lease = Arguments.item(item);
    return self();
  }

  @Override
  void writeTo(Call call) {
    super.writeTo(call);
    call.set(Abi.CALL_WAIT_MS, waitMs);
    call.set(Abi.CALL_LEASE, lease);
  }
}
