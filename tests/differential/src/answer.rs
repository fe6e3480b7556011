//! An answer in the form in which it is compared: ids and times are replaced, and lists are keyed.
//!
//! An id is replaced by a symbol such as `<ProducerId 2>`, the second that this conversation has seen. So two brokers may
//! choose different ids, but must return the same one in the same places. This file has everything that is not compared.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::LazyLock;
use std::time::SystemTime;

use ottla_records::{BatchView, Decompressor, batches};
use ottla_wire::ErrorCode;
use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Struct, Type};
use regex_lite::Regex;

use crate::api::{Decoded, Role, inner};
use crate::recorded::to_hex;
use crate::request::Scope;
use crate::side::Ports;

/// The fields that identify an element of a list. Kafka returns most lists in the order of a hash table.
const KEYS: &[&str] = &[
    "ApiKey",
    "BatchIndex",
    "Entity",
    "EntityName",
    "EntityType",
    "Feature",
    "FirstOffset",
    "GroupId",
    "Index",
    "Key",
    "Mechanism",
    "MemberId",
    "Name",
    "Operation",
    "Partition",
    "PartitionId",
    "PartitionIndex",
    "PatternType",
    "PermissionType",
    "Principal",
    "PrincipalName",
    "ProducerId",
    "ResourceName",
    "ResourceType",
    "SubtopologyId",
    "TokenId",
    "Topic",
    "TopicId",
    "TopicName",
    "TransactionalId",
    "User",
];

/// Ids that a broker chooses.
const IDS: &[&str] = &["ClientInstanceId", "Hmac", "ProducerId", "SessionId", "SubscriptionId", "TokenId"];

/// Positions in the metadata log and sizes of the disk: only whether they are given is compared.
const AMOUNTS: &[&str] = &["BrokerEpoch", "FinalizedFeaturesEpoch", "ProducerIdStart", "TotalBytes", "UsableBytes"];

/// Producer ids from here on are written in cases; brokers count from 0.
const WRITTEN_IDS_MIN: i64 = 1_000_000_000;

/// The prefix of another conversation's names.
static FOREIGN: LazyLock<Regex> = LazyLock::new(|| Regex::new("zz[0-9a-f]{8}-").expect("a valid expression"));

/// The random end of a member id, in either of Kafka's two spellings.
static MEMBER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$|^[\w-]{22}$").expect("a valid expression")
});

/// A part of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Tree {
    /// A value.
    Leaf(String),
    /// Text for people: an error message or documentation. Its wording is not compared.
    Prose(String),
    /// The fields of a struct by name, or the elements of a list by key.
    Branch(Vec<(String, Tree)>),
}

impl fmt::Display for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Tree::Leaf(text) => write!(f, "{text}"),
            Tree::Prose(text) => write!(f, "{text:?}"),
            Tree::Branch(children) => {
                let children: Vec<String> = children.iter().map(|(name, child)| format!("{name}={child}")).collect();
                write!(f, "{{{}}}", children.join(" "))
            }
        }
    }
}

/// The symbols of the ids that one broker has used in one conversation.
#[derive(Debug, Default)]
pub struct Symbols {
    by_kind: BTreeMap<String, Vec<String>>,
    topics: BTreeMap<[u8; 16], String>,
}

impl Symbols {
    fn number(&mut self, kind: &str, id: String) -> usize {
        let seen = self.by_kind.entry(kind.to_owned()).or_default();
        let place = seen.iter().position(|own| *own == id).unwrap_or(seen.len());
        if place == seen.len() {
            seen.push(id);
        }
        place + 1
    }
}

/// Turns the messages of one broker into trees.
#[derive(Debug)]
pub struct Normalizer<'n> {
    /// The message.
    pub decoded: &'n Decoded,
    /// The listener that it came from.
    pub role: Role,
    /// The broker's ports.
    pub ports: Ports,
    /// The conversation's names. The ids of topics are added to it.
    pub scope: &'n mut Scope,
    /// The conversation's symbols.
    pub symbols: &'n mut Symbols,
}

