package conclave;

import java.util.Objects;

/** How to campaign. By default, candidates lead in their order, and wait without a limit. */
public final class ElectionOptions extends GrantOptions<ElectionOptions> {
  static final ElectionOptions DEFAULTS = new ElectionOptions();

  private Policy policy = Policy.FIFO;
  private long priority;

  /** Begins with the defaults. */
  public ElectionOptions() {}

  /** Sets how the next leader is selected. */
  public ElectionOptions policy(Policy policy) {
    this.policy = Objects.requireNonNull(policy);
    return this;
  }

  /** Sets the priority of this candidate, from 0 to 4,294,967,295. The higher number wins. */
  public ElectionOptions priority(long priority) {
    Arguments.require(
        priority >= 0 && priority <= Arguments.UINT32_MAX, "A priority is 0 to 4,294,967,295.");
    this.priority = priority;
    return this;
  }

  @Override
  ElectionOptions self() {
    return this;
  }

  @Override
  void writeTo(Call call) {
    super.writeTo(call);
    call.set(Abi.CALL_KIND, Abi.LEADERSHIP);
    call.set(Abi.CALL_POLICY, policy.code);
    call.set(Abi.CALL_PRIORITY, priority);
  }
}
