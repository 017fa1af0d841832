package conclave;

/** Selects the next leader. All candidates of an election must use the same policy. */
public enum Policy {
  /** The candidate that has waited longest. */
  FIFO(Abi.FIFO),
  /** The highest priority, and among equals the candidate that has waited longest. */
  PRIORITY(Abi.PRIORITY),
  /**
   * As PRIORITY, and a higher priority replaces the leader at once. The old leader may learn of
   * that a little later, so only the tokens keep the two apart.
   */
  PREEMPT(Abi.PREEMPT);

  final int code;

  Policy(int code) {
    this.code = code;
  }
}