impl Normalizer<'_> {
    /// Returns the tree of the whole message.
    pub fn tree(&mut self) -> Tree {
        let decoded = self.decoded;
        self.part(decoded.message.top(), &decoded.value)
    }

    fn part(&mut self, part: &Struct, value: &Value) -> Tree {
        let Value::Struct(values) = value else { return leaf("null") };
        let version = self.decoded.version;
        // Kafka has no trash, and its clients skip that tagged field.
        let is_compared = |field: &Field| field.versions.contains(version) && field.name != "TrashBytes";
        let fields: Vec<_> = part.fields.iter().zip(values).filter(|(field, _)| is_compared(field)).collect();
        self.learn_topic(&fields);
        Tree::Branch(fields.iter().map(|(field, value)| (field.name.clone(), self.field(field, value))).collect())
    }

    fn learn_topic(&mut self, fields: &[(&Field, &Value)]) {
        let name = fields.iter().find(|(field, _)| field.entity.as_deref() == Some("topicName"));
        let id = fields.iter().find(|(field, _)| field.name == "TopicId");
        let is_refused = fields.iter().any(|(field, value)| field.name == "ErrorCode" && **value != Value::Number(0));
        if let (Some((_, Value::Text(name))), Some((_, Value::Uuid(id)))) = (name, id)
            && *id != [0; 16]
            && !is_refused
            && !self.symbols.topics.contains_key(id)
        {
            let shown = self.text(name);
            let number = self.symbols.number(&shown, to_hex(id));
            self.symbols.topics.insert(*id, format!("<id {number} of {shown}>"));
            self.scope.topics.insert(name.clone(), *id);
        }
    }

    fn field(&mut self, field: &Field, value: &Value) -> Tree {
        let name = field.name.as_str();
        let is_of_metadata_log = self.decoded.message.name == "DescribeQuorumResponse"
            || (self.decoded.message.name == "FetchResponse" && self.role == Role::Controller);
        let is_prose = name.ends_with("ErrorMessage") || name == "Documentation";
        match (value, inner(self.decoded.message, &field.ty)) {
            (Value::Text(text), _) if is_prose => Tree::Prose(self.text(text)),
            (Value::Null, _) if is_prose => Tree::Prose(String::new()),
            (Value::Number(0..), _)
                if is_of_metadata_log && matches!(name, "HighWatermark" | "LogEndOffset" | "EndOffset") =>
            {
                leaf("<given>")
            }
            (Value::Bytes(bytes), _) if is_of_metadata_log && !bytes.is_empty() => leaf("<given>"),
            (Value::Bytes(bytes), _) if field.ty == Type::Records => self.records(bytes),
            (Value::Array(elements), Some(part)) => self.list(name, part, elements),
            (Value::Struct(_), Some(part)) => self.part(part, value),
            (Value::Array(elements), None) => {
                let mut elements: Vec<String> = elements.iter().map(|element| self.plain(name, element)).collect();
                elements.sort();
                Tree::Leaf(format!("[{}]", elements.join(" ")))
            }
            _ => Tree::Leaf(self.plain(name, value)),
        }
    }

    fn list(&mut self, name: &str, part: &Struct, elements: &[Value]) -> Tree {
        let mut children: Vec<(String, Tree)> = Vec::new();
        for element in elements {
            if self.is_foreign(part, element) {
                continue;
            }
            let tree = self.part(part, element);
            // Synonyms come in the order of their precedence.
            let key = if name == "Synonyms" { None } else { key_of(&tree) };
            let mut key = key.unwrap_or_else(|| children.len().to_string());
            while children.iter().any(|(own, _)| *own == key) {
                key.push('\'');
            }
            children.push((key, tree));
        }
        if name == "Entity" {
            children.sort_by(|left, right| left.0.cmp(&right.0));
        }
        Tree::Branch(children)
    }

    /// Returns whether an element of a list belongs to another conversation, as in the answer to ListGroups.
    fn is_foreign(&self, part: &Struct, element: &Value) -> bool {
        let Value::Struct(values) = element else { return false };
        let mut keys = part.fields.iter().zip(values).filter(|(field, _)| KEYS.contains(&field.name.as_str()));
        keys.any(|(field, value)| match (value, inner(self.decoded.message, &field.ty)) {
            // All conversations write to the coordinators' topics.
            (Value::Text(text), _) if part.name == "DescribeLogDirsTopic" && text.starts_with("__") => true,
            (Value::Text(text), _) => {
                text.contains("zz") && !text.contains(&self.scope.prefix) && FOREIGN.is_match(text)
            }
            (Value::Array(elements), Some(part)) => elements.iter().any(|element| self.is_foreign(part, element)),
            _ => false,
        })
    }

    fn plain(&mut self, name: &str, value: &Value) -> String {
        let is_id = match value {
            Value::Number(number) if name == "ProducerId" => (0..WRITTEN_IDS_MIN).contains(number),
            Value::Number(number) => *number != 0,
            Value::Uuid(id) => *id != [0; 16],
            Value::Text(text) => !text.is_empty(),
            Value::Bytes(bytes) => !bytes.is_empty(),
            _ => false,
        };
        if is_id && IDS.contains(&name) {
            return format!("<{name} {}>", self.symbols.number(name, format!("{value:?}")));
        }
        match value {
            Value::Number(number) => self.number(name, *number),
            Value::Text(text) if matches!(name, "MemberId" | "Leader") => self.member(text),
            Value::Text(text) if text.is_empty() || text == "null" => format!("{text:?}"),
            Value::Text(text) => self.text(text),
            Value::Bytes(bytes) => format!("b\"{}\"", self.text(&bytes.escape_ascii().to_string())),
            Value::Uuid(_) if self.scope.variables.get("directory") == Some(value) => "$directory".to_owned(),
            Value::Uuid(id) if *id == [0; 16] => "0".to_owned(),
            Value::Uuid(_) if self.scope.variables.get("observer") == Some(value) => "$observer".to_owned(),
            Value::Uuid(id) => self.symbols.topics.get(id).cloned().unwrap_or_else(|| to_hex(id)),
            Value::Bool(flag) => flag.to_string(),
            Value::Float(float) => format!("{float:?}"),
            Value::Null | Value::Array(_) | Value::Struct(_) => "null".to_owned(),
        }
    }

    fn number(&self, name: &str, number: i64) -> String {
        const HOUR_MS: i64 = 3_600_000;
        if name.ends_with("ErrorCode") {
            return ErrorCode::from_code(number as i16).name().to_owned();
        }
        if (AMOUNTS.contains(&name) && 0 <= number) || (name == "ThrottleTimeMs" && 0 < number) {
            return "<given>".to_owned();
        }
        if name == "Port" {
            return self.text(&format!("127.0.0.1:{number}"));
        }
        // The times that cases write are in 1970. A time from the broker's clock is compared to the nearest hour.
        let now = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64);
        match number.saturating_sub(now).saturating_add(HOUR_MS / 2).div_euclid(HOUR_MS) {
            hours @ 0..10_000 if name.contains("Time") => format!("<now+{hours}h>"),
            _ => number.to_string(),
        }
    }

    /// Keeps the start of a member id, which is the client's id or the instance's.
    fn member(&mut self, id: &str) -> String {
        let Some(random) = MEMBER.find(id).filter(|found| !found.as_str().contains(&self.scope.prefix)) else {
            return format!("{:?}", self.text(id));
        };
        let start = self.text(&id[..random.start()]);
        format!("{start}<{}>", self.symbols.number(&format!("member {start}"), id.to_owned()))
    }

    fn text(&self, text: &str) -> String {
        let mut text = text.replace(&self.scope.prefix, "@").replace('\n', "\\n");
        for name in ["cluster", "log_dir"] {
            if let Some(Value::Text(own)) = self.scope.variables.get(name) {
                text = text.replace(own, &format!("${name}"));
            }
        }
        if text.contains("127.0.0.1:") {
            let Ports { plain, sasl, controller, replication } = self.ports;
            for (port, name) in
                [(plain, "<plain>"), (sasl, "<sasl>"), (controller, "<controller>"), (replication, "<replication>")]
            {
                text = text.replace(&format!("127.0.0.1:{port}"), name);
            }
        }
        text
    }

    /// Compares batches by their content, because two codecs need not write the same bytes. Clients discard a last batch that
    /// is cut off, and so does this.
    fn records(&mut self, bytes: &[u8]) -> Tree {
        let whole = batches(bytes).map_while(Result::ok);
        Tree::Branch(whole.map(|batch| (batch.header().base_offset.0.to_string(), self.batch(&batch))).collect())
    }

    fn batch(&mut self, batch: &BatchView<'_>) -> Tree {
        let header = batch.header();
        let numbers = [
            ("LeaderEpoch", header.partition_leader_epoch.0.into()),
            ("Attributes", header.attributes.0.into()),
            ("LastOffsetDelta", header.last_offset_delta.into()),
            ("MaxTimestamp", header.max_timestamp.0),
            ("ProducerId", header.producer_id.0),
            ("ProducerEpoch", header.producer_epoch.0.into()),
            ("BaseSequence", header.base_sequence.0.into()),
            ("IsIntact", batch.check_crc().is_ok().into()),
        ];
        let mut children: Vec<(String, Tree)> = numbers
            .map(|(name, number)| (name.to_owned(), Tree::Leaf(self.plain(name, &Value::Number(number)))))
            .into();
        let mut decompressor = Decompressor::new();
        for record in batch.records(&mut decompressor, 1 << 24).into_iter().flatten().map_while(Result::ok) {
            let show = |bytes: Option<&[u8]>| bytes.map_or("null".to_owned(), |bytes| bytes.escape_ascii().to_string());
            let headers =
                record.headers.iter().map(|header| format!(",{}:{}", show(Some(header.key)), show(header.value)));
            let (time, headers) = (self.number("Timestamp", record.timestamp.0), headers.collect::<String>());
            let text = format!("{time},{},{}{headers}", show(record.key), show(record.value));
            children.push((record.offset.0.to_string(), Tree::Leaf(text)));
        }
        Tree::Branch(children)
    }
}

fn leaf(text: &str) -> Tree {
    Tree::Leaf(text.to_owned())
}

fn key_of(element: &Tree) -> Option<String> {
    let Tree::Branch(fields) = element else { return None };
    let has =
        |names: &[&str]| fields.iter().any(|(name, tree)| names.contains(&name.as_str()) && *tree != leaf("null"));
    let is_key = |name: &str| match name {
        "TopicId" => !has(&["Name", "TopicName"]),
        "ProducerId" => !has(&["TransactionalId", "FirstOffset"]),
        "Host" => has(&["Principal"]),
        name => KEYS.contains(&name),
    };
    let show = |tree: &Tree| match tree {
        Tree::Branch(entities) => entities.iter().map(|(key, _)| key.as_str()).collect::<Vec<_>>().join("+"),
        other => other.to_string(),
    };
    let keys: Vec<String> = fields.iter().filter(|(name, _)| is_key(name)).map(|(_, tree)| show(tree)).collect();
    (!keys.is_empty()).then(|| keys.join(","))
}
