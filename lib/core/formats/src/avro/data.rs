//! Avro's binary encoding.
//!
//! A union with one branch besides `null` is written as its value. In other unions the value is wrapped in an object
//! that names its branch, as in Avro's JSON encoding, so that encoding it again chooses the same branch.

use indexmap::IndexMap;

use super::{Field, Id, Kind, Schema, Type};
use crate::data::{self, Datum, Fit, Meter, Mismatch, put_zigzag, take, take_array, take_zigzag};
use crate::value::{Number, Object, Value};

impl Schema {
    pub(crate) fn decode(&self, mut bytes: &[u8], meter: &mut Meter) -> Fit<Datum<'_>> {
        let root = &self.types[self.root];
        // Confluent's serializer writes a whole value of this type without a length.
        if matches!(root.kind, Kind::Primitive("bytes")) && root.scale().is_none() {
            return Ok(Datum { value: data::from_bytes(bytes), type_name: None, unread: 0 });
        }
        let value = self.read(self.root, &mut bytes, meter, 0)?;
        Ok(Datum { value, type_name: root.name().map(|name| name.0.as_str()), unread: bytes.len() })
    }

    pub(crate) fn encode(&self, value: &Value, meter: &mut Meter) -> Fit<Vec<u8>> {
        let root = &self.types[self.root];
        if matches!(root.kind, Kind::Primitive("bytes")) && root.scale().is_none() {
            return data::to_bytes(value);
        }
        let mut writer = Writer { schema: self, out: Vec::new(), meter, is_default: false };
        writer.write(self.root, value, 0)?;
        Ok(writer.out)
    }

    fn read(&self, id: Id, bytes: &mut &[u8], meter: &mut Meter, depth: usize) -> Fit<Value> {
        meter.enter(depth)?;
        let own = &self.types[id];
        Ok(match &own.kind {
            Kind::Primitive("null") | Kind::Undefined => Value::Null,
            Kind::Primitive("boolean") => Value::Bool(take(bytes, 1)? != [0]),
            Kind::Primitive("int" | "long") => Value::integer(take_zigzag(bytes)?),
            Kind::Primitive("float") => Value::float(f32::from_le_bytes(take_array(bytes)?)),
            Kind::Primitive("double") => Value::double(f64::from_le_bytes(take_array(bytes)?)),
            Kind::Primitive("string") => Value::String(data::from_text(take_sized(bytes)?)?),
            Kind::Primitive(_) => own.shown(take_sized(bytes)?),
            Kind::Fixed(size) => own.shown(take(bytes, size.unsigned_abs() as usize)?),
            Kind::Enum { symbols, .. } => Value::String(meter.name(&symbols[take_index(bytes, symbols.len())?])?),
            Kind::Union(branches) => {
                let branch = branches[take_index(bytes, branches.len())?];
                let value = self.read(branch, bytes, meter, depth + 1)?;
                if value == Value::Null || self.not_null(branches).count() == 1 {
                    return Ok(value);
                }
                Value::Object(Object::from([(meter.name(self.types[branch].label())?, value)]).into())
            }
            Kind::Record { fields, .. } => {
                let mut members = Object::with_capacity(fields.len());
                for (name, field) in fields.iter() {
                    let value = self.read(field.type_id, bytes, meter, depth + 1).map_err(|why| why.in_field(name))?;
                    members.insert(meter.name(name)?, value);
                }
                Value::Object(members.into())
            }
            Kind::Array(item) => {
                let mut items = Vec::new();
                read_blocks(bytes, |bytes| self.read(*item, bytes, meter, depth + 1).map(|item| items.push(item)))?;
                Value::Array(items)
            }
            Kind::Map(item) => {
                let mut members = Object::new();
                read_blocks(bytes, |bytes| {
                    members.insert(data::from_text(take_sized(bytes)?)?, self.read(*item, bytes, meter, depth + 1)?);
                    Ok(())
                })?;
                Value::Object(members.into())
            }
        })
    }

    fn not_null(&self, branches: &[Id]) -> impl Iterator<Item = Id> {
        branches.iter().copied().filter(|id| !matches!(self.types[*id].kind, Kind::Primitive("null"))).take(2)
    }
}

struct Writer<'s, 'm> {
    schema: &'s Schema,
    out: Vec<u8>,
    meter: &'m mut Meter,
    /// The value is a field's default, in which bytes are characters up to U+00FF.
    is_default: bool,
}

impl Writer<'_, '_> {
    fn write(&mut self, id: Id, value: &Value, depth: usize) -> Fit<()> {
        self.meter.enter(depth)?;
        let own = &self.schema.types[id];
        match (&own.kind, value) {
            (Kind::Primitive("null"), Value::Null) => {}
            (Kind::Primitive("boolean"), Value::Bool(flag)) => self.out.push((*flag).into()),
            (Kind::Primitive("int"), _) => self.long(data::to_integer::<i32>(value, "an int", false)?.into()),
            (Kind::Primitive("long"), _) => self.long(data::to_integer(value, "a long", false)?),
            (Kind::Primitive("float"), _) => self.out.extend(data::to_float::<f32>(value)?.to_le_bytes()),
            (Kind::Primitive("double"), _) => self.out.extend(data::to_float::<f64>(value)?.to_le_bytes()),
            (Kind::Primitive("string"), Value::String(text)) => self.sized(text.as_bytes())?,
            (Kind::Primitive("bytes"), _) => self.sized(&self.bytes(own, value, None)?)?,
            (Kind::Fixed(size), _) => {
                let size = size.unsigned_abs() as usize;
                self.meter.spend(size / 32)?;
                let bytes = self.bytes(own, value, Some(size))?;
                if bytes.len() != size {
                    return Err(Mismatch::must_be(format_args!("{size} bytes long"), value));
                }
                self.out.extend(bytes);
            }
            (Kind::Enum { symbols, .. }, _) => {
                let one_of = || format!("one of {}", data::listed(symbols.iter().map(String::as_str)));
                let index = value.as_str().and_then(|symbol| symbols.get_index_of(symbol));
                self.long(index.ok_or_else(|| Mismatch::must_be(one_of(), value))? as i64);
            }
            (Kind::Union(branches), _) => self.union(branches, value, depth)?,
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
            let known = data::listed(fields.keys().map(String::as_str));
            return Err(Mismatch::new(format!("is not in the schema, whose fields are {known}")).in_field(unknown));
        }
        let was_default = self.is_default;
        for (name, field) in fields {
            let missing = || Mismatch::new("is missing, and has no default");
            let value = members.get(name).or(field.default.as_ref()).ok_or_else(missing);
            self.is_default = was_default || !members.contains_key(name);
            let written = value.and_then(|value| self.write(field.type_id, value, depth + 1));
            self.is_default = was_default;
            written.map_err(|why| why.in_field(name))?;
        }
        Ok(())
    }

