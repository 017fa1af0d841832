package conclave;

/** Others use the name as another kind of lock, or the value of a counter is no number. */
public final class MismatchException extends ConclaveException {
  private static final long serialVersionUID = 1;

  MismatchException(String status, String message) {
    super(Failure.MISMATCH, status, message);
  }
}
