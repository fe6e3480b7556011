//! Writes JSON in Avro's binary encoding. It takes what `decode` prints, and Avro's own JSON encoding.

use indexmap::IndexMap;

use super::spelling::{Notation, Spelling};
use super::{Field, Id, Kind, Schema, Type};
use crate::data::{self, Fit, Meter, Mismatch, put_zigzag};
use crate::value::{Number, Object, Value};

impl Schema {
    pub(crate) fn encode(&self, value: &Value, notation: Notation, meter: &mut Meter) -> Fit<Vec<u8>> {
        let (root, mut writer) = (&self.types[self.root], Writer::new(self, notation, meter));
        if root.is_unframed() {
            return writer.spelling.bytes(root, value);
        }
        writer.write(self.root, value, 0)?;
        let Writer { out, spelling, .. } = writer;
        // A later field has shown that an earlier one may not be base64.
        if spelling.has_base64 && spelling.notation != notation {
            return self.encode(value, spelling.notation, meter);
        }
        Ok(out)
    }

    /// Returns whether a value could be taken for the name of a branch around another value, like a map with the key `map`.
    pub(super) fn names(&self, branch: Id, value: &Value, meter: &mut Meter) -> bool {
        let inner = self.types[branch].unwrapped(value);
        inner.is_some_and(|inner| {
            !matches!(Writer::new(self, Notation::Own, meter).attempt(branch, inner, 0), Ok(Err(_)))
        })
    }
}

impl Type {
    /// Returns the value inside an object that names this type.
    fn unwrapped<'v>(&self, value: &'v Value) -> Option<&'v Value> {
        value.as_member().filter(|(name, _)| *name == self.label()).map(|(_, inner)| inner)
    }
}

struct Writer<'s, 'm> {
    schema: &'s Schema,
    out: Vec<u8>,
    meter: &'m mut Meter,
    spelling: Spelling,
    /// The value is a field's default. Its bytes are characters, and its unions take the first branch that fits.
    is_default: bool,
}

/// A value that fits a type, but has not been written yet.
struct Attempt {
    bytes: Vec<u8>,
    spelling: Spelling,
}

impl<'s, 'm> Writer<'s, 'm> {
    fn new(schema: &'s Schema, notation: Notation, meter: &'m mut Meter) -> Self {
        Self { schema, out: Vec::new(), meter, spelling: Spelling { notation, has_base64: false }, is_default: false }
    }

    fn write(&mut self, id: Id, value: &Value, depth: usize) -> Fit<()> {
        self.meter.enter(depth)?;
        let own = &self.schema.types[id];
        match (&own.kind, value) {
            (Kind::Primitive("null"), Value::Null) => {}
            (Kind::Primitive("boolean"), Value::Bool(flag)) => self.out.push((*flag).into()),
            (Kind::Primitive("int"), _) => self.long(data::to_integer::<i32>(value, "an int")?.into()),
            (Kind::Primitive("long"), _) => self.long(data::to_integer(value, "a long")?),
            // The schema's author has chosen the default, and Java rounds it.
            (Kind::Primitive("float"), Value::Number(number)) if self.is_default => {
                self.out.extend((number.as_f64() as f32).to_le_bytes());
            }
            (Kind::Primitive("double"), Value::Number(number)) if self.is_default => {
                self.out.extend(number.as_f64().to_le_bytes());
            }
            (Kind::Primitive("float"), _) => self.out.extend(data::to_float::<f32>(value, "a float")?.to_le_bytes()),
            (Kind::Primitive("double"), _) => self.out.extend(data::to_float::<f64>(value, "a double")?.to_le_bytes()),
            (Kind::Primitive("string"), Value::String(text)) => self.sized(text.as_bytes())?,
            (Kind::Primitive("bytes"), _) => self.bytes(own, value).and_then(|bytes| self.sized(&bytes))?,
            (Kind::Fixed(size), _) => {
                self.meter.spend(size.unsigned_abs() as usize / 32)?;
                self.bytes(own, value).map(|bytes| self.out.extend(bytes))?;
            }
            (Kind::Enum { symbols, .. }, _) => {
                let one_of = || format!("one of {}", data::listed(symbols.iter().map(String::as_str)));
                let index = value.as_str().and_then(|symbol| symbols.get_index_of(symbol));
                self.long(index.ok_or_else(|| Mismatch::must_be(one_of(), value))? as i64);
            }
            (Kind::Union(branches), _) => self.union(branches, value, depth + 1)?,
            (Kind::Record { fields, .. }, Value::Object(members)) => self.record(fields, members, depth)?,
            (Kind::Array(item), Value::Array(items)) => {
                self.block(items.len());
                for (index, value) in items.iter().enumerate() {
                    self.write(*item, value, depth + 1).map_err(|why| why.in_item(index))?;
                }
                self.long(0);
            }
            (Kind::Map(item), Value::Object(members)) => {
                self.block(members.len());
                for (key, value) in members.iter() {
                    self.sized(key.as_bytes())?;
                    self.write(*item, value, depth + 1).map_err(|why| why.in_field(key))?;
                }
                self.long(0);
            }
            _ => return Err(Mismatch::must_be(format_args!("of type {}", own.label()), value)),
        }
        Ok(())
    }

