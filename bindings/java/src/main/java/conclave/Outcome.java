package conclave;

import java.util.List;

/**
 * The result of a transaction.
 *
 * @param succeeded whether all conditions were true
 * @param failed the position of a false condition, or -1
 * @param revision the revision of the changes
 * @param changed the number of keys that have changed
 * @param results one for each action that was executed
 */
public record Outcome(
    boolean succeeded, int failed, long revision, long changed, List<ActionResult> results) {}
