//! `ottla migrate plan` between two running brokers.

use serde_json::json;

use crate::examples::examples;
use crate::shell::Shell;

const PLAN: &str = "ottla migrate plan --from old.properties";
const SECURED: [&str; 2] =
    ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"];

#[test]
fn a_plan_has_the_old_users_passes_the_check_and_changes_nothing() {
    let (old, _old_broker) = Shell::with_broker(&SECURED);
    let (new, _new_broker) = Shell::with_broker(&SECURED);
    new.run(&format!("echo bootstrap.servers={} > old.properties", old.bootstrap));
    old.run("ottla topics create orders _confluent-metrics && ottla users create ada");
    old.run("ottla quotas alter --user ada --add-config producer_byte_rate=1024");
    old.run("ottla acls add --allow-principal User:ada --operation Read --operation Write --topic orders");
    old.run(
        "ottla acls add --deny-principal User:CN=eve --operation Read --topic ord --resource-pattern-type prefixed",
    );
    // The broker applies metadata in order, so it then has all the rest too.
    old.await_cells("ottla acls list --principal User:CN=eve", "name", "ord");
    let contents = || [&old, &new].map(|shell| shell.run("ottla topics list && ottla acls list && ottla users list"));
    let before = contents();

    for line in examples(&new, "migrate") {
        // The other subcommands need a mirror, so only their options are checked here.
        new.run(&format!("{line} {}", if line.starts_with(PLAN) { "2> findings" } else { "--help" }));
    }
    new.run("ottla check --strict move.yaml");
    let written = new.run("cat move.yaml");
    assert_eq!(new.run(&format!("{PLAN} --fence")), written);
    assert_eq!(contents(), before);

    let resources = ottla_yaml::values(&written).unwrap();
    let [mirror, ada, eve] = resources.as_slice() else { panic!("{written}") };
    assert_eq!(mirror["spec"]["target"]["bootstrapServers"], new.bootstrap);
    assert_eq!(
        mirror["spec"]["mirrors"][0]["sourceConnector"]["config"],
        json!({"ottla.migration": "true", "ottla.migration.fence": "true", "ottla.migration.kafka.users": "true"})
    );
    assert_eq!(ada["spec"]["authorization"]["acls"][0]["operations"], json!(["Read", "Write"]));
    assert_eq!(ada["spec"]["quotas"], json!({"producerByteRate": 1024}));
    assert_eq!(eve["spec"]["authentication"]["type"], "tls-external");
    let prefix = json!({"type": "topic", "name": "ord", "patternType": "prefix"});
    assert_eq!(
        eve["spec"]["authorization"]["acls"],
        json!([{"resource": prefix, "operations": ["Read"], "type": "deny"}])
    );
    let findings = new.run("cat findings");
    for words in ["needs the entry ada", "topic _confluent-metrics", "moves 1 topic and", "cannot tell"] {
        assert!(findings.contains(words), "{words}: {findings}");
    }
}

#[test]
fn a_plan_with_an_obstacle_writes_no_manifest() {
    let (old, _old_broker) = Shell::with_broker(&[]);
    let (new, _new_broker) = Shell::with_broker(&[]);
    new.run(&format!("echo bootstrap.servers={} > old.properties", old.bootstrap));
    old.run("ottla topics create _schemas fares");
    for shell in [&old, &new] {
        shell.run("ottla topics create orders && echo one | ottla produce orders");
    }
    new.run(r#"echo 'requests_total{request="Produce",version="2"} 7' > page"#);
    let itself = format!("--bootstrap-server {}", old.bootstrap);
    for (options, words) in [
        ("--topics orders", "exists on the new cluster"),
        ("--topics fares,_schemas", "need both registries"),
        ("--topics fares --fence", "leave out --fence"),
        ("--topics fares --metrics page", "Produce needs version 3"),
        ("--topics '('", "regular expression"),
        ("--name Move", "lowercase letters"),
        (itself.as_str(), "seem to be the same"),
    ] {
        new.fails(&format!("{PLAN} {options} > move.yaml"), words);
        assert_eq!(new.run("cat move.yaml"), "");
    }
    assert!(new.run(&format!("{PLAN} --topics fares --target-address new:9092")).contains("new:9092"));
}
