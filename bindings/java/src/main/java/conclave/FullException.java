package conclave;

/** A table of the cluster, a quota or a limit of the client is full. */
public final class FullException extends ConclaveException {
  private static final long serialVersionUID = 1;

  FullException(String status, String message) {
    super(Failure.FULL, status, message);
  }
}
