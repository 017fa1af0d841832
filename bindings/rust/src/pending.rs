//! The future of all calls.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::{fmt, mem};

use crate::answer::Reply;
use crate::call::Item;
use crate::client::Client;
use crate::dispatch::Slot;
use crate::error::Result;
use crate::ffi;
use crate::signal::{Listener, Signal};

/// Converts the reply to a call to its result. From then on, that result owns the item.
pub(crate) trait Finish<T>:
    FnOnce(&Client, Item, Result<Reply>) -> Result<T> + Send + Sync + 'static
{
}

impl<T, F> Finish<T> for F where
    F: FnOnce(&Client, Item, Result<Reply>) -> Result<T> + Send + Sync + 'static
{
}

/// A call that has started, as a future for any runtime.
///
/// `.await` on a [request](crate::request) creates one. So does
/// [`into_future`](std::future::IntoFuture::into_future), with which you can start many calls
/// before you wait for the first.
///
/// Dropping it cancels the call. You then hold no new lock or lease, even if the cluster has
/// granted it at the same moment. An upgrade may still happen. So may a write, but not after a
/// later write of the client has been acknowledged.
#[must_use = "dropping this future cancels its call"]
pub struct Pending<T>(State<T>);

enum State<T> {
    Ready(Result<T>),
    Open(OpenCall, Box<dyn Finish<T>>),
    Composed(Pin<Box<dyn Future<Output = Result<T>> + Send + Sync>>),
    Returned,
}

struct OpenCall {
    client: Client,
    item: Item,
    reply: Listener<Slot>,
    is_finished: bool,
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        // This also releases a grant whose reply has not been read.
        let end = self.client.agent().end(self.item);
        if end.is_err_and(|error| error.status == ffi::CONCLAVE_CANCELLED) {
            // SAFETY: The call had a reference from `into_raw`, and now gets no result.
            unsafe { Arc::decrement_strong_count(Arc::as_ptr(&self.reply.signal)) };
        }
        self.client.dispatcher().routes().holds.remove(&self.item);
    }
}

impl<T> Pending<T> {
    pub(crate) fn ready(result: Result<T>) -> Self {
        Self(State::Ready(result))
    }

    pub(crate) fn of_call(
        client: Client,
        item: Item,
        slot: Arc<Signal<Slot>>,
        finish: impl Finish<T>,
    ) -> Self {
        let call = OpenCall {
            client,
            item,
            reply: Listener::new(slot),
            is_finished: false,
        };
        Self(State::Open(call, Box::new(finish)))
    }

    pub(crate) fn composed(
        future: impl Future<Output = Result<T>> + Send + Sync + 'static,
    ) -> Self {
        Self(State::Composed(Box::pin(future)))
    }
}

impl<T> Unpin for Pending<T> {}

impl<T> Future for Pending<T> {
    type Output = Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        let reply = match &mut self.0 {
            State::Open(call, _) => {
                Some(ready!(call.reply.poll(context, |slot| slot.reply.take())))
            }
            State::Composed(future) => return future.as_mut().poll(context),
            State::Ready(_) | State::Returned => None,
        };
        Poll::Ready(match (mem::replace(&mut self.0, State::Returned), reply) {
            (State::Ready(result), _) => result,
            (State::Open(mut call, finish), Some(reply)) => {
                call.is_finished = true;
                finish(&call.client, call.item, reply)
            }
            _ => panic!("a call was polled after it had returned its result"),
        })
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}
