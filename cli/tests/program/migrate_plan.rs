//! `ottla migrate plan` between two running brokers.

use ottla_config::Properties;
use ottla_console_cluster::services::Services;
use ottla_http::Method;
use ottla_test_cluster::until;
use serde_json::json;

use crate::encoded::registry;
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
        // The other examples need a mirror, so only their options are checked here.
        new.run(&format!("{line} {}", if line.ends_with("move.yaml") { "2> findings" } else { "--help" }));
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
    // The outline is valid only with its password.
    new.fails("sed -n 's/^# //p' move.yaml > secrets.yaml && ottla check secrets.yaml >&2", "stringData.ada");
    new.run(r"sed -i 's/\[.*/swordfish/' secrets.yaml && ottla check secrets.yaml");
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

#[test]
fn a_topic_gets_a_kafka_topic_once_it_has_moved() {
    let (old, _old_broker) = Shell::with_broker(&[]);
    let (new, _new_broker) = Shell::with_broker(&["min.insync.replicas=2"]);
    new.run(&format!("echo bootstrap.servers={} > old.properties", old.bootstrap));
    old.run("ottla topics create Orders -p 3 -c min.insync.replicas=1 && ottla topics create later");
    until("both topics", || Ok(old.run("ottla topics list").contains("later").then_some(()))).unwrap();
    assert!(new.run(&format!("{PLAN} 2>&1")).contains("default of 2; this affects Orders"));

    let topics = format!("{PLAN} --kafka-topics");
    new.fails(&format!("{topics} --fence"), "cannot be used with");
    new.run("ottla topics create Orders -p 4 -c ottla.import=true -c retention.ms=-1");
    new.fails(&topics, "no topic has moved yet");
    // The new cluster has no status topic, as after `release --finish`.
    new.run("ottla configs alter --topic Orders --delete-config ottla.import");
    let written = until("the KafkaTopic", || {
        Ok(ottla_yaml::values(&new.run(&format!("{topics} 2> findings || true")))?.pop().filter(|one| !one.is_null()))
    });
    let config = json!({"ottla.deletion.protection": "true", "retention.ms": "-1"});
    assert_eq!(written.unwrap()["spec"], json!({"topicName": "Orders", "partitions": 4, "config": config}));
    assert!(new.run("cat findings").contains("no KafkaTopic: later"));
    new.run(&format!("{topics} > topics.yaml && ottla check --strict topics.yaml"));
}

#[test]
fn a_role_is_an_obstacle_and_a_difference_even_if_its_rule_is_copied() {
    let (old, _old_broker) = Shell::with_broker(&SECURED);
    let (new, _new_broker) = Shell::with_broker(&SECURED);
    new.run(&format!("echo bootstrap.servers={} > old.properties", old.bootstrap));
    let prepare = |shell: &Shell| {
        shell.run("ottla topics create orders");
        shell.run("ottla acls add --allow-principal RedpandaRole:billing --operation Read --topic orders");
        shell.await_cells("ottla acls list", "name", "orders");
    };
    prepare(&old);
    new.fails(PLAN, "is not a user");
    new.run(&format!("{PLAN} --without-rights"));
    prepare(&new);
    new.fails("ottla migrate verify --from old.properties >&2", "is not a user");
}

#[test]
fn a_rule_that_encrypts_is_an_obstacle_and_a_difference_wherever_it_is() {
    let (old, _old_broker) = Shell::with_broker(&[]);
    let (new, _new_broker) = Shell::with_broker(&[]);
    let [(old_url, _old_registry), (new_url, _new_registry)] = [&old, &new].map(|shell| registry(shell, &[]));
    new.run(&format!("printf 'bootstrap.servers={}\\nschema.registry.url={old_url}' > old.properties", old.bootstrap));
    old.run("ottla topics create patients");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let send = |method: Method, path: &str, body| {
        for url in [&old_url, &new_url] {
            let properties = Properties::parse(&format!("registry.url={url}")).unwrap();
            let client = Services::read(&properties).unwrap().registry.unwrap();
            until(path, || Ok(Some(runtime.block_on(client.send(method.clone(), path, Some(&body)))?))).unwrap();
        }
    };
    let rules =
        |list: &str, kind: &str| json!({list: [{"name": "r", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": kind}]});
    let schema = |rules| json!({"schema": r#""string""#, "ruleSet": rules});
    let plan = format!("{PLAN} --registry {new_url}");
    send(Method::POST, "/subjects/plain/versions", schema(rules("domainRules", "CEL_FIELD")));
    new.run(&plan);

    send(Method::POST, "/subjects/fields/versions", schema(rules("domainRules", "ENCRYPT")));
    send(Method::PUT, "/config/patients-value", json!({"overrideRuleSet": rules("encodingRules", "ENCRYPT_PAYLOAD")}));
    send(Method::PUT, "/config", json!({"defaultRuleSet": rules("domainRules", "ENCRYPT")}));
    let places =
        r#"in version 1 of subject "fields", the default configuration and the configuration of "patients-value","#;
    new.fails(&plan, places);
    new.run("ottla topics create patients");
    new.fails(&format!("ottla migrate verify --from old.properties --registry {new_url} >&2"), places);
}
