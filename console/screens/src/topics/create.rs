//! Creates a topic, or a sample topic with some messages.

use std::collections::BTreeMap;

use ottla_client::{NewRecord, NewTopic, Producer, ProducerSettings};
use ottla_console_cluster::journal::{Change, Difference, Subject};
use ottla_console_cluster::{Action, Call, Connection, Preview, Problem, Reply, Severity, Tried};
use serde::Deserialize;
use serde_json::{Value, json};
use ts_rs::TS;

use super::draft::{Draft, argument, manifest_value, topic_command};
use super::fields::{self, count};

const SAMPLE_TOPIC: &str = "sample-orders";
const SAMPLE_MESSAGES: usize = 20;

/// The input of `topics/create`.
#[derive(Debug, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct CreateInput {
    name: String,
    /// The text of the form's field; empty for the brokers' default.
    partitions: String,
    /// The same for the number of replicas.
    replication_factor: String,
    values: BTreeMap<String, String>,
    /// True to create a KafkaTopic, from which the operator creates the topic.
    as_resource: bool,
}

pub(super) async fn create(call: &Call) -> Result<Reply, Problem> {
    let action: Action<CreateInput> = call.json()?;
    let input = &action.input;
    fields::check_keys(input.values.len())?;
    let config = input.values.iter().map(|(key, text)| Ok((key.clone(), fields::setting(key, text)?)));
    let topic = NewTopic {
        name: input.name.trim().to_owned(),
        partitions: count("partitions", &input.partitions)?,
        replication_factor: count("replicationFactor", &input.replication_factor)?,
        config: config.collect::<Result<_, Problem>>()?,
    };
    let draft = Box::pin(draft(call, &topic, input.as_resource)).await?;
    // The details tell the form whether to offer a KafkaTopic.
    let takes_resources = call.cluster.platform().is_some_and(|one| one.facts().scope.topics_namespace.is_some());
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(takes_resources));
    }
    Box::pin(apply(call, &draft, &topic)).await?;
    let done = draft.report(format!("Topic {} is created.", topic.name));
    Ok(draft.preview.done(done, takes_resources))
}

pub(super) async fn sample(call: &Call) -> Result<Reply, Problem> {
    let action: Action<Value> = call.json()?;
    let topic = NewTopic { name: SAMPLE_TOPIC.to_owned(), partitions: Some(3), ..NewTopic::default() };
    let mut draft = Box::pin(draft(call, &topic, false)).await?;
    let text = format!("The topic gets {SAMPLE_MESSAGES} made-up orders as JSON. Delete it when you are done.");
    draft.preview = draft.preview.consequence(Severity::Note, text);
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(SAMPLE_TOPIC));
    }
    Box::pin(apply(call, &draft, &topic)).await?;
    let Connection { bootstrap, settings } = call.visitor.connection();
    let sent = Box::pin(async {
        let settings = ProducerSettings { connection: settings, ..ProducerSettings::default() };
        let orders: Vec<NewRecord> = (0..SAMPLE_MESSAGES).map(sample_order).collect();
        Producer::connect(&bootstrap, settings).await?.send(SAMPLE_TOPIC, &orders).await
    });
    sent.await.tried(format!("fill the new topic {SAMPLE_TOPIC}"))?;
    call.cluster.refresh().await;
    Ok(draft.preview.done(format!("Topic {SAMPLE_TOPIC} is created."), SAMPLE_TOPIC))
}

async fn draft(call: &Call, topic: &NewTopic, as_resource: bool) -> Result<Draft, Problem> {
    let mut draft = Draft::new(Preview::new(call, "Create a topic"));
    if topic.name.is_empty() {
        return Ok(draft.invalid("The topic needs a name.", "Use letters, digits, \".\", \"_\" and \"-\"."));
    }
    draft.preview.command = Some(command_of(topic));
    let verdict = call.visitor.admin().await?.check_new_topic(topic).await;
    let draft = draft.validated(verdict, &format!("Create on topic {}", topic.name))?;
    if !as_resource {
        return Ok(draft);
    }
    match call.cluster.platform().and_then(|platform| platform.facts().create_topic(&topic.name, spec(topic))) {
        Some(change) => Ok(draft.through(call, change).await),
        None => Ok(draft.invalid("No operator serves KafkaTopics for this cluster.", "Create the topic without one.")),
    }
}

async fn apply(call: &Call, draft: &Draft, topic: &NewTopic) -> Result<(), Problem> {
    let name = &topic.name;
    if !draft.write(call).await? {
        call.visitor.admin().await?.create_topic(topic).await.tried(format!("create topic {name}"))?;
    }
    let settings = topic.config.iter().map(|(key, value)| Difference::new(key, None, Some(value)));
    let entry = Change::new(Subject::Topic(name.clone()), format!("Created topic {name}."))
        .with_differences([Difference::new("partitions", None, topic.partitions)])
        .with_differences([Difference::new("replication factor", None, topic.replication_factor)])
        .with_differences(settings);
    draft.record(call, entry).await;
    Ok(())
}

fn command_of(topic: &NewTopic) -> String {
    let mut words = Vec::new();
    words.extend(topic.partitions.into_iter().flat_map(|count| ["--partitions".to_owned(), count.to_string()]));
    let factor = topic.replication_factor.into_iter();
    words.extend(factor.flat_map(|count| ["--replication-factor".to_owned(), count.to_string()]));
    words.extend(topic.config.iter().flat_map(|(key, value)| ["--config".to_owned(), argument(key, value)]));
    topic_command("create", &topic.name, words)
}

fn spec(topic: &NewTopic) -> Value {
    let config: BTreeMap<_, _> = topic.config.iter().map(|(key, value)| (key, manifest_value(value))).collect();
    let fields = [
        ("partitions", topic.partitions.map(Value::from)),
        ("replicas", topic.replication_factor.map(Value::from)),
        ("config", (!config.is_empty()).then(|| json!(config))),
    ];
    fields.into_iter().filter_map(|(field, value)| Some((field, value?))).collect()
}

fn sample_order(number: usize) -> NewRecord {
    let (id, item) = (4700 + number, ["ink", "paper", "candles", "tea"][number % 4]);
    let value = json!({"id": id, "item": item, "quantity": 1 + number % 3, "paid": !number.is_multiple_of(5)});
    let (key, value) = (id.to_string().into_bytes(), value.to_string().into_bytes());
    NewRecord { key: Some(key), value: Some(value), ..NewRecord::default() }
}
