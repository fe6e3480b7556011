//! The rules for a new Protobuf schema: what no client could load is rejected.
//!
//! An import without a reference is accepted, as in Confluent. Files often import options that only code generators read.

use std::collections::BTreeSet;

use super::index::{Id, Index, Resolved, undefined};
use super::syntax::{Declarations, Enum, Field, FieldType, File, Label, Message, NUMBER_MAX};
use crate::error::{Error, excerpt};
use crate::limits::Budget;
use crate::schema::check_identifier;

pub(super) fn validate(file: &File, index: &Index<'_>, budget: &mut Budget) -> Result<(), Error> {
    if let Some(duplicate) = index.duplicate {
        let name = excerpt(&index.local_name(duplicate).join("."));
        return Err(Error::invalid(format!("{name} is defined twice; rename one")));
    }
    for service in &file.services {
        for payload in service.methods.iter().flat_map(|method| [&method.request, &method.response]) {
            index.require_type(index.package, &payload.type_name, budget).map_err(within("service", &service.name))?;
        }
    }
    Validator { is_proto3: file.is_proto3(), index, budget }.declarations(index.package, &file.declarations)
}

struct Validator<'v> {
    is_proto3: bool,
    index: &'v Index<'v>,
    budget: &'v mut Budget,
}

impl Validator<'_> {
    fn declarations(&mut self, scope: Id, declarations: &Declarations) -> Result<(), Error> {
        for message in &declarations.messages {
            self.message(scope, message).map_err(within("message", &message.name))?;
        }
        for declared in &declarations.enums {
            enumeration(declared).map_err(within("enum", &declared.name))?;
        }
        for extend in &declarations.extends {
            self.index.require_type(scope, &extend.target, self.budget).map_err(within("extend", &extend.target))?;
            for field in &extend.fields {
                self.field(scope, field, false).map_err(within("extension", &field.name))?;
            }
        }
        Ok(())
    }

    fn message(&mut self, outer: Id, message: &Message) -> Result<(), Error> {
        check_identifier(&message.name)?;
        message.oneofs.iter().try_for_each(|oneof| check_identifier(&oneof.name))?;
        let scope = self.index.declared(outer, &message.name);
        let (mut names, mut numbers) = (BTreeSet::new(), BTreeSet::new());
        for (field, oneof) in message.all_fields() {
            self.field(scope, field, oneof.is_some()).map_err(within("field", &field.name))?;
            if !names.insert(&field.name) {
                return Err(Error::invalid(format!("two fields are named {}; rename one", excerpt(&field.name))));
            }
            if !numbers.insert(field.number) {
                return Err(Error::invalid(format!("two fields have the number {}; change one", field.number)));
            }
        }
        self.declarations(scope, &message.declarations)
    }

    fn field(&mut self, scope: Id, field: &Field, is_in_oneof: bool) -> Result<(), Error> {
        check_identifier(&field.name)?;
        if !(1..=NUMBER_MAX).contains(&field.number) {
            return Err(Error::invalid(format!("the number must be from 1 to {NUMBER_MAX}; got {}", field.number)));
        }
        let is_map = matches!(field.field_type, FieldType::Map(..));
        let broken_rule = match field.label {
            _ if is_map && is_in_oneof => Some("a oneof must not contain a map; wrap the map in a message"),
            Some(_) if is_map || is_in_oneof => Some("maps and the fields of a oneof must not have a label"),
            Some(Label::Required) if self.is_proto3 => Some("proto3 has no required fields; remove the label"),
            None if !(self.is_proto3 || is_map || is_in_oneof) => {
                Some("proto2 needs optional, required or repeated; add one, or begin with syntax = \"proto3\";")
            }
            _ => None,
        };
        if let Some(rule) = broken_rule {
            return Err(Error::invalid(rule));
        }
        let mut resolved = self.index.resolve(scope, &field.field_type, self.budget)?;
        if let Resolved::Map(_, value) = resolved {
            resolved = *value;
        }
        if let Resolved::Unknown(name) = resolved {
            return Err(undefined(name));
        }
        field.group().map_or(Ok(()), |group| self.message(scope, group))
    }
}

fn enumeration(enumeration: &Enum) -> Result<(), Error> {
    check_identifier(&enumeration.name)?;
    let mut names = BTreeSet::new();
    for value in &enumeration.values {
        check_identifier(&value.name)?;
        if !names.insert(&value.name) {
            return Err(Error::invalid(format!("two values are named {}; rename one", excerpt(&value.name))));
        }
    }
    Ok(())
}

fn within(kind: &str, name: &str) -> impl FnOnce(Error) -> Error {
    move |error| error.within(format!("{kind} {}", excerpt(name)))
}
