//! Tests the broker over real sockets: malformed frames, the order of responses, startup, logging and metrics.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod listeners;
mod logins;
mod metrics;
mod oversized;
mod pages;
mod policy;
mod quotas;
mod request_metrics;
mod telemetry;
mod traces;
mod variables;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use clap::Parser;
use ottla_config::ottla::LogFormat;
use ottla_server::boot::{Running, start};
use ottla_server::logging::{self, Levels};
use ottla_server::options::{Options, Serve};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::frame::request_frame;
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{
    ApiKey, ApiVersionsRequest, ApiVersionsResponse, CreateAclsRequest, CreateAclsResponse, ErrorCode,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, Message, MetadataRequest, MetadataResponse,
    Reader, ResponseHeader,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

fn levels() -> &'static Levels {
    static LEVELS: OnceLock<Levels> = OnceLock::new();
    LEVELS.get_or_init(|| logging::start("warn", LogFormat::Text).unwrap())
}

fn free_ports() -> [u16; 3] {
    ottla_harness::ports::free().unwrap()
}

struct Broker {
    running: Running,
    address: SocketAddr,
    controller: SocketAddr,
    http: SocketAddr,
}

fn options(folder: &Path, [listen, controller, http]: [u16; 3], more: &[&str]) -> Serve {
    let data = folder.display().to_string();
    let [listen, controller, http] = [listen, controller, http].map(|port| format!("127.0.0.1:{port}"));
    let fixed = ["ottla-broker", "--dev", "--data-dir", &data, "--listen", &listen, "--controller-listen", &controller];
    Options::try_parse_from([&fixed[..], &["--metrics", &http], more].concat()).unwrap().serve
}

async fn broker(folder: &Path, more: &[&str]) -> Broker {
    let ports = free_ports();
    let running = Box::pin(start(&options(folder, ports, more), levels())).await.unwrap();
    let [address, controller, http] = ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    Broker { running, address, controller, http }
}

/// Sends bytes. Returns what is received until the connection closes or half a second has passed, and whether it
/// closed.
async fn exchange(address: SocketAddr, bytes: &[u8]) -> (Vec<u8>, bool) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    // The broker may close before it has read everything.
    let _ = stream.write_all(bytes).await;
    let mut received = Vec::new();
    let ended = tokio::time::timeout(Duration::from_millis(500), stream.read_to_end(&mut received)).await.is_ok();
    (received, ended)
}

async fn ask<'a, M: Message<'a>>(stream: &mut TcpStream, request: &M, version: i16, correlation_id: i32) {
    let frame = request_frame(request, version, correlation_id, Some("test")).unwrap().into_bytes();
    stream.write_all(&frame).await.unwrap();
}

async fn hear(stream: &mut TcpStream) -> Vec<u8> {
    let length = stream.read_u32().await.unwrap();
    let mut frame = vec![0; length as usize];
    stream.read_exact(&mut frame).await.unwrap();
    frame
}

