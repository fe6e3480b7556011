//! Rewrites a syntax tree for `normalize=true`, so that a file and the descriptor compiled from it get the same text:
//! names are qualified, maps are spelled as maps, and everything is sorted whose order has no meaning.
//!
//! Messages keep their order, because records refer to them by position.

use std::sync::Arc;

use indexmap::IndexMap;

use super::index::{Definition, Id, Index, Resolved, undefined};
use super::syntax::{
    Constant, Declarations, Extend, ExtensionRanges, Field, FieldType, File, Label, Message, Range, Reserved, Setting,
};
use crate::error::Error;
use crate::limits::Budget;

pub(super) fn normalize(file: &File, index: &Index<'_>, budget: &mut Budget) -> Result<File, Error> {
    let (mut file, scope, mut normalizer) = (file.clone(), index.package, Normalizer { index, budget });
    file.syntax = file.syntax.filter(|syntax| *syntax == "proto3");
    for imports in [&mut file.imports, &mut file.public_imports] {
        imports.sort();
        imports.dedup();
    }
    normalizer.options(scope, &mut file.options)?;
    normalizer.declarations(scope, &mut file.declarations)?;
    for service in &mut file.services {
        normalizer.options(scope, &mut service.options)?;
        for method in &mut service.methods {
            method.request.type_name = normalizer.index.qualify(scope, &method.request.type_name, normalizer.budget)?;
            method.response.type_name =
                normalizer.index.qualify(scope, &method.response.type_name, normalizer.budget)?;
            normalizer.options(scope, &mut method.options)?;
        }
    }
    Ok(file)
}

struct Normalizer<'n> {
    index: &'n Index<'n>,
    budget: &'n mut Budget,
}

/// A field of an option's value, and the scope in which its type is looked up.
type OptionField<'f> = (Id, &'f Field);

impl<'n> Normalizer<'n> {
    fn declarations(&mut self, scope: Id, declarations: &mut Declarations) -> Result<(), Error> {
        declarations.messages.retain(|message| message.map_entry().is_none());
        for message in &mut declarations.messages {
            self.message(scope, message)?;
        }
        for enumeration in &mut declarations.enums {
            split_reserved(&mut enumeration.reserved);
            self.options(scope, &mut enumeration.options)?;
            enumeration.values.sort_by(|left, right| (left.number, &left.name).cmp(&(right.number, &right.name)));
            enumeration.values.iter_mut().try_for_each(|value| self.options(scope, &mut value.options))?;
        }
        let mut by_target: IndexMap<String, Vec<Field>> = IndexMap::new();
        for extend in declarations.extends.drain(..).filter(|extend| !extend.fields.is_empty()) {
            by_target.entry(self.index.qualify(scope, &extend.target, self.budget)?).or_default().extend(extend.fields);
        }
        for (target, mut fields) in by_target {
            self.fields(scope, &mut fields)?;
            declarations.extends.push(Extend { target, fields });
        }
        Ok(())
    }

    fn message(&mut self, outer: Id, message: &mut Message) -> Result<(), Error> {
        let scope = self.index.declared(outer, &message.name);
        split_reserved(&mut message.reserved);
        self.options(scope, &mut message.options)?;
        self.fields(scope, &mut message.fields)?;
        message.oneofs.retain(|oneof| !oneof.fields.is_empty());
        for oneof in &mut message.oneofs {
            self.options(scope, &mut oneof.options)?;
            self.fields(scope, &mut oneof.fields)?;
        }
        message.oneofs.sort_by_key(|oneof| oneof.fields[0].number);
        for mut statement in std::mem::take(&mut message.extension_ranges) {
            self.options(scope, Arc::make_mut(&mut statement.options))?;
            let alone =
                |range: &Range| ExtensionRanges { ranges: vec![shortened(*range)], options: statement.options.clone() };
            message.extension_ranges.extend(statement.ranges.iter().map(alone));
        }
        message.extension_ranges.sort_by_key(|statement| statement.ranges[0].first);
        self.declarations(scope, &mut message.declarations)
    }

