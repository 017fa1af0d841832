//! The driver of the Rust client. tests/bindings/README.md has the protocol.

mod fields;
mod holds;
mod keys;
mod waiting;

use std::collections::BTreeMap;
use std::future::{Future, IntoFuture};
use std::io::{self, BufRead};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Waker};
use std::{process, thread};

use conclave_client::{Client, Error, ErrorKind, Options, Space};
use jzon::{JsonValue, object};

use fields::Fields;
use waiting::{Sleep, Stop};

/// What commands have made, by their id.
pub struct Table<T>(Mutex<BTreeMap<u64, Arc<T>>>);

impl<T> Table<T> {
    const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub fn add(&self, id: u64, thing: T) {
        self.0.lock().unwrap().insert(id, Arc::new(thing));
    }

    pub fn get(&self, id: u64) -> Arc<T> {
        Arc::clone(&self.0.lock().unwrap()[&id])
    }
}

static CLIENTS: Table<Client> = Table::new();
pub static WAITS: Table<Stop> = Table::new();
/// A waker sleeps, so the futures of calls would wait behind it.
pub static IS_BLOCKED: AtomicBool = AtomicBool::new(false);

/// The fields of an answer that reports an error.
pub struct Refusal(JsonValue);

pub type Answer = Result<JsonValue, Refusal>;

impl Refusal {
    /// For what Rust's types make impossible, or what is no error of the crate.
    pub fn own(kind: ErrorKind, message: &str) -> Self {
        let mut name = String::new();
        for letter in format!("{kind:?}").chars() {
            if letter.is_uppercase() && !name.is_empty() {
                name.push('_');
            }
            name.push(letter.to_ascii_lowercase());
        }
        Self(object! { error: name, status: "", message: message })
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        let mut refusal = Self::own(error.kind(), &error.to_string());
        refusal.0["status"] = error.status().into();
        refusal.0["version"] = error.version().into();
        refusal
    }
}

fn open(command: Fields) -> Answer {
    let options = Options::new().endpoints(command.text("endpoints"));
    let options = command.apply(options, "credentials", Fields::text, Options::credentials);
    let options = command.apply(options, "timeout_ms", Fields::time, Options::timeout);
    let options = command.apply(options, "watchdog_ms", Fields::time, Options::watchdog);
    let options = options.revoke_on_exit(command.is("revoke_on_exit"));
    CLIENTS.add(command.id(), options.connect()?);
    Ok(object! {})
}

/// The only code of the program that the client runs is a waker.
fn block(client: &Client, command: Fields) {
    IS_BLOCKED.store(true, Relaxed);
    let (begin, begun) = mpsc::channel();
    let waker = Waker::from(Arc::new(Sleep(begin, command.time("sleep_ms"))));
    loop {
        let mut get = client.get(&command.bytes("key")).into_future();
        let polled = Pin::new(&mut get).poll(&mut Context::from_waker(&waker));
        if polled.is_pending() {
            return begun.recv().unwrap();
        }
    }
}

fn execute(command: Fields) -> Answer {
    let client = || CLIENTS.get(command.number("client"));
    match command.text("op") {
        "open" => return open(command),
        "close" => client().close(),
        "alive" => client().alive(),
        "block" => block(&client(), command),
        "cancel" => WAITS.get(command.number("call")).stop(),
        // A str is always valid, but a watch takes the name of a lock as bytes.
        "invalid_text" => drop(client().watch(b"\xff").space(Space::Lock).run()?),
        "lock" | "elect" | "lease" | "leader" | "check" | "race" => {
            return holds::execute(&client(), command);
        }
        _ if command.has("hold") => return holds::execute_on_hold(command),
        _ => return keys::execute(&client(), command),
    }
    Ok(object! {})
}

fn main() {
    for line in io::stdin().lock().lines() {
        let json = jzon::parse(&line.unwrap()).unwrap();
        WAITS.add(Fields(&json).id(), Stop::default());
        thread::spawn(move || {
            let mut answer = execute(Fields(&json)).unwrap_or_else(|refusal| refusal.0);
            answer["id"] = Fields(&json).id().into();
            println!("{answer}");
        });
    }
    let _no_half_lines = io::stdout().lock();
    process::exit(0);
}
