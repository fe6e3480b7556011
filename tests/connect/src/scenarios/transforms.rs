//! Scenario 7, second half: a record passes through all 16 stock transforms and the 3 predicates.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use ottla_client::NewRecord;
use serde_json::{Value, json};

use super::{file_sink, file_source, values, wait_for_lines};
use crate::brokers::text;
use crate::rest::{strings, with};
use crate::{Runtime, Testbed, until};

const PACKAGE: &str = "org.apache.kafka.connect.transforms";

/// The transforms of the source, in order, each with its settings.
const OF_SOURCE: &[&str] = &[
    "HoistField$Value field=line",
    "Cast$Value spec=line:int64",
    "TimestampConverter$Value field=line target.type=string format=yyyy-MM-dd",
    "InsertField$Value static.field=password static.value=secret",
    "MaskField$Value fields=password replacement=masked",
    "ValueToKey fields=line",
    "ExtractField$Key field=line",
    "HoistField$Value field=outer",
    "Flatten$Value delimiter=_",
    "ReplaceField$Value renames=outer_line:day",
    "InsertHeader header=temporary value.literal=1",
    "HeaderFrom$Value fields=day headers=date operation=copy predicate=HasHeaderKey",
    "DropHeaders headers=temporary",
    "SetSchemaMetadata$Value schema.name=Day",
    "TimestampRouter topic.format=${topic}-${timestamp} timestamp.format=yyyy",
    r"RegexRouter regex=(.*)-\d{4} replacement=$1-routed predicate=TopicNameMatches",
];

const OF_SINK: &[&str] = &["Filter predicate=RecordIsTombstone"];

const PREDICATES: &[&str] = &["HasHeaderKey name=temporary", r"TopicNameMatches pattern=.*-\d{4}", "RecordIsTombstone"];

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    testbed.with_workers(Runtime::Java, |testbed, workers| {
        let (rest, topic) = (workers.rest(0), testbed.name("transforms"));
        let plugins = rest.get("/connector-plugins?connectorsOnly=false")?;
        let stock = strings(&plugins, "class").into_iter().filter(|class| class.starts_with(PACKAGE));
        let stock: BTreeSet<&str> = stock.filter_map(|class| class.rsplit('.').next()?.split('$').next()).collect();
        let used = [OF_SOURCE, OF_SINK, PREDICATES].concat();
        let used: BTreeSet<&str> = used.iter().filter_map(|line| line.split(['$', ' ']).next()).collect();
        ensure!(stock == used, "the worker has {stock:?}, and the scenario uses {used:?}");

        let [routed, source, sink] = ["routed", "source", "sink"].map(|part| format!("{topic}-{part}"));
        testbed.target.create(&routed, 1, &[])?;
        std::fs::write(testbed.file(&source), "86400000\n")?;
        let config = with(file_source(&testbed.file(&source), &topic), &chain(OF_SOURCE));
        rest.create(
            &source,
            &with(config, &json!({"value.converter": "org.apache.kafka.connect.json.JsonConverter"})),
            1,
        )?;
        let record = until("the record arrives", || testbed.target.read(&routed)?.pop().context("the topic is empty"))?;
        let value: Value = serde_json::from_str(&text(record.value.as_deref()))?;
        ensure!(value["payload"] == json!({"day": "1970-01-02", "outer_password": "masked"}), "the value is {value}");
        ensure!(
            value["schema"]["name"] == "Day" && text(record.key.as_deref()) == "1970-01-02",
            "the record is {record:?}"
        );
        ensure!(record.headers.iter().map(|header| &header.name).eq([b"date"]), "the headers are {:?}", record.headers);

        testbed.target.create(&topic, 1, &[])?;
        testbed.target.write(&topic, &[NewRecord::default()])?;
        testbed.target.write_values(&topic, &values(0..1))?;
        rest.create(&sink, &with(file_sink(&topic, &testbed.file(&sink)), &chain(OF_SINK)), 1)?;
        wait_for_lines(&testbed.file(&sink), &values(0..1))?;
        rest.delete(&source)?;
        rest.delete(&sink)?;
        Ok(format!("all {} stock transforms and predicates work", used.len()))
    })
}

/// Returns the settings of a chain of transforms and of all predicates.
fn chain(transforms: &[&str]) -> Value {
    let mut config = json!({});
    for (kind, package, lines) in [("transforms", "", transforms), ("predicates", ".predicates", PREDICATES)] {
        let mut aliases = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            let (class, settings) = line.split_once(' ').unwrap_or((line, ""));
            let alias = if kind == "predicates" { class.to_owned() } else { format!("step{index}") };
            config[format!("{kind}.{alias}.type")] = format!("{PACKAGE}{package}.{class}").into();
            for (key, value) in settings.split(' ').filter_map(|setting| setting.split_once('=')) {
                config[format!("{kind}.{alias}.{key}")] = value.into();
            }
            aliases.push(alias);
        }
        config[kind] = aliases.join(",").into();
    }
    config
}
