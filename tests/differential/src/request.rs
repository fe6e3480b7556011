//! Builds the value of a request from the fields of a step, by the schema and with the ids of one broker.
//!
//! A field may be written at any level above its own: `Fetch Topic=@t FetchOffset=3` makes the topic and the partition
//! that hold the two. Fields that a version lacks are dropped, so one step serves all versions.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_wire_oracle::encode::encode;
use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Kind, Message, Struct, Type};

use crate::api::{self, Api, inner};
use crate::batch;
use crate::notation::{Fields, Term, named};

/// The values that the names in a step stand for.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    /// Replaces `@`.
    pub prefix: String,
    /// Replaces `$n`: a number that is new for each variant of a line.
    pub serial: usize,
    /// The values of `$name`.
    pub variables: BTreeMap<String, Value>,
    /// The ids of the topics that answers have named.
    pub topics: BTreeMap<String, [u8; 16]>,
}

impl Scope {
    /// Replaces `@` and `$n`.
    pub fn text(&self, written: &str) -> String {
        written.replace('@', &self.prefix).replace("$n", &self.serial.to_string())
    }

    /// Evaluates `5`, `$epoch` or `$epoch+1`.
    ///
    /// # Errors
    /// When the term is no number.
    pub fn number(&self, term: &Term) -> Result<i64> {
        let Term::Word(word) = term else { bail!("expected a number; got {term:?}") };
        let Some(sum) = word.strip_prefix('$').filter(|name| *name != "n") else {
            return self.text(word).parse().with_context(|| format!("expected a number; got {word}"));
        };
        let (name, added) = sum.split_at(sum.find(['+', '-']).unwrap_or(sum.len()));
        let added = if added.is_empty() { 0 } else { added.parse()? };
        match self.variables.get(name).with_context(|| format!("${name} is not set"))? {
            Value::Number(number) => Ok(number + added),
            // The answer that should have set it has been reported as a difference.
            _ => Ok(-1),
        }
    }

    /// Returns the id of a topic. A topic that does not exist gets an id that both brokers do not know.
    fn topic_id(&self, name: &str) -> [u8; 16] {
        let mut unknown = [b'?'; 16];
        unknown.iter_mut().zip(name.bytes().rev()).for_each(|(place, letter)| *place = letter);
        self.topics.get(name).copied().unwrap_or(unknown)
    }
}

/// Builds a message in one of its versions.
///
/// # Errors
/// When a field does not exist in any version, or a value does not fit its type.
pub fn build(message: &Message, version: i16, fields: &Fields, defaults: &Fields, scope: &Scope) -> Result<Value> {
    Builder { message, version, defaults, scope }.part(message.top(), fields)
}

struct Builder<'b> {
    message: &'b Message,
    version: i16,
    defaults: &'b Fields,
    scope: &'b Scope,
}

