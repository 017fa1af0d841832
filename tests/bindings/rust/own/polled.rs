//! The polled form.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

use conclave_client::polled::{Answer, Completion, Report};
use conclave_client::{Client, ErrorKind, Item, Polled, Result, What, txn};

use crate::{HOUR, WAIT_LIMIT, assert_gets_free, connect, options};

/// Polls until the handler returns something.
pub fn until<T>(client: &Client<Polled>, mut handler: impl FnMut(Completion) -> Option<T>) -> T {
    let (began, mut result) = (Instant::now(), None);
    while result.is_none() {
        assert!(began.elapsed() < WAIT_LIMIT, "the completion did not come");
        let polled = client.poll(Duration::from_millis(100), |completion| {
            result = handler(completion).or(result.take());
        });
        polled.unwrap();
    }
    result.unwrap()
}

pub fn finish<T>(
    client: &Client<Polled>,
    submitted: Result<Item>,
    read: impl Fn(Answer) -> T,
) -> Result<T> {
    let item = submitted?;
    until(client, |completion| match completion.report {
        Report::Done(answer) if completion.item == item => Some(answer.map(&read)),
        _ => None,
    })
}

pub fn hold(client: &Client<Polled>, submitted: Result<Item>) -> Result<Item> {
    finish(client, submitted.clone(), |_| ()).and(submitted)
}

#[test]
fn locks_and_elections() -> Result<()> {
    let c = &options().connect_polled()?;
    let lock = hold(c, c.lock("polled").ttl(HOUR).shared().submit(0))?;
    assert!(c.held(lock) && c.remaining(lock) > HOUR / 2);
    let token = finish(c, c.upgrade(lock).submit(0), |answer| answer.token())?;
    assert_eq!(c.token(lock), Some(token));
    hold(c, c.check_token("polled", token).submit(0))?;
    let twice = c.put("polled", "").if_token(&lock).if_token(&lock);
    let refusal = twice.submit(0).unwrap_err();
    assert_eq!(refusal.kind(), ErrorKind::InvalidArgument);
    hold(c, c.downgrade(lock).submit(0))?;
    let waiting = c.lock("polled").ttl(HOUR).submit(0)?;
    assert_eq!(c.end(waiting).unwrap_err().kind(), ErrorKind::Cancelled);
    hold(c, c.release(lock).submit(0))?;
    assert_eq!(c.token(lock), None);
    let again = hold(c, c.release(lock).submit(0));
    assert_eq!(again.unwrap_err().kind(), ErrorKind::LockLost);

    let leadership = hold(c, c.elect("polled", "first").ttl(HOUR).submit(0))?;
    hold(c, c.proclaim(leadership, "second").submit(0))?;
    let value = finish(c, c.leader("polled").submit(0), |a| a.value().to_vec())?;
    assert_eq!(value, b"second");
    Ok(())
}

#[test]
fn kept_locks_go_back_at_the_drop() -> Result<()> {
    let c = options().connect_polled()?;
    let request = || c.lock("polled/kept").ttl(HOUR).keep(HOUR);
    assert_eq!(request().reuse(0), None);
    let first = hold(&c, request().submit(0))?;
    let token = c.token(first);
    c.end(first)?;
    let (second, same) = request().reuse(0).unwrap();
    assert_eq!(Some(same), token);
    c.give_back(second);
    c.end(second)?;
    assert_eq!(request().reuse(0), None);
    c.end(hold(&c, request().submit(0))?)?;
    drop(c);
    assert_gets_free("polled/kept");
    Ok(())
}

