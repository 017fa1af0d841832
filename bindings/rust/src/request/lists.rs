//! Lists of keys. Below feature level 15, they take one call for each page.

use std::convert::identity;
use std::future::IntoFuture;

use super::plain;
use crate::answer::Reply;
use crate::call::Call;
use crate::error::Result;
use crate::ffi;
use crate::pending::Pending;
use crate::values::Keys;

request! {
    /// The request of [`Client::keys`](crate::Client::keys) and
    /// [`Client::scan`](crate::Client::scan). Below feature level 15, a long list has several
    /// pages. A shared client then reads all of them, and a polled one reads one.
    List
}

impl<'a, F> List<'a, F> {
    /// Leaves out the keys up to and including this name.
    pub fn after(mut self, name: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.call.after = name.as_ref();
        self
    }

    /// Leaves all values empty.
    pub fn names_only(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_NO_VALUES;
        self
    }
}

impl List<'_> {
    /// Stops after this number of keys.
    pub fn limit(mut self, limit: usize) -> Self {
        self.call.limit = Some(limit);
        self.call.permits = u32::try_from(limit.max(1)).unwrap_or(0);
        self
    }

    /// Blocks until the result is there.
    pub fn run(self) -> Result<Keys> {
        let read = |call: &Call<'_>| self.client.run(call, plain(identity));
        let mut pages = Pages::new(&self.call);
        pages.add(read(&self.call)?);
        while let Some(call) = pages.next_call() {
            pages.add(read(&call)?);
        }
        Ok(pages.keys)
    }
}

impl IntoFuture for List<'_> {
    type Output = Result<Keys>;
    type IntoFuture = Pending<Keys>;

    fn into_future(self) -> Pending<Keys> {
        let client = self.client.clone();
        let mut pages = Pages::new(&self.call);
        let first = client.launch(&self.call, plain(identity));
        Pending::composed(async move {
            pages.add(first.await?);
            while let Some(call) = pages.next_call() {
                pages.add(client.launch(&call, plain(identity)).await?);
            }
            Ok(pages.keys)
        })
    }
}

struct Pages {
    flags: u32,
    start: Vec<u8>,
    end: Vec<u8>,
    limit: usize,
    keys: Keys,
    more: bool,
}

impl Pages {
    fn new(first: &Call<'_>) -> Self {
        Self {
            flags: first.flags,
            start: first.name.to_vec(),
            end: first.value.to_vec(),
            limit: first.limit.unwrap_or(usize::MAX),
            keys: Keys::default(),
            more: false,
        }
    }

    fn add(&mut self, page: Reply) {
        if self.keys.is_empty() {
            (self.keys.revision, self.keys.total) = (page.read_at, page.count);
        }
        self.keys.entries.extend(page.entries);
        self.keys.entries.truncate(self.limit);
        self.more = page.more && self.keys.len() < self.limit;
    }

    fn next_call(&self) -> Option<Call<'_>> {
        let last = self.keys.last().filter(|_| self.more)?;
        Some(Call {
            flags: self.flags,
            after: &last.name,
            ..Call::new(ffi::CONCLAVE_AGENT_LIST, &self.start).with_value(&self.end)
        })
    }
}
