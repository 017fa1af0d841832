package conclave;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.BiConsumer;

/** Reads a list, one page after the other. */
final class Pages extends Request<Listing> {
  private final BiConsumer<Call, Bytes> pageAfter;
  private final List<Entry> entries = new ArrayList<>();
  private long revision;
  private long total;

  Pages(Session session, BiConsumer<Call, Bytes> pageAfter) {
    super(session);
    this.pageAfter = pageAfter;
  }

  @Override
  void encode(Call call) {
    pageAfter.accept(call, entries.isEmpty() ? Bytes.EMPTY : entries.get(entries.size() - 1).key());
  }

  @Override
  void done(Answer answer) {
    answer.ok();
    if (entries.isEmpty()) {
      revision = answer.get(Abi.ANSWER_INDEX);
      total = answer.get(Abi.ANSWER_COUNT);
    }
    for (int row = 0; row < answer.rows(); row++) {
      entries.add(answer.entry(row));
    }
    if (!answer.is(Abi.ANSWER_MORE)) {
      succeed(new Listing(Collections.unmodifiableList(entries), revision, total));
    }
  }
}
