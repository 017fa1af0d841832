package conclave;

import java.util.List;

/** Writes each operation into a frame, for both kinds of client. */
final class Call extends Frame {
  private Call begin(int operation, long furtherSlots) {
    clear(Abi.CALL_SLOTS, furtherSlots);
    return with(Abi.CALL_OPERATION, operation);
  }

  private Call begin(int operation) {
    return begin(operation, 0);
  }

  Call with(int slot, long value) {
    set(slot, value);
    return this;
  }

  private Call with(int slot, CharSequence text) {
    return with(slot, add(text));
  }

  private Call with(int slot, Bytes bytes) {
    return with(slot, add(bytes));
  }

  Call flag(int flag) {
    return with(Abi.CALL_FLAGS, get(Abi.CALL_FLAGS) | flag);
  }

  long item() {
    return get(Abi.CALL_RECEIPT_ITEM);
  }

  ConclaveException refusal(int status) {
    return Failure.exception(status, get(Abi.CALL_RECEIPT_REASON), null);
  }

  Call lock(CharSequence name, LockOptions options) {
    options.writeTo(begin(Abi.AGENT_ACQUIRE));
    return with(Abi.CALL_NAME, name);
  }

  Call lock(List<? extends CharSequence> names, LockOptions options) {
    int more = names.size() - 1;
    Arguments.require(more >= 0, "A lock needs at least one name.");
    options.writeTo(begin(Abi.AGENT_ACQUIRE, more));
    for (int i = 0; i < more; i++) {
      with(Abi.CALL_SLOTS + i, names.get(i + 1));
    }
    return with(Abi.CALL_NAME, names.get(0)).with(Abi.CALL_MORE_COUNT, more);
  }

  Call elect(CharSequence name, Bytes value, ElectionOptions options) {
    options.writeTo(begin(Abi.AGENT_ACQUIRE));
    return with(Abi.CALL_NAME, name).with(Abi.CALL_VALUE, value);
  }

  Call lease(CharSequence name, LeaseOptions options) {
    options.writeTo(begin(Abi.AGENT_OPEN_LEASE));
    return with(Abi.CALL_NAME, name);
  }

  Call release(long item) {
    return begin(Abi.AGENT_RELEASE).with(Abi.CALL_ITEM, item);
  }

  Call upgrade(long item, long waitMs) {
    return begin(Abi.AGENT_UPGRADE).with(Abi.CALL_ITEM, item).with(Abi.CALL_WAIT_MS, waitMs);
  }

  Call downgrade(long item) {
    return begin(Abi.AGENT_DOWNGRADE).with(Abi.CALL_ITEM, item);
  }

  Call proclaim(long item, Bytes value) {
    return begin(Abi.AGENT_PROCLAIM).with(Abi.CALL_ITEM, item).with(Abi.CALL_VALUE, value);
  }

  Call leader(CharSequence name) {
    return begin(Abi.AGENT_LEADER).with(Abi.CALL_NAME, name);
  }

  Call observe(CharSequence name, ObserveOptions options) {
    options.writeTo(begin(Abi.AGENT_OBSERVE));
    return with(Abi.CALL_NAME, name);
  }

  Call checkToken(CharSequence name, long token) {
    return begin(Abi.AGENT_CHECK).with(Abi.CALL_NAME, name).with(Abi.CALL_TOKEN, token);
  }

  Call checkLeader(CharSequence name, long token) {
    return checkToken(name, token).flag(Abi.AGENT_ELECTION);
  }

  Call getKey(Bytes key) {
    return begin(Abi.AGENT_GET).with(Abi.CALL_NAME, key);
  }

  Call keys(Bytes prefix, Bytes after) {
    return begin(Abi.AGENT_LIST).with(Abi.CALL_NAME, prefix).with(Abi.CALL_AFTER, after);
  }

  Call scan(Bytes start, Bytes end, Bytes after) {
    return keys(start, after).with(Abi.CALL_VALUE, end).flag(Abi.AGENT_RANGE);
  }

  private Call write(int operation, Bytes key, WriteOptions options) {
    options.writeTo(begin(operation));
    return with(Abi.CALL_NAME, key);
  }

  Call put(Bytes key, Bytes value, WriteOptions options) {
    return write(Abi.AGENT_PUT, key, options).with(Abi.CALL_VALUE, value);
  }

  Call putSequential(Bytes prefix, Bytes value, WriteOptions options) {
    return put(prefix, value, options).flag(Abi.AGENT_SEQUENTIAL);
  }

  Call delete(Bytes key, WriteOptions options) {
    return write(Abi.AGENT_DELETE, key, options);
  }

  Call addTo(Bytes key, long addend, WriteOptions options) {
    Arguments.require(!options.comparesKey(), "An add can't compare the key: use a transaction.");
    return write(Abi.AGENT_ADD, key, options).with(Abi.CALL_ADDEND, addend);
  }

  /** The operation is AGENT_TRANSACT or AGENT_COMMIT. */
  Call transaction(int operation, Transaction transaction) {
    int count = transaction.size();
    begin(operation, (long) count * Abi.STEP_SLOTS);
    for (int i = 0; i < count; i++) {
      transaction.writeStep(i, this, Abi.CALL_SLOTS + i * Abi.STEP_SLOTS);
    }
    return with(Abi.CALL_STEP_COUNT, count);
  }

  Call decide(CharSequence name, Bytes value) {
    return begin(Abi.AGENT_DECIDE).with(Abi.CALL_NAME, name).with(Abi.CALL_VALUE, value);
  }

  Call decided(CharSequence name) {
    return begin(Abi.AGENT_DECIDED).with(Abi.CALL_NAME, name);
  }

  Call watch(Bytes name, WatchOptions options) {
    options.writeTo(begin(Abi.AGENT_WATCH));
    return with(Abi.CALL_NAME, name);
  }
}
