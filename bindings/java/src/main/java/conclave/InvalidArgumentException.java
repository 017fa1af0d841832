package conclave;

/** A name, value or option is not allowed. Nothing was changed. */
public final class InvalidArgumentException extends ConclaveException {
  private static final long serialVersionUID = 1;

  InvalidArgumentException(String status, String message) {
    super(Failure.INVALID_ARGUMENT, status, message);
  }

  InvalidArgumentException(String message) {
    this("", message);
  }
}
