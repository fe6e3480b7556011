//! The download of all matches of a line, or of chosen messages, partition by partition and oldest first.
//!
//! It is produced as fast as the browser takes it. A failure breaks the connection, so a file that is incomplete is
//! never saved as if it were whole. A browser does not say why a download has failed, so the page follows it in a second request.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use futures::{FutureExt, StreamExt, stream};
use ottla_console_cluster::{Call, Problem, Reply};
use ottla_http::{Body, Bytes, StatusCode};
use ottla_search::{Filter, Format, Line, Lookup, Match, Merge, Part, Side};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::plan::Plan;
use super::reader::{Job, Reader};
use super::{open, plan, slots};

/// The messages that can be chosen: the rows of the page.
const PLACES_MAX: usize = 500;
/// The wait for open transactions. Proxies commonly give up on a response after a minute, and the reason would be lost.
const WAIT_MAX: Duration = Duration::from_secs(50);
/// The wait for the browser to begin its download. The export has one of the visitor's slots meanwhile.
const PICKUP_WAIT: Duration = Duration::from_secs(30);
const PROGRESS_GAP: Duration = Duration::from_millis(250);

/// Adjacent offsets of one partition.
pub(super) type Stretch = (i32, Range<i64>);

/// How an export stands.
#[derive(Clone, Default, serde::Serialize, ts_rs::TS)]
#[serde(rename_all = "camelCase")]
#[ts(rename = "ExportProgress")]
pub(super) struct Progress {
    exported: usize,
    /// The messages among them that are written as bytes, because they could not be decoded.
    undecoded: usize,
    is_complete: bool,
    problem: Option<Problem>,
}

/// The files that no browser has asked for yet, by their visitors and tickets.
#[derive(Default)]
struct Files(Mutex<BTreeMap<(String, String), Reply>>);

struct Export {
    reader: Reader,
    /// Keeps the line of each match, and true if it could not be decoded.
    job: Job<(String, bool)>,
    stretches: VecDeque<Stretch>,
    merge: Merge<(String, bool)>,
    topic_id: u128,
    /// The number of chosen messages, or 0.
    chosen: usize,
    progress: Arc<Mutex<Progress>>,
    _slot: slots::Slot,
}

/// Answers a POST to `export?q=LINE&as=jsonl|csv&ticket=TEXT`, optionally with `places` and `format`. It prepares the file,
/// and reports its progress until the download has ended.
pub(super) async fn follow(call: &Call) -> Result<Reply, Problem> {
    let (files, progress) = (call.cluster.part::<Files>(), Arc::<Mutex<Progress>>::default());
    let ticket = (call.visitor.principal().to_owned(), call.required("ticket")?.to_owned());
    let file = export(call, WAIT_MAX, Arc::clone(&progress)).await?;
    files.0.lock().insert(ticket.clone(), file);
    tokio::spawn(sleep(PICKUP_WAIT).map(move |()| drop(files.0.lock().remove(&ticket))));
    Ok(Reply::lines(stream::unfold(Some(progress), |progress| async move {
        let progress = progress?;
        sleep(PROGRESS_GAP).await;
        let is_running = 1 < Arc::strong_count(&progress);
        let line = progress.lock().clone();
        Some((line, is_running.then_some(progress)))
    })))
}

/// Answers a GET with the file of a `ticket`. A program that needs no progress gives the other parameters instead.
pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let Some(ticket) = call.query("ticket") else { return export(call, WAIT_MAX, Arc::default()).await };
    let file = call.cluster.part::<Files>().0.lock().remove(&(call.visitor.principal().to_owned(), ticket.to_owned()));
    file.ok_or_else(|| Problem::not_found("export", ticket).with_remedy("Export the messages again."))
}

