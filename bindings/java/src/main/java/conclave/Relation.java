package conclave;

/** How a present version, revision or value must compare with the one in a condition. */
public enum Relation {
  /** They are the same. */
  EQUAL(Abi.EQUAL),
  /** They differ. */
  NOT_EQUAL(Abi.NOT_EQUAL),
  /** The present one is less. */
  LESS(Abi.LESS),
  /** The present one is greater. */
  GREATER(Abi.GREATER);

  final int code;

  Relation(int code) {
    this.code = code;
  }
}