    fn fields(&mut self, scope: Id, fields: &mut [Field]) -> Result<(), Error> {
        fields.sort_by_key(|field| field.number);
        for field in fields {
            if let FieldType::Group(message) = &mut field.field_type {
                self.message(scope, message)?;
                continue;
            }
            let resolved = self.index.resolve_maps(scope, &field.field_type, self.budget)?;
            field.field_type = self.spelled(resolved)?;
            field.label = field.label.filter(|_| !matches!(field.field_type, FieldType::Map(..)));
            self.options(scope, &mut field.options)?;
        }
        Ok(())
    }

    fn spelled(&mut self, resolved: Resolved<'_>) -> Result<FieldType, Error> {
        Ok(match resolved {
            Resolved::Scalar(scalar) => FieldType::Scalar(scalar),
            Resolved::Map(key, value) => FieldType::Map(key, self.spelled(*value)?.into()),
            Resolved::Enum(id) | Resolved::Message(id) | Resolved::Group(id) => {
                FieldType::Named(self.index.full_name(id, self.budget)?)
            }
            Resolved::Unknown(name) => return Err(undefined(name)),
        })
    }

    /// Sorts options. A custom option with a known definition gets its full name, and one value for all its settings.
    fn options(&mut self, scope: Id, options: &mut Vec<Setting>) -> Result<(), Error> {
        let mut singular: IndexMap<Id, usize> = IndexMap::new();
        for mut option in std::mem::take(options) {
            let known =
                if option.is_custom { self.index.find_extension(scope, &option.name, self.budget)? } else { None };
            if let Some(id) = known
                && let Definition::Extension(field) = self.index.definition(id)
            {
                let name = self.index.full_name(id, self.budget)?.split_off(1);
                option = Setting { name, is_custom: true, path: Vec::new(), value: option.whole_value() };
                if let Some(&position) = singular.get(&id) {
                    self.merge(Some((self.index.parent(id), field)), &mut options[position].value, option.value)?;
                    continue;
                }
                if field.label != Some(Label::Repeated) {
                    singular.insert(id, options.len());
                }
            }
            options.push(option);
        }
        options.sort_by(|left, right| left.name.cmp(&right.name));
        options.iter_mut().try_for_each(|option| self.constant(scope, &mut option.value))
    }

    /// Merges two values of a field as Protobuf's text format does. An unknown field counts as repeated.
    fn merge(&mut self, field: Option<OptionField<'n>>, earlier: &mut Constant, later: Constant) -> Result<(), Error> {
        let Some((scope, field)) = field.filter(|(_, field)| field.label != Some(Label::Repeated) && !is_map(field))
        else {
            let mut items = std::mem::replace(earlier, Constant::List(Vec::new())).into_items();
            for item in later.into_items() {
                self.budget.spend((1 + items.len()) * weight(&item))?;
                if !items.contains(&item) {
                    items.push(item);
                }
            }
            *earlier = Constant::List(items);
            return Ok(());
        };
        match (earlier, later) {
            (Constant::Map(earlier), Constant::Map(later)) => {
                for (key, value) in *later {
                    if let Some(existing) = earlier.get_mut(&key) {
                        let member = self.member((scope, field), &key)?;
                        self.merge(member, existing, value)?;
                    } else {
                        earlier.insert(key, value);
                    }
                }
            }
            (earlier, later) => *earlier = later,
        }
        Ok(())
    }