impl Builder<'_> {
    fn part(&self, part: &Struct, given: &Fields) -> Result<Value> {
        let mut own: Vec<Option<Term>> = vec![None; part.fields.len()];
        let mut below: Vec<Fields> = vec![Vec::new(); part.fields.len()];
        for (name, term) in given {
            match self.find(part, name, true).or_else(|| self.find(part, name, false)) {
                Some((0, place)) => own[place] = Some(term.clone()),
                Some((_, place)) => below[place].push((name.clone(), term.clone())),
                None => {
                    let mut fields = self.message.structs.iter().flat_map(|part| &part.fields);
                    ensure!(fields.any(|field| is_named(field, name)), "{} has no field {name}", self.message.name);
                }
            }
        }
        // Where ids have replaced the names of topics, the name stands for its id.
        let is_old_name =
            |field: &Field| field.entity.as_deref() == Some("topicName") && !field.versions.contains(self.version);
        let topic = part.fields.iter().position(is_old_name).and_then(|place| own[place].clone());
        let values = part.fields.iter().zip(own).zip(below).map(|((field, own), below)| {
            let term = own
                .or_else(|| (!below.is_empty()).then_some(Term::Struct(below)))
                .or_else(|| topic.clone().filter(|_| field.name == "TopicId"))
                .or_else(|| named(self.defaults, &field.name).cloned());
            match term.filter(|_| field.versions.contains(self.version)) {
                Some(term) => self.value(&field.ty, &term).with_context(|| format!("in {}", field.name)),
                None => Ok(Value::default_of(self.message, field)),
            }
        });
        values.collect::<Result<_>>().map(Value::Struct)
    }

    /// Returns the depth of the nearest field with this name, and the index of the field of `part` that leads to it.
    fn find(&self, part: &Struct, name: &str, in_version: bool) -> Option<(usize, usize)> {
        let depth = |field: &Field| {
            let is_present = field.versions.contains(self.version);
            if is_named(field, name) && (is_present || !in_version) {
                return Some(0);
            }
            let part = inner(self.message, &field.ty).filter(|_| is_present)?;
            self.find(part, name, in_version).map(|(depth, _)| depth + 1)
        };
        part.fields.iter().enumerate().filter_map(|(place, field)| Some((depth(field)?, place))).min()
    }

    fn value(&self, ty: &Type, term: &Term) -> Result<Value> {
        let scope = self.scope;
        Ok(match (ty, term) {
            (_, Term::Word(word)) if word == "null" => Value::Null,
            (Type::Array(element), Term::List(terms)) => {
                Value::Array(terms.iter().map(|term| self.value(element, term)).collect::<Result<_>>()?)
            }
            (Type::Array(element), term) => Value::Array(vec![self.value(element, term)?]),
            (Type::Struct(name), Term::Struct(fields)) => self.part(self.message.part(name), fields)?,
            (Type::Bool, Term::Word(word)) => Value::Bool(word.parse()?),
            (Type::Float64, Term::Word(word)) => Value::Float(word.parse()?),
            (Type::String | Type::Bytes | Type::Uuid, Term::Word(word)) if word.starts_with('$') => {
                match (ty, scope.variables.get(&word[1..]).with_context(|| format!("{word} is not set"))?) {
                    (Type::Uuid, Value::Null) => Value::Uuid([0; 16]),
                    (Type::String, Value::Number(number)) => Value::Text(number.to_string()),
                    (_, value) => value.clone(),
                }
            }
            (Type::Uuid, Term::Word(word)) if word == "0" => Value::Uuid([0; 16]),
            (Type::Uuid, Term::Word(word)) => Value::Uuid(scope.topic_id(&scope.text(word))),
            (Type::Uuid, Term::Call(..)) => Value::Uuid(self.bytes(term)?.as_slice().try_into()?),
            (Type::String, term) => Value::Text(String::from_utf8(self.bytes(term)?)?),
            (Type::Bytes | Type::Records, term) => Value::Bytes(self.bytes(term)?),
            (Type::Struct(_) | Type::Bool | Type::Float64 | Type::Uuid, _) => bail!("{term:?} is no {ty:?}"),
            (_, term) => Value::Number(scope.number(term)?),
        })
    }

    fn bytes(&self, term: &Term) -> Result<Vec<u8>> {
        let scope = self.scope;
        Ok(match term {
            Term::Word(text) | Term::Quoted(text) => scope.text(text).into_bytes(),
            Term::List(terms) => terms.iter().map(|term| self.bytes(term)).collect::<Result<Vec<_>>>()?.concat(),
            Term::Struct(_) => bail!("expected text or bytes; got {term:?}"),
            Term::Call(name, fields) => {
                let argument = |name| named(fields, name).with_context(|| format!("the call needs {name}="));
                match name.as_str() {
                    "batch" => batch::build(fields, scope)?,
                    "repeat" => self.bytes(argument("text")?)?.repeat(scope.number(argument("times")?)? as usize),
                    "hex" => crate::recorded::from_hex(&String::from_utf8(self.bytes(argument("digits")?)?)?)?,
                    name => {
                        let fields = fields.iter().filter(|(name, _)| name != "v").cloned().collect();
                        embedded(api::message(name)?, scope.number(argument("v")?)? as i16, &fields, scope)?
                    }
                }
            }
        })
    }
}

/// Encodes a message inside another: a request with its header, or data with its version in front.
fn embedded(message: &Message, version: i16, fields: &Fields, scope: &Scope) -> Result<Vec<u8>> {
    let value = build(message, version, fields, &Vec::new(), scope)?;
    Ok(match message.kind {
        Kind::Request => Api::named(message.name.trim_end_matches("Request"))?.frame(version, "embedded", &value),
        _ => [version.to_be_bytes().to_vec(), encode(message, version, &value)].concat(),
    })
}

/// AddPartitionsToTxn has each of its fields twice, once with this prefix.
fn is_named(field: &Field, name: &str) -> bool {
    field.name.trim_start_matches("V3AndBelow").eq_ignore_ascii_case(name)
}
