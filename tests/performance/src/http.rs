//! Measures the HTTP bridge and the schema registry, both with Ottla's broker. Apache Kafka's column has their rivals, if a
//! variable names them: Strimzi's bridge and Karapace are published only as source and as images.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::ottla_broker::{peak_resident_bytes, resident_bytes};
use ottla_harness::process::{self, Process};
use ottla_harness::{http, ports};
use serde_json::json;

use crate::report::{Figure, Report};
use crate::scenario::{Extent, MIB};
use crate::server::{Server, Whose};
use crate::statistics::quantile;
use crate::{batch, load};

const BRIDGE_READY: Figure = Figure { name: "bridge, from exec to its first answer", unit: "ms", goal: "" };
const BRIDGE_IDLE: Figure = Figure { name: "bridge, resident when idle", unit: "MiB", goal: "≤ 20 MiB" };
const POSTS: Figure = Figure { name: "bridge, single records on 32 connections", unit: "/s", goal: "≥ 10 ×" };
const CONNECTING: Figure = Figure { name: "bridge, single records on a new connection each", unit: "/s", goal: "" };
const POST_TAIL: Figure = Figure { name: "bridge, p99 of a single record at 100/s", unit: "ms", goal: "" };
const ADDED: Figure = Figure { name: "bridge, that p99 above the broker's", unit: "ms", goal: "≤ 2 ms" };
const BRIDGE_LOADED: Figure = Figure { name: "bridge, resident at most", unit: "MiB", goal: "" };

const REGISTRY_READY: Figure = Figure { name: "registry, from exec to its first write", unit: "ms", goal: "" };
const REGISTER: Figure = Figure { name: "registry, a new Avro schema", unit: "ms", goal: "" };
const READS: Figure = Figure { name: "registry, reads by id on 32 connections", unit: "/s", goal: "" };
const READ_TAIL: Figure = Figure { name: "registry, p99 of a read by id at 100/s", unit: "ms", goal: "≤ 1 ms" };
const REGISTRY_LOADED: Figure = Figure { name: "registry, resident with 200 schemas", unit: "MiB", goal: "≤ 15 MiB" };

const PATIENCE: Duration = Duration::from_secs(120);

/// Measures a bridge. `STRIMZI_BRIDGE` names the `kafka_bridge_run.sh` of Strimzi's.
///
/// # Errors
/// When the bridge does not start, or refuses a record.
pub fn bridge(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let program = match (whose, std::env::var_os("STRIMZI_BRIDGE")) {
        (Whose::Ottla, _) => process::built("ottla-bridge")?,
        (_, Some(script)) => script.into(),
        (_, None) => {
            report.skip(POSTS, "for Strimzi's bridge, set STRIMZI_BRIDGE".to_owned());
            return Ok(());
        }
    };
    let (broker, _) = Server::start(Whose::Ottla, folder, &[])?;
    load::create_topic(&mut broker.connect()?, "posts", 1)?;
    let ([port, management], bootstrap) = (ports::free()?, broker.bootstrap());
    let properties = format!(
        "http.host=127.0.0.1\nhttp.port={port}\nhttp.management.port={management}\nkafka.bootstrap.servers={bootstrap}\n"
    );
    let (address, began) = (format!("127.0.0.1:{port}"), Instant::now());
    let mut process = start(&program, folder, &properties)?;
    process.wait_for_port(port, PATIENCE)?;
    Client::open(&address)?.call(&request("GET /topics", "", ""))?;
    report.push(BRIDGE_READY, whose, began.elapsed().as_secs_f64() * 1e3);
    std::thread::sleep(Duration::from_secs(extent.seconds.min(3)));
    report.push(BRIDGE_IDLE, whose, resident_bytes(process.id())? as f64 / MIB);

    let body = json!({ "records": [{ "value": "x".repeat(100) }] }).to_string();
    let post = request("POST /topics/posts", "application/vnd.kafka.json.v2+json", &body);
    // A warm-up, so that the JVM compiles its hot paths.
    rate(&address, &post, 3 * extent.seconds)?;
    report.push(POSTS, whose, rate(&address, &post, extent.seconds)?);
    let (mut client, mut connection) = (Client::open(&address)?, broker.connect()?);
    let through = tail(extent, || client.call(&post))?;
    let frame = load::produce("posts", 0, -1, &batch::of(0, 100)?)?;
    let direct = tail(extent, || connection.send(&frame).and_then(|()| load::produced(&mut connection)))?;
    report.push(POST_TAIL, whose, through);
    report.push(ADDED, whose, through - direct);
    let began = Instant::now();
    (0..200).try_for_each(|_| Client::open(&address)?.call(&post))?;
    report.push(CONNECTING, whose, 200.0 / began.elapsed().as_secs_f64());
    report.push(BRIDGE_LOADED, whose, peak_resident_bytes(process.id())? as f64 / MIB);
    Ok(())
}

