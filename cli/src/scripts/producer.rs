//! `kafka-console-producer`: runs `ottla produce`, and splits its lines as Kafka's reader does.

use std::sync::OnceLock;

use anyhow::{Context, Result, bail, ensure};
use ottla_client::{Acks, Header, NewRecord};
use ottla_config::Properties;

use super::properties::{flag, has_any, note_unused, of_client, of_lines, take};
use super::{Next, inspect, session};
use crate::print::print_error;

/// The properties of a producer that `-X` does not take.
const KEYS: &str = "acks compression.type max.block.ms enable.idempotence batch.size linger.ms buffer.memory retries \
                    retry.backoff.ms max.request.size request.timeout.ms delivery.timeout.ms \
                    max.in.flight.requests.per.connection";
/// The options that stand for a property.
const OPTIONS: [(&str, &str); 9] = [
    ("--request-required-acks", "acks"),
    ("--max-block-ms", "max.block.ms"),
    ("--batch-size", "batch.size"),
    ("--max-partition-memory-bytes", "batch.size"),
    ("--timeout", "linger.ms"),
    ("--max-memory-bytes", "buffer.memory"),
    ("--message-send-max-retries", "retries"),
    ("--retry-backoff-ms", "retry.backoff.ms"),
    ("--request-timeout-ms", "request.timeout.ms"),
];

/// The reader of this process, if it runs as the script and its lines have keys or headers.
static READER: OnceLock<Reader> = OnceLock::new();
/// The `acks` of this process, if it runs as the script.
static ACKS: OnceLock<Acks> = OnceLock::new();

/// The layout of a line: headers, key and value.
struct Reader {
    /// The text after the headers, if lines have them.
    headers_delimiter: Option<String>,
    headers_separator: String,
    headers_key_separator: String,
    /// The text after the key, if lines have one.
    key_separator: Option<String>,
    null_marker: Option<String>,
    ignores_errors: bool,
}

/// Moves the headers and the key out of a record's value, if this process runs as the script.
pub(crate) fn split(record: &mut NewRecord, line: usize) -> Result<()> {
    READER.get().map_or(Ok(()), |reader| reader.split(record)).with_context(|| format!("line {line}"))
}

/// Returns the replicas that must acknowledge a record. Only the script can choose fewer than all.
pub(crate) fn acks() -> Acks {
    ACKS.get().copied().unwrap_or(Acks::All)
}

/// Waits for a broker, and returns the line for `ottla produce`.
pub(super) fn prepare(mut words: Vec<String>) -> Result<Next> {
    let reader = Reader::new(of_lines(&mut words, "reader")?)?;
    let mut client = of_client(&mut words, KEYS)?;
    for (option, key) in OPTIONS {
        if let Some(value) = take(&mut words, &[option])?.pop() {
            client.set(key, value);
        }
    }
    // The command always sends in order, and stops at the first failure.
    words.retain(|word| word != "--sync");
    words.insert(0, "produce".to_owned());
    words.splice(1..1, reader.null_marker.iter().map(|marker| format!("--null-marker={marker}")));
    let (cluster, options) = inspect(&words)?;
    let codec = client.remove("compression.type");
    let codec = codec.as_deref().or(cluster.properties.get("compression.type"));
    if let Some(codec) = codec.filter(|_| !has_any(&options, &["compression_type"])) {
        words.insert(1, format!("--compression-type={}", codec.trim()));
    }
    if reader.key_separator.is_some() || reader.headers_delimiter.is_some() {
        ensure!(
            !has_any(&options, &["key_separator", "key", "json"]),
            "parse.key and parse.headers cannot be combined with --key-separator, --key or --json"
        );
        READER.get_or_init(|| reader);
    }
    let source = if client.contains("max.block.ms") { &client } else { &cluster.properties };
    let wait_max = session::wait_max(source, "max.block.ms")?;
    client.remove("max.block.ms");
    if let Some(text) = client.remove("acks").as_deref().or(cluster.properties.get("acks")) {
        let acks = choose_acks(text, has_any(&options, &["transactional_id"]))?;
        ACKS.get_or_init(|| acks);
    }
    if client.get("enable.idempotence") == Some("true") {
        client.remove("enable.idempotence");
    }
    note_unused(&client, "records are batched and retried automatically");
    cluster.await_broker(wait_max)?;
    Ok(Next::Run(words))
}

