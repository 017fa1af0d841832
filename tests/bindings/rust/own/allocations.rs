//! Counts the allocations of this thread. It replaces malloc, so it sees those of Rust and of C.

use std::cell::Cell;
use std::ffi::c_void;
use std::future::IntoFuture;
use std::hint::black_box;

use conclave_client::polled::Report;
use conclave_client::{Client, ErrorKind, Polled, Result, txn};

use crate::polled::{finish, hold, until};
use crate::{HOUR, connect, options};

thread_local! {
    static COUNT: Cell<usize> = const { Cell::new(0) };
}

macro_rules! counted {
    ($($name:ident, $original:ident($($argument:ident: $type:ty),*);)*) => {$(
        unsafe extern "C" {
            fn $original($($argument: $type),*) -> *mut c_void;
        }

        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> *mut c_void {
            COUNT.set(COUNT.get() + 1);
            // SAFETY: It has the same contract as this function.
            unsafe { $original($($argument),*) }
        }
    )*};
}

counted! {
    malloc, __libc_malloc(bytes: usize);
    calloc, __libc_calloc(count: usize, bytes: usize);
    realloc, __libc_realloc(memory: *mut c_void, bytes: usize);
}

fn allocations(work: impl FnOnce() -> Result<()>) -> usize {
    let before = COUNT.get();
    work().unwrap();
    COUNT.get() - before
}

fn many_requests(c: &Client<Polled>) -> Result<()> {
    let lock = hold(c, c.lock_all(&["lean/a", "lean/b"]).ttl(HOUR).submit(0))?;
    let busy = hold(c, c.try_lock("lean/a").ttl(HOUR).submit(0));
    assert_eq!(busy.unwrap_err().kind(), ErrorKind::Busy);
    let put = c.put("lean/key", "1").if_token(&lock).submit(0);
    let start = finish(c, put, |answer| answer.revision())?;
    let watch = c.watch("lean/key").start(start).submit(0)?;
    until(c, |next| {
        matches!(next.report, Report::Event(_)).then_some(())
    });
    c.end(watch)?;
    assert_eq!(
        finish(c, c.get("lean/key").submit(0), |a| a.entries().len())?,
        1
    );
    hold(c, c.keys("lean/").submit(0))?;
    hold(
        c,
        c.commit(&[txn::held(&lock)], &[txn::add("lean/key", 1)])
            .submit(0),
    )?;
    assert!(hold(c, c.put("lean/key", "").if_version(0).submit(0)).is_err());
    assert!(hold(c, c.get("lean/missing").submit(0)).is_err());
    assert!(c.get("").submit(0).is_err());
    hold(c, c.release(lock).submit(0)).map(drop)
}

#[test]
fn the_counter_sees_rust_and_c() {
    assert_eq!(
        allocations(|| Ok(()).inspect(|_| drop(black_box(Box::new(1))))),
        1
    );
    let c = &options().connect_polled().unwrap();
    let large = [0; 100_000];
    assert!(allocations(|| hold(c, c.put("lean/large", &large).submit(0)).map(drop)) > 0);
}

#[test]
fn polled_requests_allocate_nothing() {
    let client = options().connect_polled().unwrap();
    let rounds = || (0..20).try_for_each(|_| many_requests(&client));
    assert_eq!(allocations(rounds), 0);
}

#[test]
fn a_kept_lock_of_a_shared_client_allocates_nothing() {
    let client = connect();
    let request = || client.lock("lean/kept").ttl(HOUR).keep(HOUR);
    drop(request().run().unwrap());
    assert_eq!(allocations(|| request().run()?.release().run()), 0);
    assert_eq!(
        allocations(|| Ok(()).inspect(|_| drop(request().into_future()))),
        0
    );
}
