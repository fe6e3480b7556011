//! `kubectl ottla` reaches the services of a Kafka, such as a registry whose certificate has only the name of its Service.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::*;

/// Sends a request to a console, and returns the whole response.
fn call(address: &str, start: &str, cookie: &str, body: &str) -> String {
    let headers = "Connection: close\r\nX-Ottla-Console: 1\r\nContent-Type: application/json";
    let (mut stream, length, mut response) = (TcpStream::connect(address).unwrap(), body.len(), String::new());
    let request = format!(
        "{start} HTTP/1.1\r\nHost: {address}\r\n{headers}\r\nCookie: {cookie}\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_registry_is_verified_by_its_name_and_the_console_follows_its_pod() {
    let (station, _cluster) = Workstation::with_brokers(1);
    let ([port], brokers) = (ports::free().unwrap(), &station.shell.bootstrap);
    let mut lines = station.authority.properties(9, "schemas-registry.kafka.svc").unwrap();
    lines.retain(|line| line.starts_with("ssl.keystore."));
    lines.push(format!("listeners=https://127.0.0.1:{port}\nkafkastore.bootstrap.servers={brokers}"));
    station.write("registry", &lines.join("\n"));
    let _registry = station.start("ottla registry --config-file registry");
    let publish = |service: &str| {
        let status = json!({"url": format!("https://{service}.kafka.svc:8081")});
        station.write("objects/schemaregistries-schemas", &json!({"metadata": {"name": "schemas"}, "status": status}));
        station.write(&format!("ports/service-{service}:8081"), &format!("127.0.0.1:{port}"));
    };
    publish("schemas-registry");
    station.await_success("kubectl ottla schemas mode -n kafka | grep READWRITE");

    station.run("kubectl ottla status -n kafka > status && ! grep -i registry status");

    let mut console = station.start("kubectl ottla console --port 0 --no-browser -n kafka");
    console.wait_for_output("The console runs", TIMEOUT).unwrap();
    let printed = console.output();
    let (address, key) =
        printed.lines().find_map(|line| line.strip_prefix("http://")?.split_once("/login#key=")).unwrap();
    let login = call(address, "POST /api/login/key", "a=b", &json!({"key": key}).to_string());
    let cookie = login.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next()).expect(&login);
    let await_subjects = || {
        let mut response = String::new();
        let waited = until("the console lists the subjects", || {
            response = call(address, "GET /api/clusters/my-cluster-kafka-bootstrap/schemas", cookie, "");
            Ok((response.starts_with("HTTP/1.1 200") && response.contains("schemas-registry")).then_some(()))
        });
        assert!(waited.is_ok(), "{response}");
    };
    await_subjects();
    station.run("echo -n ' replaced' >> ports/service-schemas-registry:8081");
    await_subjects();
    console.terminate(Duration::from_secs(60)).unwrap();

    publish("other");
    station.fails("kubectl ottla schemas mode -n kafka", "certificate not valid for name");
    station.run("kubectl ottla status -n kafka --output json | grep service-away");
    station.write("objects/schemaregistries-schemas", &json!({"metadata": {"name": "schemas"}}));
    station.run("kubectl ottla status -n kafka | grep 'schemas has no URL'");
}

#[test]
fn status_names_a_mirror_that_does_not_answer() {
    let (station, _cluster) = Workstation::with_brokers(1);
    let spec = json!({"target": {"alias": "new", "bootstrapServers": "my-cluster-kafka-bootstrap:9092"}});
    let status = json!({"url": "http://copy-mirrormaker2-api.kafka.svc:8083"});
    let mirror = json!({"metadata": {"name": "copy"}, "spec": spec, "status": status});
    station.write("objects/kafkamirrormaker2s-copy", &mirror);
    station.run("kubectl ottla status -n kafka > status; grep copy_mirror status && ! grep 'is healthy' status");
}
