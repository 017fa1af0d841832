package conclave;

/** The cluster no longer has the events that a watch needs, or has forgotten a decision. */
public final class CompactedException extends ConclaveException {
  private static final long serialVersionUID = 1;

  /** The oldest revision that can be watched. */
  private final long revision;

  CompactedException(String status, String message, long revision) {
    super(Failure.COMPACTED, status, message);
    this.revision = revision;
  }

  /** Returns the oldest revision that the cluster could still report to the watch. */
  public long revision() {
    return revision;
  }
}