async fn export(call: &Call, wait_max: Duration, progress: Arc<Mutex<Progress>>) -> Result<Reply, Problem> {
    let extension = call.required("as")?;
    if !["jsonl", "csv"].contains(&extension) {
        return Err(Problem::invalid("as", "must be jsonl or csv", extension, "Correct the address."));
    }
    let places = call.query("places").map(|places| stretches(places.split(','))).transpose()?;
    let chosen = places.iter().flatten().flat_map(|(_, offsets)| offsets.clone()).count();
    let slot = slots::take(call).await?;
    let line = Line { includes_late: true, ..plan::parse_line(call.required("q")?)? };
    let (mut plan, filter, mut reader) = Box::pin(plan::prepare(call, line, open::format(call)?, None)).await?;
    let (filter, stretches) = match places {
        // Chosen messages may no longer match a relative time.
        Some(places) => (Filter::all(), places.into()),
        None => (filter, Box::pin(all_offsets(&mut plan, &mut reader, wait_max)).await?),
    };
    let (name, is_csv) = (format!("{}.{extension}", plan.line.topic), extension == "csv");
    let (topic, topic_id, merge) = (plan.line.topic, plan.topic_id, open::along(0, 0..0, 0));
    let keep = move |found: &Match<'_>| if is_csv { csv_line(found) } else { Ok((json_line(&topic, found)?, false)) };
    let mut job = Job::new(filter, keep);
    job.weigh = |(line, _)| line.len();
    let export = Box::new(Export { reader, job, stretches, merge, topic_id, chosen, progress, _slot: slot });
    let chunks = stream::try_unfold(export, |mut export| async move {
        let chunk = Box::pin(export.next_chunk()).await;
        export.progress.lock().problem = chunk.as_ref().err().cloned();
        Ok(chunk.map_err(std::io::Error::other)?.map(|chunk| (chunk, export)))
    });
    let heading =
        stream::iter(is_csv.then(|| Ok(Bytes::from_static(b"partition,offset,timestamp,key,value,headers\r\n"))));
    Ok(Reply::Download { name, body: Body::Stream(heading.chain(chunks).boxed()) })
}

impl Export {
    /// Returns the next lines, or `None` once the file is known to be complete.
    async fn next_chunk(&mut self) -> Result<Option<Bytes>, Problem> {
        let Export { reader, job, stretches, merge, progress, .. } = self;
        let failed = |answer| Problem::new(StatusCode::CONFLICT, "export all messages", answer, "No file was saved.");
        let deleted = || failed("Messages were deleted before they could be read.".to_owned());
        while merge.is_over() {
            let Some((partition, offsets)) = stretches.pop_front() else {
                let is_complete =
                    reader.describe().await?.0 == self.topic_id && self.chosen <= progress.lock().exported;
                progress.lock().is_complete = is_complete;
                return if is_complete { Ok(None) } else { Err(deleted()) };
            };
            *merge = open::along(partition, offsets, usize::MAX);
        }
        let lines = reader.next_hits(merge, job).await?;
        if let Some(reason) = &reader.registry_failure {
            return Err(failed(format!("The messages cannot be decoded: {reason}.")));
        } else if let Some(reason) = merge.first_failure.take() {
            return Err(failed(reason).with_remedy("No file was saved. Change the line, or select the messages."));
        } else if reader.has_missed_offsets {
            return Err(deleted());
        }
        let mut progress = progress.lock();
        progress.exported += lines.len();
        progress.undecoded += lines.iter().filter(|(_, is_undecoded)| *is_undecoded).count();
        Ok(Some(String::from_iter(lines.into_iter().map(|(line, _)| line)).into()))
    }
}

/// Returns the offsets of all matches, once the transactions that hide some have ended.
async fn all_offsets(plan: &mut Plan, reader: &mut Reader, wait_max: Duration) -> Result<VecDeque<Stretch>, Problem> {
    plan.await_transactions(reader, wait_max).await;
    if let Some((_, failure)) = plan.failures.pop_first() {
        return Err(failure);
    }
    let Some((partition, offset)) = plan.open_transaction else { return Ok(plan.ranges.clone().into_iter().collect()) };
    let topic = &plan.line.topic;
    let answer = format!(
        "A transaction is still open at offset {offset} of partition {partition}. It hides the messages behind it, so the \
         file would be incomplete."
    );
    let remedy = format!(
        "Try again when it has ended, or limit the search line to earlier offsets. `ottla transactions producers {topic}` shows it."
    );
    Err(Problem::new(StatusCode::CONFLICT, format_args!("export topic {topic}"), answer, remedy))
}

/// Reads places such as `3:4711`, and joins adjacent ones.
pub(super) fn stretches<'p>(places: impl Iterator<Item = &'p str>) -> Result<Vec<Stretch>, Problem> {
    let parse = |text: &str| {
        let (partition, offset) = text.split_once(':')?;
        Some((
            partition.parse::<i32>().ok()?,
            offset.parse::<i64>().ok().filter(|offset| (0..i64::MAX).contains(offset))?,
        ))
    };
    let invalid =
        |text| Problem::invalid("places", "must be like PARTITION:OFFSET", text, "Select the messages again.");
    let mut places: Vec<_> = places.map(|text| parse(text).ok_or_else(|| invalid(text))).collect::<Result<_, _>>()?;
    if !(1..=PLACES_MAX).contains(&places.len()) {
        let rule = format!("must name 1 to {PLACES_MAX} messages");
        return Err(Problem::invalid("places", &rule, &places.len().to_string(), "Select fewer messages."));
    }
    places.sort_unstable();
    places.dedup();
    let runs = places.chunk_by(|one, next| (one.0, one.1 + 1) == *next);
    Ok(runs.map(|run| (run[0].0, run[0].1..run[0].1 + run.len() as i64)).collect())
}

