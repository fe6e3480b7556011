//! The default values of Avro fields: whether they fit their types, and their normalized spelling.

use super::{Id, Kind, Type};
use crate::error::{Error, excerpt};
use crate::limits::Budget;
use crate::value::{Number, Object, Value};

/// The doubles for which JSON has no number.
const NOT_FINITE: [&str; 3] = ["NaN", "Infinity", "-Infinity"];

/// Returns a field's default. That of a float or double may be written as a string.
pub(super) fn parse(default: &Value, field_type: &Type) -> Value {
    let text = default.as_str().filter(|_| is_floating(field_type));
    let number = text.and_then(|text| text.trim().parse().ok()).and_then(Number::from_f64);
    number.map_or_else(|| default.clone(), Value::Number)
}

/// Fails if a type is a record with a default that does not fit its field.
pub(super) fn validate(types: &[Type], record: &Type, budget: &mut Budget) -> Result<(), Error> {
    let Kind::Record { fields, .. } = &record.kind else { return Ok(()) };
    for (name, field) in fields.iter() {
        let Some(default) = &field.default else { continue };
        let field_type = &types[field.type_id];
        let is_special = is_floating(field_type) && default.as_str().is_some_and(|text| NOT_FINITE.contains(&text));
        if !is_special && !fits(types, field.type_id, default, budget)? {
            let [name, record, expected, found] =
                [name.as_str(), record.label(), field_type.label(), &default.to_string()].map(excerpt);
            let remedy = if *default == Value::Null { "; use a union with \"null\"" } else { "" };
            return Err(Error::invalid(format!(
                "field {name} of {record}: the default must be a value of its type {expected}; got {found}{remedy}"
            )));
        }
    }
    Ok(())
}

/// Returns a default in which floats and doubles are spelled as such: `1` becomes `1.0`.
pub(super) fn normalize(types: &[Type], id: Id, value: &Value, budget: &mut Budget) -> Result<Value, Error> {
    budget.spend(1)?;
    let spell = |double: f64| Number::from_f64(double).map_or_else(|| value.clone(), Value::Number);
    Ok(match (&types[id].kind, value) {
        (Kind::Primitive("double"), Value::Number(number)) => spell(number.as_f64()),
        (Kind::Primitive("float"), Value::Number(number)) => {
            // Through text, so that 0.1 does not become 0.10000000149011612.
            spell((number.as_f64() as f32).to_string().parse().expect("a float's text is a double"))
        }
        (Kind::Union(branches), _) => match first_fitting(types, branches, value, budget)? {
            Some(branch) => normalize(types, branch, value, budget)?,
            None => value.clone(),
        },
        (Kind::Array(item_type), Value::Array(items)) => {
            let items = items.iter().map(|item| normalize(types, *item_type, item, budget));
            Value::Array(items.collect::<Result<_, _>>()?)
        }
        (kind, Value::Object(members)) => {
            let mut normalized = Object::new();
            for (key, member) in members.iter() {
                let member = match member_type(kind, key) {
                    Some(id) => normalize(types, id, member, budget)?,
                    None => member.clone(),
                };
                normalized.insert(key.clone(), member);
            }
            Value::Object(normalized.into())
        }
        _ => value.clone(),
    })
}

/// Returns whether a value fits a type. Like Java, this takes any string for an enum or a fixed type.
fn fits(types: &[Type], id: Id, value: &Value, budget: &mut Budget) -> Result<bool, Error> {
    budget.spend(1)?;
    let parts: Vec<(Id, &Value)> = match (&types[id].kind, value) {
        (Kind::Union(branches), _) => return Ok(first_fitting(types, branches, value, budget)?.is_some()),
        (Kind::Primitive("null"), Value::Null)
        | (Kind::Primitive("boolean"), Value::Bool(_))
        | (Kind::Primitive("float" | "double"), Value::Number(_))
        | (Kind::Primitive("bytes" | "string") | Kind::Enum { .. } | Kind::Fixed(_), Value::String(_)) => Vec::new(),
        (Kind::Primitive("int"), Value::Number(number)) => return Ok(number.as_str().parse::<i32>().is_ok()),
        (Kind::Primitive("long"), Value::Number(number)) => return Ok(number.as_i64().is_some()),
        (Kind::Array(item_type), Value::Array(items)) => items.iter().map(|item| (*item_type, item)).collect(),
        (Kind::Map(value_type), Value::Object(members)) => members.values().map(|item| (*value_type, item)).collect(),
        (Kind::Record { fields, .. }, Value::Object(members)) => {
            fields.keys().try_for_each(|name| budget.spend_on(name))?;
            if fields.iter().any(|(name, field)| field.default.is_none() && !members.contains_key(name)) {
                return Ok(false);
            }
            fields.iter().filter_map(|(name, field)| Some((field.type_id, members.get(name)?))).collect()
        }
        _ => return Ok(false),
    };
    budget.spend(parts.len() / 4)?;
    for (id, part) in parts {
        if !fits(types, id, part, budget)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn first_fitting(types: &[Type], branches: &[Id], value: &Value, budget: &mut Budget) -> Result<Option<Id>, Error> {
    for branch in branches {
        if fits(types, *branch, value, budget)? {
            return Ok(Some(*branch));
        }
    }
    Ok(None)
}

fn member_type(kind: &Kind, key: &str) -> Option<Id> {
    match kind {
        Kind::Map(value_type) => Some(*value_type),
        Kind::Record { fields, .. } => fields.get(key).map(|field| field.type_id),
        _ => None,
    }
}

fn is_floating(field_type: &Type) -> bool {
    matches!(field_type.kind, Kind::Primitive("float" | "double"))
}
