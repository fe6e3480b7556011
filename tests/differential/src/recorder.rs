//! Records the files in `recorded`: the programs of `tests/clients` talk to Apache Kafka through a proxy.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{Sender, channel};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use ottla_test_clients::{Client, Record, client, install};
use ottla_wire::{ApiKey, ErrorCode};
use ottla_wire_oracle::value::Value;

use crate::api::{Api, Decoded};
use crate::connection::{read_frame, write_frame};
use crate::notation::parse_fields;
use crate::recorded::{IDS, PREFIX, id_text, read_request, replace, to_hex};
use crate::request::{Scope, build};
use crate::side::Side;

/// Clients poll. Requests of one API beyond this number add nothing but size.
const REPEATS_MAX: usize = 5;

/// A request and its answer.
type Exchange = (Vec<u8>, Vec<u8>);

/// Records the clients whose names contain `filter` against the Kafka that runs in a folder.
///
/// # Errors
/// When a client cannot be installed, or fails.
pub fn record(kafka: &Path, filter: &str) -> Result<()> {
    let side = &mut Side::connect(kafka)?;
    let classic = client::ALL.map(|library| (library, "classic"));
    for (library, protocol) in classic.into_iter().chain([(Client::Java, "consumer"), (Client::Librdkafka, "consumer")])
    {
        let name = format!("{library:?}-{protocol}").to_lowercase();
        if name.contains(filter) {
            record_one(side, &name, |proxy, prefix| round_trip(library, protocol, proxy, prefix))?;
        }
    }
    if "librdkafka-transactions".contains(filter) {
        record_one(side, "librdkafka-transactions", |proxy, prefix| {
            let mut command = Command::new(install::python()?);
            command.arg(install::sources().join("python/transactions.py")).args([proxy, &format!("{prefix}t")]);
            ensure!(command.status()?.success(), "{command:?} failed");
            Client::Librdkafka.consume(proxy, &format!("{prefix}t"), &format!("{prefix}g"), 3).map(drop)
        })?;
    }
    Ok(())
}

fn round_trip(library: Client, protocol: &str, proxy: &str, prefix: &str) -> Result<()> {
    let (topic, group) = (format!("{prefix}t"), format!("{prefix}g"));
    let record = |number: usize| Record {
        key: Some(format!("key-{number}")),
        value: (number != 2).then(|| format!("value-{number}")),
        headers: vec![("trace".to_owned(), number.to_string())],
        ..Record::default()
    };
    let records: Vec<Record> = (0..4).map(record).collect();
    library.produce(proxy, &topic, library.codecs().last().context("a codec")?, &records)?;
    let mut consumer = library.command()?;
    consumer.env("CLIENT_GROUP_PROTOCOL", protocol);
    client::consume(consumer, proxy, &topic, &group, records.len()).map(drop)
}

fn record_one(side: &mut Side, name: &str, run: impl FnOnce(&str, &str) -> Result<()>) -> Result<()> {
    let prefix = format!("zz{:08x}-", SystemTime::UNIX_EPOCH.elapsed()?.as_millis() as u32);
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let (proxy, kafka) = (listener.local_addr()?, side.ports.plain);
    let (sender, exchanges) = channel();
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let sender = sender.clone();
            std::thread::spawn(move || {
                // The connection ends with an error when either side closes it.
                let _ = relay(&client, kafka, proxy.port(), &sender);
                client.shutdown(Shutdown::Both)
            });
        }
    });
    // Creating the topic is the first request of the recording. An automatic creation would depend on timing.
    let api = Api::of(ApiKey::CreateTopics);
    let fields = parse_fields(&format!("Name={prefix}t NumPartitions=2 ReplicationFactor=1"))?;
    let mut stream = TcpStream::connect(proxy)?;
    write_frame(
        &mut stream,
        &api.frame(7, "recorder", &build(api.request, 7, &fields, &Vec::new(), &Scope::default())?),
    )?;
    read_frame(&mut stream)?;
    side.settle_metadata()?;
    run(&proxy.to_string(), &prefix).with_context(|| format!("run {name}"))?;
    let text = render(exchanges.try_iter(), &prefix)?;
    Ok(std::fs::write(crate::source(&format!("recorded/{name}.txt")), text)?)
}

/// Passes requests on one at a time, as Kafka handles them, and puts the proxy's port into the answers.
fn relay(client: &TcpStream, kafka: u16, proxy: u16, exchanges: &Sender<Exchange>) -> Result<()> {
    let (mut client, mut broker) = (client.try_clone()?, TcpStream::connect(("127.0.0.1", kafka))?);
    let address = |port: u16| [&b"127.0.0.1"[..], &i32::from(port).to_be_bytes()].concat();
    loop {
        let request = read_frame(&mut client)?;
        write_frame(&mut broker, &request)?;
        let mut answer = read_frame(&mut broker)?;
        replace(&mut answer, &address(kafka), &address(proxy));
        exchanges.send((request, answer.clone()))?;
        write_frame(&mut client, &answer)?;
    }
}

fn render(exchanges: impl Iterator<Item = Exchange>, prefix: &str) -> Result<String> {
    let mut text = "# Written by `ottla-differential record`; see README.md.\n".to_owned();
    let (mut counts, mut seen) = (BTreeMap::new(), BTreeSet::new());
    for (mut request, answer) in exchanges {
        let (api, _, Decoded { version, .. }) = read_request(&request)?;
        let (version, value) = api.read_answer(version, &request, &answer)?;
        let mut answer = Decoded { message: api.response, version, value };
        let count = counts.entry(api.key.key()).or_insert(0);
        if *count == REPEATS_MAX || answer.errors().contains(&ErrorCode::ConcurrentTransactions) {
            continue;
        }
        *count += 1;
        replace(&mut request, prefix.as_bytes(), PREFIX.as_bytes());
        // The id that python/transactions.py uses, made private to the replay.
        replace(&mut request, b"two-transactions", format!("{PREFIX}txnid").as_bytes());
        text += &format!("{} {}", api.key.name(), to_hex(&request));
        for field in IDS {
            let ids = answer.all(field);
            let is_none = |id: &Value| {
                [Value::Number(-1), Value::Uuid([0; 16]), Value::Text(String::new()), Value::Null].contains(id)
                    || (*field == "SessionId" && *id == Value::Number(0))
            };
            if let Some(id) = ids.first().filter(|id| !is_none(id) && ids.iter().all(|other| other == *id))
                && seen.insert(id_text(field, id))
            {
                text += &format!(" {}", id_text(field, id));
            }
        }
        text.push('\n');
    }
    Ok(text)
}
