package conclave;

/**
 * The result of one action of a transaction. Rarely, the action has happened, but the client could
 * not read all of a long answer in time. The methods whose result is missing then throw an {@link
 * UnknownOutcomeException}.
 */
public final class ActionResult {
  private final int status;
  private final Bytes value;
  private final long version;
  private final long revision;
  private final long sum;

  ActionResult(Answer answer, int row) {
    status = (int) answer.cell(row, Abi.ROW_STATUS);
    value = answer.bytesAt(answer.cell(row, Abi.ROW_VALUE));
    version = answer.cell(row, Abi.ROW_VERSION);
    revision = answer.cell(row, Abi.ROW_MODIFIED);
    sum = answer.cell(row, Abi.ROW_SUM);
  }

  /** Returns false if a get or a delete has found no key. */
  public boolean found() {
    requireRead(Abi.UNKNOWN);
    return status != Abi.NOT_FOUND;
  }

  /** Returns the value of a get. It is empty if there is no such key. */
  public Bytes value() {
    requireRead(Abi.UNKNOWN);
    requireRead(Abi.TOO_LARGE);
    return value;
  }

  /** Returns the version of the key after a put or a get, and its last one after a delete. */
  public long version() {
    requireRead(Abi.UNKNOWN);
    return version;
  }

  /** Returns the revision of the key's last change. */
  public long revision() {
    requireRead(Abi.UNKNOWN);
    return revision;
  }

  /** Returns the sum of an add, or the number of deleted keys of a range or a prefix. */
  public long sum() {
    requireRead(Abi.UNKNOWN);
    return sum;
  }

  private void requireRead(int unread) {
    if (status == unread) {
      throw new UnknownOutcomeException(
          Agent.nameOf(status),
          "The transaction was executed, but this result could not be read in time: read fewer"
              + " keys in one transaction, or raise the timeout.");
    }
  }

  @Override
  public String toString() {
    return "ActionResult[status=%s, value=%s, version=%d, revision=%d, sum=%d]"
        .formatted(Agent.nameOf(status), value, version, revision, sum);
  }
}
