package conclave;

/** The client or the watch is closed. A change that was open may have happened. */
public final class ClosedException extends ConclaveException {
  private static final long serialVersionUID = 1;

  ClosedException(String status, String message) {
    super(Failure.CLOSED, status, message);
  }
}
