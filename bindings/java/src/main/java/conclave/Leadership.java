package conclave;

import java.util.concurrent.CompletableFuture;

/** The leadership of an election. To resign, release or close it. */
public final class Leadership extends Grant {
  Leadership(Session session, Answer answer) {
    super(session, answer.item(), answer.get(Abi.ANSWER_TOKEN));
  }

  /** Changes the value that other clients read: at most 1,024 bytes. */
  public void proclaim(String value) {
    proclaim(Bytes.of(value));
  }

  /** As {@link #proclaim(String)}, with any bytes. */
  public void proclaim(Bytes value) {
    proclaiming(value).join();
  }

  /** As {@link #proclaim(Bytes)}, with a future. */
  public CompletableFuture<Void> proclaimAsync(Bytes value) {
    return proclaiming(value).future();
  }

  private Request<Void> proclaiming(Bytes value) {
    return session.request(call -> call.proclaim(item, value), Requests::nothing);
  }
}
