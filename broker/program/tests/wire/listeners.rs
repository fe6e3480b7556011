//! Tests adding and removing listeners while a broker runs, and their state after a restart.

use ottla_wire::{SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest};

use super::*;

const MAP: &str = "listener.security.protocol.map";
const PROTOCOLS: &str = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OLD:PLAINTEXT,NEW:SASL_PLAINTEXT,TLS:SSL";
const JAAS: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=pencil;";

/// Alters the broker's configuration. Returns the error message if that is rejected.
async fn set(stream: &mut TcpStream, settings: &[(&str, &str)]) -> Result<(), String> {
    let configs = settings.iter().map(|(name, value)| AlterableConfig {
        name: (*name).into(),
        config_operation: SET,
        value: Some((*value).into()),
    });
    let resource = AlterConfigsResource {
        resource_type: 4, // BROKER
        resource_name: "1".into(),
        configs: configs.collect::<Vec<_>>().into(),
    };
    ask(stream, &IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false }, 1, 1).await;
    let frame = hear(stream).await;
    let answer = read::<IncrementalAlterConfigsResponse<'_>>(&frame, 1).1.responses.iter().next().unwrap();
    if answer.error_code == 0 {
        return Ok(());
    }
    assert_eq!(ErrorCode::from_code(answer.error_code), ErrorCode::InvalidRequest);
    Err(answer.error_message.unwrap().into_owned())
}

