package conclave;

import java.time.Duration;
import java.util.Objects;

/**
 * The terms of a lock, a leadership or a lease.
 *
 * @param <T> the subclass, which the setters return
 */
public abstract class HoldOptions<T extends HoldOptions<T>> {
  private long ttlMs;
  private long marginMs;
  private long delayMs;
  private String note = "";

  HoldOptions() {}

  abstract T self();

  /**
   * Sets the time after which others get it if this process dies: 10 ms to 24 hours. The default is
   * 5 seconds.
   */
  public final T ttl(Duration ttl) {
    ttlMs = Arguments.positiveMillis(ttl);
    return self();
  }

  /**
   * Without renewals, it counts as lost for this long before others can get it. The margin is at
   * most half the TTL. Zero selects the default, which is about a twentieth, and at most a second.
   */
  public final T margin(Duration margin) {
    marginMs = Arguments.millis(margin);
    return self();
  }

  /** After a loss, keeps others out for this much longer: at most a minute. */
  public final T delay(Duration delay) {
    delayMs = Arguments.millis(delay);
    return self();
  }

  /** Sets what {@code conclave locks} shows beside host, process and user: at most 255 bytes. */
  public final T note(String note) {
    this.note = Objects.requireNonNull(note);
    return self();
  }

  void writeTo(Call call) {
    call.set(Abi.CALL_TTL_MS, ttlMs);
    call.set(Abi.CALL_MARGIN_MS, marginMs);
    call.set(Abi.CALL_DELAY_MS, delayMs);
    if (!note.isEmpty()) {
      call.set(Abi.CALL_NOTE, call.add(note));
    }
  }
}
