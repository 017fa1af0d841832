package conclave;

/** How to observe an election. By default, an observer outlasts a silent cluster. */
public final class ObserveOptions {
  private int flags;

  /** Begins with the defaults. */
  public ObserveOptions() {}

  /** As {@link WatchOptions#requireQuorum}. */
  public ObserveOptions requireQuorum() {
    flags |= Abi.AGENT_REQUIRE_QUORUM;
    return this;
  }

  void writeTo(Call call) {
    call.flag(flags);
  }
}
