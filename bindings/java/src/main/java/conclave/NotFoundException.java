package conclave;

/** Something that the call needs does not exist. */
public final class NotFoundException extends ConclaveException {
  private static final long serialVersionUID = 1;

  NotFoundException(String status, String message) {
    super(Failure.NOT_FOUND, status, message);
  }
}