fn choose_acks(text: &str, is_transactional: bool) -> Result<Acks> {
    Ok(match text.trim().to_lowercase().as_str() {
        "all" | "-1" => Acks::All,
        "0" | "1" if is_transactional => {
            print_error("note: acks has no effect: a transaction waits for all in-sync replicas");
            Acks::All
        }
        "0" => {
            print_error("note: acks=0 is sent as acks=1: this producer always waits for the leader");
            Acks::Leader
        }
        "1" => Acks::Leader,
        _ => bail!("acks must be all, -1, 0 or 1 (got {text:?})"),
    })
}

impl Reader {
    fn new(mut properties: Properties) -> Result<Reader> {
        let [has_headers, has_key, ignores_errors] =
            ["parse.headers", "parse.key", "ignore.error"].map(|key| flag(&mut properties, key) == Some(true));
        let null_marker = properties.remove("null.marker");
        let mut separator = |key: &str, default: &str| -> Result<String> {
            let text = properties.remove(key).unwrap_or_else(|| default.to_owned());
            ensure!(!text.is_empty(), "{key} must not be empty");
            Ok(text)
        };
        let headers_delimiter = separator("headers.delimiter", "\t")?;
        let key_separator = separator("key.separator", "\t")?;
        let reader = Reader {
            headers_delimiter: has_headers.then_some(headers_delimiter),
            headers_separator: separator("headers.separator", ",")?,
            headers_key_separator: separator("headers.key.separator", ":")?,
            key_separator: has_key.then_some(key_separator),
            null_marker,
            ignores_errors,
        };
        note_unused(&properties, "it is no property of the line reader");
        Ok(reader)
    }

    fn split(&self, record: &mut NewRecord) -> Result<()> {
        let line = record.value.take().unwrap_or_default();
        let mut rest = line.as_slice();
        let is_null = |bytes: &[u8]| self.null_marker.as_deref().map(str::as_bytes) == Some(bytes);
        let headers = self.field(&mut rest, self.headers_delimiter.as_deref(), "headers delimiter")?;
        let mut headers = headers.filter(|headers| !is_null(headers)).unwrap_or_default();
        while !headers.is_empty() {
            let mut pair = cut(&mut headers, &self.headers_separator).unwrap_or_else(|| std::mem::take(&mut headers));
            let name = self.field(&mut pair, Some(self.headers_key_separator.as_str()), "header key separator")?;
            let value = (name.is_some() && !is_null(pair)).then(|| pair.to_vec());
            record.headers.push(Header { name: name.unwrap_or(pair).to_vec(), value });
        }
        record.key = self.field(&mut rest, self.key_separator.as_deref(), "key separator")?.map(<[u8]>::to_vec);
        record.value = Some(rest.to_vec());
        Ok(())
    }

    /// Like [`cut`], but a missing separator is an error unless errors are ignored.
    fn field<'l>(&self, rest: &mut &'l [u8], separator: Option<&str>, name: &str) -> Result<Option<&'l [u8]>> {
        let Some(separator) = separator else { return Ok(None) };
        let field = cut(rest, separator);
        ensure!(field.is_some() || self.ignores_errors, "No {name} found; it is {separator:?}");
        Ok(field)
    }
}

/// Returns the bytes before the first separator, and leaves those after it.
fn cut<'l>(rest: &mut &'l [u8], separator: &str) -> Option<&'l [u8]> {
    let place = rest.windows(separator.len()).position(|part| part == separator.as_bytes())?;
    let (field, after) = rest.split_at(place);
    *rest = &after[separator.len()..];
    Some(field)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acks_are_never_weaker_than_asked() {
        for (text, expected) in [("ALL", Acks::All), ("-1", Acks::All), ("1 ", Acks::Leader), ("0", Acks::Leader)] {
            assert_eq!(choose_acks(text, false).unwrap(), expected, "{text}");
            assert_eq!(choose_acks(text, true).unwrap(), Acks::All, "{text}");
        }
        assert!(choose_acks("2", false).unwrap_err().to_string().starts_with("acks must be"));
    }
}
