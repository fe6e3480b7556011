//! `ottla get`: resources with their statuses, and the objects that were planned for them. They are selected as with
//! kubectl.

use std::path::Path;

use anyhow::{Result, bail};
use clap::{Args, ValueEnum};
use ottla_crds::{CommonStatus, Kind, Part, Status};
use ottla_local::{View, folder};
use serde_json::{Value, json};

use crate::clusters;
use crate::print::{one_line, print_line};
use crate::status::table;

/// The short names of kinds that have no [`Kind::short_name`], or a second one.
const SHORT_NAMES: [(&str, &str); 9] = [
    ("po", "pod"),
    ("cm", "configmap"),
    ("svc", "service"),
    ("sts", "statefulset"),
    ("pvc", "persistentvolumeclaim"),
    ("sa", "serviceaccount"),
    ("registry", "schemaregistry"),
    ("registries", "schemaregistry"),
    ("schemaregistries", "schemaregistry"),
];

/// Options of `ottla get`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Kinds and then names, such as `topic orders`, `kafka,pods` or `all`; or pairs such as `kafka/my-cluster`.
    #[arg(value_name = "KIND [NAME]")]
    words: Vec<String>,
    /// Only objects in this namespace.
    #[arg(long, short, value_name = "NAME")]
    namespace: Option<String>,
    /// Objects in all namespaces, which is the default.
    #[arg(long, short = 'A')]
    all_namespaces: bool,
    /// Only objects with these labels.
    #[arg(long, short = 'l', value_name = "KEY=VALUE,…", value_delimiter = ',', value_parser = label)]
    selector: Vec<(String, String)>,
    /// The format.
    #[arg(long, short, value_enum, value_name = "FORMAT", default_value_t = Format::Yaml)]
    output: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Yaml,
    Json,
    /// A line of KIND/NAME for each.
    Name,
    /// A table.
    Wide,
}

fn label(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(key, _)| !key.ends_with('!'));
    let (key, value) = pair.ok_or("only KEY=VALUE is supported")?;
    Ok((key.to_owned(), value.trim_start_matches('=').to_owned()))
}

/// Prints resources and objects.
///
/// # Errors
/// When there is nothing of a kind and name that was asked for.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let mut documents = resources(&clusters::view(state)?);
    // The users that plans have applied are in the view, with their statuses.
    documents.extend(folder::objects(state)?.into_iter().filter(|object| object["kind"] != "KafkaUser"));
    let asked = asked(&arguments.words);
    let namespace = arguments.namespace.as_deref().filter(|_| !arguments.all_namespaces);
    documents.retain(|document| {
        let metadata = &document["metadata"];
        asked.iter().any(|one| is_asked(document, *one))
            && namespace.is_none_or(|namespace| metadata["namespace"] == namespace)
            && arguments.selector.iter().all(|(key, value)| metadata["labels"][key] == value.as_str())
    });
    let is_missing = |one: &&(&str, Option<&str>)| !documents.iter().any(|document| is_asked(document, **one));
    if let Some((kinds, name)) = asked.iter().find(is_missing) {
        let asked = name.map_or_else(|| (*kinds).to_owned(), |name| format!("{kinds} {name}"));
        bail!("there is no {}: `ottla get -o name` lists everything", one_line(&asked));
    }
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let name = |document: &Value| {
        format!("{}/{}", text(&document["kind"]).to_lowercase(), text(&document["metadata"]["name"]))
    };
    match (arguments.output, asked.as_slice(), documents.as_slice()) {
        (Format::Yaml, ..) => documents.iter().for_each(|document| print_line(&format!("---\n{}", yaml(document)))),
        (Format::Json, [(_, Some(_))], [document]) => print_line(&format!("{document:#}")),
        (Format::Json, ..) => print_line(&format!("{:#}", list(documents))),
        (Format::Name, ..) => documents.iter().for_each(|document| print_line(&one_line(&name(document)))),
        (Format::Wide, ..) => {
            let ready = |document: &Value| {
                let status = CommonStatus::decode(&document["status"]);
                let ready = status.condition("Ready").map(|ready| ready.status().to_owned());
                ready.unwrap_or_else(|| if status.conditions.is_some() { "False".to_owned() } else { String::new() })
            };
            let rows = documents.iter().map(|one| [text(&one["metadata"]["namespace"]), name(one), ready(one)]);
            print_line(&table(["NAMESPACE", "NAME", "READY"], rows));
        }
    }
    Ok(())
}

/// Formats a document as YAML, without its last line break.
pub(crate) fn yaml(document: &Value) -> String {
    let mut text = ottla_yaml::write(document);
    text.pop();
    text
}

/// Wraps documents in a list, as kubectl does.
pub(crate) fn list(items: Vec<Value>) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": Value::Array(items)})
}

fn resources(view: &View) -> Vec<Value> {
    let View { kafkas, pools, topics, users, accesses, rebalances, workers, connectors, servers, schemas, .. } = view;
    let all = json!([kafkas, pools, topics, users, accesses, rebalances, workers, connectors, servers, schemas]);
    let elements = |list: Value| if let Value::Array(elements) = list { elements } else { Vec::new() };
    elements(all).into_iter().flat_map(elements).collect()
}

/// Returns the alternatives that a command line asks for: kinds that are separated by commas, each with any name.
fn asked(words: &[String]) -> Vec<(&str, Option<&str>)> {
    match words {
        [] => vec![("all", None)],
        [first, ..] if first.contains('/') => words
            .iter()
            .map(|word| word.split_once('/').map_or((&**word, None), |(kind, name)| (kind, Some(name))))
            .collect(),
        [kinds] => vec![(kinds.as_str(), None)],
        [kinds, names @ ..] => names.iter().map(|name| (&**kinds, Some(&**name))).collect(),
    }
}

fn is_asked(document: &Value, (kinds, name): (&str, Option<&str>)) -> bool {
    let kind = document["kind"].as_str().unwrap_or_default();
    name.is_none_or(|name| document["metadata"]["name"] == name) && kinds.split(',').any(|word| means(word, kind))
}

/// Returns whether a word names a kind: in the singular, the plural or short, with or without `kafka` and the API group.
fn means(word: &str, kind: &str) -> bool {
    let (word, own, kind) =
        (word.split('.').next().unwrap_or(word).to_lowercase(), Kind::from_name(kind), kind.to_lowercase());
    let mut singulars = ["", "s", "es"].into_iter().filter_map(|ending| word.strip_suffix(ending));
    word == "all"
        || own.is_some_and(|own| [own.short_name(), own.plural(), "strimzi"].contains(&word.as_str()))
        || SHORT_NAMES.contains(&(word.as_str(), kind.as_str()))
        || singulars
            .any(|singular| !singular.is_empty() && (kind == singular || kind.strip_prefix("kafka") == Some(singular)))
}
