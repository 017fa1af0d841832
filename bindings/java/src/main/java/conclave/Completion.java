package conclave;

import java.nio.BufferOverflowException;
import java.nio.ByteBuffer;

/**
 * A result, a notice or an event of a {@link PolledClient}. It is a view that is valid only on the
 * handler's thread, until the handler returns. Afterwards its methods throw an {@link
 * IllegalStateException}, until the client uses the object for another completion.
 *
 * <p>Numbers that an operation does not set are 0. Lists and transactions have <i>rows</i>. Only
 * {@link #exception} makes garbage. The methods that copy bytes append them to your buffer, or
 * throw a {@link BufferOverflowException}.
 */
public final class Completion {
  /** What a completion reports. */
  public enum Kind {
    /** The result of a call. Each call but a watch has exactly one, unless you end it before. */
    DONE,
    /** A lock, leadership or lease is lost. End it, if it has several names. */
    LOST,
    /** Another client wants a lock that was taken with {@link LockOptions#tellWanted}. */
    WANTED,
    /** An event of a watch. */
    EVENT,
    /** A watch has ended. */
    END
  }

  private final Answer answer;
  private Thread reader; // no other thread can ever read its own identity here

  Completion(Answer answer) {
    this.answer = answer;
  }

  void setReader(Thread thread) {
    reader = thread;
  }

  private Answer answer() {
    if (reader != Thread.currentThread()) {
      throw new IllegalStateException(
          "A completion is valid only inside the handler: copy what you need there.");
    }
    return answer;
  }

  /** Returns what this completion reports. */
  public Kind kind() {
    return switch (answer().kind()) {
      case Abi.COMPLETION_DONE -> Kind.DONE;
      case Abi.COMPLETION_WANTED -> Kind.WANTED;
      case Abi.COMPLETION_EVENT -> Kind.EVENT;
      case Abi.COMPLETION_END -> Kind.END;
      default -> Kind.LOST;
    };
  }

  /** Returns the context of the call. */
  public long context() {
    return answer().context();
  }

  /** Returns the item of the call. */
  public long item() {
    return answer().item();
  }

  /** Returns whether there is no failure. */
  public boolean ok() {
    return answer().status() == Abi.OK;
  }

  /** Returns the kind of failure, or {@link Failure#NONE}. */
  public Failure failure() {
    return Failure.of(answer().status());
  }

  /** As {@link ConclaveException#status}, or {@code ok}. */
  public String status() {
    return Agent.nameOf(answer().status());
  }

  /** Returns the failure with its message, or null. It stays valid. */
  public ConclaveException exception() {
    return ok() ? null : answer.exception();
  }

  /** Returns the token of a grant, a leader or an event. */
  public long token() {
    return answer().get(Abi.ANSWER_TOKEN);
  }

  /** Returns the id of a lease, or that of a leader or an event. */
  public long lease() {
    return answer().get(Abi.ANSWER_LEASE);
  }

  /** Returns the revision of a change, a decision or an event. */
  public long revision() {
    return answer().revision();
  }

  /** Returns the revision at which a page was read. */
  public long readAt() {
    return answer().get(Abi.ANSWER_INDEX);
  }

  /** Returns the version of the key after a write, a conflict or an event. */
  public long version() {
    return answer().get(Abi.ANSWER_VERSION);
  }

  /** Returns the sum of an add. */
  public long sum() {
    return answer().get(Abi.ANSWER_SUM);
  }

  /** Returns whether this call has made the decision. */
  public boolean ours() {
    return answer().is(Abi.ANSWER_OURS);
  }

  /** Returns whether all conditions of a transaction were true. */
  public boolean succeeded() {
    return answer().is(Abi.ANSWER_SUCCEEDED);
  }

  /** Returns the position of the step that has made a transaction or commit fail, or -1. */
  public int step() {
    return (int) answer().get(Abi.ANSWER_STEP);
  }

  /** Returns whether another page may follow. */
  public boolean more() {
    return answer().is(Abi.ANSWER_MORE);
  }

  /** Returns the number of keys that a list has in all, or that a transaction has changed. */
  public long count() {
    return answer().get(Abi.ANSWER_COUNT);
  }

  /** Returns what an event reports. */
  public What what() {
    return What.of(answer().get(Abi.ANSWER_WHAT));
  }

  /** Returns the length of the name of an event. */
  public int nameLength() {
    return Frame.lengthOf(answer().get(Abi.ANSWER_NAME));
  }

  /** Copies the name of an event. */
  public void copyName(ByteBuffer target) {
    copy(answer().span(Abi.ANSWER_NAME), target);
  }

  /** Returns the length of the value of an event, a leader or a decision. */
  public int valueLength() {
    return Frame.lengthOf(answer().get(Abi.ANSWER_VALUE));
  }

  /** Copies the value of an event, a leader or a decision. */
  public void copyValue(ByteBuffer target) {
    copy(answer().span(Abi.ANSWER_VALUE), target);
  }

  /** Returns the number of keys that were read, or of actions that were executed. */
  public int rows() {
    return answer().rows();
  }

  /**
   * Returns {@link Failure#NOT_FOUND} if an action has found no key, and {@link
   * Failure#UNKNOWN_OUTCOME} if it has happened, but its result could not be read in time.
   */
  public Failure rowFailure(int row) {
    int status = (int) answer().cell(row, Abi.ROW_STATUS);
    return status == Abi.TOO_LARGE ? Failure.UNKNOWN_OUTCOME : Failure.of(status);
  }

  /** Returns the length of the name of a key that was read. */
  public int rowKeyLength(int row) {
    return Frame.lengthOf(answer().cell(row, Abi.ROW_NAME));
  }

  /** Copies the name of a key that was read. */
  public void copyRowKey(int row, ByteBuffer target) {
    copy(answer().cell(row, Abi.ROW_NAME), target);
  }

  /** Returns the length of the value in a row. */
  public int rowValueLength(int row) {
    return Frame.lengthOf(answer().cell(row, Abi.ROW_VALUE));
  }

  /** Copies the value in a row. */
  public void copyRowValue(int row, ByteBuffer target) {
    copy(answer().cell(row, Abi.ROW_VALUE), target);
  }

  /** Returns the version of the key in a row. */
  public long rowVersion(int row) {
    return answer().cell(row, Abi.ROW_VERSION);
  }

  /** Returns the revision that has created a key that was read. */
  public long rowCreated(int row) {
    return answer().cell(row, Abi.ROW_CREATED);
  }

  /** Returns the revision of the last change of the key in a row. */
  public long rowModified(int row) {
    return answer().cell(row, Abi.ROW_MODIFIED);
  }

  /** Returns the id of the lease of a key that was read, or 0. */
  public long rowLease(int row) {
    return answer().cell(row, Abi.ROW_LEASE);
  }

  /** As {@link ActionResult#sum}. */
  public long rowSum(int row) {
    return answer().cell(row, Abi.ROW_SUM);
  }

  private void copy(long span, ByteBuffer target) {
    if (Frame.lengthOf(span) > target.remaining()) {
      throw new BufferOverflowException();
    }
    answer.copyTo(target, span);
  }
}
