//! Well-formed requests of every served API and version, with random content.
//!
//! Purely random requests end at "unknown topic". Most names and numbers are therefore replaced by plausible ones, which lets the
//! remaining extreme values reach partitions, coordinators and the controller. Frames are returned without their length.

use ottla_api::served::{SERVED, is_version_served};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::frame::request_frame;
use ottla_wire::{CreateTopicsRequest, SaslAuthenticateRequest, SaslHandshakeRequest};
use ottla_wire_oracle::draw::{Fill, draw};
use ottla_wire_oracle::encode::encode;
use ottla_wire_oracle::random::Random;
use ottla_wire_oracle::schema;
use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Message, Struct, Type};

use crate::mutate::choose;

/// The name of the topic and the group that requests refer to.
pub const TARGET: &str = "target";

/// Properties of a listener named PLAINTEXT on which alice and mallory log in with [`PASSWORD`].
pub const LOGINS: &str = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=alice password=pencil user_alice=pencil user_mallory=pencil;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:alice;User:ANONYMOUS";
/// The password of both users.
pub const PASSWORD: &str = "pencil";

/// A generator of requests.
pub struct Requests {
    kinds: Vec<(Message, i16)>,
    topic_id: [u8; 16],
}

impl Requests {
    /// Reads the schemas. The id is that of the topic [`TARGET`].
    pub fn new(topic_id: [u8; 16]) -> Requests {
        let mut kinds = Vec::new();
        for message in schema::messages().iter().filter(|message| message.name.ends_with("Request")) {
            let Some(api) = SERVED.iter().find(|api| Some(api.key()) == message.key) else { continue };
            let versions =
                (0..100).filter(|version| message.versions.contains(*version) && is_version_served(*api, *version));
            kinds.extend(versions.map(|version| (message.clone(), version)));
        }
        Requests { kinds, topic_id }
    }

    /// Returns one request for each version of each API.
    pub fn one_of_each(&self, random: &mut Random) -> Vec<Vec<u8>> {
        self.kinds.iter().map(|kind| self.draw(kind, random)).collect()
    }

    /// Returns a request of a random API and version.
    pub fn any(&self, random: &mut Random) -> Vec<u8> {
        self.draw(choose(&self.kinds, random), random)
    }

    fn draw(&self, (message, version): &(Message, i16), random: &mut Random) -> Vec<u8> {
        let mut value = draw(message, *version, Fill::Dense, random);
        self.adjust_struct(message, message.top(), &mut value, random);
        let mut frame = [message.key.expect("a request has a key"), *version].map(i16::to_be_bytes).concat();
        frame.extend(b"\0\0\0\x01\0\x01c"); // correlation id, client id
        frame.extend(message.flexible.contains(*version).then_some(0)); // tagged fields
        frame.extend(encode(message, *version, &value));
        frame
    }

    fn adjust_struct(&self, message: &Message, part: &Struct, value: &mut Value, random: &mut Random) {
        let Value::Struct(values) = value else { return };
        for (field, value) in part.fields.iter().zip(values) {
            self.adjust(message, field, &field.ty, value, random);
        }
    }

    fn adjust(&self, message: &Message, field: &Field, ty: &Type, value: &mut Value, random: &mut Random) {
        match (ty, &mut *value) {
            (Type::Struct(name), _) => self.adjust_struct(message, message.part(name), value, random),
            (Type::Array(element), Value::Array(values)) => {
                // Many APIs refuse a request that names the same thing twice.
                if random.chance(60) {
                    values.truncate(1);
                }
                values.iter_mut().for_each(|value| self.adjust(message, field, element, value, random));
            }
            _ if random.chance(15) => {}
            (Type::Records, _) => *value = Value::Bytes(batch()),
            (_, Value::Uuid(id)) => *id = self.topic_id,
            // An array may be null, but not its elements.
            (_, Value::Text(_)) if field.is_null_by_default() && matches!(field.ty, Type::String) => {
                *value = Value::Null;
            }
            (_, Value::Text(text)) if field.name == "MemberId" => text.clear(),
            (_, Value::Text(text)) if field.entity.is_some() => TARGET.clone_into(text),
            (_, Value::Text(text)) => *text = choose(&[TARGET, "1", "*", "User:a", "retention.ms"], random).to_string(),
            (_, Value::Number(number)) if field.name == "SessionTimeoutMs" => *number = 10_000,
            (Type::Int8, Value::Number(number)) => *number = random.below(5) as i64,
            (_, Value::Number(number)) => *number = *choose(&[-1, 0, 0, 1], random),
            _ => {}
        }
    }
}

/// Returns a batch of one record of 1 KiB.
pub fn batch() -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), Some(b"key"), Some(&[b'v'; 1024]), &[]);
    builder.finish().expect("one record is a batch")
}

/// Encodes a request.
pub fn frame<'a>(request: &impl ottla_wire::Message<'a>, version: i16) -> Vec<u8> {
    request_frame(request, version, 1, None).expect("the version has these fields").into_bytes().split_off(4)
}

/// Returns a CreateTopics request of version 7 for a topic with one partition.
pub fn create_topic(name: &str) -> Vec<u8> {
    let topic = CreatableTopic { name: name.into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    frame(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, validate_only: false }, 7)
}

/// Returns a SaslHandshake request.
pub fn handshake(mechanism: &str, version: i16) -> Vec<u8> {
    frame(&SaslHandshakeRequest { mechanism: mechanism.into() }, version)
}

/// Returns a SaslAuthenticate request.
pub fn authenticate(message: &str, version: i16) -> Vec<u8> {
    frame(&SaslAuthenticateRequest { auth_bytes: message.as_bytes().into() }, version)
}
