//! The JSON output of `ottla`: the paths and types in what its commands print for a real broker. The keys in their
//! sources are listed too, because some appear only while partitions move or something is broken.

use std::path::Path;
use std::process::{Command, Stdio};

use ottla_harness::{OttlaBroker, process};
use ottla_test_local::local::wait;
use regex_lite::Regex;
use serde_json::{Deserializer, Value};

use super::list::List;
use crate::sources;

const SETTINGS: [&str; 5] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
];

/// Each command finds what the earlier ones have made. The output of a line that starts with `ottla` is listed.
const SCRIPT: &str = r"ottla topics create a --partitions 1 --config retention.ms=-1
ottla topics list
ottla topics describe a
ottla topics unused
printf 'k:v\nk:\xff\n' | ottla produce a -K : --header h=v --transactional-id t
ottla consume a --group g --isolation-level read_committed -n 2
ottla topics offsets a --time 2020-01-01
ottla topics elect-leaders
ottla groups list
ottla groups describe g
ottla groups describe g --state
ottla groups reset-offsets g --all-topics --to-earliest
ottla why g --watch 0s
ottla status
printf 'apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {name: a, labels: {strimzi.io/cluster: c}}\nspec: {}\nspec: {}' >a.yaml
ottla check a.yaml
ottla transactions list
ottla transactions describe t
ottla transactions describe-producers a
ottla configs alter --topic a --add-config retention.bytes=-1
ottla configs describe --topic a --verbose
ottla quotas alter --user u --add-config producer_byte_rate=1000
ottla quotas describe
ottla users create u
ottla users update u --password p
ottla users list
ottla users delete u
ottla contexts create c -b localhost:9092
ottla contexts use c
ottla contexts list
ottla contexts client-config c
ottla contexts delete c
ottla acls add --allow-principal User:u --operation Read --topic a
ottla acls list
ottla log-dirs describe
ottla log-dirs describe --topic-list a
ottla quorum describe
ottla quorum describe --status
ottla features describe
ottla features downgrade --feature transaction.version=1 --dry-run
ottla reassign generate --topic a --broker-list 1
ottla dump-log data/a-0/00000000000000000000.log
ottla dump-log data/a-0/00000000000000000000.log --batches --records
mkdir store && touch store/ottla-store && printf 'storage.backend.class=FileSystemStorage\nstorage.root=%s' $PWD/store >s
ottla backup create --store s
ottla backup list --store s
ottla backup verify --store s
ottla perf produce a --num-records 10
ottla perf consume a
ottla perf latency a --num-records 2
ottla transactions force-terminate t
ottla groups delete g
ottla topics delete-records a --all
ottla topics alter a --partitions 2
ottla topics delete a";

#[test]
fn no_key_is_lost_or_changes_its_type() {
    let (mut list, folder) = (List::default(), tempfile::tempdir().unwrap());
    let broker = OttlaBroker::start_configured(folder.path(), &SETTINGS.map(str::to_owned)).unwrap();
    for line in SCRIPT.lines() {
        if !line.starts_with("ottla ") {
            run(line, folder.path(), &broker);
            continue;
        }
        // The broker learns of a change a moment after the controller.
        let rows = || Some(run(&format!("{line} --output json"), folder.path(), &broker)).filter(|text| text != "[]\n");
        for value in Deserializer::from_str(&wait(line, || Ok(rows())).unwrap()).into_iter() {
            add_value(&mut list, line, "", &value.unwrap());
        }
    }
    add_sources(&mut list);
    add_serialized(&mut list);
    list.check("json");
}

fn run(line: &str, folder: &Path, broker: &OttlaBroker) -> String {
    let ottla = process::built("ottla").unwrap();
    let mut shell = Command::new("bash");
    shell.args(["-c", line]).current_dir(folder).stdin(Stdio::null()).env("OTTLA_BOOTSTRAP_SERVER", &broker.bootstrap);
    shell.env("XDG_CONFIG_HOME", folder).env_remove("OTTLA_CONTEXT");
    let output = shell.env("PATH", format!("{}:/usr/bin:/bin", ottla.parent().unwrap().display())).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn add_value(list: &mut List, line: &str, path: &str, value: &Value) {
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            // Findings and texts, such as warnings or the partitions of a transaction, come and go.
            let steady = items.iter().filter(|item| !item.is_string() && !path.ends_with(".findings"));
            steady.for_each(|item| add_value(list, line, &format!("{path}[]"), item));
            "array"
        }
        Value::Object(fields) => {
            return fields.iter().for_each(|(key, field)| add_value(list, line, &format!("{path}.{key}"), field));
        }
    };
    list.fact(line, format!("{path} {kind}"));
}

fn add_sources(list: &mut List) {
    let keys = Regex::new(r#""(\w+)"(?::|\] =) |(?:Table::new\(|COLUMNS: &str =)\s*"([a-z0-9 -]+)""#).unwrap();
    // The other files build resources for Kubernetes.
    let files = [
        "cli/src",
        ":!cli/src/recover.rs",
        ":!cli/src/kubectl.rs",
        ":!cli/src/adopt/definitions.rs",
        ":!cli/src/migrate/plan",
    ];
    for (file, text) in sources::shipped(&files) {
        for found in keys.captures_iter(&text) {
            let words = found.get(1).or(found.get(2)).unwrap().as_str();
            words.split(' ').for_each(|key| list.fact(&super::owner(&file), key));
        }
    }
}

/// Adds the fields and variants of the types that `status`, `why`, `check`, `diff` and `adopt` print, with serde's attributes.
fn add_serialized(list: &mut List) {
    let files = [
        "cli/src",
        "console/advice/src/report.rs",
        "operator/local/src/manifests/remark.rs",
        "operator/plan/src/forecast.rs",
    ];
    for (file, text) in sources::shipped(&files) {
        for item in text.split("#[derive(").skip(1).filter(|item| item.lines().next().unwrap().contains("Serialize")) {
            let (head, body) = item.split_once(" {\n").unwrap();
            let name = format!("{}: {}", super::owner(&file), head.rsplit(' ').next().unwrap());
            head.lines().filter(|line| line.starts_with("#[serde")).for_each(|line| list.fact(&name, line));
            let members = body.split_inclusive(",\n").take_while(|member| !member.starts_with('}'));
            for member in members.filter(|member| !member.contains("(skip)")) {
                let member = member.replace("#[ts(type = \"string\")]", "");
                let words = member.split_whitespace().filter(|word| *word != "pub" && !word.starts_with("pub("));
                list.fact(&name, Vec::from_iter(words).join(" ").trim_end_matches(','));
            }
        }
    }
}
