package conclave;

/** No final answer came. The change may have happened, or may still happen. */
public final class UnknownOutcomeException extends ConclaveException {
  private static final long serialVersionUID = 1;

  UnknownOutcomeException(String status, String message) {
    super(Failure.UNKNOWN_OUTCOME, status, message);
  }
}