    /// Returns a field of the message that is another field's type.
    fn member(&mut self, (scope, field): OptionField<'n>, name: &str) -> Result<Option<OptionField<'n>>, Error> {
        let Resolved::Message(id) = self.index.resolve(scope, &field.field_type, self.budget)? else { return Ok(None) };
        let Definition::Message(message, _) = self.index.definition(id) else { return Ok(None) };
        self.budget.spend((message.all_fields().count() + message.oneofs.len()) * (1 + name.len() / 16))?;
        Ok(message.all_fields().find(|(member, _)| member.name == name).map(|(member, _)| (id, member)))
    }

    fn constant(&mut self, scope: Id, constant: &mut Constant) -> Result<(), Error> {
        match constant {
            Constant::Text(_) => {}
            Constant::Word(word) => *word = respelled(word).unwrap_or_else(|| word.clone()),
            Constant::List(items) => items.iter_mut().try_for_each(|item| self.nested_constant(scope, item))?,
            Constant::Map(entries) => {
                for (mut key, mut value) in std::mem::take(&mut **entries) {
                    self.nested_constant(scope, &mut value)?;
                    if let Some(name) = key.strip_prefix('[').and_then(|key| key.strip_suffix(']'))
                        && let Some(id) = self.index.find_extension(scope, name, self.budget)?
                    {
                        key = format!("[{}]", &self.index.full_name(id, self.budget)?[1..]);
                    }
                    if !matches!(&value, Constant::List(items) if items.is_empty()) {
                        entries.entry(key).or_insert(value);
                    }
                }
                entries.sort_keys();
            }
        }
        Ok(())
    }

    /// Normalizes a value inside another, where a list of one item is the same as that item.
    fn nested_constant(&mut self, scope: Id, constant: &mut Constant) -> Result<(), Error> {
        self.constant(scope, constant)?;
        if let Constant::List(items) = constant
            && items.len() == 1
        {
            *constant = items.remove(0);
        }
        Ok(())
    }
}

/// Gives each reserved number, range and name a statement of its own, numbers first.
fn split_reserved(statements: &mut Vec<Vec<Reserved>>) {
    let alone = |item| match item {
        Reserved::Numbers(range) => vec![Reserved::Numbers(shortened(range))],
        name @ Reserved::Name(_) => vec![name],
    };
    *statements = statements.drain(..).flatten().map(alone).collect();
    statements.sort_by_cached_key(|items| match &items[0] {
        Reserved::Numbers(range) => (range.first, range.last.map(|last| last.to_string())),
        Reserved::Name(name) => (i32::MAX, Some(name.clone())),
    });
}

fn shortened(range: Range) -> Range {
    Range { last: range.last.filter(|last| *last != range.first), ..range }
}

/// Returns a number in decimal notation. Confluent keeps three decimal places, and the texts must be equal.
fn respelled(word: &str) -> Option<String> {
    let (sign, digits) = word.strip_prefix('-').map_or(("", word), |digits| ("-", digits));
    if digits.starts_with('-') {
        return None;
    }
    let integer = match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        Some(hexadecimal) => Some((hexadecimal, 16)),
        None if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            Some((digits, if digits.starts_with('0') { 8 } else { 10 }))
        }
        None => None,
    };
    let magnitude = match integer {
        Some((digits, radix)) => u128::from_str_radix(digits, radix).ok()?.to_string(),
        None => {
            let value: f64 = digits
                .strip_suffix(['f', 'F'])
                .unwrap_or(digits)
                .parse()
                .ok()
                .filter(|value: &f64| value.is_finite())?;
            let text = value.to_string();
            if text.contains('.') {
                format!("{value:.3}").trim_end_matches('0').trim_end_matches('.').to_owned()
            } else {
                text
            }
        }
    };
    Some(if magnitude == "0" { magnitude } else { format!("{sign}{magnitude}") })
}

fn is_map(field: &Field) -> bool {
    matches!(field.field_type, FieldType::Map(..))
}

/// Returns the steps for comparing a value with another.
fn weight(constant: &Constant) -> usize {
    1 + match constant {
        Constant::Text(text) | Constant::Word(text) => text.len() / 16,
        Constant::Map(entries) => entries.iter().map(|(key, value)| key.len() / 16 + weight(value)).sum(),
        Constant::List(items) => items.iter().map(weight).sum(),
    }
}
