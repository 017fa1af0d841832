//! The commands about locks, elections and leases.

use std::future::IntoFuture;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::{RwLock, atomic::Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use conclave_client::request::{Acquire, CheckToken, Elect, OpenLease, Upgrade};
use conclave_client::{
    AsLease, Client, ErrorKind, Fence, Item, Leadership, Lease, Lock, Lost, Policy, Result,
};
use jzon::{JsonValue, object};

use crate::fields::{Fields, hex};
use crate::waiting::Stop;
use crate::{Answer, IS_BLOCKED, Refusal, Table, WAITS};

enum Guard {
    Lock(Lock),
    Leadership(Leadership),
    Lease(Lease),
}

struct Hold {
    item: Item,
    guard: RwLock<Option<Guard>>,
}

static HOLDS: Table<Hold> = Table::new();

pub fn item(command: Fields, name: &str) -> Item {
    HOLDS.get(command.number(name)).item
}

macro_rules! with_terms {
    ($command:ident, $request:expr, $type:ident) => {{
        let request = $command.apply($request, "ttl_ms", Fields::time, $type::ttl);
        let request = $command.apply(request, "margin_ms", Fields::time, $type::margin);
        let request = $command.apply(request, "delay_ms", Fields::time, $type::delay);
        $command.apply(request, "note", Fields::text, $type::note)
    }};
}

/// The crate has no callbacks, so a thread runs the future of the loss.
fn keep(command: Fields, item: Item, lost: Lost, guard: Guard) {
    let id = command.id();
    let guard = RwLock::new(Some(guard));
    HOLDS.add(id, Hold { item, guard });
    let reaction = command.0["on_lost"].as_str().map(String::from);
    let sleep = command.0["sleep_ms"].as_u64().unwrap_or(0);
    thread::spawn(move || {
        let end = Stop::default().block_on(lost, Duration::MAX);
        let Some(loss) = end.flatten() else { return };
        let notice = object! { notice: "lost", hold: id, status: loss.status() };
        println!("{notice}");
        match reaction.as_deref() {
            Some("throw") => std::panic::resume_unwind(Box::new("as the test demands")),
            _ => thread::sleep(Duration::from_millis(sleep)),
        }
    });
}

/// A call that may be cancelled is a future. One that does not wait uses the blocking form.
fn acquire<R: IntoFuture<Output = Result<T>>, T>(
    command: Fields,
    request: R,
    run: fn(R) -> Result<T>,
) -> Result<T, Refusal> {
    if command.0["wait_ms"] == 0 || IS_BLOCKED.load(Relaxed) {
        return Ok(run(request)?);
    }
    until_cancelled(command, request)
}

pub fn until_cancelled<T>(
    command: Fields,
    request: impl IntoFuture<Output = Result<T>>,
) -> Result<T, Refusal> {
    match WAITS.get(command.id()).block_on(request, Duration::MAX) {
        Some(result) => Ok(result?),
        None => Err(Refusal::own(
            ErrorKind::Cancelled,
            "The future was dropped.",
        )),
    }
}

fn lock(client: &Client, command: Fields) -> Answer {
    let names = command.list("names").map(|name| name.0.as_str().unwrap());
    let names: Vec<_> = names.collect();
    let request = match names[..] {
        [name] => client.lock(name),
        _ => client.lock_all(&names),
    };
    let request = with_terms!(command, request, Acquire);
    let request = command.flag(request, "shared", Acquire::shared);
    let request = command.flag(request, "tell_wanted", Acquire::tell_wanted);
    let request = command.apply(request, "permits", Fields::small, Acquire::permits);
    let request = command.apply(request, "wait_ms", Fields::time, Acquire::wait);
    let request = command.apply(request, "keep_ms", Fields::time, Acquire::keep);
    let request = command.apply(request, "lease", item, |r, lease| r.lease(&lease));
    let lock = acquire(command, request, Acquire::run)?;
    if command.is("tell_wanted") {
        let wanted = lock.wanted();
        let notice = object! { notice: "wanted", hold: command.id() };
        thread::spawn(move || wanted.wait().then(|| println!("{notice}")));
    }
    let token = lock.token();
    keep(command, lock.fence(), lock.lost(), Guard::Lock(lock));
    Ok(object! { token: token })
}

fn elect(client: &Client, command: Fields) -> Answer {
    let policy = match command.0["policy"].as_str() {
        Some("priority") => Policy::Priority,
        Some("preempt") => Policy::Preempt,
        _ => Policy::Fifo,
    };
    let value = command.bytes("value");
    let request = client.elect(command.text("name"), &value).policy(policy);
    let request = with_terms!(command, request, Elect);
    let request = command.apply(request, "priority", Fields::small, Elect::priority);
    let request = command.apply(request, "wait_ms", Fields::time, Elect::wait);
    let leadership = acquire(command, request, Elect::run)?;
    let (token, item, lost) = (leadership.token(), leadership.fence(), leadership.lost());
    keep(command, item, lost, Guard::Leadership(leadership));
    Ok(object! { token: token })
}

fn race(client: &Client, name: &str, count: u64) -> Answer {
    client.lock(name).run()?.release().run()?; // opens the lease
    let began = Instant::now();
    let lock = client.lock(name).run()?;
    let usual = began.elapsed();
    let random = BuildHasherDefault::<DefaultHasher>::default(); // the same in each run
    lock.release().run()?;
    let mut granted = 0;
    for attempt in 0..count {
        let limit = usual * (random.hash_one(attempt) % 2000) as u32 / 1000;
        if let Some(lock) = Stop::default().block_on(client.lock(name), limit) {
            lock?.release().run()?;
            granted += 1;
        }
    }
    Ok(object! { granted: granted, cancelled: count - granted })
}

pub fn execute(client: &Client, command: Fields) -> Answer {
    let name = || command.text("name");
    match command.text("op") {
        "lock" => lock(client, command),
        "elect" => elect(client, command),
        "race" => race(client, name(), command.number("count")),
        "lease" => {
            let lease = with_terms!(command, client.lease(name()), OpenLease).run()?;
            keep(command, lease.as_lease(), lease.lost(), Guard::Lease(lease));
            Ok(object! {})
        }
        "leader" => Ok(match client.leader(name()).run()? {
            Some(leader) => object! { found: true, token: leader.token, value: hex(&leader.value) },
            None => object! { found: false },
        }),
        _ => {
            let request = client.check_token(name(), command.number("token"));
            let valid = command.flag(request, "election", CheckToken::election);
            Ok(object! { valid: valid.run()? })
        }
    }
}

fn released() -> Refusal {
    Refusal::own(ErrorKind::LockLost, "The release has consumed the guard.")
}

fn release(hold: &Hold) -> Answer {
    let guard = hold.guard.write().unwrap().take();
    let request = match guard.ok_or_else(released)? {
        Guard::Lock(lock) => lock.release(),
        Guard::Leadership(leadership) => leadership.release(),
        Guard::Lease(lease) => lease.release(),
    };
    request.run()?;
    Ok(object! {})
}

/// The notice of a loss must not lag behind the guard's own answer.
fn held(lost: Lost, is_held: bool) -> JsonValue {
    object! { held: is_held || lost.wait_timeout(Duration::ZERO).is_pending() }
}

pub fn execute_on_hold(command: Fields) -> Answer {
    let hold = HOLDS.get(command.number("hold"));
    if command.text("op") == "release" {
        return release(&hold);
    }
    let guard = hold.guard.read().unwrap();
    match (command.text("op"), &*guard) {
        ("held", Some(Guard::Lock(lock))) => return Ok(held(lock.lost(), lock.held())),
        ("held", Some(Guard::Leadership(leader))) => return Ok(held(leader.lost(), leader.held())),
        ("held", Some(Guard::Lease(lease))) => return Ok(held(lease.lost(), lease.held())),
        ("held", None) => return Ok(object! { held: false }),
        ("give_back", Some(Guard::Lock(lock))) => lock.give_back(),
        ("downgrade", Some(Guard::Lock(lock))) => lock.downgrade().run()?,
        ("proclaim", Some(Guard::Leadership(leadership))) => {
            leadership.proclaim(&command.bytes("value")).run()?
        }
        ("upgrade", Some(Guard::Lock(lock))) => {
            let request = command.apply(lock.upgrade(), "wait_ms", Fields::time, Upgrade::wait);
            let upgrade = request.into_future();
            drop(guard); // so that a release can end the wait
            let token = Stop::default().block_on(upgrade, Duration::MAX).unwrap()?;
            return Ok(object! { token: token });
        }
        (_, None) => return Err(released()),
        (op, _) => panic!("this guard has no {op}"),
    }
    Ok(object! {})
}
