//! The commands about keys, transactions, decisions and watches.

use std::future::poll_fn;
use std::sync::Mutex;
use std::task::{Context, Poll};

use conclave_client::request::{Delete, Observe, OpenWatch, Put};
use conclave_client::txn::{self, Action, ActionResult, Condition, Relation};
use conclave_client::{Client, Entry, Event, Keys, Leader, Result, Space, Watch};
use jzon::{JsonValue, object};

use crate::fields::{Fields, hex};
use crate::holds::{item, until_cancelled};
use crate::waiting::Stop;
use crate::{Answer, Table};

/// Polls a watch or an observer.
type Next = Box<dyn FnMut(&mut Context) -> Poll<Option<Result<JsonValue>>> + Send>;

static WATCHES: Table<(Mutex<Option<Next>>, Stop)> = Table::new();

/// A command or a step, with the bytes that its request borrows.
struct Decoded<'a> {
    fields: Fields<'a>,
    key: Vec<u8>,
    end: Vec<u8>,
    value: Vec<u8>,
}

impl<'a> Decoded<'a> {
    fn new(fields: Fields<'a>) -> Self {
        Self {
            fields,
            key: fields.bytes("key"),
            end: fields.bytes("end"),
            value: fields.bytes("value"),
        }
    }

    fn condition(&self) -> Condition<'_> {
        let (step, key) = (self.fields, &self.key);
        let relation = match step.0["relation"].as_str() {
            Some("!=") => Relation::NotEqual,
            Some("<") => Relation::Less,
            Some(">") => Relation::Greater,
            _ => Relation::Equal,
        };
        let number = || step.number("number");
        match step.text("kind") {
            "version" => txn::version(key, relation, number()),
            "revision" => txn::revision(key, relation, number()),
            "value" => txn::value(key, relation, &self.value),
            "unchanged" => txn::unchanged(key, &self.end, step.number("count"), number()),
            "held" => txn::held(&item(step, "fence")),
            "holds" => txn::holds(step.text("name"), step.number("token")),
            "leads" => txn::leads(step.text("name"), step.number("token")),
            kind => panic!("unknown condition {kind}"),
        }
    }

    fn action(&self) -> Action<'_> {
        let (step, key, value) = (self.fields, &self.key, &self.value);
        match step.text("kind") {
            "put" if step.has("lease") => txn::put_with_lease(key, value, &item(step, "lease")),
            "put" if step.has("ttl_ms") => txn::put_with_ttl(key, value, step.time("ttl_ms")),
            "put" => txn::put(key, value),
            "get" => txn::get(key),
            "delete" => txn::delete(key),
            "delete_all" => txn::delete_all(),
            "delete_prefix" => txn::delete_prefix(key),
            "delete_range" => txn::delete_range(key, &self.end),
            "add" => txn::add(key, step.signed("addend")),
            kind => panic!("unknown action {kind}"),
        }
    }
}

fn action_result(result: &ActionResult) -> Result<JsonValue> {
    Ok(object! {
        found: result.found()?,
        value: hex(result.value()?.unwrap_or_default()),
        version: result.version(),
        sum: result.sum()?,
    })
}

fn transaction(client: &Client, command: Fields) -> Answer {
    let decode = |name| command.list(name).map(Decoded::new).collect::<Vec<_>>();
    let [conditions, success, failure] = ["conditions", "success", "failure"].map(decode);
    let conditions: Vec<_> = conditions.iter().map(Decoded::condition).collect();
    let success: Vec<_> = success.iter().map(Decoded::action).collect();
    let failure: Vec<_> = failure.iter().map(Decoded::action).collect();
    if command.text("op") == "commit" {
        return Ok(object! { revision: client.commit(&conditions, &success).run()?.revision });
    }
    let request = client.transaction(&conditions);
    let outcome = request.success(&success).failure(&failure).run()?;
    let results: Result<Vec<_>> = outcome.results.iter().map(action_result).collect();
    Ok(object! {
        succeeded: outcome.succeeded,
        failed: outcome.failed.map_or(-1, |position| position as i64),
        revision: outcome.revision,
        changed: outcome.changed,
        results: results?,
    })
}

fn entry(entry: &Entry) -> JsonValue {
    object! {
        found: true,
        key: hex(&entry.name),
        value: hex(&entry.value),
        version: entry.version,
        created: entry.created,
        modified: entry.modified,
    }
}

fn list(keys: Keys) -> JsonValue {
    object! { entries: keys.iter().map(entry).collect::<Vec<_>>(), revision: keys.revision }
}

