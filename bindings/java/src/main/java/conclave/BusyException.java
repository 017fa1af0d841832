package conclave;

/** The time to wait is over, and another client or thread still holds the lock or leads. */
public final class BusyException extends ConclaveException {
  private static final long serialVersionUID = 1;

  BusyException(String status, String message) {
    super(Failure.BUSY, status, message);
  }
}
