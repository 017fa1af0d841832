import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Lock;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** The driver for etcd's client for Java: see bench/languages/README.md. */
public final class JetcdSpeed {
  private static final ByteSequence KEY = bytes("key");
  private static final ByteSequence SMALL = bytes(Request.SMALL);
  private static final long TTL_SECONDS = 86_400; // so that it needs no renewal

  private final Client client =
      Client.builder().endpoints("http://" + System.getenv("CONCLAVE_ENDPOINTS")).build();
  private final KV keys = client.getKVClient();
  private final Lock locks = client.getLockClient();
  private final long lease = client.getLeaseClient().grant(TTL_SECONDS).join().getID();
  private final BlockingQueue<Long> events = new LinkedBlockingQueue<>(); // their times of day

  private JetcdSpeed() {}

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  private static Op put(ByteSequence key, ByteSequence value) {
    return Op.put(key, value, PutOption.DEFAULT);
  }

  private void commit(Cmp[] conditions, Op... actions) {
    boolean succeeded = keys.txn().If(conditions).Then(actions).commit().join().isSucceeded();
    Request.expect(succeeded, "true conditions");
  }

  private Watch.Watcher openWatch(ByteSequence key) throws Exception {
    WatchOption option = WatchOption.builder().withCreateNotify(true).build();
    var watcher = client.getWatchClient().watch(key, option, _ -> events.add(Request.timeOfDay()));
    events.take();
    return watcher;
  }

  private long hold() throws Exception {
    try (var _ = openWatch(locks.lock(bytes("held"), lease).get().getKey())) {
      IO.println(0);
      return events.take();
    }
  }

  private long fence(Request request) throws Exception {
    Cmp[] fences = new Cmp[request.size()];
    Arrays.setAll(
        fences, i -> new Cmp(bytes("list/16/" + i), Cmp.Op.GREATER, CmpTarget.createRevision(0)));
    return request.median(() -> commit(fences, put(KEY, SMALL)));
  }

  private long revision() {
    return keys.get(KEY).join().getKvs().getFirst().getModRevision();
  }

  private void swap(ByteSequence value) {
    Cmp unchanged = new Cmp(KEY, Cmp.Op.EQUAL, CmpTarget.modRevision(revision()));
    commit(new Cmp[] {unchanged}, put(KEY, value));
  }

  private void putMany(int count) {
    Op[] puts = new Op[count];
    Arrays.setAll(puts, i -> put(bytes("txn/" + i), SMALL));
    commit(new Cmp[0], puts);
  }

  private void list(ByteSequence prefix) {
    var listed = keys.get(prefix, GetOption.builder().isPrefix(true).build()).join().getKvs();
    Request.expect(listed.size() == Request.LISTED_KEYS, "all keys");
  }

  private long watch(Request request) throws Exception {
    try (var _ = openWatch(bytes("watched"))) {
      return request.median(() -> {
        keys.put(bytes("watched"), SMALL).get();
        events.take();
      });
    }
  }

  private long serve(Request request) throws Exception {
    ByteSequence value = bytes("v".repeat(request.size()));
    ByteSequence prefix = bytes(request.prefix());
    DeleteOption all = DeleteOption.builder().isPrefix(true).build();
    return switch (request.operation()) {
      case "hold" -> hold();
      case "fence" -> fence(request);
      case "watch" -> watch(request);
      case "lock" ->
          request.median(() -> locks.unlock(locks.lock(bytes("lock"), lease).get().getKey()).get());
      case "put" -> request.median(() -> keys.put(KEY, value).get());
      case "get" -> request.median(this::revision);
      case "cas" -> request.median(() -> swap(value));
      case "txn" -> request.median(() -> putMany(request.size()));
      case "list" -> request.median(() -> list(prefix));
      case "delete" -> request.median(() -> keys.delete(prefix, all).get());
      default -> -1;
    };
  }

  public static void main(String[] arguments) throws Exception {
    JetcdSpeed speed = new JetcdSpeed();
    try (Client client = speed.client) {
      Request.serveAll(speed::serve);
    }
  }
}
