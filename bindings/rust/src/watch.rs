//! The watches of a shared client.

use std::future::poll_fn;
use std::iter::FusedIterator;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::call::{Call, Item, Steps};
use crate::client::Client;
use crate::dispatch::Inbox;
use crate::error::Result;
use crate::signal::Listener;
use crate::values::{Event, Leader, What};

/// The agent lets a reader add up this many bytes before it reports them.
const UNREPORTED_BYTES_MAX: usize = 64 << 10;

/// A stream of changes, in order and without gaps. Dropping it ends the watch.
///
/// Read it as an [`Iterator`], which blocks. In a task, use [`recv`](Self::recv) or `into_stream`.
/// It ends only with an error, such as [`Compacted`](crate::ErrorKind::Compacted) or
/// [`Closed`](crate::ErrorKind::Closed). While 4 MiB of events are unread, it pauses.
#[derive(Debug)]
#[must_use = "dropping the watch ends it"]
pub struct Watch<T = Event> {
    client: Client,
    item: Item,
    inbox: Listener<Inbox>,
    convert: fn(Event) -> T,
    unreported_bytes: usize,
    has_yielded_error: bool,
    known: bool,
}

/// The present leader of an election, and then each change of the leader or its value. `None` means
/// that nobody leads, or that no leader is [`known`](Watch::known).
pub type Observer = Watch<Option<Leader>>;

impl Observer {
    /// False if the last item was `None` because the cluster has been silent for the client's
    /// timeout. The observer goes on, and reports the leader when the cluster answers.
    pub fn known(&self) -> bool {
        self.known
    }
}

impl<T> Watch<T> {
    pub(crate) fn open(client: &Client, call: &Call<'_>, convert: fn(Event) -> T) -> Result<Self> {
        let mut routes = client.dispatcher().routes();
        let item = client.agent().start(call, &mut Steps::new(), 0)?;
        Ok(Self {
            client: client.clone(),
            item,
            inbox: Listener::new(Arc::clone(routes.watches.entry(item).or_default())),
            convert,
            unreported_bytes: 0,
            has_yielded_error: false,
            known: true,
        })
    }

    /// Waits for the next event. Dropping the future loses none. After the end of the watch, each
    /// call returns the same error.
    pub async fn recv(&mut self) -> Result<T> {
        poll_fn(|context| self.poll_recv(context)).await
    }

    /// Like [`recv`](Self::recv), but it blocks, and returns `None` when the time is over.
    pub fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<T>> {
        match self.inbox.signal.wait_timeout(timeout, take) {
            Poll::Ready(taken) => self.count(taken).map(Some),
            Poll::Pending => Ok(None),
        }
    }

    /// Works as `Stream::poll_next` does, and yields what the iterator would.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<T>>> {
        let next = ready!(self.poll_recv(context));
        Poll::Ready(self.error_only_once(next))
    }

    /// Wraps the watch in a `Stream`, whose `next()` does not block. It needs the feature `stream`.
    #[cfg(feature = "stream")]
    pub fn into_stream(self) -> impl futures_core::Stream<Item = Result<T>> + Unpin {
        // A `Watch` with both traits would make `next()` ambiguous.
        struct Stream<T>(Watch<T>);

        impl<T> futures_core::Stream for Stream<T> {
            type Item = Result<T>;

            fn poll_next(
                self: std::pin::Pin<&mut Self>,
                context: &mut Context<'_>,
            ) -> Poll<Option<Result<T>>> {
                self.get_mut().0.poll_next(context)
            }
        }

        Stream(self)
    }

    fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Result<T>> {
        let taken = ready!(self.inbox.poll(context, take));
        Poll::Ready(self.count(taken))
    }

    fn count(&mut self, taken: Result<(Event, usize)>) -> Result<T> {
        let (event, bytes) = taken?;
        self.known = event.what != What::LeaderUnknown;
        self.unreported_bytes += bytes;
        if self.unreported_bytes >= UNREPORTED_BYTES_MAX {
            self.client.agent().read(self.item, self.unreported_bytes);
            self.unreported_bytes = 0;
        }
        Ok((self.convert)(event))
    }

    fn error_only_once(&mut self, next: Result<T>) -> Option<Result<T>> {
        let is_over = self.has_yielded_error;
        self.has_yielded_error = next.is_err();
        (!is_over).then_some(next)
    }
}

fn take(inbox: &mut Inbox) -> Option<Result<(Event, usize)>> {
    let event = inbox.events.pop_front().map(Ok);
    event.or_else(|| inbox.end.clone().map(Err))
}

impl<T> Iterator for Watch<T> {
    type Item = Result<T>;

    /// Blocks until the next event. After an error, it returns `None`.
    fn next(&mut self) -> Option<Result<T>> {
        let taken = self.inbox.signal.wait(take);
        let next = self.count(taken);
        self.error_only_once(next)
    }
}

impl<T> FusedIterator for Watch<T> {}

impl<T> Drop for Watch<T> {
    fn drop(&mut self) {
        let _ = self.client.agent().end(self.item);
        self.client.dispatcher().routes().watches.remove(&self.item);
    }
}
