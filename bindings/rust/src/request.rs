//! Calls that have not started yet, with their options.
//!
//! | End a request with | Form of the client | Effect |
//! |---|---|---|
//! | `.run()` | shared | blocks this thread until the result is there |
//! | `.await` | shared | waits in a task. Dropping the [future](crate::Pending) cancels the call |
//! | `.submit(tag)` | [polled](crate::polled) | starts the call. A later poll has the result |
//!
//! The arguments are checked and copied when the call starts.

/// Declares a request, which a polled client can submit.
macro_rules! request {
    ($(#[$attribute:meta])* $name:ident) => {
        $(#[$attribute])*
        #[derive(Debug)]
        #[must_use = "a request does nothing without `.run()`, `.await` or `.submit()`"]
        pub struct $name<'a, F = $crate::Shared> {
            client: &'a $crate::Client<F>,
            call: $crate::call::Call<'a>,
        }

        impl<'a, F> $name<'a, F> {
            #[inline]
            pub(crate) fn new(client: &'a $crate::Client<F>, call: $crate::call::Call<'a>) -> Self {
                Self { client, call }
            }
        }

        impl $name<'_, $crate::Polled> {
            /// Starts the call. Its completions have this tag. After an error, none follows.
            #[inline]
            pub fn submit(self, tag: usize) -> $crate::Result<$crate::Item> {
                self.client.submit(&self.call, tag)
            }
        }
    };
}

/// Lets a shared client run and await a request that is one call. `$finish` gets the request,
/// and returns the function that makes the result.
macro_rules! one_call {
    ($name:ident -> $output:ty, $finish:expr) => {
        impl $name<'_> {
            /// Blocks until the result is there.
            pub fn run(self) -> $crate::Result<$output> {
                self.client.run(&self.call, $finish(&self))
            }
        }

        impl std::future::IntoFuture for $name<'_> {
            type Output = $crate::Result<$output>;
            type IntoFuture = $crate::Pending<$output>;

            fn into_future(self) -> Self::IntoFuture {
                self.client.launch(&self.call, $finish(&self))
            }
        }
    };
}

mod keys;
mod lists;
mod locks;

pub use keys::{
    Add, Commit, Decide, Decided, Delete, Get, OpenWatch, Put, PutSequential, Transaction,
};
pub use lists::List;
pub use locks::{Acquire, Change, CheckToken, Elect, GetLeader, Observe, OpenLease, Upgrade};

use crate::answer::Reply;
use crate::error::{Result, none_if};
use crate::pending::Finish;

/// For a call whose item ends with its result.
fn plain<T>(convert: impl FnOnce(Reply) -> T + Send + Sync + 'static) -> impl Finish<T> {
    |_: &_, _, reply: Result<Reply>| reply.map(convert)
}

/// The same, if one status is an answer and no error.
fn unless<T>(
    status: u32,
    convert: impl FnOnce(Option<Reply>) -> T + Send + Sync + 'static,
) -> impl Finish<T> {
    move |_: &_, _, reply| none_if(status, reply).map(convert)
}

pub(crate) fn nothing() -> impl Finish<()> {
    plain(drop)
}
