import conclave.Bytes;
import conclave.Client;
import conclave.Lock;
import conclave.LockOptions;
import conclave.Transaction;
import conclave.Watch;
import conclave.WriteOptions;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;

/** The driver for Java: see bench/languages/README.md. */
public final class Speed {
  private static final Bytes KEY = Bytes.of("key");
  private static final LockOptions KEPT = new LockOptions().keep(ChronoUnit.FOREVER.getDuration());

  private final Client client = Client.open();

  private Speed() {}

  private long hold() throws Exception {
    var lost = client.lock("held").onLost().thenApply(_ -> Request.timeOfDay());
    IO.println(0);
    return lost.get();
  }

  private long fence(Request request) throws Exception {
    List<Lock> locks = new ArrayList<>();
    Transaction fenced = new Transaction();
    for (int i = 0; i < request.size(); i++) {
      locks.add(client.lock("fence/" + i));
      fenced.ifToken(locks.getLast());
    }
    fenced.put("key", Request.SMALL);
    WriteOptions options = new WriteOptions().ifToken(locks.getFirst());
    long nanos =
        request.size() == 1
            ? request.median(() -> client.put("key", Request.SMALL, options))
            : request.median(() -> client.commit(fenced));
    locks.forEach(Lock::release);
    return nanos;
  }

  private long revision() {
    return client.get(KEY).orElseThrow().modified();
  }

  private void putMany(int count) {
    Transaction puts = new Transaction();
    for (int i = 0; i < count; i++) {
      puts.put("txn/" + i, Request.SMALL);
    }
    client.commit(puts);
  }

  private void list(String prefix) {
    Request.expect(client.keys(prefix).entries().size() == Request.LISTED_KEYS, "all keys");
  }

  private long watch(Request request) throws Exception {
    try (Watch changes = client.watch("watched")) {
      return request.median(() -> {
        client.put("watched", Request.SMALL);
        changes.next();
      });
    }
  }

  private long serve(Request request) throws Exception {
    Bytes value = Bytes.of("v".repeat(request.size()));
    String prefix = request.prefix();
    return switch (request.operation()) {
      case "hold" -> hold();
      case "fence" -> fence(request);
      case "watch" -> watch(request);
      case "lock" -> request.median(() -> client.lock("lock").release());
      case "kept" -> request.median(() -> client.lock("java", KEPT).release());
      case "put" -> request.median(() -> client.put(KEY, value));
      case "get" -> request.median(this::revision);
      case "cas" ->
          request.median(() -> client.put(KEY, value, new WriteOptions().ifRevision(revision())));
      case "txn" -> request.median(() -> putMany(request.size()));
      case "list" -> request.median(() -> list(prefix));
      case "delete" -> request.median(() -> client.commit(new Transaction().deletePrefix(prefix)));
      default -> -1;
    };
  }

  public static void main(String[] arguments) throws Exception {
    Speed speed = new Speed();
    try (Client client = speed.client) {
      Request.serveAll(speed::serve);
    }
  }
}
