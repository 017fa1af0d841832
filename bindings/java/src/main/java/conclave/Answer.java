package conclave;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Reads a completion of the agent. Use it only while that completion is valid. */
final class Answer extends Frame {
  private long completion;

  Answer() {}

  /** The answer of a {@link Waiter}, which is complete already. */
  Answer(ByteBuffer filled) {
    super(filled);
  }

  /** Allocates nothing, so even without memory, the right receiver hears of the completion. */
  void load(long address) {
    completion = address;
    Agent.copy(completion, address(), capacity());
  }

  private void loadRest() {
    if (get(Abi.ANSWER_SIZE) > capacity()) {
      reserve(get(Abi.ANSWER_SIZE));
      load(completion);
    }
  }

  int kind() {
    return (int) get(Abi.ANSWER_KIND);
  }

  int status() {
    return (int) get(Abi.ANSWER_STATUS);
  }

  long context() {
    return get(Abi.ANSWER_CONTEXT);
  }

  long item() {
    return get(Abi.ANSWER_ITEM);
  }

  long revision() {
    return get(Abi.ANSWER_REVISION);
  }

  boolean is(int slot) {
    return get(slot) != 0;
  }

  long span(int slot) {
    loadRest();
    return get(slot);
  }

  Bytes value() {
    return bytesAt(span(Abi.ANSWER_VALUE));
  }

  int rows() {
    return (int) get(Abi.ANSWER_ROWS);
  }

  long cell(int row, int slot) {
    loadRest();
    return get(Abi.ANSWER_SLOTS + Objects.checkIndex(row, rows()) * Abi.ROW_SLOTS + slot);
  }

  ConclaveException exception() {
    return Failure.exception(status(), get(Abi.ANSWER_REASON), this);
  }

  /** Throws the error, if there is one. */
  Answer ok() {
    if (status() != Abi.OK) {
      throw exception();
    }
    return this;
  }

  /** False for the status that means no. Throws any other error. */
  boolean okUnless(int no) {
    return status() != no && ok() != null;
  }

  Entry entry(int row) {
    return new Entry(
        bytesAt(cell(row, Abi.ROW_NAME)),
        bytesAt(cell(row, Abi.ROW_VALUE)),
        cell(row, Abi.ROW_VERSION),
        cell(row, Abi.ROW_CREATED),
        cell(row, Abi.ROW_MODIFIED),
        cell(row, Abi.ROW_LEASE));
  }

  Leader leader() {
    return new Leader(get(Abi.ANSWER_TOKEN), value(), get(Abi.ANSWER_LEASE));
  }

  Outcome outcome() {
    List<ActionResult> results = new ArrayList<>();
    for (int row = 0; row < rows(); row++) {
      results.add(new ActionResult(this, row));
    }
    boolean succeeded = is(Abi.ANSWER_SUCCEEDED);
    int failed = succeeded ? -1 : (int) get(Abi.ANSWER_STEP);
    return new Outcome(succeeded, failed, revision(), get(Abi.ANSWER_COUNT), List.copyOf(results));
  }

  Event event() {
    return new Event(
        What.of(get(Abi.ANSWER_WHAT)),
        bytesAt(span(Abi.ANSWER_NAME)),
        value(),
        revision(),
        get(Abi.ANSWER_TOKEN),
        get(Abi.ANSWER_VERSION),
        get(Abi.ANSWER_LEASE));
  }
}
