//! "Send to": copies chosen messages to a topic. Keys, values and headers keep their bytes, and one more header says
//! where each came from. A copy gets a new timestamp, or the target's retention might delete it at once.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_client::{Header, NewRecord};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::{Action, Call, Preview, Problem, Reply, Severity, command};
use ottla_http::StatusCode;
use ottla_search::{Filter, Framing, Lookup, Match, SchemaId, Side};
use serde::Deserialize;
use tokio::time::timeout;
use ts_rs::TS;

use super::export::{Stretch, stretches};
use super::reader::{Job, Source};
use super::{open, send, slots};

/// The header whose value is the topic, the partition and the offset of the original, as in `orders/3/4711`.
const ORIGIN_HEADER: &str = "ottla.copied-from";
/// The size of all copies, which are held in memory twice.
const BYTES_MAX: usize = 16 << 20;
/// A longer command is left out of the journal, whose entries are all kept in memory.
const JOURNAL_COMMAND_BYTES_MAX: usize = 2048;
/// The wait for all schemas of the messages. Binary data may look like a new id in each of them.
const SCHEMAS_WAIT: Duration = Duration::from_secs(5);

#[derive(Deserialize, TS)]
#[ts(rename = "MessageSelection")]
pub(super) struct Selection {
    topic: String,
    /// Such as `3:4711`.
    places: Vec<String>,
    to: String,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let action: Action<Selection> = call.json()?;
    let Selection { topic, places, to } = &action.input;
    let stretches = stretches(places.iter().map(String::as_str))?;
    let count: usize = stretches.iter().map(|(_, offsets)| offsets.clone().count()).sum();
    let (messages, source, target) =
        (ottla_advice::count(count, "message"), Source::new(call, topic), Source::new(call, to));
    let title = format!("Send {messages} to {to}");
    // A producer would create a missing topic, if the brokers allow that.
    let (target_id, partition_count) = match target.reader().describe().await {
        Ok(found) => found,
        Err(problem) if [404, 422].contains(&problem.status) => {
            let reason = format!("There is no topic {to} that you may see.");
            let preview = Preview::new(call, title).refused(reason, "Choose another.");
            return action.is_cleared(&preview).map(|_| preview.reply(()));
        }
        Err(problem) => return Err(problem),
    };
    let mut preview = send::preview(call, title, to, call.visitor.topic_operations(to).await?).await?;
    if !target.masks.covers(&source.masks) {
        let reason = format!("Topic {topic} has masks that {to} lacks, so the copies would reveal what they hide.");
        preview = preview.refused(reason, "Choose a topic with the same masks.");
    }
    let records = slots::glance(call, Box::pin(read(&source, &stretches, topic == to))).await?;
    let (shell, (source_id, _)) = (copy_command(topic, &stretches, to), source.reader().describe().await?);
    let kept = format!(
        "Keys, values and headers keep their bytes. Each copy gets a new time, and the header {ORIGIN_HEADER}."
    );
    preview =
        preview.consequence(Severity::Note, kept).command(&shell).stands_on((source_id, target_id, partition_count));
    if records.len() < count {
        let reason = format!("Only {} of the {messages} still exist in {topic}.", records.len());
        preview = preview.refused(reason, "Search again, and select from the new result.");
    }
    preview = Box::pin(send::with_compaction(call, preview, (to, partition_count), &records)).await?;
    if topic == to {
        preview = preview.consequence(Severity::Look, "This is their own topic, so its readers get them twice.");
    } else if let Some(reason) = Box::pin(misreading(&source, to, &records)).await {
        // With another schema, a masked field has another name. Without masks, the target may be the one that reads
        // the messages rightly, as after a dead-letter topic.
        preview = if source.masks.is_empty() {
            preview.consequence(Severity::Look, reason)
        } else {
            preview.refused(reason, "The masks could miss their fields. Choose a topic with the same schemas.")
        };
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    Box::pin(send::produce(call, to, &records)).await?;
    let what = format!("Sent {messages} from topic {topic} to topic {to}.");
    let mut change = Change::new(Subject::Topic(to.clone()), &what).irreversible("Messages cannot be taken back.");
    change.other_topics.push(topic.clone());
    change.command = Some(shell).filter(|shell| shell.len() <= JOURNAL_COMMAND_BYTES_MAX);
    call.cluster.journal().record(call.visitor.principal(), change).await;
    Ok(preview.done(what, ()))
}

/// Returns the copies. Within one topic they keep their partitions, because its producers may not hash keys as Java does.
async fn read(source: &Source, stretches: &[Stretch], keeps_partitions: bool) -> Result<Vec<NewRecord>, Problem> {
    let (mut reader, topic) = (source.reader(), source.topic.clone());
    let job = Job::new(Filter::all(), move |found| Ok((found.record.bytes, copy_of(&topic, found))));
    let (mut records, mut bytes) = (Vec::new(), 0);
    for (partition, offsets) in stretches {
        let mut merge = open::along(*partition, offsets.clone(), usize::MAX);
        while !merge.is_over() {
            for (size, record) in reader.next_hits(&mut merge, &job).await? {
                bytes += size;
                records.push(NewRecord { partition: keeps_partitions.then_some(*partition), ..record });
            }
            if BYTES_MAX < bytes {
                let (answer, remedy) = ("Together they are larger than 16 MiB.", "Select fewer messages.");
                return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "copy the messages", answer, remedy));
            }
        }
    }
    Ok(records)
}

