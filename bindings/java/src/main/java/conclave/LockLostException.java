package conclave;

/** A lock, leadership or lease is lost or was released. Stop the work that it protects. */
public final class LockLostException extends ConclaveException {
  private static final long serialVersionUID = 1;

  LockLostException(String status, String message) {
    super(Failure.LOCK_LOST, status, message);
  }
}
