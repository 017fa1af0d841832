package conclave;

/**
 * The leader of an election.
 *
 * @param token its fencing token
 * @param value what it has published
 * @param lease the id of its lease
 */
public record Leader(long token, Bytes value, long lease) {}
