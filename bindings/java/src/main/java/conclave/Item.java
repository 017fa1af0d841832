package conclave;

/** A call or a watch that the agent knows by a number, and the dispatcher by a context. */
abstract class Item implements Dispatcher.Receiver {
  final Session session;

  /** These two are set by {@link Session#start}. */
  volatile long context;

  volatile long number;

  Item(Session session) {
    this.session = session;
  }

  final void forget() {
    session.dispatcher.forget(context);
  }

  /** Ends it in any state, without waiting. */
  final void end() {
    forget();
    session.agent.end(number);
  }
}
