package conclave;

import java.util.Objects;

/** What to watch. By default, a watch reports the changes of one key from now on. */
public final class WatchOptions {
  static final WatchOptions DEFAULTS = new WatchOptions();

  private Space space = Space.KEY;
  private int flags;
  private long start;

  /** Begins with the defaults. */
  public WatchOptions() {}

  /** Follows all names that begin with the given one. */
  public WatchOptions prefix() {
    flags |= Abi.AGENT_PREFIX;
    return this;
  }

  /** Begins with a put for each key that exists, in the order of their names. */
  public WatchOptions present() {
    flags |= Abi.AGENT_PRESENT;
    return this;
  }

  /** Sets the first revision to report. */
  public WatchOptions start(long revision) {
    Arguments.require(revision >= 0, "A revision must not be negative.");
    start = revision;
    return this;
  }

  /** Follows locks, elections or decisions instead of keys. */
  public WatchOptions space(Space space) {
    this.space = Objects.requireNonNull(space);
    return this;
  }

  /**
   * Ends the watch with an {@link UnavailableException} if the cluster's majority is silent for the
   * client's timeout. The client asks once a second. By default, silence looks like a quiet key.
   */
  public WatchOptions requireQuorum() {
    flags |= Abi.AGENT_REQUIRE_QUORUM;
    return this;
  }

  void writeTo(Call call) {
    call.flag(flags).with(Abi.CALL_SPACE, space.code).set(Abi.CALL_REVISION, start);
  }
}
