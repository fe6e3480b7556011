//! Contexts: the lines of their guide, the choice of a cluster, and the secrecy of their files.

use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_harness::certificates::Certificates;
use ottla_harness::{OttlaBroker, pages};
use serde_json::{Value, json};

use crate::shell::Shell;

/// Prints the file that is named after the kind and the name of a resource.
const KUBECTL: &str = "#!/bin/sh\necho \"$@\" >> kubectl.log\ncat \"${6%%.*}-$7\" 2>/dev/null || true\n";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

/// Returns a line that has the brokers only in `$B`, and finds the kubectl of [`kubernetes`].
fn bare(line: &str) -> String {
    format!("set -e; B=$OTTLA_BOOTSTRAP_SERVER; unset OTTLA_BOOTSTRAP_SERVER; PATH=$PWD:$PATH\n{line}")
}

/// Provides a kubectl that knows `my-cluster`, and `my-user` with these entries in its Secret.
fn kubernetes(shell: &Shell, login: &str, entries: &[(&str, String)]) {
    let listener = |name: &str, port: u16, kind: &str| json!({"name": name, "port": port, "type": kind, "tls": true, "authentication": {"type": login}});
    let kafka = json!({
        "metadata": {"name": "my-cluster", "namespace": "kafka"},
        "spec": {"kafka": {"listeners": [listener("inside", 9093, "internal"), listener("outside", 9094, "nodeport")]}},
        "status": {"listeners": [
            {"name": "outside", "bootstrapServers": shell.bootstrap, "certificates": [shell.run("cat ca.crt")]},
        ]},
    });
    let user = |cluster: &str| {
        json!({
            "metadata": {"name": "my-user", "namespace": "kafka", "labels": {"strimzi.io/cluster": cluster}},
            "spec": {"authentication": {"type": login}},
            "status": {"secret": "prefixed"},
        })
    };
    let data: Value = entries.iter().map(|(key, text)| (*key, BASE64_STANDARD.encode(text))).collect();
    for (file, text) in [
        ("kubectl", KUBECTL.to_owned()),
        ("kafkas-my-cluster", kafka.to_string()),
        ("kafkausers-my-user", user("my-cluster").to_string()),
        ("kafkausers-stranger", user("other").to_string()),
        ("secrets-prefixed", json!({"data": data}).to_string()),
    ] {
        std::fs::write(shell.folder.path().join(file), text).unwrap();
    }
    // A file that this process has written may still be open in the child of another test, and could not be run.
    shell.run("mv kubectl script && install script kubectl");
}

/// Starts a broker with TLS. The working directory gets `ca.crt`, `client.crt` and `client.key`.
fn with_tls(settings: &[&str]) -> (Shell, OttlaBroker) {
    let folder = tempfile::tempdir().unwrap();
    let certificates = Certificates::create(folder.path()).unwrap();
    std::fs::copy(&certificates.authority, folder.path().join("ca.crt")).unwrap();
    let mut properties = certificates.broker_properties();
    properties.extend(settings.iter().map(|setting| (*setting).to_owned()));
    let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
    (Shell { folder, bootstrap: broker.bootstrap.clone() }, broker)
}

#[test]
fn the_lines_of_the_guide_work() {
    let plain = "org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil";
    let (shell, _broker) = with_tls(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={plain} user_ada=pencil;"),
        &format!("listener.name.plaintext.scram-sha-512.sasl.jaas.config={SCRAM};"),
    ]);
    let run = |line: &str| shell.run(&bare(line));
    run("ottla contexts create admin -b $B -X tls.ca=ca.crt -X sasl.mechanism=PLAIN -X user=ada -X pass=pencil");
    assert!(run("ottla contexts client-config admin").contains("PlainLoginModule"));
    // The file is saved as by Notepad.
    std::fs::write(shell.folder.path().join("password.txt"), "\u{feff}a \"b\" \\c\r\n").unwrap();
    run(r#"ottla users create alice --password 'a "b" \c' --context admin"#);
    let created: Value = serde_json::from_str(&run("ottla users create my-user --context admin -o json")).unwrap();
    let login = format!("{SCRAM} username=\"my-user\" password={};", created["password"]);
    kubernetes(&shell, "scram-sha-512", &[("sasl.jaas.config", login)]);

    for block in pages::blocks().unwrap().iter().filter(|block| block.place.starts_with("docs/develop/contexts.md")) {
        run(&block.text.replace("kafka.example.com:9093", "$B"));
    }
    assert!(run("cd config; ottla topics").contains("orders"));
    assert!(run("ottla topics --command-config client.properties").contains("orders"));
    assert!(run("cat kcat.conf").contains("sasl.password=a \"b\" \\c\n"));
    assert_eq!(run("find config -perm /077"), "");
    // The broker needs the context's certificate and login, which a command with an address does not get.
    shell.fails(&bare("ottla topics -b $B"), "hint: ");
}

