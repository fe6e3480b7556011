//! The commands for schemas and connectors, and their guide, against our registry and Apache's standalone worker.

use std::time::Duration;

use ottla_harness::certificates::Certificates;
use ottla_harness::process::Process;
use ottla_harness::{pages, ports};
use ottla_test_cluster::until;

use crate::shell::Shell;

/// The commands whose examples run here.
pub(crate) const COMMANDS: &str = "schemas connectors connect-standalone";
/// The time for a JVM to start on a busy machine, after Maven's download.
const PATIENCE: Duration = Duration::from_secs(300);
/// Lets the commands find the servers.
const SETTINGS: &str = "set -e; export OTTLA_COMMAND_CONFIG=client.properties";

/// Returns the code blocks of the guide.
fn guide() -> [String; 5] {
    let own = pages::blocks().unwrap().into_iter().filter(|block| block.place.starts_with("docs/develop/services.md"));
    own.map(|block| block.text).collect::<Vec<_>>().try_into().unwrap()
}

fn configured(lines: &str) -> String {
    format!("{SETTINGS}\n{lines}")
}

fn run_examples(shell: &Shell, command: &str) {
    let help = shell.run(&format!("ottla {command} --help"));
    shell.run(&configured(help.split_once("Examples:\n").unwrap().1));
}

fn start(shell: &Shell, line: &str) -> Process {
    let mut command = shell.command(&format!("exec {line}"));
    command.env("OTTLA_JAVA_PROFILE", "short").env("TMPDIR", shell.folder.path());
    Process::start("server", &mut command, &shell.folder.path().join("server.log")).unwrap()
}

fn await_success(shell: &Shell, line: &str) {
    until(line, || Ok(shell.command(line).output()?.status.success().then_some(()))).unwrap();
}

#[test]
fn schemas_are_registered_checked_and_deleted() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let [port] = ports::free().unwrap();
    let url = format!("http://127.0.0.1:{port}");
    shell.run(&format!(
        "printf 'listeners={url}\\nkafkastore.bootstrap.servers={}\\n' > registry.properties
         echo schema.registry.url={url} > client.properties",
        shell.bootstrap
    ));
    let _registry = start(&shell, "ottla registry --config-file registry.properties");
    let schemas = |line: &str| format!("ottla schemas {line} --registry {url}");
    await_success(&shell, &schemas("compatibility --set backward"));
    let [first, second, ..] = guide();
    assert_eq!(shell.run(&configured(&first)), "the schema is version 1 of orders-value, with id 1\n");
    shell.run(&configured(&second));
    assert_eq!(shell.cells(&schemas("describe orders-value"), "version id type"), "1 1 AVRO; 2 2 AVRO");
    for action in ["check", "create"] {
        let line = schemas(&format!("{action} orders-value -f -"));
        shell.fails(&format!("sed s/long/boolean/ order.avsc | {line}"), "incompatible");
    }
    for (line, end) in [("--set none", "is NONE\n"), ("", "is NONE\n"), ("--unset", "is BACKWARD\n")] {
        assert!(shell.run(&schemas(&format!("compatibility orders-value {line}"))).ends_with(end), "{line}");
    }
    assert_eq!(shell.run(&schemas("mode")), "the mode of the registry is READWRITE\n");

    run_examples(&shell, "schemas");
    assert_eq!(shell.cells(&schemas("list"), "subject"), "");
    assert_eq!(shell.cells(&schemas("list --deleted"), "subject"), "orders-value");
    assert!(shell.run(&schemas("get --id 2")).contains("note"));
    shell.run(&schemas("delete orders-value --permanent"));
    shell.fails(&schemas("get --id 2"), "404");
    shell.fails(&schemas("delete orders-value"), "404");
    assert_eq!(shell.run(&schemas("delete orders-value --if-exists")), "there is no subject orders-value\n");
}

#[test]
#[ignore = "needs openssl"]
fn the_registry_of_a_context_is_reached_with_tls() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let [plain, secure] = ports::free().unwrap();
    let url = format!("https://127.0.0.1:{secure}");
    let mut settings = Certificates::create(shell.folder.path()).unwrap().broker_properties();
    settings.push(format!("listeners=http://127.0.0.1:{plain},{url}\nssl.client.authentication=REQUIRED"));
    settings.push(format!("kafkastore.bootstrap.servers={}", shell.bootstrap));
    std::fs::write(shell.folder.path().join("registry.properties"), settings.join("\n")).unwrap();
    let _registry = start(&shell, "ottla registry --config-file registry.properties");
    shell.run(&format!("ottla contexts create c -b {} --registry {url}", shell.bootstrap));
    let list = "env -u OTTLA_BOOTSTRAP_SERVER ottla schemas list --context c";
    let trust = "--registry-ca authority.crt";
    let identity = "--registry-cert client.crt --registry-key client.key";
    await_success(&shell, &format!("{list} {trust} {identity}"));
    for half in [trust, identity] {
        shell.fails(&format!("{list} {half}"), "cannot list the subjects");
    }
}

#[test]
fn mistakes_are_named_before_any_server_is_called() {
    let shell = Shell::new("127.0.0.1:1");
    shell.fails("ottla schemas", "give --registry http://HOST:PORT");
    shell.fails("ottla connectors", "give --connect http://HOST:PORT");
    // An unset variable in a script must not change the level of the whole registry.
    shell.fails("ottla schemas compatibility '' --set NONE", "a value is required");
    shell.run("echo connector.class=A > connector; echo group.id=g > worker");
    shell.fails("ottla connect-standalone connector worker", "name the worker's file first");
    shell.fails("ottla connect-standalone worker connector", "worker: offset.storage.file.filename: must be set");
}

#[test]
#[ignore = "needs java"]
fn a_connector_runs_from_two_files_and_follows_the_commands() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let [port] = ports::free().unwrap();
    let url = format!("http://127.0.0.1:{port}");
    let [.., files, standalone, look] = guide();
    shell.run(&files.replace("localhost:9092", &format!("{}\nlisteners={url}", shell.bootstrap)));
    shell.run(&format!("printf 'connect=one\\nconnect.one.url={url}' > client.properties"));
    // Notepad saves a file with a byte order mark.
    let file = shell.folder.path().join("lines.properties");
    std::fs::write(&file, format!("\u{feff}{}", std::fs::read_to_string(&file).unwrap())).unwrap();
    let mut worker = start(&shell, &standalone);
    worker.wait_for_output("Created connector lines", PATIENCE).unwrap();
    let connectors = |line: &str| format!("ottla connectors {line} --connect {url}");
    await_success(&shell, &connectors("describe lines"));
    assert!(shell.run(&look.replace("http://127.0.0.1:8083", &url)).starts_with("hello\n"));
    shell.fails(&connectors("create -f lines.properties"), "already exists");

    shell.run(&connectors("stop lines"));
    shell.await_cells(&connectors("list"), "connector state", "lines STOPPED");
    let position = r#"{"position":6}"#;
    shell.await_cells(&connectors("offsets lines"), "offset", position);
    shell.run(&connectors("offsets lines --output json > saved"));
    for (options, left) in [("", position), ("--execute", ""), ("--from-file saved --execute", position)] {
        shell.run(&connectors(&format!("reset-offsets lines {options}")));
        assert_eq!(shell.cells(&connectors("offsets lines"), "offset"), left, "{options}");
    }
    shell.run(&connectors("resume lines"));
    shell.await_cells(&connectors("describe lines"), "task state", "null RUNNING; 0 RUNNING");
    run_examples(&shell, "connectors");
    shell.fails(&connectors("delete lines"), "there is no connector lines");
}
