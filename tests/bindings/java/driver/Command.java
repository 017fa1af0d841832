import conclave.Bytes;
import conclave.Client;
import conclave.ClientOptions;
import conclave.ConclaveException;
import conclave.Grant;
import conclave.Hold;
import conclave.Leader;
import conclave.LeaderObserver;
import conclave.Leadership;
import conclave.LeaseOptions;
import conclave.Lock;
import conclave.LockOptions;
import conclave.Watch;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;

/** One command. It cancels with an interrupt, and races with the cancellation of a future. */
final class Command {
  /** The threads of the open commands, by their ids. */
  static final Map<Long, Thread> THREADS = new ConcurrentHashMap<>();

  private static final long PAUSE_NANOS = 10_000_000;

  private final Fields fields;
  private final Client client;
  private Object[] ballast;

  Command(Fields fields) {
    this.fields = fields;
    client = fields.has("client") ? fields.known("client", Client.class) : null;
  }

  Map<String, ?> run() throws InterruptedException {
    return switch (fields.text("op")) {
      case "lock" -> granted(lock());
      case "elect" ->
          granted(client.elect(name(), fields.bytes("value"), fields.electionOptions()));
      case "held" -> Map.of("held", fields.known("hold", Hold.class).isHeld());
      case "upgrade" -> Map.of("token", upgrade(fields.known("hold", Lock.class)));
      case "leader" -> Results.found(client.leader(name()).map(Results::leader));
      case "check" -> Map.of("valid", check(fields.number("token")));
      case "get" -> Results.found(client.get(fields.bytes("key")).map(Results::entry));
      case "keys" -> Results.listing(client.keys(fields.bytes("prefix")));
      case "scan" -> Results.listing(client.scan(fields.bytes("key"), fields.bytes("end")));
      case "put" -> put();
      case "delete" -> Map.of("found", client.delete(fields.bytes("key"), fields.writeOptions()));
      case "add" -> Map.of("sum", add());
      case "transaction" -> Results.outcome(client.transaction(fields.transaction()));
      case "commit" -> Map.of("revision", client.commit(fields.transaction()));
      case "decide" -> Results.decision(client.decide(name(), fields.bytes("value")));
      case "decided" -> Results.found(client.decided(name()).map(Results::decision));
      case "next" -> next(fields.known("watch", Object.class));
      case "race" -> race(fields.number("count"));
      default -> runWithoutResult();
    };
  }

  private Map<String, ?> runWithoutResult() throws InterruptedException {
    switch (fields.text("op")) {
      case "open" -> open();
      case "close" -> client.close();
      case "lease" -> follow(client.lease(name(), fields.terms(new LeaseOptions())));
      case "release" -> fields.known("hold", Hold.class).release();
      case "downgrade" -> fields.known("hold", Lock.class).downgrade();
      case "give_back" -> fields.known("hold", Lock.class).giveBack();
      case "proclaim" -> fields.known("hold", Leadership.class).proclaim(fields.bytes("value"));
      case "watch" -> fields.remember(client.watch(fields.bytes("key"), fields.watchOptions()));
      case "observe" -> fields.remember(client.observe(name(), fields.observeOptions()));
      case "unwatch" -> unwatch(fields.known("watch", Object.class));
      case "alive" -> client.alive();
      case "block" -> block();
      case "fill_heap" -> fillHeap(fields.known("hold", Hold.class));
      case "cancel" -> cancel(THREADS.get(fields.number("call")));
      case "invalid_text" -> client.lock("\ud800");
      default -> throw new UnsupportedOperationException(fields.text("op"));
    }
    return Map.of();
  }

  private String name() {
    return fields.text("name");
  }

  private void open() {
    ClientOptions options = new ClientOptions().endpoints(fields.text("endpoints"));
    fields.given("credentials", name -> options.credentials(Path.of(fields.text(name))));
    fields.given("timeout_ms", name -> options.timeout(fields.duration(name)));
    fields.given("watchdog_ms", name -> options.watchdog(fields.duration(name)));
    fields.given("revoke_on_exit", name -> options.revokeOnExit());
    fields.remember(Client.open(options));
  }

  private Lock lock() throws InterruptedException {
    List<String> names = fields.names();
    return names.size() == 1
        ? client.lock(names.get(0), fields.lockOptions())
        : client.lock(names, fields.lockOptions());
  }

  private Map<String, ?> granted(Grant grant) {
    follow(grant);
    return Map.of("token", grant.token());
  }

  private void follow(Hold hold) {
    fields.remember(hold);
    hold.onLost().thenAccept(this::lost);
  }

