package conclave;

/**
 * A key as it was read.
 *
 * @param key its name
 * @param value its value
 * @param version 1 after its creation, and one more after each change
 * @param created the revision that has created it
 * @param modified the revision of its last change
 * @param lease the {@link Lease#id id} of the lease with which it ends, or 0
 */
public record Entry(
    Bytes key, Bytes value, long version, long created, long modified, long lease) {}
