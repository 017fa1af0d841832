package conclave;

/** The library has ended the call, as when a lock is released during its upgrade. */
public final class CancelledException extends ConclaveException {
  private static final long serialVersionUID = 1;

  CancelledException(String status, String message) {
    super(Failure.CANCELLED, status, message);
  }
}
