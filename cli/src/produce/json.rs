//! Reads a line of `ottla produce --json`. A field that is ignored gets a note.
//!
//! The registry's parser is used, because `serde_json` would sort the members of a value and round its numbers.

use anyhow::{Context, Result, anyhow, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_client::{Header, NewRecord};
use ottla_formats::{Object, Value};
use ottla_vocabulary::Timestamp;

use crate::values;

/// The fields in which `ottla consume` says where a record was. They do not apply to its copy.
const ORIGIN: [&str; 3] = ["topic", "partition", "offset"];

/// Returns the record in a line, and notes about the fields that it leaves out. `has_schema` is for the key and the value.
pub(super) fn record(line: &[u8], has_schema: [bool; 2]) -> Result<(NewRecord, Vec<String>)> {
    let line = str::from_utf8(line).ok().context("it is not UTF-8; save the file as UTF-8")?;
    let parse = if has_schema.contains(&true) { Value::parse_with_unique_keys } else { Value::parse };
    let mut fields = object(parse(line.trim_start_matches('\u{feff}'))?)?;
    let [key, value, headers, time] = ["key", "value", "headers", "timestamp"].map(|name| fields.shift_remove(name));
    let [topic, partition, offset] = ORIGIN.map(|name| fields.shift_remove(name).is_some());
    let mut notes = Vec::from_iter(unknown(&fields, "key, value, headers and timestamp"));
    if (topic || partition) && !offset {
        notes.push("`topic` and `partition` are ignored; the command line chooses them".to_owned());
    }
    let headers = match headers.unwrap_or(Value::Null) {
        Value::Null => Vec::new(),
        Value::Array(headers) => {
            headers.into_iter().map(|one| header(one, &mut notes)).collect::<Result<_>>().context("`headers`")?
        }
        // kafkactl has a map from names to values.
        Value::Object(headers) => {
            let entry = |(name, value): (String, Value)| {
                bytes(Some(value)).map(|value| Header { name: name.into_bytes(), value })
            };
            (*headers).into_iter().map(entry).collect::<Result<_>>().context("`headers`")?
        }
        _ => bail!("`headers` must be a list or an object"),
    };
    let record = NewRecord {
        key: part(key, has_schema[0]).context("`key`")?,
        value: part(Some(value.context("`value` is missing")?), has_schema[1]).context("`value`")?,
        headers,
        timestamp: timestamp(time.as_ref()).context("`timestamp`")?,
        partition: None,
    };
    Ok((record, notes))
}

fn object(value: Value) -> Result<Object> {
    match value {
        Value::Object(fields) => Ok(*fields),
        _ => bail!(r#"expected an object such as {{"key": "a", "value": "b"}}"#),
    }
}

fn unknown(rest: &Object, known: &str) -> impl Iterator<Item = String> {
    let names = rest.keys().map(|name| name.chars().take(50).collect::<String>());
    names.map(move |name| format!("the field {name:?} is ignored; the fields are {known}"))
}

fn header(header: Value, notes: &mut Vec<String>) -> Result<Header> {
    let mut fields = object(header)?;
    let [name, value] = ["key", "value"].map(|name| fields.shift_remove(name));
    notes.extend(unknown(&fields, "key and value in a header"));
    Ok(Header { name: bytes(name)?.context("a header has no `key`")?, value: bytes(value)? })
}

/// Returns the bytes of a key or a value. With a schema they are JSON, in which a text keeps its quotes.
fn part(field: Option<Value>, has_schema: bool) -> Result<Option<Vec<u8>>> {
    match field {
        Some(value) if has_schema && value != Value::Null => Ok(Some(compact(&value).into_bytes())),
        other => bytes(other),
    }
}

/// Returns the bytes of a text or of `{"base64": …}`. Any other value is sent as compact JSON.
fn bytes(field: Option<Value>) -> Result<Option<Vec<u8>>> {
    Ok(Some(match field {
        None | Some(Value::Null) => return Ok(None),
        Some(Value::String(text)) => text.into_bytes(),
        Some(Value::Object(fields)) if fields.len() == 1 && fields.contains_key("base64") => {
            let Value::String(encoded) = &fields["base64"] else { bail!("`base64` must be a text") };
            BASE64_STANDARD.decode(encoded).map_err(|why| anyhow!("it is not base64: {why}"))?
        }
        Some(other) => compact(&other).into_bytes(),
    }))
}

/// Returns JSON without spaces. `Display` would spell the numbers as Java does.
fn compact(value: &Value) -> String {
    let member = |(name, value): (&String, &Value)| format!("{}:{}", serde_json::json!(name), compact(value));
    match value {
        Value::Number(number) => number.as_str().to_owned(),
        Value::Array(items) => format!("[{}]", items.iter().map(compact).collect::<Vec<_>>().join(",")),
        Value::Object(fields) => format!("{{{}}}", fields.iter().map(member).collect::<Vec<_>>().join(",")),
        other => other.to_string(),
    }
}

fn timestamp(field: Option<&Value>) -> Result<Option<Timestamp>> {
    let (text, time) = match field {
        None | Some(Value::Null) => return Ok(None),
        // `ottla consume` prints a time beyond the calendar as its milliseconds.
        Some(Value::String(text)) => {
            (text.as_str(), values::time(text).or_else(|why| text.parse().map(Timestamp).map_err(|_| why))?)
        }
        Some(Value::Number(number)) => {
            (number.as_str(), Timestamp(number.as_str().parse().context("a number must be whole milliseconds")?))
        }
        Some(_) => bail!("expected a time, a number or null"),
    };
    ensure!(0 <= time.0, "it must not be before 1970 (got {text:?})");
    Ok(Some(time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_are_no_text_keep_their_order_and_digits() {
        for (value, expected) in [
            (
                r#"{ "z": 1.10, "a": [12345678901234567890123, true] }"#,
                r#"{"z":1.10,"a":[12345678901234567890123,true]}"#,
            ),
            ("[0.00000001, -0.0, 1.5e3]", "[0.00000001,-0.0,1.5e3]"),
            ("42", "42"),
            (r#""42""#, "42"),
            (r#"{"base64": "Zmln"}"#, "fig"),
            (r#"{"base64": "Zmln", "file": "f"}"#, r#"{"base64":"Zmln","file":"f"}"#),
        ] {
            let (read, _) = record(format!(r#"{{"key": {value}, "value": {value}}}"#).as_bytes(), [false; 2]).unwrap();
            assert_eq!([read.key.unwrap(), read.value.unwrap()], [expected.as_bytes(); 2], "{value}");
        }
    }

    #[test]
    fn data_with_a_schema_may_not_repeat_a_name() {
        let error = record(br#"{"value": {"id": 1, "id": 2}}"#, [false, true]).unwrap_err();
        assert_eq!(error.to_string(), "id: is given twice; leave one out");
    }

    #[test]
    fn headers_may_be_an_object() {
        let (read, _) = record(br#"{"value": "b", "headers": {"h": "1"}}"#, [false; 2]).unwrap();
        assert_eq!(read.headers, [Header { name: b"h".to_vec(), value: Some(b"1".to_vec()) }]);
    }

    #[test]
    fn a_timestamp_is_kept() {
        for (time, expected) in [
            (r#""2001-09-09T01:46:40.001Z""#, Some(1_000_000_000_001)),
            ("1000000000001", Some(1_000_000_000_001)),
            (r#""9223372036854775807""#, Some(i64::MAX)),
            ("1000000000", Some(1_000_000_000)),
            ("0", Some(0)),
            ("null", None),
        ] {
            let (read, _) =
                record(format!(r#"{{"value": null, "timestamp": {time}}}"#).as_bytes(), [false; 2]).unwrap();
            assert_eq!(read.timestamp, expected.map(Timestamp), "{time}");
        }
    }

    #[test]
    fn nothing_is_dropped_in_silence() {
        for (line, words) in [
            (&br#"{"value": "b", "timestamp": "soon"}"#[..], "`timestamp`: expected a time"),
            (br#"{"value": "b", "timestamp": -5}"#, "`timestamp`: it must not be before 1970"),
            (br#"{"value": {"base64": "!"}}"#, "`value`: it is not base64"),
            (br#"["b"]"#, "expected an object"),
            (b"{\"value\": \"\xe9\"}", "it is not UTF-8"),
        ] {
            let error = format!("{:#}", record(line, [false; 2]).unwrap_err());
            assert!(error.starts_with(words), "{error}");
        }
        for (fields, note) in [
            (r#""KEY": "a""#, Some(r#"the field "KEY" is ignored"#)),
            (r#""headers": [{"key": "h", "val": "1"}]"#, Some(r#"the field "val" is ignored"#)),
            (r#""partition": 1"#, Some("`topic` and `partition` are ignored")),
            (r#""partition": 1, "offset": 7"#, None),
        ] {
            let (_, notes) = record(format!(r#"{{"value": "b", {fields}}}"#).as_bytes(), [false; 2]).unwrap();
            assert_eq!(notes.first().and_then(|note| note.split(';').next()), note);
        }
    }
}