#[test]
fn notices_and_events_have_their_tags() -> Result<()> {
    let c = &options().connect_polled()?;
    let lease = hold(c, c.lease("tags").ttl(HOUR).submit(0))?;
    let lock = hold(c, c.lock("tags").lease(&lease).tell_wanted().submit(1))?;
    c.lock("tags").lease(&lease).submit(0)?;
    let wanted = until(c, |n| {
        matches!(n.report, Report::Wanted).then_some((n.tag, n.item))
    });
    assert_eq!(wanted, (1, lock));
    c.end(lease)?;
    let lost = until(c, |n| {
        matches!(n.report, Report::Lost(_)).then_some((n.tag, n.item))
    });
    assert_eq!(lost, (1, lock));

    let start = connect().put("tags", "value").run()?.revision;
    c.watch("tags").start(start).submit(usize::MAX)?;
    let (tag, event) = until(c, |next| match next.report {
        Report::Event(event) => Some((next.tag, event.into_owned())),
        _ => None,
    });
    assert_eq!(
        (tag, event.what, &event.value[..]),
        (usize::MAX, What::Put, &b"value"[..])
    );
    c.watch("tags").start(start + (1 << 40)).submit(2)?;
    let end = until(c, |next| match next.report {
        Report::Ended(end) => Some(end),
        _ => None,
    });
    assert!(end.kind() == ErrorKind::Compacted && end.revision() > start);
    Ok(())
}

#[test]
fn views_stay_unchanged_while_the_handler_uses_the_client() -> Result<()> {
    let c = &options().connect_polled()?;
    let disturb = || {
        let actions = [txn::put("noise", &[0; 900]), txn::get("noise")];
        c.transaction(&[]).success(&actions).submit(0).unwrap();
        c.get(&[b'n'; 255]).submit(0).unwrap();
    };
    for value in [vec![1; 10], vec![2; 900], vec![3; 50_000]] {
        let start = finish(c, c.put("view", &value).submit(0), |a| a.revision())?;
        for read in [0, 1] {
            let submitted = [c.get("view").submit(0), c.keys("view").submit(0)];
            finish(c, submitted[read].clone(), |answer| {
                let entry = answer.entries().next().unwrap();
                disturb();
                assert_eq!((entry.name, entry.value), (&b"view"[..], &value[..]));
            })?;
        }
        let actions = [txn::get("view")];
        finish(
            c,
            c.transaction(&[]).success(&actions).submit(0),
            |answer| {
                let result = answer.results().next().unwrap();
                disturb();
                assert_eq!(result.value(), Ok(Some(&value[..])));
            },
        )?;
        let watch = c.watch("view").start(start).submit(0)?;
        until(c, |next| {
            let Report::Event(event) = next.report else {
                return None;
            };
            c.end(watch).unwrap();
            disturb();
            assert_eq!((event.name, event.value), (&b"view"[..], &value[..]));
            Some(())
        });
    }
    finish(c, c.put_sequential("view/", "").submit(0), |answer| {
        let name = answer.name();
        disturb();
        assert_eq!(name, format!("view/{:020}", answer.revision()).as_bytes());
    })
}

#[test]
fn a_panic_in_the_handler_loses_no_completion() -> Result<()> {
    let c = &options().connect_polled()?;
    c.batch(|| (0..20).try_for_each(|tag| c.add("panics", 1).submit(tag).map(drop)))?;
    let (began, mut tags) = (Instant::now(), Vec::new());
    while tags.len() < 20 {
        assert!(began.elapsed() < WAIT_LIMIT, "only {tags:?} have come");
        let before = tags.len();
        let polled = catch_unwind(AssertUnwindSafe(|| {
            c.poll(Duration::from_millis(100), |completion| {
                tags.push(completion.tag);
                resume_unwind(Box::new(completion.tag));
            })
        }));
        let panic = polled.err().map(|panic| *panic.downcast().unwrap());
        assert_eq!(panic, tags.get(before).copied());
    }
    assert_eq!(finish(c, c.add("panics", 1).submit(0), |a| a.sum())?, 21);
    Ok(())
}

#[test]
fn a_nested_poll_and_too_many_calls_are_refused() -> Result<()> {
    let c = &options().operations(2).connect_polled()?;
    let nested = finish(c, c.put("nested", "").submit(0), |_| {
        c.poll(Duration::ZERO, |_| ())
    })?;
    assert_eq!(nested.unwrap_err().kind(), ErrorKind::InvalidArgument);

    let results = [0, 1, 2].map(|tag| c.get("nested").submit(tag).err().map(|e| e.kind()));
    assert_eq!(results, [None, None, Some(ErrorKind::Full)]);
    assert_eq!(c.descriptors().count(), 1);
    assert!(c.timeout().is_some(), "an open call has a timer");
    assert!(c.counters().any(|counter| counter == ("calls_refused", 1)));
    Ok(())
}
