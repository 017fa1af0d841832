package conclave;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;

/**
 * The leaders of an election: first the present one, and then each change of the leader or its
 * value. An empty result means that nobody leads, as between two leaders, or that no leader is
 * {@link #known}.
 *
 * <p>When an observer has ended, and its results are read, its methods fail with the reason. That
 * is a {@link ClosedException}, or an {@link UnavailableException} after {@link
 * ObserveOptions#requireQuorum}.
 */
public final class LeaderObserver implements AutoCloseable {
  private final Inbox<Optional<Leader>> inbox;

  LeaderObserver(Session session, String name, ObserveOptions options) {
    inbox = Inbox.open(session, call -> call.observe(name, options), LeaderObserver::leaderOf);
  }

  private static Optional<Leader> leaderOf(Answer answer) {
    return answer.is(Abi.ANSWER_TOKEN) ? Optional.of(answer.leader()) : Optional.empty();
  }

  /**
   * Waits for the next state of the election.
   *
   * @throws IllegalStateException if a future of {@link #nextAsync} is open
   */
  public Optional<Leader> next() throws InterruptedException {
    return inbox.take();
  }

  /**
   * As {@link #next()}, with a limit.
   *
   * @throws TimeoutException if nothing changes in time. The observer goes on
   */
  public Optional<Leader> next(Duration wait) throws InterruptedException, TimeoutException {
    return inbox.take(wait).orElseThrow(() -> new TimeoutException("The leader has not changed."));
  }

  /** As {@link Watch#nextAsync}. */
  public CompletableFuture<Optional<Leader>> nextAsync() {
    return inbox.promise();
  }

  /**
   * False if the last result was empty because the cluster has been silent for the client's
   * timeout. The observer goes on, and reports the leader when the cluster answers.
   */
  public boolean known() {
    return inbox.known();
  }

  /** As {@link Watch#close}. */
  @Override
  public void close() {
    inbox.close();
  }
}
