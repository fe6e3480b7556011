//! Replays the requests that real clients have sent, from the files in `recorded`.
//!
//! A line has an API's name, a request frame in hexadecimal, and the ids that Kafka's answer introduced when it was recorded. A frame
//! is sent byte for byte, unless it contains such an id or would wait: then it is encoded again with the broker's own id.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use ottla_harness::apache_kafka::CLUSTER_ID;
use ottla_vocabulary::ProducerId;
use ottla_wire::{ApiKey, Reader};
use ottla_wire_oracle::decode::decode;
use ottla_wire_oracle::encode::encode;
use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Type};

use crate::api::{self, Api, Decoded, visit};
use crate::batch::change_header;
use crate::play::{Kind, Player, Request};
use crate::script::Tail;

/// The prefix of the names in recorded frames. It is as long as that of a conversation, which replaces it.
pub const PREFIX: &str = "zzffffffff-";

/// The fields in which a broker hands out ids that clients send back.
pub const IDS: &[&str] = &["ClientInstanceId", "MemberId", "ProducerId", "SessionId", "SubscriptionId", "TopicId"];

/// Replays one file.
///
/// # Errors
/// When a line is wrong, or the broker hangs.
pub fn replay(player: &mut Player<'_>, name: &str, text: &str) -> Result<()> {
    let mut own_ids: BTreeMap<String, Value> = BTreeMap::new();
    own_ids.extend(player.scope.variables.get("cluster").map(|own| (format!("ClusterId={CLUSTER_ID}"), own.clone())));
    for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.starts_with('#')) {
        let place = format!("{name}.txt:{}", index + 1);
        let mut words = line.split(' ').skip(1);
        let mut frame = from_hex(words.next().unwrap_or_default()).with_context(|| place.clone())?;
        replace(&mut frame, PREFIX.as_bytes(), player.scope.prefix.as_bytes());
        let (api, body_at, mut decoded) = read_request(&frame).with_context(|| place.clone())?;
        let recorded = decoded.value.clone();
        visit(api.request, decoded.version, &mut decoded.value, &mut |field, value| adapt(field, value, &own_ids));
        if decoded.value != recorded {
            frame.truncate(body_at);
            frame.extend(encode(api.request, decoded.version, &decoded.value));
        }
        let (title, connection) = (name.to_owned(), "client".to_owned());
        let request = Request { place, title, kind: Kind::Recorded, connection, api, decoded, frame };
        let mut answer = player.send(request, &Tail::default())?;
        for id in words {
            let field = id.split('=').next().unwrap_or_default();
            own_ids.extend(answer.as_mut().and_then(|answer| answer.first(field)).map(|own| (id.to_owned(), own)));
        }
    }
    Ok(())
}

fn adapt(field: &Field, value: &mut Value, own_ids: &BTreeMap<String, Value>) {
    match value {
        Value::Number(wait) if field.name == "MaxWaitMs" => *wait = 0,
        Value::Bytes(batch) if field.ty == Type::Records => {
            // Bytes that are no batch stay as they are.
            let _ = change_header(batch, |header| {
                if let Some(Value::Number(own)) =
                    own_ids.get(&id_text("ProducerId", &Value::Number(header.producer_id.0)))
                {
                    header.producer_id = ProducerId(*own);
                }
                Ok(())
            });
        }
        _ => {
            let name = field.name.trim_start_matches("V3AndBelow");
            if let Some(own) = own_ids.get(&id_text(name, value)) {
                *value = own.clone();
            }
        }
    }
}

/// Returns `Field=value`, as a line has it.
pub fn id_text(field: &str, id: &Value) -> String {
    match id {
        Value::Number(number) => format!("{field}={number}"),
        Value::Text(text) => format!("{field}={text}"),
        Value::Uuid(bytes) => format!("{field}={}", to_hex(bytes)),
        _ => format!("{field}="),
    }
}

/// Decodes a request frame. Also returns where its body begins.
///
/// # Errors
/// When it is no request.
pub fn read_request(frame: &[u8]) -> Result<(Api, usize, Decoded)> {
    let mut start = Reader::new(frame);
    let api = Api::of(ApiKey::from_key(start.int16()?).context("unknown API")?);
    let version = start.int16()?;
    let mut reader = Reader::new(frame);
    decode(api::message("RequestHeader")?, api.key.request_header_version(version), &mut reader)?;
    let body_at = reader.position();
    Ok((api, body_at, Decoded { message: api.request, version, value: decode(api.request, version, &mut reader)? }))
}

/// Replaces every occurrence of `old` by `new`, which has the same length.
pub fn replace(bytes: &mut [u8], old: &[u8], new: &[u8]) {
    for at in 0..bytes.len() {
        if bytes[at..].starts_with(old) {
            bytes[at..at + old.len()].copy_from_slice(new);
        }
    }
}

/// Returns bytes in hexadecimal.
pub fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Parses hexadecimal.
///
/// # Errors
/// When the text is something else.
pub fn from_hex(digits: &str) -> Result<Vec<u8>> {
    digits.as_bytes().chunks(2).map(|pair| Ok(u8::from_str_radix(std::str::from_utf8(pair)?, 16)?)).collect()
}