async fn connect(port: u16) -> TcpStream {
    let deadline = deadline();
    loop {
        match TcpStream::connect(("127.0.0.1", port)).await {
            Ok(stream) => return stream,
            Err(error) => assert!(std::time::Instant::now() < deadline, "{error}"),
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

async fn log_in(port: u16) {
    let mut stream = connect(port).await;
    ask(&mut stream, &SaslHandshakeRequest { mechanism: "PLAIN".into() }, 1, 1).await;
    hear(&mut stream).await;
    ask(&mut stream, &SaslAuthenticateRequest { auth_bytes: b"\0alice\0pencil".to_vec().into() }, 2, 2).await;
    assert_eq!(read::<SaslAuthenticateResponse<'_>>(&hear(&mut stream).await, 2).1.error_code, 0);
}

async fn brokers(stream: &mut TcpStream) -> usize {
    ask(stream, &MetadataRequest::default(), 12, 3).await;
    read::<MetadataResponse<'_>>(&hear(stream).await, 12).1.brokers.len()
}

/// Starts a process whose file has the listener OLD, which is not advertised.
fn launch(folder: &Path, fixed: &str, old: u16, http: u16) -> Logging {
    let advertised = fixed.split(',').next().unwrap();
    let (log, http) = (folder.join("log"), SocketAddr::from(([127, 0, 0, 1], http)));
    let mut command = std::process::Command::new(ottla_harness::process::built("ottla-broker").unwrap());
    command.args(["--dev", "--log", "info", "--metrics", &http.to_string()]).arg("--data-dir").arg(folder.join("data"));
    command.args(["--controller-listen", fixed.rsplit_once("://").unwrap().1]);
    for setting in [
        format!("listeners={fixed},OLD://127.0.0.1:{old}"),
        format!("advertised.listeners={advertised}"),
        format!("{MAP}=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OLD:PLAINTEXT"),
    ] {
        command.args(["--override", &setting]);
    }
    command.stderr(std::fs::File::create(&log).unwrap());
    let listen = advertised.rsplit_once("://").unwrap().1.parse().unwrap();
    Logging { _process: Process(command.spawn().unwrap()), listen, http, log }
}

#[tokio::test(flavor = "multi_thread")]
async fn listeners_come_and_go_and_one_that_cannot_be_bound_harms_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let [listen, controller, http, old, new] = ottla_harness::ports::free().unwrap();
    let new_socket = std::net::TcpListener::bind(("127.0.0.1", new)).unwrap();
    let fixed = format!("PLAINTEXT://127.0.0.1:{listen},CONTROLLER://127.0.0.1:{controller}");
    let broker = launch(folder.path(), &fixed, old, http);
    let (mut admin, mut leaving) = (connect(listen).await, connect(old).await);
    let listeners = format!("{fixed},NEW://127.0.0.1:{new}");
    let change = [
        ("listeners", listeners.as_str()),
        (MAP, PROTOCOLS),
        ("listener.name.new.sasl.enabled.mechanisms", "PLAIN"),
        ("listener.name.new.plain.sasl.jaas.config", JAAS),
    ];
    assert!(set(&mut admin, &change).await.unwrap_err().contains("is in use"));
    assert_eq!(brokers(&mut leaving).await, 0, "it is still served, and no broker advertises it");
    drop(new_socket);
    set(&mut admin, &change).await.unwrap();
    assert_eq!(leaving.read(&mut [0]).await.unwrap(), 0);
    log_in(new).await;
    let page = get(broker.http, "/metrics");
    assert!(page.contains("{listener=\"NEW\"") && !page.contains("{listener=\"OLD\""), "{page}");

    // A listener with TLS takes the port that OLD has freed.
    let (store, key) = (folder.path().join("store.pem"), rcgen::generate_simple_self_signed(["h".to_owned()]).unwrap());
    let (listeners, location) = (format!("{listeners},TLS://127.0.0.1:{old}"), store.display().to_string());
    let change = [
        ("listeners", listeners.as_str()),
        ("listener.name.tls.ssl.keystore.type", "PEM"),
        ("listener.name.tls.ssl.keystore.location", location.as_str()),
    ];
    assert!(set(&mut admin, &change).await.unwrap_err().contains("cannot be read"));
    std::fs::write(&store, key.signing_key.serialize_pem() + &key.cert.pem()).unwrap();
    set(&mut admin, &change).await.unwrap();
    broker.wait_for("listening listener=TLS").await;

    drop(broker);
    let blocker = std::net::TcpListener::bind(("127.0.0.1", new)).unwrap();
    let broker = launch(folder.path(), &fixed, old, http);
    broker.wait_for("an added listener stays closed").await;
    broker.wait_for("listening listener=TLS").await;
    assert!(!broker.lines().contains("listening listener=OLD"));
    assert_eq!(brokers(&mut connect(listen).await).await, 1);
    drop(blocker);
    log_in(new).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinished_frames_of_clients_do_not_delay_other_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let limits = ["--override", "socket.request.max.bytes=50000", "--override", "queued.max.request.bytes=50000"];
    let broker = broker(folder.path(), &limits).await;
    let mut stalled = Vec::new();
    for _ in 0..8 {
        let mut stream = connect(broker.address.port()).await;
        brokers(&mut stream).await;
        stream.write_all(&[&50_000_u32.to_be_bytes()[..], &vec![0; 49_999]].concat()).await.unwrap();
        stalled.push(stream);
    }
    let mut node = connect(broker.controller.port()).await;
    let request = ApiVersionsRequest { client_software_name: "a".repeat(20_000).into(), ..Default::default() };
    ask(&mut node, &request, 3, 1).await;
    hear(&mut node).await;
    for stream in stalled {
        let is_open = stream.try_read(&mut [0]).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock);
        assert!(is_open, "the answer came only after a client had timed out");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_node_takes_up_changed_zones_of_addresses() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("zones");
    std::fs::write(&file, "10.0.0.1=a").unwrap();
    let setting = format!("--override=ottla.diskless.address.zones.file={}", file.display());
    let running = broker(&folder.path().join("data"), &[&setting]).await.running;
    let zones = || running.config().ottla.client_zones.addresses.to_string();
    assert_eq!(zones(), "10.0.0.1=a");
    std::fs::write(&file, "10.0.0.1=b").unwrap();
    let changed = async {
        while zones() != "10.0.0.1=b" {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), changed).await.unwrap();
    running.stop().await.unwrap();
}
