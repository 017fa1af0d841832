package conclave;

/** What an event of a watch reports. */
public enum What {
  /** A client has acquired the lock, or was elected. */
  GRANTED(Abi.GRANTED),
  /** The holder has released the lock, or the leader has resigned. */
  RELEASED(Abi.RELEASED),
  /** The lease of a grant or a key has ended, or the TTL of a key is over. */
  ENDED(Abi.ENDED),
  /** An operator has released it by force. */
  FORCED(Abi.WAS_FORCED),
  /** A candidate with a higher priority has replaced the leader. */
  PREEMPTED(Abi.WAS_PREEMPTED),
  /** The leader has changed its value. */
  PROCLAIMED(Abi.PROCLAIMED),
  /** The key was written. */
  PUT(Abi.PUT),
  /** The key got a large value, which the cluster no longer has. A later event follows. */
  PUT_UNREAD(Abi.PUT_UNREAD),
  /** The key was deleted. */
  DELETED(Abi.DELETED),
  /** The decision was made. */
  DECIDED(Abi.DECIDED),
  /** Only for the observer of a polled client: the cluster has been silent for the timeout. */
  LEADER_UNKNOWN(Abi.LEADER_UNKNOWN),
  /** Something that this release does not know. */
  UNKNOWN(0);

  private static final What[] ALL = values();

  final int code;

  What(int code) {
    this.code = code;
  }

  static What of(long code) {
    for (What what : ALL) {
      if (what.code == code) {
        return what;
      }
    }
    return UNKNOWN;
  }
}
