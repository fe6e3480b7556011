//! The messages of a Protobuf schema with all names resolved, which is what `decode` and `encode` need.
//!
//! Fields have the names of the `.proto` file, and `encode` also takes their JSON names.
//! Groups and extensions are treated like unknown fields.

mod decode;
mod encode;

use std::collections::{BTreeMap, BTreeSet};

use super::Schema;
use super::index::{Definition, Id, Index, Resolved};
use super::syntax::{self, Encoding, Label, Scalar};
use crate::error::Error;
use crate::limits::{Budget, Limits};

/// The messages and enums that a file declares or uses.
#[derive(Debug, Default)]
pub(crate) struct Types {
    messages: BTreeMap<Id, Message>,
    enums: BTreeMap<Id, Vec<(i32, String)>>,
    /// The file's own messages, by Confluent's message indexes.
    roots: BTreeMap<Vec<i64>, Id>,
}

#[derive(Debug)]
struct Message {
    name: String,
    fields: Vec<Field>,
    /// The index of the field with each number.
    numbers: BTreeMap<u64, usize>,
}

#[derive(Debug)]
struct Field {
    name: String,
    /// The name in Protobuf's JSON mapping, unless a field is declared with that name or an earlier one has it.
    json_name: Option<String>,
    number: u64,
    item: Item,
    shape: Shape,
    oneof: Option<usize>,
}

/// The type of one value of a field.
#[derive(Debug, Clone, Copy)]
enum Item {
    Scalar(Scalar),
    Enum(Id),
    Message(Id),
}

#[derive(Debug, Clone, Copy)]
enum Shape {
    /// A proto3 field that is left out when it is zero.
    Implicit,
    Optional,
    Required,
    Repeated {
        is_packed: bool,
    },
    /// A map with keys of this type.
    Map(Scalar),
}

/// The wire type of everything that has a length.
const SIZED: u64 = 2;

impl Schema {
    pub(crate) fn types(&self, limits: &Limits) -> Result<Types, Error> {
        let budget = &mut Budget::new(limits);
        let (index, mut types) = (self.index(budget)?, Types::default());
        let mut scopes = vec![(index.package, &self.file.declarations, Vec::new())];
        while let Some((scope, declarations, path)) = scopes.pop() {
            for (position, message) in (0..).zip(&declarations.messages) {
                let (id, path) = (index.declared(scope, &message.name), [path.as_slice(), &[position]].concat());
                budget.spend(path.len())?;
                types.roots.insert(path.clone(), id);
                scopes.push((id, &message.declarations, path));
            }
        }
        let mut pending: Vec<Id> = types.roots.values().copied().collect();
        while let Some(id) = pending.pop() {
            match index.definition(id) {
                Definition::Message(message, _) if !types.messages.contains_key(&id) => {
                    let message = resolve(&index, id, message, self.file.is_proto3(), budget)?;
                    pending.extend(message.fields.iter().filter_map(|field| match field.item {
                        Item::Enum(id) | Item::Message(id) => Some(id),
                        Item::Scalar(_) => None,
                    }));
                    types.messages.insert(id, message);
                }
                Definition::Enum(declared) => {
                    let values = || declared.values.iter().map(|value| (value.number, value.name.clone())).collect();
                    types.enums.entry(id).or_insert_with(values);
                }
                _ => {}
            }
        }
        // A stored file may define a name twice, and the last definition need not be a message.
        types.roots.retain(|_, id| types.messages.contains_key(id));
        Ok(types)
    }
}

fn resolve<'f>(
    index: &Index<'f>,
    id: Id,
    message: &'f syntax::Message,
    is_proto3: bool,
    budget: &mut Budget,
) -> Result<Message, Error> {
    let mut fields = Vec::new();
    let mut names: BTreeSet<String> = message.all_fields().map(|(field, _)| field.name.clone()).collect();
    for (field, oneof) in message.all_fields() {
        budget.spend_on(&field.name)?;
        let (key, resolved) = match index.resolve_maps(id, &field.field_type, budget)? {
            Resolved::Map(key, value) => (Some(key), *value),
            other => (None, other),
        };
        let item = match resolved {
            Resolved::Scalar(scalar) => Item::Scalar(scalar),
            Resolved::Enum(id) => Item::Enum(id),
            Resolved::Message(id) => Item::Message(id),
            Resolved::Group(_) | Resolved::Map(..) | Resolved::Unknown(_) => continue,
        };
        let packed = field.options.iter().find(|option| option.is("packed"));
        let is_packed = packed.map_or(is_proto3, |option| option.value.as_str() == Some("true"));
        let shape = match (key, field.label) {
            (Some(key), _) => Shape::Map(key),
            (_, Some(Label::Repeated)) => Shape::Repeated { is_packed: is_packed && item.wire_type() != SIZED },
            (_, Some(Label::Required)) => Shape::Required,
            (_, None) if oneof.is_none() && !matches!(item, Item::Message(_)) => Shape::Implicit,
            _ => Shape::Optional,
        };
        let json_name = json_name(field);
        let json_name = names.insert(json_name.clone()).then_some(json_name);
        let number = field.number.unsigned_abs().into();
        fields.push(Field { name: field.name.clone(), json_name, number, item, shape, oneof });
    }
    fields.sort_by_key(|field| field.number);
    let numbers = fields.iter().enumerate().map(|(position, field)| (field.number, position)).collect();
    Ok(Message { name: index.full_name(id, budget)?.trim_start_matches('.').to_owned(), fields, numbers })
}

/// Returns the option `json_name`, or else protoc's default: `item_count` has `itemCount`.
fn json_name(field: &syntax::Field) -> String {
    if let Some(name) = field.options.iter().find(|option| option.is("json_name")).and_then(|one| one.value.as_str()) {
        return name.to_owned();
    }
    let mut parts = field.name.split('_');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for mut letters in parts.map(str::chars) {
        name.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        name.push_str(letters.as_str());
    }
    name
}

impl Field {
    fn is_named(&self, key: &str) -> bool {
        self.name == key || self.json_name.as_deref() == Some(key)
    }
}

impl Item {
    fn wire_type(self) -> u64 {
        match self {
            Self::Enum(_) => 0,
            Self::Message(_) => SIZED,
            Self::Scalar(scalar) => match scalar.encoding {
                Encoding::Varint | Encoding::Zigzag => 0,
                Encoding::Fixed64 | Encoding::Double => 1,
                Encoding::Bytes => SIZED,
                Encoding::Fixed32 | Encoding::Float => 5,
            },
        }
    }
}
