package conclave;

import java.util.List;

/**
 * The keys of a prefix or a range, as they were at one revision. Below feature level 15, a long
 * list is read in pages, each at its own revision. A watch that starts at {@code revision + 1}
 * reports every change that the list lacks.
 *
 * @param entries the keys that you may read, sorted by name
 * @param revision that revision, or that of the first page
 * @param total the number of keys at that revision, for {@link Transaction#ifUnchanged}
 */
public record Listing(List<Entry> entries, long revision, long total) {}
