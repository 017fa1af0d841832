package conclave;

/**
 * A change that a watch reports.
 *
 * @param what what has happened
 * @param name the key, lock, election or decision
 * @param value the value of a key, leader or decision
 * @param revision the revision of the change, which the events of one transaction share
 * @param token the token of a grant
 * @param version the version of a key
 * @param lease the id of the lease of a grant or key, or 0
 */
public record Event(
    What what, Bytes name, Bytes value, long revision, long token, long version, long lease) {}
