package conclave;

import java.time.Duration;

/** The conditions of a write, and the lifetime of a key. By default there are none. */
public final class WriteOptions {
  static final WriteOptions DEFAULTS = new WriteOptions();

  private static final long ANY = -1;

  private long fence;
  private long revision = ANY;
  private long version = ANY;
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
   * Compare and swap: puts or deletes only if the key's last change has this revision, such as
   * {@link Entry#modified}. Otherwise the call fails with a {@link ConflictException}. With 0, a
   * put writes only a new key.
   */
  public WriteOptions ifRevision(long revision) {
    Arguments.require(revision >= 0, "A revision must not be negative.");
    this.revision = revision;
    return this;
  }

  /** As {@link #ifRevision}, for the version, which comes again after a deletion or a restore. */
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

  boolean comparesKey() {
    return revision != ANY || version != ANY;
  }

  boolean hasCondition() {
    return fence != 0 || comparesKey();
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
    if (revision != ANY) {
      call.flag(Abi.AGENT_IF_REVISION).set(Abi.CALL_REVISION, revision);
    }
    if (version != ANY) {
      call.flag(Abi.AGENT_IF_VERSION).set(Abi.CALL_VERSION, version);
    }
  }
}
