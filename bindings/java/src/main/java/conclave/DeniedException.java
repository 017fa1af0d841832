package conclave;

/** The client has no valid credentials, or its roles do not allow the call. */
public final class DeniedException extends ConclaveException {
  private static final long serialVersionUID = 1;

  DeniedException(String status, String message) {
    super(Failure.DENIED, status, message);
  }
}
