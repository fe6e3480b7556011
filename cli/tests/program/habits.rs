//! Habits from kcat, rpk and Kafka's scripts, and what a person sees on a terminal.

use std::io::{Read, Write};
use std::net::TcpListener;

use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_test_cluster::{TIMEOUT, until};

use crate::shell::Shell;

/// Returns a line that runs `line` on a terminal, and prints what appears there.
fn on_terminal(line: &str) -> String {
    format!("script --quiet --return --command '{line}' /dev/null")
}

#[test]
fn the_last_records_are_found_despite_partitions_and_transaction_markers() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla topic create a -p 3 -r 1 -c retention.ms=-1");
    shell.run("seq 1 4 | ottla produce -t a -p 1 --timestamp 2026-01-01");
    shell.run("seq 5 8 | ottla produce a -p 0 --timestamp 2026-01-02 --transactional-id t --transaction-size 1");
    shell.await_cells("ottla topics offsets a", "logEndOffset", "8; 4; 0");
    let read = |options: &str| shell.run(&format!("ottla consume a -e {options} | sort | xargs")).trim().to_owned();
    for (options, expected) in [
        ("--last 3", "6 7 8"),
        ("--last 5", "4 5 6 7 8"),
        ("--last 99", "1 2 3 4 5 6 7 8"),
        ("--last 0", ""),
        ("--last 1 -p 1", "4"),
        ("--offset -2", "3 4 8"),
        ("-o -99 -p 1 -c 1", "1"),
        ("-o +3 -p 1", "4"),
        ("-o end", ""),
        ("-o @2026-01-02", "5 6 7 8"),
    ] {
        assert_eq!(read(options), expected, "{options}");
    }
    let kcat = r"ottla -C -b PLAINTEXT://$OTTLA_BOOTSTRAP_SERVER -t a -p 1 -o 2 -e -q -f '%t/%p@%o=%s;'";
    assert_eq!(shell.run(kcat), "a/1@2=3;a/1@3=4;");
    assert_eq!(shell.run("ottla topic consume a -p 1 -o :end"), "1\n2\n3\n4\n");
    shell.fails("ottla consume a -o 2", "from 0 to 0 in partition 2");
}

#[test]
fn a_group_reads_to_the_end_and_commits() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla topics create a -p 2; ottla topics create one");
    for (protocol, all) in [("classic", "1\n2\n"), ("consumer", "1\n2\n1\n2\n")] {
        let consume = format!("ottla consume a -g {protocol} --group-protocol {protocol} -e");
        shell.run("seq 2 | ottla produce a -p 0");
        assert_eq!([shell.run(&consume), shell.run(&consume)], [all, ""], "{protocol}");
    }
    shell.fails("ottla consume missing -g g -e", "there is no topic missing");

    // Of two members, one gets no partition.
    let (consume, log) = ("ottla consume one -g two --group-protocol consumer", shell.folder.path().join("member.log"));
    let mut member = Process::start("consume", &mut shell.command(&format!("exec {consume}")), &log).unwrap();
    shell.run("echo x | ottla produce one");
    until("the record", || Ok(member.output().contains("x\n").then_some(()))).unwrap();
    assert_eq!(shell.run(&format!("{consume} -e")), "");
    assert!(member.terminate(TIMEOUT).unwrap().success());

    let reset = |group: &str| shell.run(&format!("ottla groups reset {group} --topic a --to-earliest --execute 2>&1"));
    assert!(reset("clasic").contains("the group clasic is new") && !reset("classic").contains("is new"));
}

#[test]
#[ignore = "needs script"]
fn text_of_users_reaches_a_terminal_as_text_and_a_pipe_unchanged() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf 'k\033[1m:v\033[2J\302\233\n' | ottla produce a -K :");
    assert_eq!(shell.run("ottla consume a -e"), "v\u{1b}[2J\u{9b}\n");
    assert_eq!(shell.run(&on_terminal("ottla consume a -e -K :")), "k\\u{1b}[1m:v\\u{1b}[2J\\u009b\r\n");
    assert!(shell.run(&on_terminal("ottla consume a -e -o json")).contains(r#""v\u001b[2J\u009b""#));
    let changed = shell.run(r"ottla quotas alter --user $'a\e[2J\nb' --add-config producer_byte_rate=1");
    assert_eq!(changed, "changed the quotas of user a\\u{1b}[2J\\nb: producer_byte_rate=1\n");
    shell.fails(r"ottla topics alter a -c $'cleanup.policy=x\e[2J\ny'", r"x\u{1b}[2J\ny");

    assert!(shell.run(&on_terminal("ottla consume a --new --timeout-ms 1")).contains("waiting for new records"));
    assert_eq!(shell.run(&on_terminal("ottla consume a --new --timeout-ms 1 -q")), "");
    assert!(shell.run(&on_terminal("ottla consume a -e > file")).contains("read 1 record from a"));
    shell.fails("ottla topics > /dev/full", "cannot write the output");
}

#[test]
fn settings_take_units_and_a_directory_takes_backups() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("echo x | ottla produce a");
    shell.run("ottla topics alter a -p 2 --config retention.ms=7d,segment.bytes=2MiB");
    shell.await_cells("ottla configs describe --topic a", "value", "604800000; 2097152");

    shell.fails("ottla backup create --store misspelled.properties", "does not exist");
    shell.fails("ottla backup list --store .", "holds no backups");
    shell.run("ottla backup create --store backups/ && ottla backup verify --store backups");
    let (new, _broker) = Shell::with_broker(&[]);
    new.run(&format!("ottla restore --store {}/backups", shell.folder.path().display()));
    assert_eq!(new.run("ottla consume a -e"), "x\n");
}

