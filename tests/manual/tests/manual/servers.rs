//! Plays the guides to the bridge, the registry, schema validation and compatibility rules, on one cluster.

use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::scripts::script;
use crate::terminal::Terminal;

const CLUSTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/examples/kafka-ephemeral.yaml");

#[test]
fn the_bridge_and_the_registry_answer_as_their_guides_show() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let host = terminal.0.host();
    let mut steps = Vec::new();
    for guide in ["bridge", "registry", "schema-validation"] {
        let page = format!("docs/integrate/{guide}.md");
        let commands = prepare_page(&page, &terminal.0.manifests(), host).unwrap();
        assert!(!commands.is_empty(), "{page} has no commands");
        steps.extend(commands);
    }
    let up = format!("ottla up --detach -f '{CLUSTER}' bridge.yaml registry.yaml payments.yaml");
    for command in [up.as_str(), "ottla topics create orders --partitions 1"] {
        let output = terminal.shell(command).output().unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
    }
    for step in steps {
        step.check(&mut terminal.shell(&step.command.replace("localhost", host)), (host, "localhost")).unwrap();
    }

    let schema = r#"{"type": "record", "name": "Order", "fields": [{"name": "note", "type": "string"}]}"#;
    terminal.0.write("order.avsc", schema).unwrap();
    let check = script("docs/integrate/compatibility-rules.md", "ottla schemas check");
    let output = terminal.shell(&check).output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(!output.status.success() && printed.contains("READER_FIELD_MISSING_DEFAULT_VALUE"), "{printed}");
}
