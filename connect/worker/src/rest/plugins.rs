//! Lists MirrorMaker's three connectors and their settings, and validates the settings of a connector.

use std::collections::BTreeMap;

use ottla_coordination::Config;
use ottla_mirroring::{Definition, Kind};
use serde_json::{Value, json};

use super::call::{Answer, Call, Refusal, ok};
use super::connectors::read_config;
use crate::VERSION;
use crate::job::unknown_class;
use crate::worker::Worker;

/// The one converter, which leaves keys, values and headers as they are.
const CONVERTER: &str = "org.apache.kafka.connect.converters.ByteArrayConverter";
/// The group of the settings that every connector has.
const COMMON_GROUP: &str = "Common";
/// The settings that every connector has.
const COMMON: [Definition; 3] = [
    common("name", "STRING", None, "The name of the connector, unique in its group of workers."),
    common("connector.class", "STRING", None, "The name or alias of the connector's class."),
    common("tasks.max", "INT", Some("1"), "The maximum number of tasks."),
];

/// The messages for each invalid key.
type Errors = BTreeMap<String, Vec<String>>;

/// `GET /connector-plugins`.
pub(super) fn list(call: &Call) -> Answer {
    let connectors = Kind::ALL.map(|kind| (kind.class(), "source"));
    let converters = [(CONVERTER, "converter"), (CONVERTER, "header_converter")];
    let converters = converters.into_iter().filter(|_| !call.flag("connectorsOnly", true));
    let describe = |(class, kind)| json!({ "class": class, "type": kind, "version": VERSION });
    ok(&connectors.into_iter().chain(converters).map(describe).collect())
}

/// `GET /connector-plugins/{name}/config`.
pub(super) fn definitions(plugin: &str) -> Answer {
    match Kind::of_class(plugin) {
        Some(kind) => ok(&all_definitions(kind).map(describe).collect()),
        None if [CONVERTER, "ByteArrayConverter", "ByteArray"].contains(&plugin) => ok(&json!([])),
        None => Err(Refusal::not_found(format!("Unknown plugin {plugin}."))),
    }
}

/// `PUT /connector-plugins/{name}/config/validate`. Values are shown with their placeholders unresolved.
pub(super) async fn validate(worker: &Worker, plugin: &str, call: &Call) -> Answer {
    let config = read_config(&call.json()?)?;
    let (kind, mut errors) = inspect(worker, &config).await?;
    let class = class_of(&config);
    if Kind::of_class(plugin) != Some(kind) {
        return Err(Refusal::bad_request(format!(
            "Included connector type {class} does not match request type {plugin}"
        )));
    }
    let error_count: usize = errors.values().map(Vec::len).sum();
    let entry = |definition: Value, name: &str, value: Option<&str>, errors: Vec<String>| {
        let value =
            json!({ "name": name, "value": value, "recommended_values": [], "errors": errors, "visible": true });
        json!({ "definition": definition, "value": value })
    };
    let mut configs = Vec::new();
    for definition in all_definitions(kind) {
        let value = config.get(definition.name).map(String::as_str).or(definition.default);
        configs.push(entry(
            describe(definition),
            definition.name,
            value,
            errors.remove(definition.name).unwrap_or_default(),
        ));
    }
    // The remaining keys belong to clients, and their values may be secret.
    configs.extend(errors.into_iter().map(|(key, errors)| entry(Value::Null, &key, None, errors)));
    ok(&json!({ "name": class, "error_count": error_count, "groups": [COMMON_GROUP], "configs": configs }))
}

/// Refuses settings with which a connector cannot start.
pub(super) async fn require_valid(worker: &Worker, config: &Config) -> Result<(), Refusal> {
    let messages: Vec<String> = inspect(worker, config).await?.1.into_values().flatten().collect();
    if messages.is_empty() { Ok(()) } else { Err(invalid(&messages)) }
}

/// Returns the class that a connector's settings name.
pub(super) fn class_of(config: &Config) -> &str {
    config.get("connector.class").map_or("", String::as_str)
}

/// Returns a connector's type. Apache's worker may have left connectors of other classes in the config topic.
pub(super) fn type_of(config: &Config) -> &'static str {
    if Kind::of_class(class_of(config)).is_some() { "source" } else { "unknown" }
}

async fn inspect(worker: &Worker, config: &Config) -> Result<(Kind, Errors), Refusal> {
    let kind = match class_of(config) {
        "" => return Err(Refusal::bad_request("Connector config contains no connector type; set connector.class")),
        class => Kind::of_class(class).ok_or_else(|| invalid(&[unknown_class(class)]))?,
    };
    let mut errors = Errors::new();
    let mut add = |key: &str, message: String| errors.entry(key.to_owned()).or_default().push(message);
    match config.get("name") {
        None => add("name", "Missing required configuration \"name\" which has no default value.".to_owned()),
        Some(name) if name.trim().is_empty() || name.contains(char::is_control) => {
            add("name", format!("name: must not be empty or contain control characters (got {name:?})"));
        }
        Some(_) => {}
    }
    match worker.properties.resolve(config).await {
        Ok(resolved) => {
            let concealment = worker.properties.concealment_of(config, &resolved);
            for error in ottla_mirroring::validate(kind, &resolved) {
                add(&error.key, concealment.apply(&error.to_string()));
            }
        }
        Err(unresolved) => unresolved.0.iter().for_each(|one| add(&one.key, one.to_string())),
    }
    Ok((kind, errors))
}

fn invalid(messages: &[String]) -> Refusal {
    Refusal::bad_request(format!(
        "Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can also find the above list \
         of errors at the endpoint `/connector-plugins/{{connectorType}}/config/validate`",
        messages.len(),
        messages.join("\n"),
    ))
}

const fn common(
    name: &'static str,
    value_type: &'static str,
    default: Option<&'static str>,
    documentation: &'static str,
) -> Definition {
    Definition { name, kinds: &Kind::ALL, value_type, default, documentation }
}

fn all_definitions(kind: Kind) -> impl Iterator<Item = &'static Definition> {
    COMMON.iter().chain(kind.definitions())
}

fn describe(definition: &Definition) -> Value {
    let place = COMMON.iter().position(|common| common == definition);
    json!({
        "name": definition.name,
        "type": definition.value_type,
        "required": place.is_some() && definition.default.is_none(),
        "default_value": definition.default,
        "importance": if place.is_some() { "HIGH" } else { "LOW" },
        "documentation": definition.documentation,
        "group": place.map(|_| COMMON_GROUP),
        "order": place.map_or(-1, |place| place as i32 + 1),
        "width": "NONE",
        "display_name": definition.name,
        "dependents": [],
    })
}