#[test]
fn a_login_and_rules_are_given_as_to_other_tools() {
    let login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil";
    let (shell, _broker) = Shell::with_broker(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={login} user_ada=pencil;"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ada;User:ANONYMOUS",
    ]);
    let acls = "ottla acls -X sasl.mechanism=PLAIN -X user=ada -X pass=pencil";
    shell.run(&format!("{acls} --add --allow-principal User:bob --consumer --topic a --group g"));
    shell.run(&format!("{acls} --add --allow-principal User:eve --producer --topic b"));
    shell.await_cells(&format!("{acls} list --topic b"), "operation", "Write; Create; Describe");
    assert_eq!(
        shell.cells(&format!("{acls} list --principal User:bob"), "operation name"),
        "Read a; Describe a; Read g"
    );
    shell.fails(&format!("{acls} list -X sasl.password=pen"), "cannot log in");
    shell.fails(&format!("{acls} list -X sasl.password=pen"), "in the context, --command-config or -X");
    shell.fails(&format!("{acls} list -X brokers=127.0.0.1:1"), "other brokers than --bootstrap-server");
    let list = "--deny-principal User:x,User:y --operation read --topic a";
    shell.fails(&format!("{acls} add {list}"), "the principal must be one name");
}

#[test]
fn a_port_of_another_protocol_is_recognized() {
    for (answer, words) in
        [(&b"\x15\x03\x03\0\x02\x02\x32"[..], "speaks TLS"), (b"HTTP/1.1 400 Bad\r\n\r\n", "speaks HTTP")]
    {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let shell = Shell::new(&listener.local_addr().unwrap().to_string());
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            stream.write_all(answer).unwrap();
            let _ = stream.read_to_end(&mut Vec::new());
        });
        shell.fails("ottla topics", words);
        server.join().unwrap();
    }
}

#[test]
#[ignore = "needs script"]
fn a_topic_of_a_resource_is_deleted_only_after_a_note_and_a_question() {
    let [port] = ports::free().unwrap();
    let shell = Shell::new(&format!("localhost:{port}"));
    let manifests = format!(
        r#"
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {{name: c}}
spec:
  kafka:
    replicas: 1
    storage: {{type: ephemeral}}
    listeners: [{{name: plain, port: {port}, type: internal, tls: false}}]
  entityOperator: {{topicOperator: {{}}}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {{name: owned, labels: {{strimzi.io/cluster: c}}}}
spec: {{}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {{name: refused, labels: {{strimzi.io/cluster: c}}}}
spec: {{config: {{cleanup.policy: "x\e[2J\nfine"}}}}
"#
    );
    std::fs::write(shell.folder.path().join("all.yaml"), manifests).unwrap();
    let log = shell.folder.path().join("up.log");
    let mut up = Process::start("up", &mut shell.command("exec ottla up -f all.yaml"), &log).unwrap();
    until("the refusal", || Ok(up.output().contains(r"x\u{1b}[2J\nfine").then_some(()))).unwrap();
    assert!(shell.run("env -u OTTLA_BOOTSTRAP_SERVER ottla status").contains(r"x\u{1b}[2J\nfine"));
    shell.await_cells("ottla topics list --exclude-internal", "topic", "owned");

    let delete = |answer: &str| format!("echo {answer} | {} >&2", on_terminal("ottla topics delete owned"));
    shell.fails(&delete("n"), "the KafkaTopic owned defines this topic");
    shell.run("ottla topics describe owned");
    assert!(shell.run(&format!("({}) 2>&1", delete("y"))).contains("deleted topic owned"));
    shell.run(&format!("ottla topics create free && {}", on_terminal("ottla topics delete free")));
    assert!(up.terminate(TIMEOUT).unwrap().success());
}
