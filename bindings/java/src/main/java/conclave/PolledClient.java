package conclave;

import java.lang.reflect.UndeclaredThrowableException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * A client without a thread, for programs that count microseconds. It belongs to the platform
 * thread that has opened it, and any other thread gets an {@link IllegalStateException}.
 *
 * <p><b>Leases are renewed only inside {@link #poll}.</b> So call it much more often than a third
 * of your shortest TTL, and allow for the pauses of the garbage collector.
 *
 * <p>A call returns its <i>item</i> at once, and the handler later gets a {@link Completion} with
 * that item and the {@code context} that you have passed. The item of a lock, leadership, lease or
 * watch lasts until you end it. If a call is refused, it throws, and no completion follows. {@link
 * Client} describes the operations.
 *
 * <p>Calls and completions make no garbage, if you reuse options, transactions and {@link
 * Bytes#viewOf views}. A name can be a {@link StringBuilder}.
 */
public final class PolledClient implements AutoCloseable {
  /** The completions take turns, so that one that the program has kept is most likely invalid. */
  private static final int VIEWS = 256;

  private final Consumer<Completion> handler;
  private final Completion[] views = new Completion[VIEWS];
  private final Call call = new Call();
  private final Answer answer = new Answer();
  private final Agent agent;
  private volatile Thread owner;
  private boolean driving;
  private int nextView;
  private int delivered;
  private Throwable thrown;

  private PolledClient(ClientOptions options, Consumer<Completion> handler) {
    this.handler = Objects.requireNonNull(handler);
    owner = platformThread(Thread.currentThread());
    for (int i = 0; i < VIEWS; i++) {
      views[i] = new Completion(answer);
    }
    agent = new Agent(options, this::deliver);
  }

  /**
   * Connects to a cluster, and waits for it. The handler gets all completions, inside {@link #poll}
   * and {@link #close}. It may call every method except for {@code poll} and {@link #handOver}.
   */
  public static PolledClient open(ClientOptions options, Consumer<Completion> handler) {
    return new PolledClient(options, handler);
  }

  /** Gives the client to another platform thread. */
  public void handOver(Thread thread) {
    checkOutsideHandler();
    owner = platformThread(thread);
  }

  /** As {@link #poll(Duration)}, without waiting. */
  public int poll() {
    return poll(Duration.ZERO);
  }

  /**
   * Receives packets, retries requests, renews leases and calls the handler. If nothing is due, it
   * first sleeps until a packet arrives, for at most the given time. An interrupt does not wake it.
   * If the handler throws, the other completions are delivered, and then this method throws the
   * first exception.
   *
   * @return the number of completions
   */
  public int poll(Duration wait) {
    checkOutsideHandler();
    int waitMs = (int) Arguments.atMost(Arguments.millis(wait), Integer.MAX_VALUE);
    int status;
    delivered = 0;
    driving = true;
    try {
      status = agent.poll(waitMs);
    } finally {
      driving = false;
    }
    rethrow();
    if (delivered == 0) { // otherwise the handler may have closed the client just now
      Failure.check(status);
    }
    return delivered;
  }

  /**
   * Ends all items, and the handler gets {@link Failure#CLOSED} for each. Locks and leases that are
   * still held expire after their TTL. It can be repeated.
   */
  @Override
  public void close() {
    checkOwner();
    if (driving) {
      agent.close();
      return;
    }
    driving = true;
    try {
      agent.close();
    } finally {
      driving = false;
    }
    rethrow();
  }

  /**
   * Sends the following calls together, at {@link #endBatch} or the next poll. Calls that share
   * packets cost much less. Those that the handler starts need no batch.
   */
  public void beginBatch() {
    own().batch(true);
  }

  /** Sends the calls since {@link #beginBatch}. */
  public void endBatch() {
    own().batch(false);
  }

  /**
   * Returns the file descriptors, for an event loop that can wait for such. Poll when one is
   * readable, or after {@link #timeoutMillis}. Don't read or close them.
   */
  public int[] descriptors() {
    return IntStream.iterate(0, group -> group + 1)
        .map(own()::descriptor)
        .takeWhile(descriptor -> descriptor >= 0)
        .toArray();
  }

  /** Returns the time until the next poll is due, or -1 for never. Each call can change it. */
  public int timeoutMillis() {
    return own().timeoutMs();
  }

  /** As {@link Client#alive}. Unlike the other methods, any thread may call it. */
  public void alive() {
    agent.alive();
  }

  /** As {@link Client#counters}. */
  public Map<String, Long> counters() {
    return own().counters();
  }

  /**
   * Ends an item in any state, without waiting, and no completion of it follows. It cancels a call,
   * releases a grant, or closes a lease or a watch. Use it to release a kept lock.
   *
   * @return {@link Failure#CANCELLED} if the call was open: you hold nothing, but a write may still
   *     happen. {@link Failure#NONE} if it was a watch, or was yours until now. Otherwise {@link
   *     Failure#LOCK_LOST} or {@link Failure#CLOSED}
   */
  public Failure end(long item) {
    return Failure.of(own().end(item));
  }

  /** As {@link Hold#isHeld}. */
  public boolean isHeld(long item) {
    return own().check(item) == Abi.OK;
  }

  /** As {@link Hold#check}. */
  public void check(long item) {
    Failure.check(own().check(item));
  }

  /** As {@link Hold#remaining}. */
  public long remainingMillis(long item) {
    return own().remainingMs(item);
  }

  /** Returns the present token of a lock or leadership, or 0 if it is not held. */
  public long token(long item) {
    return own().token(item);
  }

  /** As {@link Lock#giveBack}. */
  public void giveBack(long item) {
    own().giveBack(item);
  }

  /**
   * Takes a lock that the client has {@link LockOptions#keep kept}. You hold it at once, without a
   * {@link Completion.Kind#DONE}.
   *
   * @return the item, or 0 if you must call {@link #lock(CharSequence, LockOptions, long)}
   */
  public long reuse(CharSequence name, LockOptions options, long context) {
    call().lock(name, withoutListener(options)).set(Abi.CALL_CONTEXT, context);
    return agent.reuse(call) == Abi.OK ? call.item() : 0;
  }

  /** Acquires a lock. The result has its token. */
  public long lock(CharSequence name, LockOptions options, long context) {
    return start(call().lock(name, withoutListener(options)), context);
  }

  /** Acquires several exclusive locks at the same moment. The result has their token. */
  public long lock(List<? extends CharSequence> names, LockOptions options, long context) {
    return start(call().lock(names, withoutListener(options)), context);
  }

  /** Campaigns in an election. The result has the token. */
  public long elect(CharSequence name, Bytes value, ElectionOptions options, long context) {
    return start(call().elect(name, value, options), context);
  }

  /** Opens a lease. The result has its id as {@link Completion#lease}. */
  public long lease(CharSequence name, LeaseOptions options, long context) {
    return start(call().lease(name, options), context);
  }

  /** Releases a lock, leadership or lease. Unlike {@link #end}, it reports the cluster's answer. */
  public long release(long item, long context) {
    return start(call().release(item), context);
  }

  /** Makes a shared lock exclusive. The result has the new token. */
  public long upgrade(long item, Duration wait, long context) {
    return start(call().upgrade(item, Arguments.millis(wait)), context);
  }

  /** Makes an exclusive lock shared. */
  public long downgrade(long item, long context) {
    return start(call().downgrade(item), context);
  }

  /** Changes the value of a leadership. */
  public long proclaim(long item, Bytes value, long context) {
    return start(call().proclaim(item, value), context);
  }

  /** Reads the token, value and lease of a leader. {@link Failure#NOT_FOUND}: there is none. */
  public long leader(CharSequence name, long context) {
    return start(call().leader(name), context);
  }

  /**
   * Opens a watch whose events have the token, value and lease of the present leader, and of each
   * later one. Token 0: nobody leads, or {@link What#LEADER_UNKNOWN}.
   */
  public long observe(CharSequence name, ObserveOptions options, long context) {
    return start(call().observe(name, options), context);
  }

  /** Asks whether a token holds the lock. {@link Failure#LOCK_LOST}: it does not. */
  public long checkToken(CharSequence name, long token, long context) {
    return start(call().checkToken(name, token), context);
  }

  /** Asks whether a token leads the election. {@link Failure#LOCK_LOST}: it does not. */
  public long checkLeader(CharSequence name, long token, long context) {
    return start(call().checkLeader(name, token), context);
  }

  /** Reads a key, as row 0 of the result. {@link Failure#NOT_FOUND}: it is missing. */
  public long get(Bytes key, long context) {
    return start(call().getKey(key), context);
  }

  /**
   * Reads one page of the keys with a prefix, as rows. Begin with {@link Bytes#EMPTY} as {@code
   * after}, and pass the last key while the result has {@link Completion#more}.
   */
  public long keys(Bytes prefix, Bytes after, long context) {
    return start(call().keys(prefix, after), context);
  }

  /** As {@link #keys}, for a range. */
  public long scan(Bytes start, Bytes end, Bytes after, long context) {
    return start(call().scan(start, end, after), context);
  }

  /** Writes a key. The result has the revision and the version. */
  public long put(Bytes key, Bytes value, WriteOptions options, long context) {
    return start(call().put(key, value, options), context);
  }

  /** Creates a key whose name is the prefix, and the revision of the result in 20 digits. */
  public long putSequential(Bytes prefix, Bytes value, WriteOptions options, long context) {
    return start(call().putSequential(prefix, value, options), context);
  }

  /** Deletes a key. {@link Failure#NOT_FOUND}: it was missing. */
  public long delete(Bytes key, WriteOptions options, long context) {
    return start(call().delete(key, options), context);
  }

  /** Adds to a number. The result has the sum. */
  public long add(Bytes key, long addend, WriteOptions options, long context) {
    return start(call().addTo(key, addend, options), context);
  }

  /** Runs a transaction. The result has {@link Completion#succeeded}, and a row for each action. */
  public long transaction(Transaction transaction, long context) {
    return start(call().transaction(Abi.AGENT_TRANSACT, transaction), context);
  }

  /** Runs a transaction in which a false condition is a failure. The result has the revision. */
  public long commit(Transaction transaction, long context) {
    return start(call().transaction(Abi.AGENT_COMMIT, transaction), context);
  }

  /** Proposes a value. The result has the decided value, and {@link Completion#ours}. */
  public long decide(CharSequence name, Bytes value, long context) {
    return start(call().decide(name, value), context);
  }

  /** Reads the value of a decision. {@link Failure#NOT_FOUND}: there is none. */
  public long decided(CharSequence name, long context) {
    return start(call().decided(name), context);
  }

  /** Opens a watch. It has events and perhaps an end, but no result. */
  public long watch(Bytes name, WatchOptions options, long context) {
    return start(call().watch(name, options), context);
  }

  private long start(Call written, long context) {
    int status = agent.start(written.with(Abi.CALL_CONTEXT, context));
    if (status != Abi.OK) {
      throw written.refusal(status);
    }
    return written.item();
  }

  private static LockOptions withoutListener(LockOptions options) {
    Arguments.require(
        options.listener() == null, "A polled client calls no listener: use tellWanted().");
    return options;
  }

  /** C is on the stack, so nothing may be thrown. */
  private void deliver(long completion) {
    Completion view = views[nextView];
    nextView = (nextView + 1) % VIEWS;
    delivered++;
    try {
      answer.load(completion);
      view.setReader(owner);
      handler.accept(view);
    } catch (Throwable failure) {
      if (thrown == null) {
        thrown = failure;
      } else if (thrown != failure) {
        thrown.addSuppressed(failure);
      }
    } finally {
      view.setReader(null);
    }
  }

  private void rethrow() {
    Throwable first = thrown;
    thrown = null;
    if (first instanceof RuntimeException) {
      throw (RuntimeException) first;
    } else if (first instanceof Error) {
      throw (Error) first;
    } else if (first != null) {
      throw new UndeclaredThrowableException(first);
    }
  }

  private Call call() {
    checkOwner();
    return call;
  }

  private Agent own() {
    checkOwner();
    return agent;
  }

  private void checkOwner() {
    if (Thread.currentThread() != owner) {
      throw new IllegalStateException(
          "This polled client belongs to another thread: hand it over, or use a Client.");
    }
  }

  private void checkOutsideHandler() {
    checkOwner();
    if (driving) {
      throw new IllegalStateException("A handler can't poll or hand over its own client.");
    }
  }

  /** A poll would pin a virtual thread to its carrier. */
  private static Thread platformThread(Thread thread) {
    if (thread.isVirtual()) {
      throw new IllegalStateException(
          "A polled client needs a platform thread: on a virtual one, use a Client.");
    }
    return thread;
  }
}
