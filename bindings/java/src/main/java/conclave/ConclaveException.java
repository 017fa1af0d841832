package conclave;

/** An error of Conclave. Its message says what has happened and what to do. */
public class ConclaveException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** What kind of error this is. */
  private final Failure failure;

  /** The name of the status. */
  private final String status;

  ConclaveException(Failure failure, String status, String message) {
    super(message);
    this.failure = failure;
    this.status = status;
  }

  /** Returns the kind of error, for a {@code switch}. Each kind but OTHER has a subclass. */
  public final Failure failure() {
    return failure;
  }

  /**
   * Returns the name that the C library and the command line use, such as {@code wait_timeout}. It
   * is empty if the error has arisen in Java.
   */
  public final String status() {
    return status;
  }
}
