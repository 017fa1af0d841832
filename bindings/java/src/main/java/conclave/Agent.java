package conclave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongConsumer;

/**
 * The agent of conclave/agent.h. That header and src/main/c/waiter.h describe the methods.
 *
 * <p>It is freed only when this object is unreachable, and JNI keeps the object reachable during
 * its own native methods. So no call can find freed memory, even after the close.
 */
final class Agent {
  static {
    NativeLibrary.load();
    String release = new String(builtFor(), UTF_8);
    if (!release.equals(Abi.VERSION)) {
      throw new UnsatisfiedLinkError(
          "The native library is from Conclave %s, but the jar from %s: use the library in the jar."
              .formatted(release, Abi.VERSION));
    }
  }

  static final Cleaner CLEANER = Cleaner.create(task -> Callbacks.thread("cleaner", task));

  private static final String[] STATUS_NAMES = new String[128];

  private final long address;
  private final LongConsumer recipient;

  /** Waits for the cluster. The recipient gets the completions of a polled agent, or is null. */
  Agent(ClientOptions options, LongConsumer recipient) {
    Frame frame = options.toFrame(recipient != null);
    frame.set(Abi.OPEN_ERROR, frame.add(Bytes.of(new byte[Abi.ERROR_BYTES])));
    int status = open(frame.address());
    if (status != Abi.OK) {
      String error = frame.bytesAt(frame.get(Abi.OPEN_ERROR)).toString();
      throw Failure.exception(status, error.substring(0, error.indexOf(0)), null);
    }
    long opened = frame.get(Abi.OPEN_AGENT);
    this.address = opened;
    this.recipient = recipient;
    CLEANER.register(this, () -> free(opened));
  }

  static String nameOf(int status) {
    if (status >= STATUS_NAMES.length) {
      return new String(statusName(status), UTF_8);
    }
    String name = STATUS_NAMES[status];
    if (name == null) {
      name = new String(statusName(status), UTF_8);
      STATUS_NAMES[status] = name;
    }
    return name;
  }

  Map<String, Long> counters() {
    Map<String, Long> counters = new LinkedHashMap<>();
    for (int index = 0; counterName(index) != null; index++) {
      counters.put(new String(counterName(index), UTF_8), counter(address, index));
    }
    return Collections.unmodifiableMap(counters);
  }

  /** C calls this inside poll() and close(). */
  private void deliver(long completion) {
    recipient.accept(completion);
  }

  void close() {
    close(address);
  }

  private native void close(long agent);

  int start(Call call) {
    return start(address, call.address());
  }

  private native int start(long agent, long frame);

  /** Starts a call that has a waiter, and receives answers for a moment or until its own. */
  int run(Call call) {
    return run(address, call.address());
  }

  private native int run(long agent, long frame);

  int reuse(Call call) {
    return reuse(address, call.address());
  }

  private native int reuse(long agent, long frame);

  int end(long item) {
    return end(address, item);
  }

  private native int end(long agent, long item);

  int check(long item) {
    return check(address, item);
  }

  private native int check(long agent, long item);

  long token(long item) {
    return token(address, item);
  }

  private native long token(long agent, long item);

  long remainingMs(long item) {
    return remainingMs(address, item);
  }

  private native long remainingMs(long agent, long item);

  void giveBack(long item) {
    giveBack(address, item);
  }

  private native void giveBack(long agent, long item);

  void read(long item, long bytes) {
    read(address, item, bytes);
  }

  private native void read(long agent, long item, long bytes);

  void alive() {
    alive(address);
  }

  private native void alive(long agent);

  long take() {
    return take(address);
  }

  private native long take(long agent);

  int poll(int waitMs) {
    return poll(address, waitMs);
  }

  private native int poll(long agent, int waitMs);

  void batch(boolean begins) {
    batch(address, begins);
  }

  private native void batch(long agent, boolean begins);

  int descriptor(int group) {
    return descriptor(address, group);
  }

  private native int descriptor(long agent, int group);

  int timeoutMs() {
    return timeoutMs(address);
  }

  private native int timeoutMs(long agent);

  private native long counter(long agent, int index);

  private static native int open(long frame);

  private static native void free(long agent);

  static native void copy(long completion, long frame, int capacity);

  static native long addressOf(ByteBuffer direct);

  static native long newWaiter();

  static native void freeWaiter(long waiter);

  static native void wake(long waiter);

  static native void await(long waiter);

  static native ByteBuffer answerOf(long waiter);

  static native int failureOf(int status);

  static native byte[] message(int status, long reason);

  static native byte[] version();

  private static native byte[] builtFor();

  private static native byte[] statusName(int status);

  private static native byte[] counterName(int index);
}
