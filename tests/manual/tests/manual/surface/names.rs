//! The names that users put into their configurations and dashboards: settings, loggers, metrics and annotations.

use std::collections::BTreeMap;

use ottla_harness::pages;
use regex_lite::Regex;

use super::list::List;
use super::{is_documented, literals};
use crate::{annotations, sources};

/// The files that read the settings which are not in the broker's catalogue, by the name of their line in the list.
const READERS: [(&str, &[&str]); 8] = [
    ("bridge", &["bridge/api/src/config*", "bridge/program/src/settings*", "bridge/program/src/handler.rs"]),
    (
        "broker",
        &[
            "lib/core/config/src/broker/oauth*",
            "lib/core/config/src/broker/policy*",
            "lib/core/config/src/broker/service*",
        ],
    ),
    ("client", &["lib/endpoint/src", "lib/keystores/src/properties*"]),
    ("console", &["console/program/src/config*", "console/kubernetes/src/lib.rs", "console/cluster/src/services.rs"]),
    ("http", &["lib/http/src/login/listener*", "lib/http/src/tls*"]),
    (
        "mirror",
        &[
            "connect/mirroring/src/settings*",
            "connect/mirroring/src/client*",
            "connect/mirroring/src/worker*",
            "connect/coordination/src/settings*",
        ],
    ),
    ("registry", &["registry/program/src/config*"]),
    ("store", &["lib/objects/src/backends*", "lib/backup/src/store*", "lib/core/config/src/broker/tiered*"]),
];

/// A row of a table in a generated page, by the heads of its columns.
type Row<'a> = BTreeMap<&'a str, &'a str>;

#[test]
fn no_setting_is_lost() {
    let mut list = List::default();
    for (page, text) in pages::files(&["docs/reference/configuration"]).unwrap() {
        let scope = page.rsplit('/').next().unwrap().trim_end_matches(".md").replace("README", "broker");
        rows(&text, "Key").iter().for_each(|row| add_setting(&mut list, &scope, row));
    }
    let mut add = |scope: &str, found: sources::Found| {
        found.keys().filter(|key| is_documented(key)).for_each(|key| list.name(&format!("{scope} {key}")));
    };
    for (scope, files) in READERS {
        add(scope, sources::find(files, "\"", r#""([a-z][a-z0-9]*(?:[._-]\w+)*)""#));
    }
    add("variable", sources::find(&["*/src/*.rs", ":!*/generated/*"], "\"", r#""((?:OTTLA|STRIMZI|KAFKA|OTEL)_\w+)""#));
    list.check("settings");
}

#[test]
fn no_logger_is_lost() {
    let mut list = List::default();
    let call = Regex::new(r#"^(?:error|warn|info|debug|trace|event)!\(\s*(?:target: ([^,]+),)?"#).unwrap();
    let manifests = BTreeMap::from_iter(pages::files(&["*/Cargo.toml"]).unwrap());
    let constants = sources::find(&["*/src/*.rs"], "const LOGGER", r#""(.+)""#);
    let mut loggers = Vec::from_iter(constants.into_keys());
    for (file, text) in sources::shipped(&["*/src/*.rs", ":!broker/simulation"]) {
        for found in text.split("tracing::").filter_map(|rest| call.captures(rest)) {
            match found.get(1) {
                Some(target) => loggers.extend(literals(target.as_str()).map(str::to_owned)),
                None => loggers.push(module_path(&file, &manifests)),
            }
        }
    }
    let translators = [
        "lib/core/config/src/log4j*",
        "lib/core/config/src/log_levels*",
        "*/program/src/lib.rs",
        "connect/worker/src/logging*",
    ];
    loggers.extend(sources::find(&translators, "\"", r#""((?:kafka|org|io|state)(?:\.\w+)*)""#).into_keys());
    for logger in &loggers {
        // A level also applies to the modules below its logger.
        let parents = logger.match_indices("::").map(|(end, _)| &logger[..end]);
        parents.chain([logger.as_str()]).filter(|name| is_documented(name)).for_each(|name| list.name(name));
    }
    list.check("loggers");
}

#[test]
fn no_metric_or_label_is_lost() {
    let (mut list, page) = (List::default(), pages::files(&["docs/reference/metrics.md"]).unwrap());
    for section in page[0].1.split("\n## ") {
        for row in rows(section, "name") {
            let name = row["name"].trim_matches('`');
            list.fact(name, format!("{} of {}", row["type"], section.lines().next().unwrap().to_lowercase()));
            codes(row["labels"]).for_each(|label| list.fact(name, format!("label {label}")));
            codes(row["in Kafka"]).for_each(|other| list.fact(name, format!("also {other}")));
        }
    }
    list.check("metrics");
}

#[test]
fn no_annotation_or_label_is_lost() {
    let mut list = List::default();
    annotations::keys().keys().for_each(|key| list.name(key));
    list.check("annotations");
}

fn add_setting(list: &mut List, scope: &str, row: &Row) {
    let name = format!("{scope} {}", codes(row["Key"]).next().unwrap());
    let cell = |column: &str| row.get(column).copied().unwrap_or_default();
    list.name(&name);
    row.get("Type").into_iter().for_each(|kind| list.fact(&name, kind));
    codes(cell("Allowed")).for_each(|value| list.fact(&name, format!("= {value}")));
    if !cell("Honoured by").starts_with("*no effect") {
        list.fact(&name, "has an effect");
        list.fact(&name, format!("defaults to {}", cell("Default").replace(['`', '*'], "")));
    }
    if !["", "restart"].contains(&cell("Changes")) {
        list.fact(&name, "dynamic");
    }
}

/// Returns the module of a file, which is the logger of its calls unless they name a target.
fn module_path(file: &str, manifests: &BTreeMap<String, String>) -> String {
    let (folder, path) = file.split_once("/src/").unwrap();
    let manifest = &manifests[&format!("{folder}/Cargo.toml")];
    let (_, name) = manifest.split_once("[lib]\nname = ").or(manifest.split_once("name = ")).unwrap();
    let modules = path.trim_end_matches(".rs").split('/').filter(|part| !["lib", "main", "mod"].contains(part));
    literals(name).take(1).chain(modules).collect::<Vec<_>>().join("::").replace('-', "_")
}

/// Returns the rows of the tables that have `column`.
fn rows<'a>(page: &'a str, column: &str) -> Vec<Row<'a>> {
    let cells = |line: &'a str| line[1..].split(" |").map(str::trim);
    let mut rows: Vec<Row> = Vec::new();
    for table in page.split("\n\n").filter(|paragraph| paragraph.starts_with('|')) {
        let heads = table.lines().next().unwrap();
        rows.extend(table.lines().skip(2).map(|line| cells(heads).zip(cells(line)).collect()));
    }
    rows.retain(|row| row.contains_key(column));
    rows
}

fn codes(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}
