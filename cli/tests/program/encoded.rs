//! Records with schemas are written and read through a real registry.

mod ids;
mod rig;

use ottla_config::Properties;
use ottla_console_cluster::services::Services;
use ottla_harness::process::Process;
use ottla_harness::{pages, ports};
use ottla_http::Method;
use ottla_test_cluster::until;
use serde_json::json;

use crate::shell::Shell;

const AVRO: &str = r#"{"type":"record","name":"Order","fields":[{"name":"total","type":"int"}]}"#;
const PROTOBUF: &str = r#"syntax = "proto3"; message Order { int32 total = 1; } message Note { string text = 1; }"#;
const JSON: &str = r#"{"type":"object","properties":{"total":{"type":"integer"}}}"#;

/// Starts a registry with these subjects, formats and schemas, and returns its URL.
pub(crate) fn registry(shell: &Shell, schemas: &[(&str, &str, &str)]) -> (String, Process) {
    let [port] = ports::free().unwrap();
    let url = format!("http://127.0.0.1:{port}");
    let settings = format!("listeners={url}\nkafkastore.bootstrap.servers={}\n", shell.bootstrap);
    std::fs::write(shell.folder.path().join("registry.properties"), settings).unwrap();
    let mut command = shell.command("exec ottla registry --config-file registry.properties");
    let process = Process::start("registry", &mut command, &shell.folder.path().join("registry.log")).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let properties = Properties::parse(&format!("registry.url={url}")).unwrap();
    let client = Services::read(&properties).unwrap().registry.unwrap();
    for (subject, format, schema) in schemas {
        let path = format!("/subjects/{subject}/versions");
        let body = json!({"schemaType": format, "schema": schema});
        until(&path, || Ok(runtime.block_on(client.send(Method::POST, &path, Some(&body))).ok())).unwrap();
    }
    (url, process)
}

#[test]
fn each_format_is_written_filtered_and_read_and_a_misfit_is_named() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let schemas = [
        ("avro-value", "AVRO", AVRO),
        ("proto-value", "PROTOBUF", PROTOBUF),
        ("json-value", "JSON", JSON),
        ("names", "AVRO", r#""string""#),
    ];
    let (url, _registry) = registry(&shell, &schemas);
    let produce = format!("ottla produce --registry {url}");
    let consume = format!("ottla consume -e -r {url}");
    let lines = r#"printf '%s\r\n' 'alice={"total": 42}' '' 'bob=NULL' 'eve={"total": "many"}'"#;
    for (topic, id) in [("avro", 1), ("proto", 2), ("json", 3)] {
        shell.fails(
            &format!("{lines} | {produce} {topic} -K = --null-marker NULL --key-schema names:1 --value-schema latest"),
            &format!("stopped after 2 records: line 4: the value does not fit schema {id}: total: "),
        );
        assert_eq!(shell.run(&format!("{consume} {topic} --decode -K =")), "\"alice\"={\"total\":42}\n\"bob\"=\n");
        assert_eq!(shell.run(&format!("{consume} {topic} --key alice --where 'value.total == 42' -f %o")), "0");
        let copy = format!("{produce} {topic}-copy --json --key-schema names --value-schema {id}");
        shell.run(&format!("{consume} {topic} --decode -o json | {copy}"));
        let copied = shell.run(&format!("{consume} {topic}-copy -s value=avro -n 1 -K ="));
        assert_eq!(copied, "\0\0\0\0\x04\nalice={\"total\":42}\n");
    }
    assert_eq!(shell.run(&format!("{consume} avro -n 1")), "\0\0\0\0\x01T\n");
    shell.run(&format!(r#"{produce} notes --value-schema 2 --value-message Note --value '{{"text":"hi"}}'"#));
    assert_eq!(shell.run(&format!("{consume} notes --decode")), "{\"text\":\"hi\"}\n");
    shell.fails(&format!("{produce} other --value-schema latest"), "the registry has no subject other-value");
}

#[test]
fn a_copy_keeps_every_value_and_confluents_lines_need_no_guess() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let avro = r#"{"type":"record","name":"Payment","fields":[{"name":"data","type":["null","bytes","string"]},
        {"name":"sum","type":{"type":"bytes","logicalType":"decimal","precision":76,"scale":38}}]}"#;
    let protobuf =
        "syntax = 'proto3'; message Visit { google.protobuf.Timestamp began_at = 1; float rate = 2; uint64 id = 3; }";
    let (url, _registry) =
        registry(&shell, &[("payments-value", "AVRO", avro), ("visits-value", "PROTOBUF", protobuf)]);
    let (produce, consume) = (format!("ottla produce --registry {url}"), format!("ottla consume -e -r {url}"));
    let line = r#"'{"data":{"bytes":"done"},"sum":"1250"}'"#;
    shell.fails(
        &format!("echo {line} | {produce} payments --value-schema 1"),
        r#"line 1: the value does not fit schema 1: sum: "1250" can mean two things"#,
    );
    shell.run(&format!("echo {line} | {produce} payments --value-schema 1 --avro-json"));
    shell.run(&format!(r#"{produce} payments --value-schema 1 --value '{{"data":"paid!","sum":12.5}}'"#));
    let visit = r#"'{"beganAt":"2023-11-14T22:13:20Z","rate":3.4028235E38,"id":"18446744073709551615"}'"#;
    shell.fails(&format!("{produce} visits --value-schema 2 --value {visit} --avro-json"), "needs an Avro schema");
    shell.run(&format!("{produce} visits --value-schema 2 --value {visit}"));
    let shown = shell.run(&format!("{consume} payments --decode; {consume} visits --decode"));
    let expected = [
        r#"{"data":{"bytes":"ZG9uZQ=="},"sum":0.00000000000000000000000000000825374000}"#,
        r#"{"data":{"string":"paid!"},"sum":12.50000000000000000000000000000000000000}"#,
        r#"{"began_at":"2023-11-14T22:13:20Z","rate":3.4028235e38,"id":18446744073709551615}"#,
    ];
    assert_eq!(Vec::from_iter(shown.lines()), expected);
    for (topic, id) in [("payments", 1), ("visits", 2)] {
        shell.run(&format!("{consume} {topic} --decode -o json | {produce} {topic}-copy --json --value-schema {id}"));
        let [original, copy] = ["", "-copy"].map(|end| shell.run(&format!("{consume} {topic}{end} | od -An -tx1")));
        assert_eq!(original, copy);
    }
}

#[test]
fn a_group_does_not_commit_a_record_that_it_cannot_decode() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf 'before\n\x00\x00\x00\x00\x01T\nafter\n' | ottla produce a");
    shell.fails("ottla consume a -g g -e --decode", "topic a, partition 0, offset 1: cannot decode the value");
    assert_eq!(shell.run("ottla consume a -g g -e -f %o"), "12");
    assert_eq!(shell.run("ottla consume a -e --decode --skip-undecodable"), "before\nafter\n");
}

