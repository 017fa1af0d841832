package conclave;

/** The cluster did not answer in time. Nothing was changed. */
public final class UnavailableException extends ConclaveException {
  private static final long serialVersionUID = 1;

  UnavailableException(String status, String message) {
    super(Failure.UNAVAILABLE, status, message);
  }
}
