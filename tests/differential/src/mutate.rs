//! Mutations of a valid request: each field that the schema has, set in turn to each boundary value of its type.
//!
//! A mutation changes one field, so the error that it causes has one reason. Nothing here depends on a broker's ids.

use ottla_wire_oracle::value::Value;
use ottla_wire_schema::{Field, Message, Struct, Type};

use crate::api::inner;
use crate::request::Scope;

/// Never mutated: with these the answer would depend on how fast the broker is.
pub const TIMEOUTS: &[&str] = &["TimeoutMs", "timeoutMs", "MaxWaitMs"];

/// A change of one field.
#[derive(Clone, Debug, PartialEq)]
pub struct Mutation {
    /// `Topics.Name=""`, for reports and for the list of differences.
    pub name: String,
    /// The index of the field at each level; in a list, the first element is meant.
    path: Vec<usize>,
    change: Change,
}

#[derive(Clone, Debug, PartialEq)]
enum Change {
    Set(Value),
    /// Sets a text in which `@` and `$n` are still to be replaced.
    Name(String),
    Increment,
    Flip,
    Empty,
    Repeat,
    /// Changes the first element of a list of plain values.
    First(Box<Change>),
}

/// Returns all mutations of a request, except those that `kept` names, and those of the fields that it names.
pub fn mutations(message: &Message, version: i16, request: &Value, kept: &[String]) -> Vec<Mutation> {
    let mut search = Search { message, version, kept, found: Vec::new() };
    search.part(message.top(), request, "", &[]);
    search.found.retain(|mutation| !kept.contains(&mutation.name));
    search.found
}

struct Search<'s> {
    message: &'s Message,
    version: i16,
    kept: &'s [String],
    found: Vec<Mutation>,
}

impl Search<'_> {
    fn part(&mut self, part: &Struct, value: &Value, parent: &str, path: &[usize]) {
        let values = match value {
            Value::Array(elements) if !elements.is_empty() => return self.part(part, &elements[0], parent, path),
            Value::Struct(values) => values,
            _ => return,
        };
        for (place, (field, value)) in part.fields.iter().zip(values).enumerate() {
            let is_kept = TIMEOUTS.contains(&field.name.as_str()) || self.kept.contains(&field.name);
            if is_kept || !field.versions.contains(self.version) {
                continue;
            }
            let (name, path) = (format!("{parent}{}", field.name), [path, &[place]].concat());
            let null = field.nullable.contains(self.version).then(|| ("null".to_owned(), Change::Set(Value::Null)));
            for (label, change) in changes(field, &field.ty).into_iter().chain(null) {
                self.found.push(Mutation { name: format!("{name}={label}"), path: path.clone(), change });
            }
            if let Some(part) = inner(self.message, &field.ty) {
                self.part(part, value, &format!("{name}."), &path);
            }
        }
    }
}

fn changes(field: &Field, ty: &Type) -> Vec<(String, Change)> {
    let labelled = |label: &str, change| (label.to_owned(), change);
    let number = |number: i64| (number.to_string(), Change::Set(Value::Number(number)));
    let numbers = |max: i64| vec![number(-2), number(-1), number(0), labelled("next", Change::Increment), number(max)];
    match ty {
        // A small id would be that of another producer, and of a different one on each broker.
        Type::Int64 if field.entity.as_deref() == Some("producerId") => [-2, -1, i64::MAX].map(number).into(),
        Type::Int8 => numbers(i8::MAX.into()),
        Type::Int16 => numbers(i16::MAX.into()),
        Type::Int32 => numbers(i32::MAX.into()),
        Type::Int64 => numbers(i64::MAX),
        Type::Uint16 | Type::Uint32 => [0, u16::MAX.into()].map(number).into(),
        Type::Bool => vec![labelled("flipped", Change::Flip)],
        Type::Float64 => [-1.0, 0.0, 0.5, 1e30, f64::INFINITY, f64::NAN]
            .map(|float| (format!("{float:?}"), Change::Set(Value::Float(float))))
            .into(),
        Type::String => vec![
            labelled("empty", Change::Name(String::new())),
            labelled("unknown", Change::Name("@unknown$n".to_owned())),
            labelled("odd", Change::Name("@$n é/*:\n".to_owned())),
            labelled("long", Change::Name(format!("@$n{}", "x".repeat(300)))),
        ],
        Type::Bytes | Type::Records => vec![
            labelled("empty", Change::Set(Value::Bytes(Vec::new()))),
            labelled("garbage", Change::Set(Value::Bytes(vec![0xfe; 70]))),
        ],
        Type::Uuid => vec![
            labelled("zero", Change::Set(Value::Uuid([0; 16]))),
            labelled("unknown", Change::Set(Value::Uuid([0x77; 16]))),
        ],
        Type::Struct(_) => Vec::new(),
        Type::Array(element) => {
            let first = |(label, change)| (format!("[{label}]"), Change::First(Box::new(change)));
            let whole = [labelled("empty", Change::Empty), labelled("twice", Change::Repeat)];
            whole.into_iter().chain(changes(field, element).into_iter().map(first)).collect()
        }
    }
}

impl Mutation {
    /// Changes the request that the mutation was found in.
    pub fn apply(&self, request: &mut Value, scope: &Scope) {
        let field = self.path.iter().fold(request, |value, place| child(value, *place));
        self.change.apply(field, scope);
    }
}

fn child(value: &mut Value, place: usize) -> &mut Value {
    match value {
        Value::Array(elements) => child(&mut elements[0], place),
        Value::Struct(values) => &mut values[place],
        _ => unreachable!("the path was found in a request of the same shape"),
    }
}

impl Change {
    fn apply(&self, value: &mut Value, scope: &Scope) {
        match (self, value) {
            (Change::Set(new), value) => *value = new.clone(),
            (Change::Name(name), value) => *value = Value::Text(scope.text(name)),
            (Change::Increment, Value::Number(number)) => *number = number.wrapping_add(1),
            (Change::Flip, Value::Bool(flag)) => *flag = !*flag,
            (Change::Empty, value) => *value = Value::Array(Vec::new()),
            (Change::Repeat, Value::Array(elements)) => elements.extend(elements.clone()),
            (Change::First(change), Value::Array(elements)) if !elements.is_empty() => {
                change.apply(&mut elements[0], scope);
            }
            _ => {}
        }
    }
}