/// Returns bytes as `ottla consume --output json` prints them, and `ottla produce --json` reads them.
pub(super) fn as_json(bytes: Option<&[u8]>) -> Value {
    bytes.map_or(Value::Null, |bytes| match str::from_utf8(bytes) {
        Ok(text) => json!(text),
        Err(_) => json!({ "base64": BASE64_STANDARD.encode(bytes) }),
    })
}

/// Returns a message with its bytes. A masked part has the text that the page shows.
fn json_line(topic: &str, found: &Match<'_>) -> Result<String, Lookup> {
    let Match { partition, record, decoder, .. } = *found;
    let field = |part: &Part<'_>| if part.is_masked() { json!(part.text()) } else { as_json(part.raw) };
    let side = |side, bytes| {
        if decoder.masks.is_empty() { Ok(as_json(bytes)) } else { decoder.part(record, side).map(|one| field(&one)) }
    };
    let headers = record.headers.iter().zip(decoder.headers(record));
    let headers = headers.map(|(raw, header)| json!({ "key": as_json(Some(raw.key)), "value": field(&header.value) }));
    let line = json!({
        "topic": topic,
        "partition": partition,
        "offset": record.offset.0,
        "timestamp": timestamp(found),
        "key": side(Side::Key, record.key)?,
        "value": side(Side::Value, record.value)?,
        "headers": headers.collect::<Value>(),
    });
    Ok(format!("{line}\n"))
}

/// Returns a message with the texts that the page shows, and true if a part of it could not be decoded.
fn csv_line(found: &Match<'_>) -> Result<(String, bool), Lookup> {
    let Match { partition, record, decoder, .. } = *found;
    let (key, value) = (decoder.part(record, Side::Key)?, decoder.part(record, Side::Value)?);
    let header = |name: &str, value: &Part<'_>| match value.format {
        Format::Null => name.to_owned(),
        _ => format!("{name}={}", value.text()),
    };
    let headers: Vec<String> = decoder.headers(record).map(|one| header(&one.name, &one.value)).collect();
    let is_undecoded = [&key, &value].iter().any(|part| part.format == Format::Hex && part.failure.is_some());
    let [key, value, headers] = [&*key.text(), &value.text(), &headers.join("\n")].map(cell);
    let time = timestamp(found).unwrap_or_default();
    Ok((format!("{partition},{},{time},{key},{value},{headers}\r\n", record.offset.0), is_undecoded))
}

/// Quotes a cell. A spreadsheet would run one that begins like a formula, unless an apostrophe comes first.
fn cell(text: &str) -> String {
    let is_formula = text.starts_with(['\t', '\r']) || text.trim_start().starts_with(['=', '+', '-', '@']);
    let is_number =
        text.starts_with('-') && text.ends_with(|last: char| last.is_ascii_digit()) && text.parse::<f64>().is_ok();
    format!("\"{}{}\"", if is_formula && !is_number { "'" } else { "" }, text.replace('"', "\"\""))
}

fn timestamp(found: &Match<'_>) -> Option<String> {
    let millis = Some(found.record.timestamp.0).filter(|millis| 0 <= *millis)?;
    Some(jiff::Timestamp::from_millisecond(millis).map_or(millis.to_string(), |time| format!("{time:.3}")))
}

#[cfg(test)]
mod tests {
    use ottla_client::{NewRecord, NewTopic, TransactionSettings, TransactionalProducer};
    use ottla_console_cluster::{Cluster, ClusterSettings, Connection, Visitor};
    use ottla_harness::ottla_broker::OttlaBroker;
    use ottla_http::{HeaderMap, Method, Request, Uri};

    use super::*;
    use crate::topics::tests::post;

    async fn answer(call: &Call) -> String {
        let body = Box::pin(crate::route(call)).await.unwrap().into_response().into_body();
        String::from_utf8(body.collect(1 << 20).await.unwrap().to_vec()).unwrap()
    }

