package conclave;

/** The terms of a lease. */
public final class LeaseOptions extends HoldOptions<LeaseOptions> {
  /** Begins with the defaults. */
  public LeaseOptions() {}

  @Override
  LeaseOptions self() {
    return this;
  }
}
