package conclave;

/**
 * The result of a put.
 *
 * @param key the name of the key, which a sequential put has completed
 * @param revision the revision of the change
 * @param version the new version of the key
 */
public record Written(Bytes key, long revision, long version) {}
