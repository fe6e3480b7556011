//! Describes a schema with all its dependencies to `prost-reflect`.
//!
//! The index has already resolved imports as Confluent does, so the result is one proto2 file, in which each part of a
//! package is a message. Two things keep the bytes of a key the same as Java's. A map is a plain list of entries, because
//! the crate would write it in random order. And every field has presence, because the crate would leave out `-0.0`.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumOptions, EnumValueDescriptorProto, FieldDescriptorProto, FieldOptions,
    FileDescriptorProto, OneofDescriptorProto,
};
use prost_reflect::{DescriptorPool, FieldDescriptor, Kind};

use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limits};
use crate::protobuf::index::{Definition, Id, Index, ROOT, Resolved};
use crate::protobuf::syntax::{Enum, Field, File, Label, Message};
use crate::protobuf::{BUILT_IN, Schema, descriptor};

/// Ends the name of a map's entry type. No declared name has a space.
const ENTRY: &str = " entry";
/// Each enum has this name, in a scope of its own. Unlike the crate, a registry lets two enums have a value of one name.
const ENUM: &str = "the enum";

/// The complete definitions of the package `google.protobuf`.
static WELL_KNOWN: LazyLock<Vec<File>> = LazyLock::new(|| {
    let read = |bytes| descriptor::decode(&BASE64_STANDARD.encode(bytes), &Limits::default());
    DescriptorPool::global().files().map(|file| read(file.encode_to_vec()).expect("these files are valid")).collect()
});

/// Returns whether this is a proto3 field that is left out when it is zero.
pub(super) fn is_implicit(field: &FieldDescriptor) -> bool {
    field.field_descriptor_proto().proto3_optional == Some(false)
}

/// Returns the key and the value of a map's entries, if this is the type of those.
pub(super) fn entry_fields(kind: &Kind) -> Option<(FieldDescriptor, FieldDescriptor)> {
    let entry = kind.as_message().filter(|message| message.name().ends_with(ENTRY))?;
    entry.get_field(1).zip(entry.get_field(2))
}

/// Returns whether this is the enum whose only value stands for JSON's `null`.
pub(super) fn is_null_value(kind: &Kind) -> bool {
    kind.as_enum().is_some_and(|found| found.full_name().strip_suffix(ENUM) == Some("google.protobuf.NullValue scope."))
}

impl Schema {
    pub(super) fn pool(&self, budget: &mut Budget) -> Result<DescriptorPool, Error> {
        let others = BUILT_IN.iter().chain(&*WELL_KNOWN).chain(self.dependencies.iter().map(|(_, file)| file));
        let index = Index::new(others, &self.file, budget)?;
        let root = Builder { index: &index, budget }.scope(ROOT)?;
        let file = FileDescriptorProto { message_type: root.nested_type, ..Default::default() };
        let mut pool = DescriptorPool::new();
        let invalid =
            |error| Error::invalid(format!("Protobuf does not allow the schema: {}", excerpt(&format!("{error}"))));
        pool.add_file_descriptor_proto(file).map_err(invalid)?;
        Ok(pool)
    }
}

struct Builder<'b, 'f> {
    index: &'b Index<'f>,
    budget: &'b mut Budget,
}