/// Returns why the readers of another topic may decode the records with other schemas. An id keeps its bytes, but the
/// topic decides its context.
async fn misreading(source: &Source, to: &str, records: &[NewRecord]) -> Option<String> {
    let registry = source.registry.as_ref()?;
    let mut lookups = BTreeSet::new();
    for record in records {
        let headers =
            record.headers.iter().map(|one| ottla_records::Header { key: &one.name, value: one.value.as_deref() });
        for (side, bytes) in [(Side::Key, &record.key), (Side::Value, &record.value)] {
            let framing =
                bytes.as_deref().and_then(|bytes| Framing::read(bytes, side, headers.clone()).ok()??.with_long_id());
            let id = framing.map(|framing| framing.id).filter(|id| matches!(id, SchemaId::Number(_)));
            lookups.extend(id.map(|id| Lookup { side, id }));
        }
    }
    let unknown = |why: &dyn std::fmt::Display| format!("The schemas of topic {to} cannot be compared: {why}.");
    let comparing = async {
        for lookup in lookups {
            match tokio::try_join!(registry.look_up(&source.topic, lookup), registry.look_up(to, lookup)) {
                Ok((here, there)) if !here.is_same_as(&there) => {
                    let (id, topic) = (lookup.id, &source.topic);
                    return Some(format!("The id {id} stands for another schema in topic {to} than in {topic}."));
                }
                Err(error) if !error.is_not_found() => return Some(unknown(&error)),
                _ => {}
            }
        }
        None
    };
    timeout(SCHEMAS_WAIT, comparing).await.unwrap_or_else(|_| Some(unknown(&"the registry has not answered in time")))
}

fn copy_of(topic: &str, Match { partition, record, .. }: &Match<'_>) -> NewRecord {
    let own = record.headers.iter().map(|one| Header { name: one.key.to_vec(), value: one.value.map(<[u8]>::to_vec) });
    let origin = format!("{topic}/{partition}/{}", record.offset.0);
    NewRecord {
        key: record.key.map(<[u8]>::to_vec),
        value: record.value.map(<[u8]>::to_vec),
        headers: own.chain([Header { name: ORIGIN_HEADER.into(), value: Some(origin.into()) }]).collect(),
        ..NewRecord::default()
    }
}

/// Returns the pipeline that copies the same bytes. It does not add the header.
fn copy_command(topic: &str, stretches: &[Stretch], to: &str) -> String {
    let consume = |(partition, offsets): &Stretch| {
        let place =
            format!("--partition {partition} --offset {} --count {}", offsets.start, offsets.end - offsets.start);
        format!("{} {place} --end --output json", command(["ottla", "consume", topic]))
    };
    let produce = command(["ottla", "produce", to, "--json", "--timestamp", "now"]);
    match stretches {
        _ if topic == to => {
            let lines = stretches.iter().map(|one| format!("{} |\n  {produce} --partition {}", consume(one), one.0));
            Vec::from_iter(lines).join("\n")
        }
        [only] => format!("{} |\n  {produce}", consume(only)),
        _ => format!("{{\n  {}\n}} | {produce}", Vec::from_iter(stretches.iter().map(consume)).join("\n  ")),
    }
}

#[cfg(test)]
mod tests {
    use ottla_console_cluster::{Cluster, ClusterSettings, Connection};
    use ottla_harness::ottla_broker::OttlaBroker;
    use serde_json::json;

    use super::*;
    use crate::topics::tests::post;

    #[tokio::test]
    async fn a_tombstone_keeps_its_partition_or_is_not_copied_to_a_compacted_topic() {
        let folder = tempfile::tempdir().unwrap();
        let settings = ["num.partitions=7", "log.cleanup.policy=compact"].map(str::to_owned);
        let broker = OttlaBroker::start_configured(folder.path(), &settings).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let cluster = Cluster::start(ClusterSettings::default(), connection);
        let call = post(&cluster, "messages/copy", &json!({}));
        // Java's partitioner would choose partition 5.
        let tombstone = [NewRecord { key: Some("a".into()), partition: Some(4), ..Default::default() }];
        for topic in ["t", "other"] {
            Box::pin(send::produce(&call, topic, &tombstone)).await.unwrap();
        }
        let stretches = stretches(["4:0"].into_iter()).unwrap();
        for (to, partition) in [("t", Some(4)), ("other", None)] {
            let copies = Box::pin(read(&Source::new(&call, "t"), &stretches, to == "t")).await.unwrap();
            assert_eq!(copies[0].partition, partition);
            let preview = Box::pin(send::with_compaction(&call, Preview::new(&call, ""), (to, 7), &copies)).await;
            assert_eq!(preview.unwrap().refusal.is_some(), partition.is_none());
        }
        assert!(copy_command("t", &stretches, "t").ends_with("--timestamp now --partition 4"));
        cluster.close();
    }
}