    /// Writes the branch that the value names, or else the first that fits.
    fn union(&mut self, branches: &[Id], value: &Value, depth: usize) -> Fit<()> {
        let (schema, start) = (self.schema, self.out.len());
        let is_plain = self.is_default || schema.not_null(branches).count() == 1;
        let wrapped = value.as_object().filter(|members| members.len() == 1 && !is_plain).and_then(Object::first);
        let named = wrapped
            .and_then(|(name, inner)| Some((branches.iter().position(|id| schema.types[*id].label() == name)?, inner)));
        if let Some((index, inner)) = named {
            self.long(index as i64);
            return self.write(branches[index], inner, depth + 1);
        }
        let mut closest = None;
        for (index, branch) in branches.iter().enumerate() {
            self.long(index as i64);
            match self.write(*branch, value, depth + 1) {
                Err(why) if !self.meter.is_spent() => {
                    let is_only = is_plain && schema.not_null(branches).eq([*branch]);
                    closest = closest.or((is_only || why.is_nested()).then_some(why));
                }
                done => return done,
            }
            self.out.truncate(start);
        }
        let labels = || data::listed(branches.iter().map(|id| schema.types[*id].label()));
        Err(closest.unwrap_or_else(|| Mismatch::must_be(format_args!("of one of the types {}", labels()), value)))
    }

    fn bytes(&self, own: &Type, value: &Value, size: Option<usize>) -> Fit<Vec<u8>> {
        match (value, own.scale()) {
            (Value::String(text), _) if self.is_default => Ok(text.chars().map(|one| one as u8).collect()),
            (Value::Number(number), Some(scale)) => unscaled(number, scale, size)
                .ok_or_else(|| Mismatch::must_be(format_args!("a decimal with at most {scale} places"), value)),
            _ => data::to_bytes(value),
        }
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

impl Type {
    /// Returns the places after the point, if this is a decimal.
    fn scale(&self) -> Option<u8> {
        let properties = self.properties.as_ref()?;
        let scale = properties.get("scale").map_or(Some(0), |scale| scale.as_number()?.as_str().parse().ok());
        scale.filter(|_| properties.get("logicalType").and_then(Value::as_str) == Some("decimal"))
    }

    /// Returns bytes as a decimal if they are one of up to 128 bits, and otherwise as base64.
    fn shown(&self, bytes: &[u8]) -> Value {
        let Some(scale) = self.scale().filter(|_| (1..=16).contains(&bytes.len())) else {
            return data::from_bytes(bytes);
        };
        let sign = i128::from(bytes[0].cast_signed() >> 7);
        Value::decimal(bytes.iter().fold(sign, |number, byte| number << 8 | i128::from(*byte)), scale)
    }
}

/// Returns a decimal without its point, in two's complement, in as few bytes as possible or in `size`.
fn unscaled(number: &Number, scale: u8, size: Option<usize>) -> Option<Vec<u8>> {
    let (is_negative, all, exponent) = number.decimal();
    let digits = all.trim_end_matches('0');
    let zeros = exponent + (all.len() - digits.len()) as i64 + i64::from(scale);
    let magnitude = match digits {
        "" => 0,
        _ => digits.parse::<i128>().ok()?.checked_mul(10_i128.checked_pow(zeros.try_into().ok()?)?)?,
    };
    let value = if is_negative { -magnitude } else { magnitude };
    let length = (128 - (value ^ (value >> 127)).leading_zeros() as usize) / 8 + 1;
    let padding = std::iter::repeat_n((value >> 127) as u8, size.unwrap_or(0).saturating_sub(length));
    Some(padding.chain(value.to_be_bytes()[16 - length..].iter().copied()).collect())
}

fn take_sized<'b>(bytes: &mut &'b [u8]) -> Fit<&'b [u8]> {
    let length = take_zigzag(bytes)?;
    take(bytes, usize::try_from(length).unwrap_or(usize::MAX))
}

fn take_index(bytes: &mut &[u8], count: usize) -> Fit<usize> {
    let index = take_zigzag(bytes)?;
    let valid = usize::try_from(index).ok().filter(|index| *index < count);
    valid.ok_or_else(|| Mismatch::new(format!("choice {index} is not among the {count} of the schema")))
}

fn read_blocks(bytes: &mut &[u8], mut read_item: impl FnMut(&mut &[u8]) -> Fit<()>) -> Fit<()> {
    loop {
        let count = take_zigzag(bytes)?;
        if count == 0 {
            return Ok(());
        }
        // A negative count is followed by the size of its block.
        if count < 0 {
            take_zigzag(bytes)?;
        }
        (0..count.unsigned_abs()).try_for_each(|_| read_item(bytes))?;
    }
}
