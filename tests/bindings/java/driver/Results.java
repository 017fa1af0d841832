import conclave.ActionResult;
import conclave.Bytes;
import conclave.Decision;
import conclave.Entry;
import conclave.Event;
import conclave.Leader;
import conclave.Listing;
import conclave.Outcome;
import conclave.Written;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** Converts results of the client to the fields of answers. */
final class Results {
  private Results() {}

  private static String hex(Bytes bytes) {
    return HexFormat.of().formatHex(bytes.toByteArray());
  }

  static Map<String, ?> found(Optional<Map<String, ?>> result) {
    Map<String, Object> fields = new HashMap<>(result.orElse(Map.of()));
    fields.put("found", result.isPresent());
    return fields;
  }

  static Map<String, ?> entry(Entry entry) {
    return Map.of(
        "key", hex(entry.key()),
        "value", hex(entry.value()),
        "version", entry.version(),
        "created", entry.created(),
        "modified", entry.modified());
  }

  static Map<String, ?> listing(Listing listing) {
    return Map.of(
        "entries", listing.entries().stream().map(Results::entry).toList(),
        "revision", listing.revision());
  }

  static Map<String, ?> written(Written written) {
    return Map.of(
        "key", hex(written.key()), "revision", written.revision(), "version", written.version());
  }

  static Map<String, ?> leader(Leader leader) {
    return Map.of("token", leader.token(), "value", hex(leader.value()));
  }

  static Map<String, ?> decision(Decision decision) {
    return Map.of("value", hex(decision.value()), "ours", decision.ours());
  }

  static Map<String, ?> outcome(Outcome outcome) {
    return Map.of(
        "succeeded", outcome.succeeded(),
        "failed", outcome.failed(),
        "revision", outcome.revision(),
        "changed", outcome.changed(),
        "results", outcome.results().stream().map(Results::action).toList());
  }

  private static Map<String, ?> action(ActionResult result) {
    return Map.of(
        "found", result.found(),
        "value", hex(result.value()),
        "version", result.version(),
        "sum", result.sum());
  }

  static Map<String, ?> event(Event event) {
    return Map.of(
        "what", event.what().name().toLowerCase(Locale.ROOT),
        "key", hex(event.name()),
        "value", hex(event.value()),
        "revision", event.revision(),
        "token", event.token());
  }
}
