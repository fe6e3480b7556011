//! A KafkaMirrorMaker2 with `ottla.migration`.

use ottla_crds::Kind;
use ottla_mirroring::Settings;
use serde_json::Value;

use crate::support::{self, lines, minimal};

fn migration(field: &str) -> Value {
    let fragment = format!("spec: {{mirrors: [{{sourceConnector: {{config: {{ottla.migration: true}}}}, {field}}}]}}");
    minimal(Kind::KafkaMirrorMaker2, &fragment)
}

#[test]
fn the_source_connector_selects_groups_and_leaves_out_storage_topics() {
    let workers = support::workers(&migration("groupsPattern: shop")).0.unwrap();
    let config = &workers.connectors[0].config;
    assert_eq!(ottla_mirroring::validate(ottla_mirroring::Kind::Source, config).first(), None);
    let settings = Settings::parse(config).unwrap();
    assert!(settings.groups.selects("shop") && !settings.groups.selects("billing"));
    assert!(settings.selects("orders") && !settings.selects("mirror-offsets"));
}

#[test]
fn a_migration_has_no_other_connector() {
    for field in ["checkpointConnector", "heartbeatConnector"] {
        let (workers, findings) = support::workers(&migration(&format!("{field}: {{}}")));
        let said = lines(&findings);
        assert!(workers.is_none() && said.contains("must not run beside a migration"), "{said}");
    }
}
