//! The APIs as their schemas describe them, and frames of their requests and answers.

use std::sync::LazyLock;

use anyhow::{Context, Result, ensure};
use ottla_wire::{ApiKey, ErrorCode, Reader};
use ottla_wire_oracle::decode::decode;
use ottla_wire_oracle::encode::encode;
use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Kind, Message, Struct, Type};

static MESSAGES: LazyLock<Vec<Message>> = LazyLock::new(ottla_wire_oracle::schema::kafkas_messages);

/// The correlation id of every request: no connection has two requests in flight.
const CORRELATION_ID: i32 = 7;

/// The two kinds of listeners, which serve different APIs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// A listener for clients and brokers.
    Broker,
    /// The listener of the controller.
    Controller,
}

/// One API.
#[derive(Clone, Copy, Debug)]
pub struct Api {
    /// Its key.
    pub key: ApiKey,
    /// The schema of its request.
    pub request: &'static Message,
    /// The schema of its response.
    pub response: &'static Message,
}

/// Returns the schema with this name.
///
/// # Errors
/// When there is none.
pub fn message(name: &str) -> Result<&'static Message> {
    MESSAGES.iter().find(|message| message.name == name).with_context(|| format!("no message is named {name}"))
}

impl Api {
    /// Returns every API of Kafka 4.4.
    pub fn all() -> impl Iterator<Item = Api> {
        ApiKey::ALL.into_iter().map(Api::of)
    }

    /// Returns the API with this name.
    ///
    /// # Errors
    /// When there is none.
    pub fn named(name: &str) -> Result<Api> {
        let key = ApiKey::ALL.into_iter().find(|key| key.name() == name);
        key.map(Api::of).with_context(|| format!("no API is named {name}"))
    }

    /// Returns the API with this key.
    pub fn of(key: ApiKey) -> Api {
        let find = |kind| MESSAGES.iter().find(|message| message.kind == kind && message.key == Some(key.key()));
        let find = |kind| find(kind).expect("every API has two schemas");
        Api { key, request: find(Kind::Request), response: find(Kind::Response) }
    }

    /// Returns the versions that Kafka serves.
    pub fn versions(self) -> std::ops::RangeInclusive<i16> {
        self.key.facts().version_min..=self.key.advertised_max()
    }

    /// Returns whether Kafka serves the API on listeners of this role.
    pub fn is_on(self, role: Role) -> bool {
        match role {
            Role::Broker => self.key.facts().on_broker,
            Role::Controller => self.key.facts().on_controller,
        }
    }

    /// Returns header and body of a request, without the length in front.
    pub fn frame(self, version: i16, client_id: &str, request: &Value) -> Vec<u8> {
        let numbers = [self.key.key().into(), version.into(), CORRELATION_ID.into()].map(Value::Number);
        let header = Value::Struct(numbers.into_iter().chain([Value::Text(client_id.to_owned())]).collect());
        let schema = message("RequestHeader").expect("the header has a schema");
        [encode(schema, self.key.request_header_version(version), &header), encode(self.request, version, request)]
            .concat()
    }

    /// Decodes the answer to a request frame. Returns its version too, which for ApiVersions may be 0 (KIP-511).
    ///
    /// # Errors
    /// When the bytes are not exactly one answer to that request.
    pub fn read_answer(self, version: i16, request: &[u8], answer: &[u8]) -> Result<(i16, Value)> {
        let mut reader = Reader::new(answer);
        ensure!(reader.take(4)? == &request[4..8], "the correlation id is not that of the request");
        if self.key.response_header_version(version) == 1 {
            reader.skip_tags()?;
        }
        let is_refused = reader.rest().starts_with(&ErrorCode::UnsupportedVersion.code().to_be_bytes());
        let version = if self.key == ApiKey::ApiVersions && is_refused { 0 } else { version };
        let value = decode(self.response, version, &mut reader)?;
        reader.finish()?;
        Ok((version, value))
    }
}

/// Returns the struct of a field that holds one struct or a list of them.
pub fn inner<'m>(message: &'m Message, ty: &Type) -> Option<&'m Struct> {
    match ty {
        Type::Struct(name) => Some(message.part(name)),
        Type::Array(element) => inner(message, element),
        _ => None,
    }
}

/// Visits every field of a message that exists in the version, parents before their children.
pub fn visit(message: &Message, version: i16, value: &mut Value, visitor: &mut dyn FnMut(&Field, &mut Value)) {
    visit_part(message, message.top(), version, value, visitor);
}

fn visit_part(
    message: &Message,
    part: &Struct,
    version: i16,
    value: &mut Value,
    visitor: &mut dyn FnMut(&Field, &mut Value),
) {
    match value {
        Value::Array(elements) => {
            elements.iter_mut().for_each(|element| visit_part(message, part, version, element, visitor));
        }
        Value::Struct(values) => {
            for (field, value) in part.fields.iter().zip(values).filter(|(field, _)| field.versions.contains(version)) {
                visitor(field, value);
                if let Some(part) = inner(message, &field.ty) {
                    visit_part(message, part, version, value, visitor);
                }
            }
        }
        _ => {}
    }
}

/// A decoded request or answer.
#[derive(Clone, Debug)]
pub struct Decoded {
    /// Its schema.
    pub message: &'static Message,
    /// Its version.
    pub version: i16,
    /// Its fields.
    pub value: Value,
}

impl Decoded {
    /// Returns the values of all fields, at any depth, whose name ends with `name`.
    pub fn all(&mut self, name: &str) -> Vec<Value> {
        let mut found = Vec::new();
        visit(self.message, self.version, &mut self.value, &mut |field, value| {
            if field.name.ends_with(name) {
                found.push(value.clone());
            }
        });
        found
    }

    /// Returns the first of [`Decoded::all`].
    pub fn first(&mut self, name: &str) -> Option<Value> {
        self.all(name).into_iter().next()
    }

    /// Returns the errors that the answer reports at any depth.
    pub fn errors(&mut self) -> Vec<ErrorCode> {
        let error = |value| match value {
            Value::Number(code) if code != 0 => Some(ErrorCode::from_code(code as i16)),
            _ => None,
        };
        self.all("ErrorCode").into_iter().filter_map(error).collect()
    }
}
