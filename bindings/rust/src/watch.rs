//! The watches of a shared client.

use std::future::poll_fn;
use std::iter::FusedIterator;
use std::sync::Arc;
use std::task::{ready, Context, Poll};
use std::time::Duration;

use crate::call::{Call, Item, Steps};
use crate::client::Client;
use crate::dispatch::Inbox;
use crate::error::Result;
use crate::signal::Listener;
use crate::values::Event;

/// The agent lets a reader add up this many bytes before it reports them.
const UNREPORTED_BYTES_MAX: usize = 64 << 10;

/// A stream of changes, in order and without gaps. Dropping it ends the watch.
///
/// Read it as an [`Iterator`], which blocks, or with [`recv`](Self::recv) in a task. It ends only
/// with an error, such as [`Compacted`](crate::ErrorKind::Compacted) or
/// [`Closed`](crate::ErrorKind::Closed). While 4 MiB of events are unread, it pauses.
#[derive(Debug)]
#[must_use = "dropping the watch ends it"]
pub struct Watch {
    client: Client,
    item: Item,
    inbox: Listener<Inbox>,
    unreported_bytes: usize,
    has_yielded_error: bool,
}

impl Watch {
    pub(crate) fn open(client: &Client, call: &Call<'_>) -> Result<Self> {
        let mut routes = client.dispatcher().routes();
        let item = client.agent().start(call, &mut Steps::new(), 0)?;
        Ok(Self {
            client: client.clone(),
            item,
            inbox: Listener::new(Arc::clone(routes.watches.entry(item).or_default())),
            unreported_bytes: 0,
            has_yielded_error: false,
        })
    }

    /// Waits for the next event. Dropping the future loses none. After the end of the watch, each
    /// call returns the same error.
    pub async fn recv(&mut self) -> Result<Event> {
        poll_fn(|context| self.poll_recv(context)).await
    }

    /// Like [`recv`](Self::recv), but it blocks, and returns `None` when the time is over.
    pub fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<Event>> {
        match self.inbox.signal.wait_timeout(timeout, take) {
            Poll::Ready(taken) => self.count(taken).map(Some),
            Poll::Pending => Ok(None),
        }
    }

    /// Works as `Stream::poll_next` does, and yields what the iterator would. So a function such as
    /// `futures::stream::poll_fn(move |cx| watch.poll_next(cx))` turns the watch into a `Stream`.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Event>>> {
        let next = ready!(self.poll_recv(context));
        Poll::Ready(self.error_only_once(next))
    }

    fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Result<Event>> {
        let taken = ready!(self.inbox.poll(context, take));
        Poll::Ready(self.count(taken))
    }

    fn count(&mut self, taken: Result<(Event, usize)>) -> Result<Event> {
        let (event, bytes) = taken?;
        self.unreported_bytes += bytes;
        if self.unreported_bytes >= UNREPORTED_BYTES_MAX {
            self.client.agent().read(self.item, self.unreported_bytes);
            self.unreported_bytes = 0;
        }
        Ok(event)
    }

    fn error_only_once(&mut self, next: Result<Event>) -> Option<Result<Event>> {
        let is_over = self.has_yielded_error;
        self.has_yielded_error = next.is_err();
        (!is_over).then_some(next)
    }
}

fn take(inbox: &mut Inbox) -> Option<Result<(Event, usize)>> {
    let event = inbox.events.pop_front().map(Ok);
    event.or_else(|| inbox.end.clone().map(Err))
}

impl Iterator for Watch {
    type Item = Result<Event>;

    /// Blocks until the next event. After an error, it returns `None`.
    fn next(&mut self) -> Option<Result<Event>> {
        let taken = self.inbox.signal.wait(take);
        let next = self.count(taken);
        self.error_only_once(next)
    }
}

impl FusedIterator for Watch {}

impl Drop for Watch {
    fn drop(&mut self) {
        let _ = self.client.agent().end(self.item);
        self.client.dispatcher().routes().watches.remove(&self.item);
    }
}
