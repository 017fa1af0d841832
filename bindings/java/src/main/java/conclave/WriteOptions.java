package conclave;

import java.time.Duration;

/** The conditions of a write, and the lifetime of a key. By default there are none. */
public final class WriteOptions {
  static final WriteOptions DEFAULTS = new WriteOptions();

  private static final long ANY_VERSION = -1;

  private long fence;
  private long version = ANY_VERSION;
  private long lease;
  private long ttlMs;

  /** Begins with the defaults. */
  public WriteOptions() {}

  /**
   * Writes only while this lock or leadership of the same client holds. Otherwise the call fails
   * with a {@link LockLostException}.
   *
   * @throws InvalidArgumentException if these options have a fence already. Use {@link
   *     Client#commit} for several, or {@link #withoutToken} to replace it
   */
  public WriteOptions ifToken(Grant grant) {
    return ifItem(grant.item);
  }

  /** As {@link #ifToken}, with the item of a {@link PolledClient}. */
  public WriteOptions ifItem(long item) {
    Arguments.require(
        fence == 0,
        "A write takes one ifToken or ifItem: use commit for several, or call withoutToken first"
            + " to replace it.");
    fence = Arguments.item(item);
    return this;
  }

  /** Removes the fence. To use another one, call {@code withoutToken().ifToken(next)}. */
  public WriteOptions withoutToken() {
    fence = 0;
    return this;
  }

  /**
   * Puts or deletes only if the key has this version. Otherwise the call fails with a {@link
   * ConflictException}. With 0, a put writes only a new key.
   */
  public WriteOptions ifVersion(long version) {
    Arguments.require(version >= 0, "A version must not be negative.");
    this.version = version;
    return this;
  }

  /** Deletes the key of a put when this lease of the same client ends. */
  public WriteOptions lease(Lease lease) {
    return leaseItem(lease.item);
  }

  /** As {@link #lease}, with the item of a {@link PolledClient}. */
  public WriteOptions leaseItem(long item) {
    lease = Arguments.item(item);
    return this;
  }

  /** Deletes the key of a put after this time. A key has either a lease or a TTL. */
  public WriteOptions ttl(Duration ttl) {
    ttlMs = Arguments.positiveMillis(ttl);
    return this;
  }

  boolean comparesVersion() {
    return version != ANY_VERSION;
  }

  boolean hasCondition() {
    return fence != 0 || comparesVersion();
  }

  long keyLease() {
    return lease;
  }

  long keyTtlMs() {
    return ttlMs;
  }

  void writeTo(Call call) {
    call.set(Abi.CALL_ITEM, fence);
    call.set(Abi.CALL_LEASE, lease);
    call.set(Abi.CALL_TTL_MS, ttlMs);
    if (comparesVersion()) {
      call.flag(Abi.AGENT_IF_VERSION).set(Abi.CALL_VERSION, version);
    }
  }
}