  private void lost(ConclaveException loss) {
    for (boolean written = false; !written; ) {
      try {
        Driver.write(
            Map.of("notice", "lost", "hold", fields.number("id"), "status", loss.status()));
        written = true;
      } catch (OutOfMemoryError | InternalError full) {
        pause(PAUSE_NANOS);
      }
    }
    String behaviour = fields.has("on_lost") ? fields.text("on_lost") : "";
    if (behaviour.equals("slow")) {
      pause(fields.duration("sleep_ms").toNanos());
    } else if (behaviour.equals("throw")) {
      throw new IllegalStateException("the callback fails on purpose");
    }
  }

  private void block() {
    Thread caller = Thread.currentThread();
    CompletableFuture<Boolean> sleeps;
    do { // the stage of a future that is done already runs on the caller's thread
      CompletableFuture<Boolean> begun = new CompletableFuture<>();
      client
          .getAsync(fields.bytes("key"))
          .whenComplete((entry, thrown) -> {
            begun.complete(Thread.currentThread() != caller);
            pause(begun.join() ? fields.duration("sleep_ms").toNanos() : 0);
          });
      sleeps = begun;
    } while (!sleeps.join());
  }

  private void fillHeap(Hold hold) {
    byte[] notice = Driver.line(Map.of("notice", "full", "hold", fields.number("hold")));
    long nanos = fields.duration("sleep_ms").toNanos();
    pause(hold.isHeld() ? 1 : 0); // whatever runs with a full heap must have run before
    for (int size = 1 << 20; size > 0; ) {
      try {
        ballast = new Object[] {ballast, new byte[size]};
      } catch (OutOfMemoryError full) {
        size /= 8;
      }
    }
    Driver.write(notice);
    while (hold.isHeld()) {
      pause(PAUSE_NANOS);
    }
    pause(nanos);
    ballast = null;
  }

  private static void pause(long nanos) {
    long end = System.nanoTime() + nanos;
    for (long left = nanos; left > 0; left = end - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }

  private long upgrade(Lock lock) throws InterruptedException {
    return fields.has("wait_ms") ? lock.upgrade(fields.duration("wait_ms")) : lock.upgrade();
  }

  private boolean check(long token) {
    return fields.flag("election")
        ? client.checkLeader(name(), token)
        : client.checkToken(name(), token);
  }

  private Map<String, ?> put() throws InterruptedException {
    if (fields.flag("cancellable")) {
      return Results.written(
          untilCancelled(
              client.putAsync(fields.bytes("key"), fields.bytes("value"), fields.writeOptions())));
    }
    return Results.written(
        fields.flag("sequential")
            ? client.putSequential(
                fields.bytes("key"), fields.bytes("value"), fields.writeOptions())
            : client.put(fields.bytes("key"), fields.bytes("value"), fields.writeOptions()));
  }

  /** An interrupt does not end a blocking write. */
  private <T> T untilCancelled(CompletableFuture<T> future) throws InterruptedException {
    try {
      return future.get();
    } catch (ExecutionException failure) {
      throw (RuntimeException) failure.getCause();
    } finally {
      future.cancel(false);
    }
  }

  private long add() {
    return client.add(fields.bytes("key"), fields.number("addend"), fields.writeOptions());
  }

  private Map<String, ?> next(Object stream) throws InterruptedException {
    Duration wait = fields.duration("wait_ms");
    if (stream instanceof Watch watch) {
      return Results.found(watch.next(wait).map(Results::event));
    }
    try {
      LeaderObserver observer = (LeaderObserver) stream;
      Leader leader = observer.next(wait).orElse(new Leader(0, Bytes.EMPTY, 0));
      Map<String, Object> state = new HashMap<>(Results.leader(leader));
      state.put("known", observer.known());
      return Results.found(Optional.of(state));
    } catch (TimeoutException unchanged) {
      return Results.found(Optional.empty());
    }
  }

  private static void unwatch(Object stream) {
    if (stream instanceof Watch watch) {
      watch.close();
    } else {
      ((LeaderObserver) stream).close();
    }
  }

  private static void cancel(Thread waiter) {
    if (waiter != null) {
      waiter.interrupt();
    }
  }

  private Map<String, ?> race(long count) {
    LockOptions options = new LockOptions();
    long acquireNanos = 0;
    for (int warming = 0; warming < 10; warming++) {
      long began = System.nanoTime();
      acquireNanos = client.withLockAsync(name(), options, l -> System.nanoTime() - began).join();
    }
    long granted = 0;
    SplittableRandom random = new SplittableRandom(1);
    for (long round = 0; round < count; round++) {
      CompletableFuture<Void> begun = new CompletableFuture<>();
      CompletableFuture<?> future =
          client.withLockAsync(name(), options, lock -> begun.complete(null));
      long end = System.nanoTime() + random.nextLong(2 * acquireNanos);
      while (!begun.isDone() && System.nanoTime() < end) {
        Thread.yield();
      }
      if (begun.isDone() || !future.cancel(false)) {
        future.join();
        granted++;
      }
    }
    return Map.of("granted", granted, "cancelled", count - granted);
  }
}
