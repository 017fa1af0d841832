package conclave;

import java.time.Duration;

/** Refuses what can't be converted to a type of C. The agent checks everything else. */
final class Arguments {
  /** As an unsigned number, this is CONCLAVE_WAIT_FOREVER and CONCLAVE_KEEP_FOREVER. */
  static final long FOREVER = -1;

  static final long UINT32_MAX = 0xffff_ffffL;

  private Arguments() {}

  static void require(boolean holds, String message) {
    if (!holds) {
      throw new InvalidArgumentException(message);
    }
  }

  /** Rounds up. A duration that a long can't hold in milliseconds is FOREVER. */
  static long millis(Duration duration) {
    require(!duration.isNegative(), "A duration must not be negative.");
    if (duration.getSeconds() >= Long.MAX_VALUE / 1000) {
      return FOREVER;
    }
    return duration.getSeconds() * 1000 + (duration.getNano() + 999_999) / 1_000_000;
  }

  /** For the durations whose zero would select a default in C. */
  static long positiveMillis(Duration duration) {
    require(!duration.isZero(), "A TTL or a timeout must be more than zero.");
    return millis(duration);
  }

  static long atMost(long millis, long limit) {
    return millis == FOREVER ? limit : Math.min(millis, limit);
  }

  /** An item of 0 would silently mean no fence, or no lease. */
  static long item(long item) {
    require(item > 0, "This is no item: pass the number that the polled client has returned.");
    return item;
  }

  static int codePointAt(CharSequence text, int index) {
    int character = Character.codePointAt(text, index);
    require(
        character < Character.MIN_SURROGATE || character > Character.MAX_SURROGATE,
        "A text has an unpaired surrogate, which UTF-8 can't represent: correct the text.");
    return character;
  }
}
