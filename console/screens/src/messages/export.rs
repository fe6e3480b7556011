//! The download of all matches of a line, or of chosen messages, partition by partition and oldest first.
//!
//! It is produced as fast as the browser takes it. A failure breaks the connection, so a file that is incomplete is
//! never saved as if it were whole.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use futures::{StreamExt, stream};
use ottla_console_cluster::{Call, Problem, Reply, Zone};
use ottla_http::{Body, Bytes, StatusCode};
use ottla_search::{Filter, Format, Lookup, Match, Part, Side};
use serde_json::{Value, json};

use super::plan::Plan;
use super::reader::{Job, Reader};
use super::{open, plan, slots};

/// The messages that can be chosen: the rows of the page.
const PLACES_MAX: usize = 500;
/// The wait for open transactions. Proxies commonly give up on a response after a minute, and the reason would be lost.
const WAIT_MAX: Duration = Duration::from_secs(50);

/// Adjacent offsets of one partition.
pub(super) type Stretch = (i32, Range<i64>);

/// Answers `export?q=LINE&as=jsonl|csv`, optionally with `places`, `format`, and `zone`, since a link has no headers.
///
/// With `check=true`, it answers `null` in place of the file. The page asks that first, because a browser does not show why
/// a download was refused.
pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    export(call, WAIT_MAX).await
}

async fn export(call: &Call, wait_max: Duration) -> Result<Reply, Problem> {
    let extension = call.required("as")?;
    if !["jsonl", "csv"].contains(&extension) {
        return Err(Problem::invalid("as", "must be jsonl or csv", extension, "Correct the address."));
    }
    let mut call = call.clone();
    call.zone = call.query("zone").map(Zone::named).transpose()?.unwrap_or_default();
    let places = call.query("places").map(|places| stretches(places.split(','))).transpose()?;
    let slot = slots::take(&call).await?;
    let (mut plan, filter, mut reader) =
        Box::pin(plan::prepare(&call, call.required("q")?, open::format(&call)?, None)).await?;
    // Chosen messages may no longer match a relative time.
    let filter = if places.is_some() { Filter::all() } else { filter };
    let stretches: VecDeque<Stretch> = match places {
        Some(places) => places.into(),
        None => Box::pin(all_offsets(&mut plan, &mut reader, wait_max)).await?,
    };
    if call.query("check") == Some("true") {
        return Ok(Reply::Json(b"null".to_vec()));
    }
    let (topic, is_csv) = (plan.line.topic.clone(), extension == "csv");
    let mut job = Job::new(filter, move |found| if is_csv { csv_line(found) } else { json_line(&topic, found) });
    job.weigh = String::len;
    let state = Box::new((reader, job, stretches, open::along(0, 0..0, 0), slot));
    let chunks = stream::try_unfold(state, |mut state| async move {
        let (reader, job, stretches, merge, _) = &mut *state;
        while merge.is_over() {
            let Some((partition, offsets)) = stretches.pop_front() else { return Ok(None) };
            *merge = open::along(partition, offsets, usize::MAX);
        }
        let lines = Box::pin(reader.next_hits(merge, job)).await.map_err(std::io::Error::other)?;
        if merge.has_unreadable_batch() || (reader.registry_failure.is_some() && merge.first_failure().is_some()) {
            return Err(std::io::Error::other("a batch cannot be read, or the registry does not answer"));
        }
        Ok(Some((Bytes::from(lines.concat()), state)))
    });
    let heading =
        stream::iter(is_csv.then(|| Ok(Bytes::from_static(b"partition,offset,timestamp,key,value,headers\r\n"))));
    let name = format!("{}.{extension}", plan.line.topic);
    Ok(Reply::Download { name, body: Body::Stream(heading.chain(chunks).boxed()) })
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
        if decoder.has_masks() { decoder.part(record, side).map(|part| field(&part)) } else { Ok(as_json(bytes)) }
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

/// Returns a message with the texts that the page shows.
fn csv_line(found: &Match<'_>) -> Result<String, Lookup> {
    let Match { partition, record, decoder, .. } = *found;
    let (key, value) = (decoder.part(record, Side::Key)?, decoder.part(record, Side::Value)?);
    let header = |name: &str, value: &Part<'_>| match value.format {
        Format::Null => name.to_owned(),
        _ => format!("{name}={}", value.text()),
    };
    let headers: Vec<String> = decoder.headers(record).map(|one| header(&one.name, &one.value)).collect();
    let [key, value, headers] = [&*key.text(), &value.text(), &headers.join("\n")].map(cell);
    Ok(format!("{partition},{},{},{key},{value},{headers}\r\n", record.offset.0, timestamp(found).unwrap_or_default()))
}

/// Quotes a cell. A spreadsheet would run one that begins like a formula, unless an apostrophe comes first.
fn cell(text: &str) -> String {
    let is_formula = text.starts_with(['\t', '\r']) || text.trim_start().starts_with(['=', '+', '-', '@']);
    format!("\"{}{}\"", if is_formula { "'" } else { "" }, text.replace('"', "\"\""))
}

fn timestamp(found: &Match<'_>) -> Option<String> {
    let millis = Some(found.record.timestamp.0).filter(|millis| 0 <= *millis)?;
    Some(jiff::Timestamp::from_millisecond(millis).map_or(millis.to_string(), |time| format!("{time:.3}")))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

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
        let check = call("/?q=orders&as=jsonl&check=true");
        let Err(refusal) = Box::pin(export(&check, Duration::ZERO)).await else { panic!("it was exported") };
        assert!(refusal.status == 409 && refusal.answer.contains("offset 4 of partition 0"), "{refusal:?}");
        let export = answer(&call("/?q=orders&as=jsonl&places=0:0,0:1,0:2")).await;
        let search = answer(&post(&cluster, "messages/search", &json!({"line": "orders"}))).await;
        for text in [&export, &search] {
            let shown = ["was-aborted", "was-committed", "is-open"].map(|value| text.contains(value));
            assert_eq!(shown, [false, true, false], "{text}");
        }
        assert!(search.contains("An open transaction hides"), "{search}");

        // The next transaction begins before the export looks again, and stays open.
        let (mut plan, _, mut reader) = Box::pin(plan::prepare(&check, "orders", None, None)).await.unwrap();
        Box::pin(producer.commit()).await.unwrap();
        Box::pin(producer.send("orders", &[NewRecord::default()])).await.unwrap();
        assert_eq!(Box::pin(all_offsets(&mut plan, &mut reader, WAIT_MAX)).await.unwrap(), [(0, 0..6)]);
        Box::pin(producer.abort()).await.unwrap();
        assert_eq!(answer(&check).await, "null");
        assert_eq!(answer(&call("/?q=orders&as=jsonl")).await.lines().count(), 2);
        cluster.close();
    }

    #[test]
    fn a_cell_is_never_a_formula() {
        let cells = ["=cmd|'/c calc'!A1", " @SUM(A1)", "\t1", "a,\"b\"\n"].map(cell);
        assert_eq!(cells, ["\"'=cmd|'/c calc'!A1\"", "\"' @SUM(A1)\"", "\"'\t1\"", "\"a,\"\"b\"\"\n\""]);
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
