package conclave;

/** What a watch follows. The same name in two spaces means two different things. */
public enum Space {
  /** Keys. */
  KEY(Abi.SPACE_KEY),
  /** Locks and semaphores. */
  LOCK(Abi.SPACE_LOCK),
  /** Elections. */
  ELECTION(Abi.SPACE_ELECTION),
  /** Decisions. */
  DECISION(Abi.SPACE_DECISION);

  final int code;

  Space(int code) {
    this.code = code;
  }
}