impl<'f> Builder<'_, 'f> {
    /// Describes a package or a message, with all that is declared in it. The parser bounds the depth of both.
    fn scope(&mut self, id: Id) -> Result<DescriptorProto, Error> {
        let mut scope = DescriptorProto::default();
        // The pool keeps the full name of every type, field and enum value.
        let steps = 1 + self.index.full_name(id, self.budget)?.len() / 8;
        for (name, child) in self.index.children(id) {
            match self.index.definition(child) {
                Definition::Package | Definition::Message(..) => {
                    scope.nested_type.push(DescriptorProto { name: Some(name.into()), ..self.scope(child)? });
                }
                Definition::Enum(declared) if !declared.values.is_empty() => {
                    self.budget.spend(steps * (1 + declared.values.len()))?;
                    let (name, enum_type) = (Some(format!("{name} scope")), vec![enumeration(declared)]);
                    scope.nested_type.push(DescriptorProto { name, enum_type, ..Default::default() });
                }
                Definition::Enum(_) | Definition::Extension(_) => {}
            }
        }
        if let Definition::Message(message, _) = self.index.definition(id) {
            self.budget.spend(steps * (message.all_fields().count() + message.oneofs.len()))?;
            self.fields(id, message, &mut scope)?;
        }
        Ok(scope)
    }

    fn fields(&mut self, id: Id, message: &'f Message, scope: &mut DescriptorProto) -> Result<(), Error> {
        let oneof = |name: &String| OneofDescriptorProto { name: Some(format!("{name} oneof")), options: None };
        scope.oneof_decl = message.oneofs.iter().map(|declared| oneof(&declared.name)).collect();
        let mut names: BTreeSet<String> = message.all_fields().map(|(field, _)| name(field)).collect();
        for (field, oneof) in message.all_fields() {
            let (key, resolved) = match self.index.resolve_maps(id, &field.field_type, self.budget)? {
                Resolved::Map(key, value) => (Some(key), *value),
                other => (None, other),
            };
            let Some(mut described) = self.field(&name(field), field.number, &resolved)? else { continue };
            if let Some(key) = key {
                let value = FieldDescriptorProto { name: Some("value".into()), number: Some(2), ..described.clone() };
                let parts = self.field("key", 1, &Resolved::Scalar(key))?.into_iter().chain([value]).collect();
                let entry = format!("{}{ENTRY}", field.name);
                described.set_type(Type::Message);
                described.type_name = Some(format!("{}.{entry}", self.index.full_name(id, self.budget)?));
                scope.nested_type.push(DescriptorProto { name: Some(entry), field: parts, ..Default::default() });
            }
            let label = key.map_or(field.label, |_| Some(Label::Repeated));
            let packed = field.options.iter().find(|option| option.is("packed"));
            let is_packed = packed.map_or(self.index.is_proto3(id), |option| option.value.as_str() == Some("true"));
            let is_implicit = label.is_none() && oneof.is_none() && described.r#type() != Type::Message;
            // A declared name, or an earlier field's JSON name, takes precedence.
            let json_name = Some(json_name(field)).filter(|json_name| names.insert(json_name.clone()));
            scope.field.push(FieldDescriptorProto {
                label: Some(label.unwrap_or(Label::Optional) as i32),
                json_name: json_name.or_else(|| described.name.clone()),
                oneof_index: oneof.map(|index| index as i32),
                options: (label == Some(Label::Repeated))
                    .then(|| FieldOptions { packed: Some(is_packed), ..Default::default() }),
                proto3_optional: is_implicit.then_some(false),
                ..described
            });
        }
        Ok(())
    }

    /// Describes a single value. A stored schema may use a type that is not defined, whose fields then count as unknown.
    fn field(
        &mut self,
        name: &str,
        number: i32,
        resolved: &Resolved<'_>,
    ) -> Result<Option<FieldDescriptorProto>, Error> {
        let has_values = |id| matches!(self.index.definition(id), Definition::Enum(found) if !found.values.is_empty());
        let (code, target) = match *resolved {
            Resolved::Scalar(scalar) => (scalar.code, None),
            Resolved::Enum(id) if has_values(id) => (Type::Enum as i32, Some(id)),
            Resolved::Enum(_) => (Type::Int32 as i32, None),
            Resolved::Message(id) => (Type::Message as i32, Some(id)),
            Resolved::Group(id) => (Type::Group as i32, Some(id)),
            Resolved::Map(..) | Resolved::Unknown(_) => return Ok(None),
        };
        let type_name = target.map(|id| self.index.full_name(id, self.budget)).transpose()?;
        let type_name =
            type_name.map(|name| if code == Type::Enum as i32 { format!("{name} scope.{ENUM}") } else { name });
        let (name, number) = (Some(name.into()), Some(number));
        Ok(Some(FieldDescriptorProto { name, number, r#type: Some(code), type_name, ..Default::default() }))
    }
}

fn enumeration(declared: &Enum) -> EnumDescriptorProto {
    let value = |name: &String, number| EnumValueDescriptorProto {
        name: Some(name.clone()),
        number: Some(number),
        options: None,
    };
    EnumDescriptorProto {
        name: Some(ENUM.into()),
        value: declared.values.iter().map(|one| value(&one.name, one.number)).collect(),
        options: Some(EnumOptions { allow_alias: Some(true), ..Default::default() }),
        ..Default::default()
    }
}

fn name(field: &Field) -> String {
    if field.group().is_some() { field.name.to_lowercase() } else { field.name.clone() }
}

/// Returns the option `json_name`, or else protoc's default: `item_count` has `itemCount`.
fn json_name(field: &Field) -> String {
    if let Some(name) = field.options.iter().find(|option| option.is("json_name")).and_then(|one| one.value.as_str()) {
        return name.to_owned();
    }
    let own = name(field);
    let mut parts = own.split('_');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for mut letters in parts.map(str::chars) {
        name.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        name.push_str(letters.as_str());
    }
    name
}
