package conclave;

import static java.nio.charset.StandardCharsets.UTF_8;

/** The kinds of error that a program must tell apart. */
public enum Failure {
  /** No error. */
  NONE(Abi.FAILURE_NONE),
  /** See {@link InvalidArgumentException}. */
  INVALID_ARGUMENT(Abi.FAILURE_INVALID_ARGUMENT),
  /** See {@link BusyException}. */
  BUSY(Abi.FAILURE_BUSY),
  /** See {@link LockLostException}. */
  LOCK_LOST(Abi.FAILURE_LOCK_LOST),
  /** See {@link UnavailableException}. */
  UNAVAILABLE(Abi.FAILURE_UNAVAILABLE),
  /** See {@link UnknownOutcomeException}. */
  UNKNOWN_OUTCOME(Abi.FAILURE_UNKNOWN_OUTCOME),
  /** See {@link ConflictException}. */
  CONFLICT(Abi.FAILURE_CONFLICT),
  /** See {@link NotFoundException}. */
  NOT_FOUND(Abi.FAILURE_NOT_FOUND),
  /** See {@link MismatchException}. */
  MISMATCH(Abi.FAILURE_MISMATCH),
  /** See {@link FullException}. */
  FULL(Abi.FAILURE_FULL),
  /** See {@link CompactedException}. */
  COMPACTED(Abi.FAILURE_COMPACTED),
  /** See {@link DeniedException}. */
  DENIED(Abi.FAILURE_DENIED),
  /** See {@link ClosedException}. */
  CLOSED(Abi.FAILURE_CLOSED),
  /** See {@link CancelledException}. */
  CANCELLED(Abi.FAILURE_CANCELLED),
  /** Any other error, such as one of the operating system. */
  OTHER(Abi.FAILURE_OTHER);

  private static final Failure[] ALL = values();

  private final int code;

  Failure(int code) {
    this.code = code;
  }

  static Failure of(int status) {
    int code = status == Abi.OK ? Abi.FAILURE_NONE : Agent.failureOf(status);
    for (Failure failure : ALL) {
      if (failure.code == code) {
        return failure;
      }
    }
    return OTHER;
  }

  static void check(int status) {
    if (status != Abi.OK) {
      throw exception(status);
    }
  }

  static ConclaveException exception(int status) {
    return exception(status, 0, null);
  }

  /** The reason is the address of a C string, or 0. The answer may be null. */
  static ConclaveException exception(int status, long reason, Answer answer) {
    return exception(status, new String(Agent.message(status, reason), UTF_8), answer);
  }

  static ConclaveException exception(int status, String message, Answer answer) {
    String name = Agent.nameOf(status);
    return switch (of(status)) {
      case INVALID_ARGUMENT -> new InvalidArgumentException(name, message);
      case BUSY -> new BusyException(name, message);
      case LOCK_LOST -> new LockLostException(name, message);
      case UNAVAILABLE -> new UnavailableException(name, message);
      case UNKNOWN_OUTCOME -> new UnknownOutcomeException(name, message);
      case CONFLICT ->
          new ConflictException(
              name,
              message,
              slot(answer, Abi.ANSWER_VERSION, 0),
              (int) slot(answer, Abi.ANSWER_STEP, -1));
      case NOT_FOUND -> new NotFoundException(name, message);
      case MISMATCH -> new MismatchException(name, message);
      case FULL -> new FullException(name, message);
      case COMPACTED -> new CompactedException(name, message, slot(answer, Abi.ANSWER_REVISION, 0));
      case DENIED -> new DeniedException(name, message);
      case CLOSED -> new ClosedException(name, message);
      case CANCELLED -> new CancelledException(name, message);
      default -> new ConclaveException(OTHER, name, message);
    };
  }

  private static long slot(Answer answer, int slot, long otherwise) {
    return answer == null ? otherwise : answer.get(slot);
  }
}
