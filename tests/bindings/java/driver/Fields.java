import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import conclave.Bytes;
import conclave.ElectionOptions;
import conclave.Grant;
import conclave.GrantOptions;
import conclave.HoldOptions;
import conclave.Lease;
import conclave.LockOptions;
import conclave.ObserveOptions;
import conclave.Policy;
import conclave.Relation;
import conclave.Space;
import conclave.Transaction;
import conclave.WatchOptions;
import conclave.WriteOptions;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Converts the fields of a command or a step to arguments of the client. */
final class Fields {
  /** Clients, holds and watches, by the id of their command. */
  private static final Map<Long, Object> KNOWN = new ConcurrentHashMap<>();

  private final JsonObject json;

  Fields(JsonObject json) {
    this.json = json;
  }

  boolean has(String name) {
    return json.has(name) && !json.get(name).isJsonNull();
  }

  boolean flag(String name) {
    return has(name) && json.get(name).getAsBoolean();
  }

  long number(String name) {
    return json.get(name).getAsLong();
  }

  String text(String name) {
    return json.get(name).getAsString();
  }

  Bytes bytes(String name) {
    return Bytes.of(HexFormat.of().parseHex(text(name)));
  }

  Duration duration(String name) {
    return number(name) == -1 ? ChronoUnit.FOREVER.getDuration() : Duration.ofMillis(number(name));
  }

  List<String> names() {
    List<String> names = new ArrayList<>();
    json.getAsJsonArray("names").forEach(name -> names.add(name.getAsString()));
    return names;
  }

  <T> T known(String name, Class<T> type) {
    return type.cast(KNOWN.get(number(name)));
  }

  void remember(Object made) {
    KNOWN.put(number("id"), made);
  }

  /** Runs the action if the command has this field. */
  void given(String name, Consumer<String> action) {
    if (has(name) && !"false".equals(json.get(name).toString())) {
      action.accept(name);
    }
  }

  <T extends HoldOptions<T>> T terms(T options) {
    given("ttl_ms", name -> options.ttl(duration(name)));
    given("margin_ms", name -> options.margin(duration(name)));
    given("delay_ms", name -> options.delay(duration(name)));
    given("note", name -> options.note(text(name)));
    return options;
  }

  private <T extends GrantOptions<T>> T claim(T options) {
    given("wait_ms", name -> options.waitAtMost(duration(name)));
    given("lease", name -> options.lease(known(name, Lease.class)));
    return terms(options);
  }

  LockOptions lockOptions() {
    LockOptions options = claim(new LockOptions());
    given("shared", name -> options.shared());
    given("permits", name -> options.permits(Math.toIntExact(number(name))));
    given("keep_ms", name -> options.keep(duration(name)));
    Map<String, ?> notice = Map.of("notice", "wanted", "hold", number("id"));
    given("tell_wanted", name -> options.onWanted(lock -> Driver.write(notice)));
    return options;
  }

  ElectionOptions electionOptions() {
    ElectionOptions options = claim(new ElectionOptions());
    given("policy", name -> options.policy(Policy.valueOf(text(name).toUpperCase(Locale.ROOT))));
    given("priority", name -> options.priority(number(name)));
    return options;
  }

  WriteOptions writeOptions() {
    WriteOptions options = new WriteOptions();
    given("fence", name -> options.ifToken(known(name, Grant.class)));
    given("if_revision", name -> options.ifRevision(number(name)));
    given("if_version", name -> options.ifVersion(number(name)));
    given("lease", name -> options.lease(known(name, Lease.class)));
    given("ttl_ms", name -> options.ttl(duration(name)));
    return options;
  }

  WatchOptions watchOptions() {
    WatchOptions options = new WatchOptions();
    given("space", name -> options.space(Space.valueOf(text(name).toUpperCase(Locale.ROOT))));
    given("is_prefix", name -> options.prefix());
    given("present", name -> options.present());
    given("require_quorum", name -> options.requireQuorum());
    given("start", name -> options.start(number(name)));
    return options;
  }

  ObserveOptions observeOptions() {
    ObserveOptions options = new ObserveOptions();
    given("require_quorum", name -> options.requireQuorum());
    return options;
  }

  Transaction transaction() {
    Transaction transaction = new Transaction();
    given("conditions", name -> addSteps(name, transaction));
    given("success", name -> addSteps(name, transaction));
    given("failure", name -> addSteps(name, transaction.otherwise()));
    return transaction;
  }

  private void addSteps(String name, Transaction transaction) {
    for (JsonElement step : json.getAsJsonArray(name)) {
      new Fields(step.getAsJsonObject()).addTo(transaction);
    }
  }

  private void addTo(Transaction steps) {
    switch (text("kind")) {
      case "version" -> steps.ifVersion(bytes("key"), relation(), number("number"));
      case "revision" -> steps.ifRevision(bytes("key"), relation(), number("number"));
      case "value" -> steps.ifValue(bytes("key"), relation(), bytes("value"));
      case "unchanged" ->
          steps.ifUnchanged(bytes("key"), bytes("end"), number("count"), number("number"));
      case "held" -> steps.ifToken(known("fence", Grant.class));
      case "holds" -> steps.ifHolds(text("name"), number("token"));
      case "leads" -> steps.ifLeads(text("name"), number("token"));
      case "put" -> steps.put(bytes("key"), bytes("value"), writeOptions());
      case "get" -> steps.get(bytes("key"));
      case "delete" -> steps.delete(bytes("key"));
      case "delete_all" -> steps.deleteAll();
      case "delete_prefix" -> steps.deletePrefix(bytes("key"));
      case "delete_range" -> steps.deleteRange(bytes("key"), bytes("end"));
      case "add" -> steps.add(bytes("key"), number("addend"));
      default -> throw new UnsupportedOperationException(text("kind"));
    }
  }

  private Relation relation() {
    return Relation.valueOf(
        Map.of("==", "EQUAL", "!=", "NOT_EQUAL", "<", "LESS", ">", "GREATER")
            .get(text("relation")));
  }
}