    #[tokio::test]
    async fn only_committed_messages_are_exported_and_a_whole_export_waits_for_the_transactions_of_its_start() {
        let folder = tempfile::tempdir().unwrap();
        let broker = OttlaBroker::start_configured(folder.path(), &[]).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let topic = NewTopic { name: "orders".to_owned(), partitions: Some(1), ..NewTopic::default() };
        connection.admin().await.unwrap().create_topic(&topic).await.unwrap();
        let connecting = TransactionalProducer::connect(&connection.bootstrap, TransactionSettings::default(), "t");
        let mut producer = Box::pin(connecting).await.unwrap();
        for value in ["was-aborted", "was-committed", "is-open"] {
            let record = NewRecord { value: Some(value.into()), ..NewRecord::default() };
            // This waits for the markers of the previous transaction.
            Box::pin(producer.send("orders", &[record])).await.unwrap();
            match value {
                "was-aborted" => Box::pin(producer.abort()).await.unwrap(),
                "was-committed" => Box::pin(producer.commit()).await.unwrap(),
                _ => {}
            }
        }
        let cluster = Cluster::start(ClusterSettings::default(), connection);
        let request = |uri| Request {
            method: Method::GET,
            uri: Uri::from_static(uri),
            headers: HeaderMap::new(),
            body: Bytes::new(),
            client: ([127, 0, 0, 1], 1).into(),
            is_tls: false,
            subject: None,
        };
        let (path, visitor) = (["messages", "export"].map(str::to_owned), Visitor::of_console(String::new(), &cluster));
        let call = |uri| Call::new(&request(uri), &path, Arc::clone(&cluster), Arc::clone(&visitor)).unwrap();
        let check = call("/?q=orders&as=jsonl");
        let Err(refusal) = Box::pin(export(&check, Duration::ZERO, Arc::default())).await else {
            panic!("it was exported")
        };
        assert!(refusal.status == 409 && refusal.answer.contains("offset 4 of partition 0"), "{refusal:?}");
        let export = answer(&call("/?q=orders+offset:0-2&as=jsonl")).await;
        let search = answer(&post(&cluster, "messages/search", &json!({"line": "orders"}))).await;
        for text in [&export, &search] {
            let shown = ["was-aborted", "was-committed", "is-open"].map(|value| text.contains(value));
            assert_eq!(shown, [false, true, false], "{text}");
        }
        assert!(search.contains("An open transaction hides"), "{search}");

        // The next transaction begins before the export looks again, and stays open.
        let (mut plan, _, mut reader) =
            Box::pin(plan::prepare(&check, Line::parse("orders").unwrap(), None, None)).await.unwrap();
        Box::pin(producer.commit()).await.unwrap();
        Box::pin(producer.send("orders", &[NewRecord::default()])).await.unwrap();
        assert_eq!(Box::pin(all_offsets(&mut plan, &mut reader, WAIT_MAX)).await.unwrap(), [(0, 0..6)]);
        Box::pin(producer.abort()).await.unwrap();
        assert_eq!(answer(&check).await.lines().count(), 2);
        cluster.close();
    }

    #[test]
    fn a_cell_is_never_a_formula() {
        let cells = ["=cmd|'/c calc'!A1", " @SUM(A1)", "\t1", "a,\"b\"\n"].map(cell);
        assert_eq!(cells, ["\"'=cmd|'/c calc'!A1\"", "\"' @SUM(A1)\"", "\"'\t1\"", "\"a,\"\"b\"\"\n\""]);
    }

    #[test]
    fn only_a_whole_negative_number_goes_without_an_apostrophe() {
        for text in ["-5", "-0.25", "-1.5e-3"] {
            assert_eq!(cell(text), format!("\"{text}\""));
        }
        for text in ["-1+1", "-inf", "-NaN", "-E1", "-1e1*A1", "+420123", "-", "--5"] {
            assert_eq!(cell(text), format!("\"'{text}\""));
        }
    }

    #[test]
    fn adjacent_places_are_read_together() {
        let check = |text: &str| stretches(text.split(',')).map_err(|problem| problem.status);
        assert_eq!(check("1:8,0:6,0:5,0:6,0:8,1:9"), Ok(vec![(0, 5..7), (0, 8..9), (1, 8..10)]));
        for text in ["", "0:-1", "0:9223372036854775807", &["0:1"; 501].join(",")] {
            assert_eq!(check(text), Err(400), "{text:.30}");
        }
    }
}