#[test]
fn a_group_does_not_commit_a_record_that_its_filter_cannot_test() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r#"printf '%s\n' NULL '{"m":1}' '{"n":1}' | ottla produce a --null-marker NULL"#);
    let consume = "ottla consume a -e -f %o";
    shell.fails(
        &format!("{consume} -g g --where 'value.n == 1' --accept-loss filtered-records"),
        "offset 1: cannot test the record",
    );
    assert_eq!(shell.run(&format!("{consume} -g g")), "12");
    assert_eq!(shell.run(&format!("{consume} --where 'has(value.n) && value.n == 1'")), "2");
    assert_eq!(shell.run(&format!("{consume} --where 'value.n == 1' --skip-undecodable")), "2");
}

#[test]
fn a_key_that_may_have_a_schema_is_no_number_without_a_registry() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run(r"printf '\0\0\0\0\0\0\0\x07=v\n\0\0\0\0\x01\x04ab=v\n' | ottla produce a --raw -K =");
    assert_eq!(shell.run("ottla consume a -n 1 --decode -f %k"), "7");
    shell.fails("ottla consume a -e --decode", "offset 1: the key may be a number or have a schema");
}

#[test]
fn the_guide_runs_as_it_is_written() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let mut blocks = pages::blocks().unwrap();
    blocks.retain(|block| block.place.starts_with("docs/develop/records.md:"));
    let schema = blocks.iter().find(|block| block.language == "json").unwrap();
    let (url, _registry) = registry(&shell, &[("payments-value", "AVRO", schema.text.as_str())]);
    std::fs::write(shell.folder.path().join("client.properties"), format!("schema.registry.url={url}")).unwrap();
    let run = |lines: &str| shell.run(&format!("set -e; export OTTLA_COMMAND_CONFIG=client.properties\n{lines}"));
    for block in blocks.iter().filter(|block| block.language != "json") {
        if let Some((line, expected)) = block.text.strip_prefix("$ ").and_then(|text| text.split_once('\n')) {
            assert_eq!(run(line).trim_end(), expected.trim_end(), "{}", block.place);
        } else {
            run(&block.text);
        }
    }
}
