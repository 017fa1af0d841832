package conclave;

/**
 * A lease that the client renews. The {@link WriteOptions#lease keys} and {@link GrantOptions#lease
 * locks} under it end when it is released or lost. It stays open if you drop the reference.
 */
public final class Lease extends Hold {
  private final long id;

  Lease(Session session, Answer answer) {
    super(session, answer.item());
    id = answer.get(Abi.ANSWER_LEASE);
  }

  /** Returns the number by which the cluster knows this lease. */
  public long id() {
    return id;
  }

  @Override
  public String toString() {
    return "Lease[id=" + id + "]";
  }
}
