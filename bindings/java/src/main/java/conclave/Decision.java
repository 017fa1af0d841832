package conclave;

/**
 * A value that was chosen once, and never changes.
 *
 * @param value the first proposal
 * @param ours whether this call has made the decision
 * @param revision the revision of the decision
 */
public record Decision(Bytes value, boolean ours, long revision) {}
