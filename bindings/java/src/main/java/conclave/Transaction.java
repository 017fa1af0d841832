package conclave;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Conditions, then actions, and then perhaps actions for the case that a condition is false. The
 * cluster executes one list of actions in one revision.
 *
 * <pre>{@code
 * Outcome outcome = client.transaction(new Transaction()
 *     .ifToken(lock).ifRevision("config", Relation.EQUAL, entry.modified())
 *     .put("config", "new")
 *     .otherwise().get("config"));
 * }</pre>
 *
 * <p>A list of actions can change each key only once. A range goes from its start up to, but not
 * including, its end, and an empty one of these means no bound. A {@link Bytes#viewOf view} is read
 * when the call starts. To make no garbage, pass {@link Bytes}, and {@link #clear} the transaction
 * for its next use.
 */
public final class Transaction {
  private static final class Step {
    private int kind;
    private int flags;
    private int relation;
    private Bytes name;
    private Bytes value;
    private long number;
    private long amount;
  }

  private final List<Step> steps = new ArrayList<>();
  private int size;
  private int flags;

  /** Begins without steps. */
  public Transaction() {}

  /** Removes all steps. */
  public Transaction clear() {
    size = 0;
    flags = 0;
    return this;
  }

  /** Demands that this lock or leadership of the same client holds. */
  public Transaction ifToken(Grant grant) {
    return ifItem(grant.item);
  }

  /** As {@link #ifToken}, with the item of a {@link PolledClient}. */
  public Transaction ifItem(long item) {
    return step(Abi.IF_GRANT, Bytes.EMPTY, Bytes.EMPTY, Arguments.item(item), 0);
  }

  /** Demands that this token, which may be another process's, holds the lock. */
  public Transaction ifHolds(String name, long token) {
    return ifHolds(Bytes.of(name), token);
  }

  /** As {@link #ifHolds(String, long)}, with the name in UTF-8. */
  public Transaction ifHolds(Bytes name, long token) {
    return step(Abi.IF_LOCK, name, Bytes.EMPTY, token, 0);
  }

  /** Demands that this token leads the election. */
  public Transaction ifLeads(String name, long token) {
    return ifLeads(Bytes.of(name), token);
  }

  /** As {@link #ifLeads(String, long)}, with the name in UTF-8. */
  public Transaction ifLeads(Bytes name, long token) {
    return step(Abi.IF_LEADER, name, Bytes.EMPTY, token, 0);
  }

  /** Compares the version of a key. A missing key has version 0. */
  public Transaction ifVersion(String key, Relation relation, long version) {
    return ifVersion(Bytes.of(key), relation, version);
  }

  /** As {@link #ifVersion(String, Relation, long)}, with any bytes. */
  public Transaction ifVersion(Bytes key, Relation relation, long version) {
    return compare(Abi.IF_VERSION, key, relation, Bytes.EMPTY, version);
  }

  /** Compares the revision of a key's last change. A missing key has revision 0. */
  public Transaction ifRevision(String key, Relation relation, long revision) {
    return ifRevision(Bytes.of(key), relation, revision);
  }

  /** As {@link #ifRevision(String, Relation, long)}, with any bytes. */
  public Transaction ifRevision(Bytes key, Relation relation, long revision) {
    return compare(Abi.IF_MODIFIED, key, relation, Bytes.EMPTY, revision);
  }

  /** Compares the value of a key, byte by byte. For a missing key, every comparison is false. */
  public Transaction ifValue(String key, Relation relation, String value) {
    return ifValue(Bytes.of(key), relation, Bytes.of(value));
  }

  /** As {@link #ifValue(String, Relation, String)}, with any bytes. */
  public Transaction ifValue(Bytes key, Relation relation, Bytes value) {
    return compare(Abi.IF_VALUE, key, relation, value, 0);
  }

  /** Demands that a range has so many keys, and that none is newer than the revision. */
  public Transaction ifUnchanged(String start, String end, long count, long revision) {
    return ifUnchanged(Bytes.of(start), Bytes.of(end), count, revision);
  }

  /** As {@link #ifUnchanged(String, String, long, long)}, with any bytes. */
  public Transaction ifUnchanged(Bytes start, Bytes end, long count, long revision) {
    Arguments.require(count >= 0 && revision >= 0, "A count or revision must not be negative.");
    return step(Abi.IF_RANGE, start, end, revision, count);
  }

  /** Writes a key. */
  public Transaction put(String key, String value) {
    return put(Bytes.of(key), Bytes.of(value));
  }

  /** As {@link #put(String, String)}, with any bytes. */
  public Transaction put(Bytes key, Bytes value) {
    return put(key, value, WriteOptions.DEFAULTS);
  }

  /** Writes a key with the lease or the TTL of the options, which must have no condition. */
  public Transaction put(Bytes key, Bytes value, WriteOptions options) {
    Arguments.require(
        !options.hasCondition(), "Give a condition to the transaction, and not to its put.");
    return step(Abi.DO_PUT, key, value, options.keyLease(), options.keyTtlMs());
  }

  /** Reads a key, as the actions before have left it. */
  public Transaction get(String key) {
    return get(Bytes.of(key));
  }

  /** As {@link #get(String)}, with any bytes. */
  public Transaction get(Bytes key) {
    return step(Abi.DO_GET, key, Bytes.EMPTY, 0, 0);
  }

  /** Adds to a key whose value is a decimal number. A missing key counts as 0. */
  public Transaction add(String key, long addend) {
    return add(Bytes.of(key), addend);
  }

  /** As {@link #add(String, long)}, with any bytes. */
  public Transaction add(Bytes key, long addend) {
    return step(Abi.DO_ADD, key, Bytes.EMPTY, 0, addend);
  }

  /** Deletes a key, if it exists. */
  public Transaction delete(String key) {
    return delete(Bytes.of(key));
  }

  /** As {@link #delete(String)}, with any bytes. */
  public Transaction delete(Bytes key) {
    return step(Abi.DO_DELETE, key, Bytes.EMPTY, 0, 0);
  }

  /** Deletes the keys of a range that no other action changes. Only one end may be empty. */
  public Transaction deleteRange(String start, String end) {
    return deleteRange(Bytes.of(start), Bytes.of(end));
  }

  /** As {@link #deleteRange(String, String)}, with any bytes. */
  public Transaction deleteRange(Bytes start, Bytes end) {
    return step(Abi.DO_DELETE_RANGE, start, end, 0, 0);
  }

  /** Deletes the keys with a prefix that no other action changes. An empty prefix is refused. */
  public Transaction deletePrefix(String prefix) {
    return deletePrefix(Bytes.of(prefix));
  }

  /** As {@link #deletePrefix(String)}, with any bytes. */
  public Transaction deletePrefix(Bytes prefix) {
    return step(Abi.DO_DELETE_PREFIX, prefix, Bytes.EMPTY, 0, 0);
  }

  /** Deletes all keys that no other action changes. */
  public Transaction deleteAll() {
    return step(Abi.DO_DELETE_ALL, Bytes.EMPTY, Bytes.EMPTY, 0, 0);
  }

  /** The following actions are executed instead of the others if a condition is false. */
  public Transaction otherwise() {
    flags = Abi.STEP_ELSE;
    return this;
  }

  private Transaction compare(int kind, Bytes key, Relation relation, Bytes value, long number) {
    Arguments.require(number >= 0, "A version or revision must not be negative.");
    int code = relation.code;
    step(kind, key, value, number, 0);
    steps.get(size - 1).relation = code;
    return this;
  }

  private Transaction step(int kind, Bytes name, Bytes value, long number, long amount) {
    if (size == steps.size()) {
      steps.add(new Step());
    }
    Step step = steps.get(size);
    step.kind = kind;
    step.flags = flags;
    step.relation = 0;
    step.name = Objects.requireNonNull(name);
    step.value = Objects.requireNonNull(value);
    step.number = number;
    step.amount = amount;
    size++;
    return this;
  }

  int size() {
    return size;
  }

  void writeStep(int index, Frame frame, int row) {
    Step step = steps.get(index);
    frame.set(row + Abi.STEP_KIND, step.kind);
    frame.set(row + Abi.STEP_FLAGS, step.flags);
    frame.set(row + Abi.STEP_RELATION, step.relation);
    frame.set(row + Abi.STEP_NAME, frame.add(step.name));
    frame.set(row + Abi.STEP_VALUE, frame.add(step.value));
    frame.set(row + Abi.STEP_NUMBER, step.number);
    frame.set(row + Abi.STEP_AMOUNT, step.amount);
  }
}
