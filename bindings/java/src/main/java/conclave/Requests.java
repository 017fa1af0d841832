package conclave;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Consumer;

/** Prepares the calls of a {@link Client}, and says what each answer means. */
final class Requests {
  private final Session session;

  Requests(Session session) {
    this.session = session;
  }

  static void checkInterrupt() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  static Void nothing(Answer answer) {
    answer.ok();
    return null;
  }

  Request<Lock> lock(Consumer<Call> encoder, LockOptions options) {
    boolean kept = options.keeps();
    Consumer<Lock> onWanted = options.listener();
    Request<Lock> request =
        session.request(
            encoder,
            answer -> {
              long token = answer.ok().get(Abi.ANSWER_TOKEN);
              return new Lock(session, answer.item(), token, kept, onWanted).listening();
            });
    return onWanted == null ? request : request.inOrder(); // it must listen before it is wanted
  }

  Request<Leadership> elect(String name, Bytes value, ElectionOptions options) {
    return session.request(
        call -> call.elect(name, value, options), answer -> new Leadership(session, answer.ok()));
  }

  Request<Lease> lease(String name, LeaseOptions options) {
    return session.request(
        call -> call.lease(name, options), answer -> new Lease(session, answer.ok()));
  }

  Request<Optional<Leader>> leader(String name) {
    return session.request(
        call -> call.leader(name),
        answer -> answer.okUnless(Abi.NOT_FOUND) ? Optional.of(answer.leader()) : Optional.empty());
  }

  Request<Boolean> check(Consumer<Call> encoder) {
    return session.request(encoder, answer -> answer.okUnless(Abi.STALE_TOKEN));
  }

  Request<Optional<Entry>> get(Bytes key) {
    return session.request(
        call -> call.getKey(key),
        answer -> answer.okUnless(Abi.NOT_FOUND) ? Optional.of(answer.entry(0)) : Optional.empty());
  }

  Request<Listing> keys(Bytes prefix) {
    Bytes fixed = prefix.copy();
    return new Pages(session, (call, after) -> call.keys(fixed, after));
  }

  Request<Listing> scan(Bytes start, Bytes end) {
    Bytes from = start.copy();
    Bytes to = end.copy();
    return new Pages(session, (call, after) -> call.scan(from, to, after));
  }

  Request<Written> put(Bytes key, Bytes value, WriteOptions options) {
    Bytes fixed = key.copy();
    return session.request(
        call -> call.put(fixed, value, options), answer -> written(fixed, answer.ok()));
  }

  /** The name in the library's result would end at a zero byte of the prefix. */
  Request<Written> putSequential(Bytes prefix, Bytes value, WriteOptions options) {
    Bytes fixed = prefix.copy();
    return session.request(
        call -> call.putSequential(fixed, value, options),
        answer -> written(withDigits(fixed, answer.ok().revision()), answer));
  }

  private static Bytes withDigits(Bytes prefix, long revision) {
    String number = Long.toUnsignedString(revision);
    String digits = "0".repeat(Abi.SEQUENTIAL_DIGITS - number.length()) + number;
    ByteBuffer name = ByteBuffer.allocate(prefix.length() + Abi.SEQUENTIAL_DIGITS);
    return Bytes.viewOf(name.put(prefix.asByteBuffer()).put(digits.getBytes(US_ASCII)).flip());
  }

  private static Written written(Bytes key, Answer answer) {
    return new Written(key, answer.revision(), answer.get(Abi.ANSWER_VERSION));
  }

  Request<Boolean> delete(Bytes key, WriteOptions options) {
    return session.request(
        call -> call.delete(key, options), answer -> answer.okUnless(Abi.NOT_FOUND));
  }

  Request<Long> add(Bytes key, long addend, WriteOptions options) {
    return session.request(
        call -> call.addTo(key, addend, options), answer -> answer.ok().get(Abi.ANSWER_SUM));
  }

  Request<Outcome> transaction(Transaction transaction) {
    return session.request(
        call -> call.transaction(Abi.AGENT_TRANSACT, transaction), answer -> answer.ok().outcome());
  }

  Request<Long> commit(Transaction transaction) {
    return session.request(
        call -> call.transaction(Abi.AGENT_COMMIT, transaction), answer -> answer.ok().revision());
  }

  Request<Decision> decide(String name, Bytes value) {
    return session.request(call -> call.decide(name, value), answer -> decisionOf(answer.ok()));
  }

  Request<Optional<Decision>> decided(String name) {
    return session.request(
        call -> call.decided(name),
        answer ->
            answer.okUnless(Abi.NOT_FOUND) ? Optional.of(decisionOf(answer)) : Optional.empty());
  }

  private static Decision decisionOf(Answer answer) {
    return new Decision(answer.value(), answer.is(Abi.ANSWER_OURS), answer.revision());
  }
}
