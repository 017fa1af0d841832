package conclave;

/** A key has another version, a condition is false, or another holder is upgrading. */
public final class ConflictException extends ConclaveException {
  private static final long serialVersionUID = 1;

  /** The present version of the key. */
  private final long version;

  /** The position of the false condition. */
  private final int step;

  ConflictException(String status, String message, long version, int step) {
    super(Failure.CONFLICT, status, message);
    this.version = version;
    this.step = step;
  }

  /**
   * Returns the present version of the key. It is 0 if the key is missing, and can be 0 if you may
   * not read it.
   */
  public long version() {
    return version;
  }

  /** Returns the position of the step that has refused a commit or a transaction, or -1. */
  public int step() {
    return step;
  }
}