    fn record(&mut self, fields: &IndexMap<String, Field>, members: &Object, depth: usize) -> Fit<()> {
        if let Some(unknown) = members.keys().find(|key| !fields.contains_key(*key)) {
            return Err(Mismatch::not_a_field(unknown, fields.keys().map(String::as_str)));
        }
        let was_default = self.is_default;
        for (name, field) in fields {
            let (given, missing) = (members.get(name), || Mismatch::new("is missing, and has no default"));
            self.is_default = was_default || given.is_none();
            let value = given.or(field.default.as_ref()).ok_or_else(missing);
            let written = value.and_then(|value| self.write(field.type_id, value, depth + 1));
            self.is_default = was_default;
            written.map_err(|why| why.in_field(name))?;
        }
        Ok(())
    }

    fn union(&mut self, branches: &[Id], value: &Value, depth: usize) -> Fit<()> {
        let types = &self.schema.types;
        self.meter.spend(branches.len() / 16)?;
        let null = branches.iter().position(|id| matches!(types[*id].kind, Kind::Primitive("null")));
        let named = branches.iter().enumerate().find_map(|(index, id)| Some((index, types[*id].unwrapped(value)?)));
        let optional = self.schema.optional(branches);
        let (index, inner) = match (null, named, optional) {
            (Some(index), ..) if *value == Value::Null => (index, value),
            _ if self.is_default => return self.unnamed(branches, value, depth),
            (_, Some((index, inner)), Some(only)) if index == only && self.spelling.notation != Notation::AvroJson => {
                return self.named_optional(index, branches[index], [value, inner], depth);
            }
            (_, Some((index, inner)), only) if only.is_none_or(|only| only == index) => (index, inner),
            (.., Some(only)) => (only, value),
            _ => return self.unnamed(branches, value, depth),
        };
        self.long(index as i64);
        self.write(branches[index], inner, depth)
    }

    /// Writes an optional value that seems to name its branch. It may also be a map or a record with such a key.
    fn named_optional(&mut self, index: usize, id: Id, [whole, inner]: [&Value; 2], depth: usize) -> Fit<()> {
        let own = &self.schema.types[id];
        // This is how `decode` shows such a map or record.
        if own.unwrapped(inner).is_some()
            && let Ok(named) = self.attempt(id, inner, depth)?
        {
            self.keep(index, named);
            return Ok(());
        }
        let plain = self.attempt(id, whole, depth)?;
        self.spelling.on_avro_json();
        match (plain, self.attempt(id, inner, depth)?) {
            (Ok(_), Ok(_)) => Err(Mismatch::ambiguous(whole, [inner, &Value::member(own.label(), whole.clone())])),
            (plain, named) => plain.or(named).map(|attempt| self.keep(index, attempt)),
        }
    }

    /// Writes the only branch that fits a value.
    fn unnamed(&mut self, branches: &[Id], value: &Value, depth: usize) -> Fit<()> {
        let (types, mut fitting, mut closest) = (&self.schema.types, Vec::new(), None);
        for (index, id) in branches.iter().enumerate() {
            match self.attempt(*id, value, depth)? {
                Ok(attempt) => fitting.push((index, &types[*id], attempt)),
                Err(why) if why.is_ambiguous() && types[*id].is_usual(value) => return Err(why),
                Err(why) => closest = closest.or(why.is_nested().then_some(why)),
            }
        }
        if !self.is_default && fitting.iter().any(|(_, own, _)| own.is_usual(value)) {
            fitting.retain(|(_, own, _)| own.is_usual(value));
        }
        // A whole number is the same in every plain type that holds it.
        let is_same = value.as_number().is_some_and(Number::is_integer)
            && fitting
                .iter()
                .all(|(_, own, _)| own.properties.as_ref().is_none_or(|all| !all.contains_key("logicalType")));
        if let [(_, one, _), (_, other, _), ..] = &fitting[..]
            && !(is_same || self.is_default)
        {
            let [one, other] = [one, other].map(|own| Value::member(own.label(), value.clone()));
            return Err(Mismatch::ambiguous(value, [&one, &other]));
        }
        let labels = || data::listed(branches.iter().map(|id| types[*id].label()));
        let misfit =
            || closest.unwrap_or_else(|| Mismatch::must_be(format_args!("of one of the types {}", labels()), value));
        let (index, _, attempt) = fitting.into_iter().next().ok_or_else(misfit)?;
        self.keep(index, attempt);
        Ok(())
    }

    /// Tries a type. The outer error is one after which no other type may be chosen.
    fn attempt(&mut self, id: Id, value: &Value, depth: usize) -> Fit<Fit<Attempt>> {
        let mut trial = Writer { out: Vec::new(), meter: self.meter, ..*self };
        match trial.write(id, value, depth) {
            Err(why) if trial.meter.is_spent() || (why.is_ambiguous() && why.is_nested()) => Err(why),
            written => Ok(written.map(|()| Attempt { bytes: trial.out, spelling: trial.spelling })),
        }
    }

    fn keep(&mut self, branch: usize, attempt: Attempt) {
        self.long(branch as i64);
        self.out.extend(attempt.bytes);
        self.spelling = attempt.spelling;
    }

    fn bytes(&mut self, own: &Type, value: &Value) -> Fit<Vec<u8>> {
        let mut of_default = Spelling { notation: Notation::AvroJson, has_base64: false };
        if self.is_default { &mut of_default } else { &mut self.spelling }.bytes(own, value)
    }

    fn long(&mut self, value: i64) {
        put_zigzag(&mut self.out, value);
    }

    /// Begins the only block of an array or a map. An empty one has none.
    fn block(&mut self, count: usize) {
        if 0 < count {
            self.long(count as i64);
        }
    }

    fn sized(&mut self, bytes: &[u8]) -> Fit<()> {
        self.meter.spend(bytes.len() / 32)?;
        self.long(bytes.len() as i64);
        self.out.extend(bytes);
        Ok(())
    }
}
