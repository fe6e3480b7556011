//! Nothing is silently ignored: every field of a spec either changes the plan or is reported by its path.
//!
//! Many fields are valid only beside others, so each kind has several specs. The first that accepts a field decides.

use ottla_crds::raw::SchemaResource;
use ottla_crds::{CommonStatus, Condition, Kind, Leaf, Part, Path, Status};
use ottla_http_plan::schema::{Pass, registry_of};
use ottla_model::condition::STALLED;
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, resource};

/// The result of planning for one spec.
#[derive(PartialEq)]
struct Outcome {
    /// The objects of servers, or the calls for a Schema.
    effects: Vec<Value>,
    status: CommonStatus,
    notes: Vec<String>,
}

impl Outcome {
    /// Returns whether a finding starts with the path, or says that a section around it has no effect.
    fn reports(&self, path: &str) -> bool {
        let messages = self.status.conditions().iter().filter_map(Condition::message);
        let messages = messages.chain(self.notes.iter().map(String::as_str));
        messages.filter_map(|message| message.split_once(' ')).any(|(named, rest)| {
            let is_ignored = rest.starts_with("has no effect") || rest.starts_with("is not needed");
            let is_around = path.strip_prefix(named).is_some_and(|below| below.starts_with(['.', '[']));
            named == path || (is_ignored && is_around)
        })
    }
}

fn of_servers(kind: Kind, spec: Value) -> Outcome {
    let mut servers = resource(kind, spec);
    // With the default name, every plan would have another token.
    servers.metadata.name = Some("fixed".to_owned());
    let plan = Namespace::new().plan(&servers).plan;
    let effects = plan.objects.into_iter().map(|object| object.body).collect();
    Outcome { effects, status: CommonStatus::decode(&plan.status), notes: plan.notes }
}

fn of_schema(spec: Value) -> Outcome {
    let schema = SchemaResource::new("streams", "orders-value", spec);
    let mut effects = Vec::new();
    let status = match Pass::start(&schema, &[], &Namespace::new().world, NOW) {
        Err(status) => status,
        Ok(mut pass) => loop {
            effects.push(json!([registry_of(&schema), pass.subject, pass.body, format!("{:?}", pass.call)]));
            if let Some(status) = pass.on_reply(Ok(json!({})), NOW) {
                break status;
            }
        },
    };
    Outcome { effects, status: CommonStatus::decode(&status), notes: Vec::new() }
}

/// Returns whether the value of a leaf matters or is reported, or `None` if the spec is refused whatever the value.
fn is_shown(leaf: &Leaf, spec: &Value, plan: impl Fn(Value) -> Outcome) -> Option<bool> {
    let outcomes = Vec::from_iter(leaf.samples.iter().map(|sample| {
        let mut document = json!({"spec": spec});
        leaf.path.set(&mut document, sample.clone());
        plan(document["spec"].take())
    }));
    let is_shown = outcomes.iter().any(|one| *one != outcomes[0] || one.reports(&leaf.path.to_string()));
    (is_shown || !outcomes[0].status.holds(STALLED)).then_some(is_shown)
}

fn check(kind: Kind, specs: &[Value], plan: impl Fn(Value) -> Outcome) {
    for spec in specs {
        assert_eq!(plan(spec.clone()).status.condition(STALLED), None);
    }
    let mut faults = Vec::new();
    for leaf in kind.schema().leaves().iter().filter(|leaf| Path::root().field("spec").contains(&leaf.path)) {
        match specs.iter().find_map(|spec| is_shown(leaf, spec, &plan)) {
            Some(true) => {}
            Some(false) => faults.push(format!("{} is silently ignored", leaf.path)),
            None => faults.push(format!("{} is refused in every spec; add the fields that it needs", leaf.path)),
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

/// Returns a minimal spec, one that names its trusted certificates, and one that has a pattern for them.
fn specs_of_servers(container: &str) -> [Value; 3] {
    let pair = json!({"secretName": "server", "certificate": "tls.crt", "key": "tls.key"});
    let key = json!({"secretName": "my-user", "key": "password"});
    let full = |choice: &str| {
        let trusted = json!([{"secretName": "server", choice: "tls.crt"}]);
        json!({
            "bootstrapServers": "kafka:9092",
            "tls": {"trustedCertificates": trusted},
            "authentication": {
                "type": "oauth", "tokenEndpointUri": "https://example.com/token", "clientId": "me",
                "clientSecret": key, "clientAssertion": key, "accessToken": key, "refreshToken": key,
                "passwordSecret": {"secretName": "my-user", "password": "password"},
                "certificateAndKey": pair, "tlsTrustedCertificates": trusted,
            },
            "http": {"tls": {"certificateAndKey": pair}},
            "logging": {"type": "inline"},
            "template": {
                "pod": {"volumes": [{"name": "v", "secret": {"secretName": "server", "optional": true}}]},
                container: {
                    "env": [{"name": "V", "valueFrom": {"secretKeyRef": {"name": "server", "key": "tls.crt"}}}],
                    "volumeMounts": [{"name": "v", "mountPath": "/mnt/v"}],
                },
            },
        })
    };
    [json!({"bootstrapServers": "kafka:9092"}), full("certificate"), full("pattern")]
}

fn from_config_map() -> Value {
    json!({"configMapKeyRef": {"name": "bridge-metrics", "key": "metrics-config.yml"}})
}

#[test]
fn every_field_of_a_bridge_changes_the_plan_or_is_reported() {
    let mut specs = specs_of_servers("bridgeContainer");
    specs[1]["http"]["cors"] = json!({"allowedOrigins": ["https://example.com"], "allowedMethods": ["GET"]});
    specs[1]["metricsConfig"] = json!({"type": "jmxPrometheusExporter", "valueFrom": from_config_map()});
    specs[1]["rack"] = json!({"type": "environment-variable", "envVarName": "V"});
    check(Kind::KafkaBridge, &specs, |spec| of_servers(Kind::KafkaBridge, spec));
}

#[test]
fn every_field_of_a_registry_changes_the_plan_or_is_reported() {
    let mut specs = specs_of_servers("registryContainer");
    specs[1]["http"]["tls"]["trustedCertificates"] = json!([{"secretName": "server", "certificate": "tls.crt"}]);
    specs[1]["http"]["networkPolicyPeers"] = json!([{"ipBlock": {"cidr": "192.0.2.0/24"}}]);
    specs[2]["http"] = json!({"authentication": {"type": "basic", "allowPlaintext": true}});
    check(Kind::SchemaRegistry, &specs, |spec| of_servers(Kind::SchemaRegistry, spec));
}

#[test]
fn every_field_of_a_schema_changes_the_calls_or_is_reported() {
    let inline = json!({"registry": "r", "schema": "{}", "references": [{"name": "n", "subject": "s", "version": 1}]});
    check(Kind::Schema, &[inline, json!({"registry": "r", "valueFrom": from_config_map()})], of_schema);
}

#[test]
fn the_template_of_the_init_container_applies_with_a_rack() {
    let environment = json!([{"name": "TZ", "value": "UTC"}]);
    let template = json!({"initContainer": {"env": environment}});
    let spec = json!({"bootstrapServers": "kafka:9092", "rack": {"topologyKey": "zone"}, "template": template});
    let objects = of_servers(Kind::KafkaBridge, spec).effects;
    assert_eq!(objects.last().unwrap()["spec"]["template"]["spec"]["initContainers"][0]["env"], environment);
}
