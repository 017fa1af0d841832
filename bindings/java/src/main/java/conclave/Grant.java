package conclave;

/** A lock or a leadership. It can {@link WriteOptions#ifToken fence} a write. */
public abstract class Grant extends Hold {
  private final long token;

  Grant(Session session, long item, long token) {
    super(session, item);
    this.token = token;
  }

  /**
   * Returns the fencing token, which is higher for each new grant of a name. Send it to the
   * resource that you protect, and let that refuse lower ones.
   */
  public long token() {
    return token;
  }

  @Override
  public String toString() {
    return getClass().getSimpleName() + "[token=" + token() + "]";
  }
}
