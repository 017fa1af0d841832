//! The driver for Rust: see bench/languages/README.md.

use std::error::Error;
use std::io;
use std::time::{Duration, Instant, UNIX_EPOCH};

use conclave_client::{Client, Result, txn};

const SAMPLES_MAX: usize = 100_000;
const LISTED_KEYS: usize = 1000;
const SMALL: &[u8] = &[b'v'; 16];

fn median<T>(time: Duration, mut step: impl FnMut() -> Result<T>) -> Result<Duration> {
    let (mut samples, start) = (Vec::new(), Instant::now());
    let mut now = start;
    while samples.is_empty() || now - start < time && samples.len() < SAMPLES_MAX {
        let began = now;
        step()?;
        now = Instant::now();
        samples.push(now - began);
    }
    samples.sort();
    Ok(samples[samples.len() / 2])
}

fn hold(client: &Client) -> Result<Duration> {
    let lock = client.lock("held").run()?;
    println!("0");
    lock.lost().wait().expect("a loss");
    Ok(UNIX_EPOCH.elapsed().expect("a date after 1970"))
}

fn fence(client: &Client, count: usize, time: Duration) -> Result<Duration> {
    let locks = (0..count).map(|i| client.lock(&format!("fence/{i}")).run());
    let locks = locks.collect::<Result<Vec<_>>>()?;
    let fences: Vec<_> = locks.iter().map(txn::held).collect();
    let put = [txn::put("key", SMALL)];
    let figure = match &locks[..] {
        [lock] => median(time, || client.put("key", SMALL).if_token(lock).run()),
        _ => median(time, || client.commit(&fences, &put).run()),
    };
    for lock in locks {
        lock.release().run()?;
    }
    figure
}

fn serve(client: &Client, name: &str, size: usize, time: Duration) -> Result<Option<Duration>> {
    let (value, prefix) = (vec![b'v'; size], format!("list/{size}/"));
    let get = || Ok(client.get("key").run()?.expect("the key"));
    let figure = match name {
        "hold" => hold(client),
        "fence" => fence(client, size, time),
        "lock" => median(time, || client.lock(name).run()?.release().run()),
        "kept" => median(time, || {
            let lock = client.lock("rust").keep(Duration::MAX).run()?;
            lock.release().run()
        }),
        "put" => median(time, || client.put("key", &value).run()),
        "get" => median(time, get),
        "cas" => median(time, || {
            client.put("key", &value).if_revision(get()?.modified).run()
        }),
        "txn" => median(time, || {
            let names: Vec<_> = (0..size).map(|i| format!("txn/{i}")).collect();
            let puts: Vec<_> = names.iter().map(|key| txn::put(key, SMALL)).collect();
            client.commit(&[], &puts).run()
        }),
        "list" => median(time, || {
            assert_eq!(client.keys(&prefix).run()?.len(), LISTED_KEYS);
            Ok(())
        }),
        "delete" => median(time, || {
            client.commit(&[], &[txn::delete_prefix(&prefix)]).run()
        }),
        "watch" => {
            let mut changes = client.watch("watched").run()?;
            median(time, || {
                client.put("watched", SMALL).run()?;
                changes.next().expect("an event")
            })
        }
        _ => return Ok(None),
    };
    figure.map(Some)
}

fn main() -> std::result::Result<(), Box<dyn Error>> {
    let client = Client::connect()?;
    for line in io::stdin().lines() {
        let line = line?;
        let [name, size, seconds] = line.split(' ').collect::<Vec<_>>()[..] else {
            return Err("a request is OPERATION SIZE SECONDS".into());
        };
        let time = Duration::try_from_secs_f64(seconds.parse()?)?;
        match serve(&client, name, size.parse()?, time)? {
            Some(figure) => println!("{}", figure.as_nanos()),
            None => println!("-1"),
        }
    }
    Ok(())
}