fn read<'a, M: Message<'a>>(frame: &'a [u8], version: i16) -> (i32, M) {
    let mut reader = Reader::new(frame);
    let header = ResponseHeader::read_frame(&mut reader, ApiKey::from_key(M::KEY).unwrap(), version).unwrap();
    (header.correlation_id, M::read(&mut reader, version).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_frames_end_their_connection_and_harm_nobody() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let mut bystander = TcpStream::connect(broker.address).await.unwrap();
    let mut random = vec![0u8; 4096];
    let mut state = 7u64;
    for byte in &mut random {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        *byte = (state >> 56) as u8;
    }
    let header =
        |key: i16, version: i16| [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0, 0, 0, 9, 0xff, 0xff]].concat();
    let framed = |body: &[u8]| [&u32::try_from(body.len()).unwrap().to_be_bytes()[..], body].concat();
    let bomb = [header(3, 0), vec![0x7f, 0xff, 0xff, 0xff, 0, 1]].concat();
    for (bytes, what) in [
        (b"GET / HTTP/1.1\r\nHost: a\r\n\r\n".to_vec(), "HTTP"),
        (vec![0x16, 3, 1, 2, 0, 1, 0, 1], "TLS"),
        (vec![0x7f, 0xff, 0xff, 0xff, 0, 0], "a frame of two gigabytes"),
        (vec![0xff; 8], "a frame of negative length"),
        (framed(&[]), "an empty frame"),
        (framed(&[0, 3]), "half a header"),
        (framed(&header(999, 0)), "an unknown API"),
        (framed(&header(3, 99)), "an unknown version"),
        (framed(&header(0, 2)), "a produce of a version that is only advertised"),
        (framed(&header(62, 4)), "an API of the controller's listener"),
        (framed(&bomb), "an array of 2^31 elements"),
        (framed(&random), "random bytes"),
    ] {
        let (received, ended) = exchange(broker.address, &bytes).await;
        assert!(ended && received.is_empty(), "{what}: {received:?}");
    }
    // A truncated frame leaves only its own connection waiting.
    let (received, ended) = exchange(broker.address, &[0, 0, 0, 50, 0, 3]).await;
    assert!(!ended && received.is_empty());
    ask(&mut bystander, &MetadataRequest::default(), 12, 3).await;
    let frame = hear(&mut bystander).await;
    let (correlation_id, metadata) = read::<MetadataResponse<'_>>(&frame, 12);
    assert_eq!((correlation_id, metadata.brokers.len()), (3, 1));
    assert!(broker.running.is_serving());
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_come_at_once_are_answered_in_their_order() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    let mut bytes = Vec::new();
    for correlation_id in 0..200 {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        bytes.extend(request_frame(&request, 12, correlation_id, Some("test")).unwrap().into_bytes());
    }
    stream.write_all(&bytes).await.unwrap();
    for correlation_id in 0..200 {
        let frame = hear(&mut stream).await;
        assert_eq!(read::<MetadataResponse<'_>>(&frame, 12).0, correlation_id);
    }
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn api_versions_is_answered_on_every_listener_in_every_version() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    for address in [broker.address, broker.controller] {
        let mut stream = TcpStream::connect(address).await.unwrap();
        for version in 0..=5 {
            let request = ApiVersionsRequest {
                client_software_name: "test".into(),
                client_software_version: "1.0".into(),
                ..ApiVersionsRequest::default()
            };
            ask(&mut stream, &request, version, 1).await;
            let frame = hear(&mut stream).await;
            let (_, told) = read::<ApiVersionsResponse<'_>>(&frame, version);
            let produce =
                told.api_keys.iter().find(|api| api.api_key == 0).map(|api| (api.min_version, api.max_version));
            assert_eq!(produce, (address == broker.address).then_some((0, 13)), "version {version}");
            assert_eq!(told.error_code, 0);
        }
        // As in Kafka, only the broker listener checks which cluster and node the client meant to reach.
        let misdirected = if address == broker.address { ErrorCode::RebootstrapRequired } else { ErrorCode::None };
        let cases: [(&str, &str, Option<&str>, i32, ErrorCode); 5] = [
            ("", "1", None, -1, ErrorCode::InvalidRequest),
            ("a b", "1", None, -1, ErrorCode::InvalidRequest),
            ("-a", "1", None, -1, ErrorCode::InvalidRequest),
            ("a", "1", Some("another-cluster"), 1, misdirected),
            ("a", "1", None, 77, ErrorCode::InvalidRequest),
        ];
        for (name, software, cluster, node_id, code) in cases {
            let request = ApiVersionsRequest {
                client_software_name: name.into(),
                client_software_version: software.into(),
                cluster_id: cluster.map(Into::into),
                node_id,
            };
            ask(&mut stream, &request, 5, 1).await;
            let frame = hear(&mut stream).await;
            assert_eq!(
                read::<ApiVersionsResponse<'_>>(&frame, 5).1.error_code,
                code.code(),
                "{name} {cluster:?} {node_id}"
            );
        }
    }
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_broker_does_not_start_on_the_same_directory() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let second = Box::pin(start(&options(folder.path(), free_ports(), &[]), levels())).await;
    assert!(format!("{:#}", second.unwrap_err()).contains("lock"));
    assert!(broker.running.is_serving());
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_broker_on_the_same_ports_is_told_which_settings_move_them() {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let broker = broker(folder.path(), &[]).await;
    let ports = [broker.address, broker.controller, broker.http].map(|address| address.port());
    let refusal = format!("{:#}", Box::pin(start(&options(other.path(), ports, &[]), levels())).await.unwrap_err());
    let lines: Vec<&str> = refusal.lines().collect();
    for (line, address, settings) in [
        (0, broker.address, ["--listen", "listeners"]),
        (1, broker.controller, ["--controller-listen", "listeners"]),
        (2, broker.http, ["--metrics", "ottla.metrics.listener"]),
    ] {
        let is_named = |text: &str| lines[line].contains(text);
        assert!(is_named(&format!("{address} is in use")) && settings.into_iter().all(is_named), "{refusal}");
    }
    assert_eq!(std::fs::read_dir(other.path()).unwrap().count(), 0, "nothing is written before");
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_whose_security_is_not_supported_is_not_opened() {
    let folder = tempfile::tempdir().unwrap();
    let secure = ["--override", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"];
    let refused = Box::pin(start(&options(folder.path(), free_ports(), &secure), levels())).await.unwrap_err();
    assert!(format!("{refused:#}").contains("has GSSAPI enabled (the default of"), "{refused:#}");
}

/// Sends an HTTP request from a thread without a runtime.
fn get(address: SocketAddr, path: &str) -> String {
    ottla_harness::http::get(&address.to_string(), path).unwrap()
}

#[test]
fn a_start_that_still_opens_its_logs_is_alive_and_not_ready() {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    // Logs are opened on the only blocking thread, which the test occupies until it releases it.
    let runtime = builder.worker_threads(1).max_blocking_threads(1).enable_all().build().unwrap();
    let (give_back, taken) = std::sync::mpsc::channel::<()>();
    runtime.spawn_blocking(move || taken.recv());
    let folder = tempfile::tempdir().unwrap();
    let options = options(folder.path(), free_ports(), &[]);
    let http = options.metrics.unwrap();
    let starting = runtime.spawn(async move { Box::pin(start(&options, levels())).await });
    let began = std::time::Instant::now();
    while std::net::TcpStream::connect(http).is_err() {
        assert!(!starting.is_finished(), "it ended before it listened");
        assert!(began.elapsed() < Duration::from_secs(120), "it needs the taken thread to listen");
        std::thread::yield_now();
    }
    assert!(get(http, "/healthz").starts_with("HTTP/1.1 200"));
    let ready = get(http, "/readyz");
    assert!(ready.starts_with("HTTP/1.1 503") && ready.contains("recovering their logs"), "{ready}");
    let metrics = get(http, "/metrics");
    assert!(metrics.contains("kafka_server_kafkaserver_brokerstate 1\n"), "{metrics}");
    assert!(!starting.is_finished(), "it has not opened them yet");
    drop(give_back);
    let running = runtime.block_on(starting).unwrap().unwrap();
    assert!(get(http, "/readyz").starts_with("HTTP/1.1 200"));
    runtime.block_on(running.stop()).unwrap();
    assert!(std::net::TcpStream::connect(http).is_err(), "what has stopped leaves nothing behind");
}

#[tokio::test(flavor = "current_thread")]
async fn busy_workers_keep_no_probe_waiting() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    // This test blocks the runtime's only thread while it waits for the responses.
    for path in ["/healthz", "/readyz", "/metrics"] {
        assert!(get(broker.http, path).starts_with("HTTP/1.1 200"), "{path}");
    }
    broker.running.stop().await.unwrap();
}

/// A broker process that is killed when the test ends.
struct Process(std::process::Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Kafka's `AlterConfigOp`s.
const SET: i8 = 0;
const DELETE: i8 = 1;

/// Sets or unsets the level of a logger, as Kafka's tools do.
async fn set_level(stream: &mut TcpStream, logger: &str, level: Option<&str>) {
    let config_operation = if level.is_some() { SET } else { DELETE };
    let config = AlterableConfig { name: logger.into(), config_operation, value: level.map(Into::into) };
    let resource = AlterConfigsResource {
        resource_type: 8, // BROKER_LOGGER
        resource_name: "1".into(),
        configs: vec![config].into(),
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    ask(stream, &request, 1, 1).await;
    let frame = hear(stream).await;
    let answer = read::<IncrementalAlterConfigsResponse<'_>>(&frame, 1).1;
    assert!(answer.responses.iter().all(|response| response.error_code == 0), "{answer:?}");
}

/// A broker process that logs to a file.
struct Logging {
    _process: Process,
    listen: SocketAddr,
    http: SocketAddr,
    log: PathBuf,
}

impl Logging {
    /// Starts the process, and returns it with a connection.
    async fn start(folder: &Path, more: &[&str]) -> (Logging, TcpStream) {
        let [listen, controller, http] = free_ports().map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let log = folder.join("log");
        let mut command = std::process::Command::new(ottla_harness::process::built("ottla-broker").unwrap());
        command.args(["--dev", "--log", "info", "--listen", &listen.to_string(), "--metrics", &http.to_string()]);
        command.args(["--controller-listen", &controller.to_string()]).arg("--data-dir").arg(folder.join("data"));
        command.args(more).stderr(std::fs::File::create(&log).unwrap());
        let broker = Logging { _process: Process(command.spawn().unwrap()), listen, http, log };
        broker.wait_for("serving").await;
        (broker, TcpStream::connect(listen).await.unwrap())
    }

    fn lines(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    /// Waits until the log contains this text.
    async fn wait_for(&self, text: &str) {
        let deadline = deadline();
        while !self.lines().contains(text) {
            assert!(std::time::Instant::now() < deadline, "no {text} in {}", self.lines());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

fn deadline() -> std::time::Instant {
    std::time::Instant::now() + Duration::from_secs(30)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_is_written_to_the_audit_log_and_counted() {
    let folder = tempfile::tempdir().unwrap();
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let more = ["--override", authorizer, "--override", "super.users=User:root"];
    let (broker, mut client) = Logging::start(folder.path(), &more).await;
    let creation = AclCreation { principal: "User:*".into(), ..AclCreation::default() };
    ask(&mut client, &CreateAclsRequest { creations: vec![creation].into() }, 3, 1).await;
    let frame = hear(&mut client).await;
    let answer = read::<CreateAclsResponse<'_>>(&frame, 3).1;
    let code = answer.results.iter().next().unwrap().error_code;
    assert_eq!(ErrorCode::from_code(code), ErrorCode::ClusterAuthorizationFailed);
    let line = "INFO kafka.authorizer.logger: Principal = User:ANONYMOUS is Denied operation = ALTER from host = 127.0.0.1 \
                on resource = Cluster:LITERAL:kafka-cluster for request = CreateAcls with resourceRefCount = 1 based on rule \
                DefaultDeny";
    broker.wait_for(line).await;
    let metrics = get(broker.http, "/metrics");
    assert!(metrics.contains("ottla_authorizations_total{verdict=\"denied\"} 1\n"), "{metrics}");
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_a_log_level_takes_effect_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let (broker, mut client) = Logging::start(folder.path(), &[]).await;
    // A malformed HTTP request is logged at DEBUG, with the peer's address.
    let wrong = async || {
        let mut stream = TcpStream::connect(broker.http).await.unwrap();
        stream.write_all(b"\0\r\n\r\n").await.unwrap();
        let own = format!("peer={}\n", stream.local_addr().unwrap());
        let _ = stream.read_to_end(&mut Vec::new()).await;
        // The server logs after it has closed the connection. It has one thread, so it is done before it answers this.
        get(broker.http, "/healthz");
        own
    };
    let before = wrong().await;
    set_level(&mut client, "ottla_server", Some("DEBUG")).await;
    let during = wrong().await;
    broker.wait_for(&during).await;
    set_level(&mut client, "ottla_server", None).await;
    let after = wrong().await;
    // Provoke a line at INFO, so that all earlier lines have been written once it appears.
    let (_, ended) = exchange(broker.listen, &[0xff; 8]).await;
    assert!(ended);
    broker.wait_for("a request must have").await;
    let lines = broker.lines();
    assert!(!lines.contains(&before) && lines.contains(&during) && !lines.contains(&after), "{lines}");
}

#[tokio::test(flavor = "multi_thread")]
async fn readiness_and_the_metrics_of_the_dashboards_are_served() {
    let folder = tempfile::tempdir().unwrap();
    let [plain, replication, controller] = free_ports();
    let listeners = format!(
        "listeners=PLAIN-9092://127.0.0.1:{plain},REPLICATION-9091://127.0.0.1:{replication},\
         CONTROLLER://127.0.0.1:{controller}"
    );
    let protocols =
        "listener.security.protocol.map=PLAIN-9092:PLAINTEXT,REPLICATION-9091:PLAINTEXT,CONTROLLER:PLAINTEXT";
    let quorum = format!("controller.quorum.bootstrap.servers=127.0.0.1:{controller}");
    let inner = "inter.broker.listener.name=REPLICATION-9091";
    let more = [&listeners, protocols, inner, &quorum].map(|line| ["--override", line]).concat();
    let broker = broker(folder.path(), &more).await;
    let mut client = TcpStream::connect(("127.0.0.1", plain)).await.unwrap();
    ask(&mut client, &ApiVersionsRequest::default(), 0, 1).await;
    hear(&mut client).await;
    assert!(get(broker.http, "/readyz").starts_with("HTTP/1.1 200"));
    assert!(get(broker.http, "/healthz").starts_with("HTTP/1.1 200"));
    let metrics = get(broker.http, "/metrics");
    for (listener, count) in [("PLAIN-9092", 1), ("REPLICATION-9091", 0), ("CONTROLLER", 0)] {
        let sample = format!("_connection_count{{listener=\"{listener}\",networkProcessor=\"0\"}} {count}\n");
        assert!(metrics.contains(&sample), "{sample} is missing in {metrics}");
    }
    broker.running.stop().await.unwrap();
}
