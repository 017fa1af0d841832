package conclave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * A connection to a cluster, which all threads of a program can share.
 *
 * <p><b>Blocking calls.</b> Those that wait for other clients throw {@link InterruptedException},
 * and you then hold nothing. All others end within the {@link ClientOptions#timeout timeout}, and
 * leave an interrupt for later. A virtual thread does not occupy its carrier while it waits. A
 * platform thread waits in native code, so a thread dump may show it as runnable.
 *
 * <p><b>Futures.</b> They are completed on threads for callbacks, in any order. Their stages may
 * block, and may call or close the client. If you cancel a future, or complete it as {@code
 * orTimeout} does, the call is given up. A grant that races with that is released. A write may
 * still happen, but not after a later one has been acknowledged. Cancelling a later stage gives up
 * nothing, and neither does {@code get} with a timeout.
 *
 * <p><b>Errors.</b> If the cluster does not answer in time, a call fails with an {@link
 * UnavailableException} if nothing was changed, and otherwise with an {@link
 * UnknownOutcomeException}.
 *
 * <p><b>Groups.</b> In a cluster with several groups, the names of one call need the same part in
 * braces, as in <code>{job}/lock</code> and <code>{job}/state</code>. So does a prefix or a range.
 */
public final class Client implements AutoCloseable {
  /**
   * Work under a lock.
   *
   * @param <T> its result
   * @param <E> its checked exception
   */
  @FunctionalInterface
  public interface Work<T, E extends Exception> {
    /** Does the work. */
    T run(Lock lock) throws E;
  }

  private final Session session;
  private final Requests requests;
  private volatile boolean hasWarned;

  private Client(ClientOptions options) {
    session = new Session(options);
    requests = new Requests(session);
  }

  /** Connects to the nodes in CONCLAVE_ENDPOINTS, or else to those of {@code conclave dev}. */
  public static Client open() {
    return open(new ClientOptions());
  }

  /**
   * Connects to a cluster.
   *
   * @throws UnavailableException if no node answers within the timeout
   */
  public static Client open(ClientOptions options) {
    return new Client(options);
  }

  /** Returns the release of the C library, as three numbers with dots. */
  public static String version() {
    return new String(Agent.version(), UTF_8);
  }

  /** Returns the library's counters of packets, retries and drops, by their names. */
  public Map<String, Long> counters() {
    return session.agent.counters();
  }

  /**
   * Gives the {@link ClientOptions#watchdog watchdog} a liveness signal. From the first call on, no
   * other signals count, so a thread that is stuck or dead loses its locks too. It never waits, and
   * does nothing without a watchdog.
   */
  public void alive() {
    session.agent.alive();
  }

  /**
   * Ends all calls and watches with a {@link ClosedException}. Locks and leases that are still held
   * expire after their TTL, because other threads may still work under them. It can be repeated.
   *
   * <p>An open client does not keep the JVM from exiting. An unreachable one closes itself, unless
   * it has a call, a watch, or a lock or lease that you have not released.
   */
  @Override
  public void close() {
    session.dispatcher.close();
  }

  /** Waits without a limit for an exclusive lock, also if the cluster is silent. */
  public Lock lock(String name) throws InterruptedException {
    return lock(name, LockOptions.DEFAULTS);
  }

  /**
   * Waits for a lock.
   *
   * @throws BusyException if the {@link GrantOptions#waitAtMost time to wait} is over
   * @throws MismatchException if others use the name with other permits
   */
  public Lock lock(String name, LockOptions options) throws InterruptedException {
    Requests.checkInterrupt();
    Lock kept = session.reuse(name, options);
    return kept != null ? kept : requests.lock(call -> call.lock(name, options), options).await();
  }

  /**
   * Waits for up to 16 exclusive locks. It gets all at the same moment and with one token, so their
   * order can't cause a deadlock. The result is lost as soon as one name is, and the others stay
   * held until you release it.
   */
  public Lock lock(List<String> names, LockOptions options) throws InterruptedException {
    Requests.checkInterrupt();
    List<String> fixed = List.copyOf(names);
    return requests.lock(call -> call.lock(fixed, options), options).await();
  }

  /** Takes an exclusive lock if it is free now. */
  public Optional<Lock> tryLock(String name) {
    return tryLock(name, LockOptions.DEFAULTS);
  }

  /** Takes a lock if it is free now. It ignores the time to wait in the options. */
  public Optional<Lock> tryLock(String name, LockOptions options) {
    Lock kept = session.reuse(name, options);
    if (kept != null) {
      return Optional.of(kept);
    }
    try {
      return Optional.of(
          requests.lock(call -> call.lock(name, options).set(Abi.CALL_WAIT_MS, 0), options).join());
    } catch (BusyException busy) {
      return Optional.empty();
    }
  }

  /**
   * Does the work under a lock, and returns its result. If the work throws, a {@link
   * LockOptions#keep kept} lock is {@link Lock#giveBack given back}. For work that returns a
   * future, use {@link #withLockCompose}. The logger {@code conclave} warns once if you don't.
   *
   * @throws LockLostException if the lock was lost during the work
   */
  public <T, E extends Exception> T withLock(String name, LockOptions options, Work<T, E> work)
      throws InterruptedException, E {
    return workAndRelease(lock(name, options), work);
  }

  /**
   * As {@link #withLock}, with a future that is completed after the release. The work runs on a
   * thread for callbacks, and may block. The lock is released when the work returns. For work that
   * returns a future, use {@link #withLockCompose}.
   *
   * <p>If you cancel this future, or it times out, the wait ends and the work does not begin. Work
   * that has begun is not interrupted, and keeps the lock until it returns. Cancelling a later
   * stage stops nothing. In each case, the lock is released.
   */
  public <T> CompletableFuture<T> withLockAsync(String name, LockOptions options, Work<T, ?> work) {
    Objects.requireNonNull(work);
    return whenLocked(
        name,
        options,
        (lock, result) -> {
          try {
            result.complete(workAndRelease(lock, work));
          } catch (Throwable thrown) {
            result.completeExceptionally(thrown);
          }
        });
  }

  /**
   * As {@link #withLockAsync}, for work that returns a stage. This future gets the result of that
   * stage. The lock is held until the stage is complete, even if you cancel this future.
   */
  public <T> CompletableFuture<T> withLockCompose(
      String name, LockOptions options, Work<? extends CompletionStage<T>, ?> work) {
    Objects.requireNonNull(work);
    return whenLocked(
        name,
        options,
        (lock, result) -> {
          BiConsumer<T, Throwable> finish =
              (value, thrown) -> releaseAndComplete(lock, result, value, thrown);
          try {
            // The release blocks, and the stage may be completed by an event loop.
            work.run(lock).whenCompleteAsync(finish, Callbacks::executeSurely);
          } catch (Throwable thrown) {
            finish.accept(null, thrown);
          }
        });
  }

  private static <T> void releaseAndComplete(
      Lock lock, CompletableFuture<T> result, T value, Throwable failure) {
    try {
      try (lock) {
        if (failure != null) {
          lock.giveBack();
          boolean isWrapped = failure instanceof CompletionException && failure.getCause() != null;
          throw isWrapped ? failure.getCause() : failure;
        }
      }
      result.complete(value);
    } catch (Throwable thrown) {
      result.completeExceptionally(thrown);
    }
  }

  /** Not public: if a get() or a later stage of this future timed out, the lock would leak. */
  private CompletableFuture<Lock> lockAsync(String name, LockOptions options) {
    Lock kept = session.reuse(name, options);
    return kept != null
        ? CompletableFuture.completedFuture(kept)
        : requests.lock(call -> call.lock(name, options), options).future();
  }

  /** Gives the lock and the result to a thread for callbacks, unless the result is done before. */
  private <T> CompletableFuture<T> whenLocked(
      String name, LockOptions options, BiConsumer<Lock, CompletableFuture<T>> user) {
    CompletableFuture<Lock> granted = lockAsync(name, options);
    CompletableFuture<T> result = new Promise<>(() -> granted.cancel(false));
    granted.whenCompleteAsync(
        (lock, failure) -> {
          if (granted.isCancelled()) {
            return; // the program is completing the result
          }
          if (failure != null) {
            result.completeExceptionally(failure);
          } else if (result.isDone()) {
            lock.discard();
          } else {
            user.accept(lock, result);
          }
        },
        Callbacks::executeSurely);
    return result;
  }

  private <T, E extends Exception> T workAndRelease(Lock lock, Work<T, E> work) throws E {
    try (lock) {
      try {
        T result = work.run(lock);
        if (result instanceof CompletableFuture<?> future && !future.isDone()) {
          warnOfOpenFuture();
        }
        return result;
      } catch (Throwable thrown) {
        lock.giveBack();
        throw thrown;
      }
    }
  }

  private void warnOfOpenFuture() {
    if (!hasWarned) {
      hasWarned = true;
      String warning =
          "The work of withLock or withLockAsync has returned a future that is not done. The lock"
              + " is released now: use withLockCompose to hold it until then.";
      System.getLogger("conclave").log(Level.WARNING, warning);
    }
  }

  /** Waits without a limit until this candidate leads. Other clients can then read its value. */
  public Leadership elect(String name, String value) throws InterruptedException {
    return elect(name, value, ElectionOptions.DEFAULTS);
  }

  /** As {@link #elect(String, Bytes, ElectionOptions)}, with a text. */
  public Leadership elect(String name, String value, ElectionOptions options)
      throws InterruptedException {
    return elect(name, Bytes.of(value), options);
  }

  /**
   * Waits until this candidate leads. Other clients can then read its value of up to 1,024 bytes.
   *
   * @throws BusyException if the {@link GrantOptions#waitAtMost time to wait} is over
   * @throws MismatchException if other candidates have another policy
   */
  public Leadership elect(String name, Bytes value, ElectionOptions options)
      throws InterruptedException {
    Requests.checkInterrupt();
    return requests.elect(name, value, options).await();
  }

  /** Returns the leader of an election, if it has one. */
  public Optional<Leader> leader(String name) {
    return requests.leader(name).join();
  }

  /** As {@link #leader(String)}, with a future. */
  public CompletableFuture<Optional<Leader>> leaderAsync(String name) {
    return requests.leader(name).future();
  }

  /** Follows the leader of an election, from the present one. It does not wait for the cluster. */
  public LeaderObserver observe(String name) {
    return observe(name, new ObserveOptions());
  }

  /** As {@link #observe(String)}, with options. */
  public LeaderObserver observe(String name, ObserveOptions options) {
    return new LeaderObserver(session, name, options);
  }

  /** Opens a lease with a TTL of 5 seconds. The name only selects its group. */
  public Lease lease(String name) {
    return lease(name, new LeaseOptions());
  }

  /** Opens a lease. The name only selects its group. */
  public Lease lease(String name, LeaseOptions options) {
    return requests.lease(name, options).join();
  }

  /** Asks the cluster whether this token still holds the lock. */
  public boolean checkToken(String name, long token) {
    return requests.check(call -> call.checkToken(name, token)).join();
  }

  /** As {@link #checkToken(String, long)}, with a future. */
  public CompletableFuture<Boolean> checkTokenAsync(String name, long token) {
    return requests.check(call -> call.checkToken(name, token)).future();
  }

  /** Asks the cluster whether this token still leads the election. */
  public boolean checkLeader(String name, long token) {
    return requests.check(call -> call.checkLeader(name, token)).join();
  }

  /** As {@link #checkLeader(String, long)}, with a future. */
  public CompletableFuture<Boolean> checkLeaderAsync(String name, long token) {
    return requests.check(call -> call.checkLeader(name, token)).future();
  }

  /** Reads a key, if it exists. It sees every change that was acknowledged before the call. */
  public Optional<Entry> get(String key) {
    return get(Bytes.of(key));
  }

  /** As {@link #get(String)}, with any bytes. */
  public Optional<Entry> get(Bytes key) {
    return requests.get(key).join();
  }

  /** As {@link #get(String)}, with a future. */
  public CompletableFuture<Optional<Entry>> getAsync(String key) {
    return getAsync(Bytes.of(key));
  }

  /** As {@link #get(Bytes)}, with a future. */
  public CompletableFuture<Optional<Entry>> getAsync(Bytes key) {
    return requests.get(key).future();
  }

  /** Reads all keys that begin with a prefix. The timeout applies to each page. */
  public Listing keys(String prefix) {
    return keys(Bytes.of(prefix));
  }

  /** As {@link #keys(String)}, with any bytes. */
  public Listing keys(Bytes prefix) {
    return requests.keys(prefix).join();
  }

  /** As {@link #keys(String)}, with a future. */
  public CompletableFuture<Listing> keysAsync(String prefix) {
    return keysAsync(Bytes.of(prefix));
  }

  /** As {@link #keys(Bytes)}, with a future. */
  public CompletableFuture<Listing> keysAsync(Bytes prefix) {
    return requests.keys(prefix).future();
  }

  /** Reads all keys from the start up to, but not including, the end. Empty means no bound. */
  public Listing scan(String start, String end) {
    return scan(Bytes.of(start), Bytes.of(end));
  }

  /** As {@link #scan(String, String)}, with any bytes. */
  public Listing scan(Bytes start, Bytes end) {
    return requests.scan(start, end).join();
  }

  /** As {@link #scan(String, String)}, with a future. */
  public CompletableFuture<Listing> scanAsync(String start, String end) {
    return scanAsync(Bytes.of(start), Bytes.of(end));
  }

  /** As {@link #scan(Bytes, Bytes)}, with a future. */
  public CompletableFuture<Listing> scanAsync(Bytes start, Bytes end) {
    return requests.scan(start, end).future();
  }

  /** Writes a key. Its name has 1 to 255 bytes, and its value up to 1.5 MiB. */
  public Written put(String key, String value) {
    return put(key, value, WriteOptions.DEFAULTS);
  }

  /** As {@link #put(String, String)}, with any bytes. */
  public Written put(Bytes key, Bytes value) {
    return put(key, value, WriteOptions.DEFAULTS);
  }

  /** Writes a key under conditions, or with a lifetime. */
  public Written put(String key, String value, WriteOptions options) {
    return put(Bytes.of(key), Bytes.of(value), options);
  }

  /** As {@link #put(String, String, WriteOptions)}, with any bytes. */
  public Written put(Bytes key, Bytes value, WriteOptions options) {
    return requests.put(key, value, options).join();
  }

  /** As {@link #put(String, String)}, with a future. */
  public CompletableFuture<Written> putAsync(String key, String value) {
    return putAsync(key, value, WriteOptions.DEFAULTS);
  }

  /** As {@link #put(Bytes, Bytes)}, with a future. */
  public CompletableFuture<Written> putAsync(Bytes key, Bytes value) {
    return putAsync(key, value, WriteOptions.DEFAULTS);
  }

  /** As {@link #put(String, String, WriteOptions)}, with a future. */
  public CompletableFuture<Written> putAsync(String key, String value, WriteOptions options) {
    return putAsync(Bytes.of(key), Bytes.of(value), options);
  }

  /** As {@link #put(Bytes, Bytes, WriteOptions)}, with a future. */
  public CompletableFuture<Written> putAsync(Bytes key, Bytes value, WriteOptions options) {
    return requests.put(key, value, options).future();
  }

  /**
   * Creates a key whose name is the prefix and its revision in 20 digits, so such names sort by
   * age. The value has at most 1,024 bytes.
   */
  public Written putSequential(String prefix, String value) {
    return putSequential(Bytes.of(prefix), Bytes.of(value), WriteOptions.DEFAULTS);
  }

  /** As {@link #putSequential(String, String)}, with any bytes. The only option is a lease. */
  public Written putSequential(Bytes prefix, Bytes value, WriteOptions options) {
    return requests.putSequential(prefix, value, options).join();
  }

  /** As {@link #putSequential(String, String)}, with a future. */
  public CompletableFuture<Written> putSequentialAsync(String prefix, String value) {
    return putSequentialAsync(Bytes.of(prefix), Bytes.of(value), WriteOptions.DEFAULTS);
  }

  /** As {@link #putSequential(Bytes, Bytes, WriteOptions)}, with a future. */
  public CompletableFuture<Written> putSequentialAsync(
      Bytes prefix, Bytes value, WriteOptions options) {
    return requests.putSequential(prefix, value, options).future();
  }

  /** Deletes a key, and returns whether it existed. */
  public boolean delete(String key) {
    return delete(key, WriteOptions.DEFAULTS);
  }

  /** Deletes a key under conditions, and returns whether it existed. */
  public boolean delete(String key, WriteOptions options) {
    return delete(Bytes.of(key), options);
  }

  /** As {@link #delete(String, WriteOptions)}, with any bytes. */
  public boolean delete(Bytes key, WriteOptions options) {
    return requests.delete(key, options).join();
  }

  /** As {@link #delete(String)}, with a future. */
  public CompletableFuture<Boolean> deleteAsync(String key) {
    return deleteAsync(key, WriteOptions.DEFAULTS);
  }

  /** As {@link #delete(String, WriteOptions)}, with a future. */
  public CompletableFuture<Boolean> deleteAsync(String key, WriteOptions options) {
    return deleteAsync(Bytes.of(key), options);
  }

  /** As {@link #delete(Bytes, WriteOptions)}, with a future. */
  public CompletableFuture<Boolean> deleteAsync(Bytes key, WriteOptions options) {
    return requests.delete(key, options).future();
  }

  /**
   * Adds to a key whose value is a decimal number, and returns the sum. A missing key counts as 0.
   */
  public long add(String key, long addend) {
    return add(key, addend, WriteOptions.DEFAULTS);
  }

  /** As {@link #add(String, long)}. The only option is a fence. */
  public long add(String key, long addend, WriteOptions options) {
    return add(Bytes.of(key), addend, options);
  }

  /** As {@link #add(String, long, WriteOptions)}, with any bytes. */
  public long add(Bytes key, long addend, WriteOptions options) {
    return requests.add(key, addend, options).join();
  }

  /** As {@link #add(String, long)}, with a future. */
  public CompletableFuture<Long> addAsync(String key, long addend) {
    return addAsync(key, addend, WriteOptions.DEFAULTS);
  }

  /** As {@link #add(String, long, WriteOptions)}, with a future. */
  public CompletableFuture<Long> addAsync(String key, long addend, WriteOptions options) {
    return addAsync(Bytes.of(key), addend, options);
  }

  /** As {@link #add(Bytes, long, WriteOptions)}, with a future. */
  public CompletableFuture<Long> addAsync(Bytes key, long addend, WriteOptions options) {
    return requests.add(key, addend, options).future();
  }

  /** Runs a transaction. A false condition is no error: the outcome reports it. */
  public Outcome transaction(Transaction transaction) {
    return requests.transaction(transaction).join();
  }

  /** As {@link #transaction(Transaction)}, with a future. */
  public CompletableFuture<Outcome> transactionAsync(Transaction transaction) {
    return requests.transaction(transaction).future();
  }

  /**
   * Runs a transaction that has no {@link Transaction#otherwise}, and returns its revision.
   *
   * @throws LockLostException if a fence does not hold
   * @throws ConflictException if another condition is false
   */
  public long commit(Transaction transaction) {
    return requests.commit(transaction).join();
  }

  /** As {@link #commit(Transaction)}, with a future. */
  public CompletableFuture<Long> commitAsync(Transaction transaction) {
    return requests.commit(transaction).future();
  }

  /** Proposes a value of up to 1,024 bytes. The first proposal for a name becomes its decision. */
  public Decision decide(String name, String value) {
    return decide(name, Bytes.of(value));
  }

  /** As {@link #decide(String, String)}, with any bytes. */
  public Decision decide(String name, Bytes value) {
    return requests.decide(name, value).join();
  }

  /** As {@link #decide(String, String)}, with a future. */
  public CompletableFuture<Decision> decideAsync(String name, String value) {
    return decideAsync(name, Bytes.of(value));
  }

  /** As {@link #decide(String, Bytes)}, with a future. */
  public CompletableFuture<Decision> decideAsync(String name, Bytes value) {
    return requests.decide(name, value).future();
  }

  /** Reads a decision, if it has been made. */
  public Optional<Decision> decided(String name) {
    return requests.decided(name).join();
  }

  /** As {@link #decided(String)}, with a future. */
  public CompletableFuture<Optional<Decision>> decidedAsync(String name) {
    return requests.decided(name).future();
  }

  /** Follows the changes of a key. It does not wait for the cluster. */
  public Watch watch(String key) {
    return watch(key, WatchOptions.DEFAULTS);
  }

  /** Follows the changes of a name or a prefix. It does not wait for the cluster. */
  public Watch watch(String name, WatchOptions options) {
    return watch(Bytes.of(name), options);
  }

  /** As {@link #watch(String, WatchOptions)}, with any bytes. */
  public Watch watch(Bytes name, WatchOptions options) {
    return new Watch(session, name, options);
  }
}