#[test]
fn a_user_with_a_certificate_gets_a_context_and_files_for_other_clients() {
    let (shell, _broker) =
        with_tls(&["listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT", "ssl.client.auth=required"]);
    let run = |line: &str| shell.run(&bare(line));
    kubernetes(&shell, "tls", &[("user.crt", run("cat client.crt")), ("user.key", run("cat client.key"))]);
    let create = "ottla contexts create k --kafka my-cluster -n kafka --kube-context east";
    for (options, words) in [
        ("", "name a KafkaUser with --user"),
        ("--user nobody", "kubectl finds no kafkausers"),
        ("--user stranger", "is not a user of Kafka my-cluster"),
        ("--user my-user --listener other", "choose one of outside, inside"),
        ("--user my-user --listener inside", "is not open yet"),
    ] {
        shell.fails(&bare(&format!("{create} {options}")), words);
    }
    run(&format!("{create} --user my-user; ottla topics --context k"));
    assert!(run("cat kubectl.log").lines().all(|line| line.ends_with("--context east")));
    // `-X` takes kcat's names, so the settings make a round trip through both formats.
    run("ottla contexts create copy $(ottla contexts client-config k --for kcat | sed 's/^/-X /')");
    run("ottla topics --command-config <(ottla contexts client-config k --for kcat)");
    let template = "printf 'ssl.protocol=TLSv1.2\\nssl.enabled.protocols=TLSv1.2\\n'";
    run(&format!("(ottla contexts client-config k --for kcat; {template}) > old.conf"));
    let (new, _broker) = Shell::with_broker(&[]);
    new.run(&format!(
        "ottla migrate plan --from {}/old.conf --without-rights --no-users",
        shell.folder.path().display()
    ));
    assert!(!run("ottla contexts client-config copy | tee java").contains("key.location"));
    run("ottla topics --command-config java; ottla contexts delete k; ottla contexts delete copy");
    assert_eq!(run("find config -type f"), "");
}

#[test]
fn the_current_context_is_never_used_unawares() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let run = |line: &str| shell.run(&bare(line));
    run("ottla contexts create prod -b $B; ottla contexts use prod");
    assert!(run("ottla topics create a b c 2>&1").starts_with("using context prod ("));
    for line in ["topics delete a --yes", "topic rm a", "topics delete-records a --all", "groups delete g"] {
        shell.fails(&bare(&format!("ottla {line}")), "add --context prod");
    }
    for line in ["schemas delete s --yes", "connectors rm c --yes", "connectors apply c --config tasks.max=1"] {
        shell.fails(&bare(&format!("ottla {line}")), "add --context prod");
    }
    for options in ["-b $B", "-X brokers=$B", "--command-config <(echo bootstrap.servers=$B)"] {
        assert!(!run(&format!("OTTLA_CONTEXT=missing ottla topics {options} 2>&1")).contains("context"));
        shell.fails(&bare(&format!("ottla topics --context prod list {options}")), "cannot be combined");
    }
    assert!(shell.run("ottla topics 2>&1").contains("because OTTLA_BOOTSTRAP_SERVER is set"));
    shell.fails(&bare("ottla status --kubernetes --context prod"), "cannot be used with");
    shell.fails(&bare("mkdir .ottla; ottla topics"), "the local clusters in .ottla come first");
    run("ottla topics delete a --context prod; OTTLA_CONTEXT=prod ottla topics delete b");
    shell.await_cells("ottla topics", "topic", "c");
}

#[test]
fn a_context_is_checked_when_it_is_saved_and_read() {
    let shell = Shell::new("");
    shell.run("ottla contexts create a -b k --registry http://r:1 --registry-user me:hunter2 --connect http://c:1");
    assert_eq!(shell.cells("ottla contexts", "context current brokers"), "a false k:9092");
    assert!(shell.run("ottla contexts client-config a").contains("basic.auth.user.info=me:hunter2"));
    for (line, words) in [
        ("create a -b k", "exists already"),
        ("create ../b -b k", "a context's name must"),
        ("create b", "needs brokers"),
        ("create b -b SSL://k", "marked as SSL"),
        ("create b -b k --registry r", "registry.url"),
        ("use b", "there is no context b"),
    ] {
        shell.fails(&format!("ottla contexts {line}"), words);
    }
    shell.fails("chmod 644 config/ottla/contexts/a.properties; ottla contexts use a", "chmod 600");
    shell.run("ottla contexts create a -b l --replace && ottla contexts use a && ottla contexts delete a");
    shell.fails("ottla contexts current", "no context is current");
}

#[test]
fn other_clients_get_the_recommended_timeout_unless_the_context_has_its_own() {
    let shell = Shell::new("");
    shell.run("ottla contexts create a -b k && ottla contexts create b -b k -X socket.timeout.ms=20000");
    for (options, expected) in [
        ("a --for java", "request.timeout.ms=10000\n"),
        ("a --for librdkafka", "socket.timeout.ms=10000\n"),
        ("b --for java", "request.timeout.ms=20000\n"),
        ("b --for kcat", "socket.timeout.ms=20000\n"),
    ] {
        assert_eq!(shell.run(&format!("ottla contexts client-config {options} | grep timeout")), expected);
    }
}

#[test]
fn a_replaced_context_keeps_only_the_exported_files_that_it_uses() {
    let shell = Shell::new("");
    let certificates = Certificates::create(shell.folder.path()).unwrap();
    let create = "ottla contexts create a -b k --replace";
    let identity = "-X ssl.certificate.location=client.crt -X ssl.key.location=client.key";
    shell.run(&format!("{create} -X tls.ca={} {identity}", certificates.authority.display()));
    shell.run("ottla contexts client-config a --for kcat");
    let files = "config/ottla/contexts/a.files";
    assert_eq!(shell.run(&format!("ls {files}")), "ca.crt\nuser.crt\nuser.key\n");
    for service in ["registry", "connect"] {
        let line = format!("{create} --{service}-ca {files}/ca.crt --{service}");
        shell.fails(&format!("{line} http://s:1"), "needs a URL with https://");
        shell.run(&format!("{line} https://s:1"));
        shell.run(&format!("grep {service}.ssl.truststore.location=/ config/ottla/contexts/a.properties"));
        assert_eq!(shell.run(&format!("ls {files}")), "ca.crt\n");
    }
}