/// Measures a registry. `RIVAL_REGISTRY` names a script that replaces itself with another registry. It gets the
/// bootstrap address and the port as its arguments.
///
/// # Errors
/// When the registry does not start, or refuses a schema.
pub fn registry(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (broker, _) = Server::start(Whose::Ottla, folder, &["group.initial.rebalance.delay.ms=0".to_owned()])?;
    let ([port], bootstrap, began) = (ports::free()?, broker.bootstrap(), Instant::now());
    let address = format!("127.0.0.1:{port}");
    let process = match (whose, std::env::var_os("RIVAL_REGISTRY")) {
        (Whose::Ottla, _) => {
            let properties = format!("listeners=http://{address}\nkafkastore.bootstrap.servers={bootstrap}\n");
            start(&process::built("ottla-registry")?, folder, &properties)?
        }
        (_, Some(script)) => {
            Process::start("registry", Command::new(script).args([bootstrap, &port.to_string()]), &folder.join("log"))?
        }
        (_, None) => {
            report.skip(READS, "for Karapace, set RIVAL_REGISTRY".to_owned());
            return Ok(());
        }
    };
    let register = |number: usize| {
        let fields: Vec<_> = (0..10).map(|field| json!({ "name": format!("f{field}"), "type": "long" })).collect();
        let schema = json!({ "type": "record", "name": format!("R{number}"), "fields": fields }).to_string();
        let (path, body) = (format!("/subjects/s{number}/versions"), json!({ "schema": schema }).to_string());
        let (status, text) = http::call(&address, "POST", &path, &body, PATIENCE)?;
        ensure!(status == 200, "the registry answered {status} {text}");
        Ok(())
    };
    while let Err(error) = register(0) {
        ensure!(began.elapsed() < PATIENCE, "{error:#}\n{}", process.last_lines());
        std::thread::sleep(Duration::from_millis(10));
    }
    report.push(REGISTRY_READY, whose, began.elapsed().as_secs_f64() * 1e3);
    let began = Instant::now();
    (1..200).try_for_each(register)?;
    report.push(REGISTER, whose, began.elapsed().as_secs_f64() * 1e3 / 199.0);
    let (read, mut client) = (request("GET /schemas/ids/100", "", ""), Client::open(&address)?);
    report.push(READ_TAIL, whose, tail(extent, || client.call(&read))?);
    report.push(READS, whose, rate(&address, &read, extent.seconds)?);
    report.push(REGISTRY_LOADED, whose, resident_bytes(process.id())? as f64 / MIB);
    Ok(())
}

/// Starts an HTTP server of ours with a configuration file.
pub fn start(program: &Path, folder: &Path, properties: &str) -> Result<Process> {
    let file = folder.join("application.properties");
    std::fs::write(&file, properties)?;
    let mut command = Command::new(program);
    Process::start("the server", command.arg(format!("--config-file={}", file.display())), &file.with_extension("log"))
}

fn request(line: &str, media_type: &str, body: &str) -> String {
    let content = format!("content-type: {media_type}\r\ncontent-length: {}\r\n", body.len());
    format!("{line} HTTP/1.1\r\nhost: localhost\r\n{}\r\n{body}", if body.is_empty() { "" } else { &content })
}

/// Returns the requests per second of 32 clients that each wait for their response. One thread drives all of them.
fn rate(address: &str, request: &str, seconds: u64) -> Result<f64> {
    let mut clients = (0..32).map(|_| Client::open(address)).collect::<Result<Vec<_>>>()?;
    clients.iter_mut().try_for_each(|client| client.send(request))?;
    let (began, mut count) = (Instant::now(), 0);
    while began.elapsed() < Duration::from_secs(seconds) {
        clients.iter_mut().try_for_each(|client| client.receive().and_then(|()| client.send(request)))?;
        count += clients.len();
    }
    let took = began.elapsed();
    clients.iter_mut().try_for_each(Client::receive)?;
    Ok(count as f64 / took.as_secs_f64())
}

/// Returns the p99 of a call in milliseconds, at a rate that every server sustains.
fn tail<T>(extent: Extent, mut call: impl FnMut() -> Result<T>) -> Result<f64> {
    call()?;
    let mut took = Vec::new();
    for _ in 0..100 * extent.seconds {
        let began = Instant::now();
        call()?;
        took.push(began.elapsed().as_secs_f64() * 1e3);
        std::thread::sleep(Duration::from_millis(10).saturating_sub(began.elapsed()));
    }
    took.sort_by(f64::total_cmp);
    Ok(quantile(&took, 0.99))
}

/// A connection that expects each response to be a success with a known length.
struct Client(BufReader<TcpStream>);

impl Client {
    fn open(address: &str) -> Result<Client> {
        let stream = TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        Ok(Client(BufReader::new(stream)))
    }

    fn call(&mut self, request: &str) -> Result<()> {
        self.send(request).and_then(|()| self.receive())
    }

    fn send(&mut self, request: &str) -> Result<()> {
        Ok(self.0.get_mut().write_all(request.as_bytes())?)
    }

    fn receive(&mut self) -> Result<()> {
        let mut text = String::new();
        while !text.ends_with("\r\n\r\n") {
            ensure!(0 < self.0.read_line(&mut text)?, "the response ends after {text:?}");
        }
        text.make_ascii_lowercase();
        let length = text.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        self.0.by_ref().take(length.with_context(|| format!("no length in {text:?}"))?).read_to_string(&mut text)?;
        // A bridge reports a record that failed inside a success.
        ensure!(text.starts_with("http/1.1 200") && !text.contains("error_code"), "the server answered {text:?}");
        Ok(())
    }
}