fn put(client: &Client, command: Fields, key: &[u8], value: &[u8]) -> Answer {
    if command.is("sequential") {
        let request = client.put_sequential(key, value);
        let request = command.apply(request, "lease", item, |r, lease| r.lease(&lease));
        let name = request.run()?;
        let revision: u64 = String::from_utf8_lossy(&name[key.len()..]).parse().unwrap();
        return Ok(object! { key: hex(&name), revision: revision, version: 1 });
    }
    let request = client.put(key, value);
    let request = command.apply(request, "fence", item, |r, fence| r.if_token(&fence));
    let request = command.apply(request, "lease", item, |r, lease| r.lease(&lease));
    let request = command.apply(request, "if_revision", Fields::number, Put::if_revision);
    let request = command.apply(request, "if_version", Fields::number, Put::if_version);
    let request = command.apply(request, "ttl_ms", Fields::time, Put::ttl);
    let written = if command.is("cancellable") {
        until_cancelled(command, request)?
    } else {
        request.run()?
    };
    Ok(object! { revision: written.revision, version: written.version })
}

fn watch(client: &Client, command: Fields, name: &[u8]) -> Answer {
    let request = client.watch(name).space(match command.0["space"].as_str() {
        Some("lock") => Space::Lock,
        Some("election") => Space::Election,
        Some("decision") => Space::Decision,
        _ => Space::Key,
    });
    let request = command.flag(request, "is_prefix", OpenWatch::prefix);
    let request = command.flag(request, "present", OpenWatch::present);
    let request = command.apply(request, "start", Fields::number, OpenWatch::start);
    let request = command.flag(request, "require_quorum", OpenWatch::require_quorum);
    Ok(keep(command, request.run()?, |_, event: Event| {
        object! {
            found: true,
            what: event.what.to_string(),
            key: hex(&event.name),
            value: hex(&event.value),
            revision: event.revision,
            token: event.token,
        }
    }))
}

fn observe(client: &Client, command: Fields) -> Answer {
    let request = client.observe(command.text("name"));
    let request = command.flag(request, "require_quorum", Observe::require_quorum);
    Ok(keep(command, request.run()?, |from, leader| match leader {
        Some(Leader { token: 0, .. }) => panic!("nobody leads, but there is a leader"),
        Some(Leader { token, value, .. }) => {
            object! { found: true, known: from.known(), token: token, value: hex(&value) }
        }
        None => object! { found: true, known: from.known(), token: 0, value: "" },
    }))
}

fn keep<T: 'static>(
    command: Fields,
    mut watch: Watch<T>,
    fields: fn(&Watch<T>, T) -> JsonValue,
) -> JsonValue {
    let next: Next =
        Box::new(move |context| watch.poll_next(context).map_ok(|item| fields(&watch, item)));
    WATCHES.add(command.id(), (Mutex::new(Some(next)), Stop::default()));
    object! {}
}

fn next(command: Fields) -> Answer {
    let (watch, stop) = &*WATCHES.get(command.number("watch"));
    let next = poll_fn(|context| match &mut *watch.lock().unwrap() {
        Some(next) => next(context),
        None => Poll::Ready(None),
    });
    let next = stop.block_on(next, command.time("wait_ms")).flatten();
    Ok(next.transpose()?.unwrap_or(object! { found: false }))
}

fn unwatch(command: Fields) -> JsonValue {
    let (watch, stop) = &*WATCHES.get(command.number("watch"));
    *watch.lock().unwrap() = None;
    stop.stop();
    object! {}
}

pub fn execute(client: &Client, command: Fields) -> Answer {
    let Decoded {
        key, end, value, ..
    } = &Decoded::new(command);
    let missing = object! { found: false };
    Ok(match command.text("op") {
        "get" => client.get(key).run()?.as_ref().map_or(missing, entry),
        "keys" => list(client.keys(&command.bytes("prefix")).run()?),
        "scan" => list(client.scan(key, end).run()?),
        "put" => put(client, command, key, value)?,
        "delete" => {
            let request = command.apply(client.delete(key), "fence", item, |r, f| r.if_token(&f));
            let request =
                command.apply(request, "if_revision", Fields::number, Delete::if_revision);
            let request = command.apply(request, "if_version", Fields::number, Delete::if_version);
            object! { found: request.run()? }
        }
        "add" => {
            let request = client.add(key, command.signed("addend"));
            let request = command.apply(request, "fence", item, |r, fence| r.if_token(&fence));
            object! { sum: request.run()? }
        }
        "transaction" | "commit" => transaction(client, command)?,
        "decide" => {
            let decision = client.decide(command.text("name"), value).run()?;
            object! { value: hex(&decision.value), ours: decision.ours }
        }
        "decided" => match client.decided(command.text("name")).run()? {
            Some(decision) => object! { found: true, value: hex(&decision.value) },
            None => missing,
        },
        "watch" => watch(client, command, key)?,
        "observe" => observe(client, command)?,
        "next" => next(command)?,
        "unwatch" => unwatch(command),
        op => panic!("unknown command {op}"),
    })
}
