//! Prints an Avro schema as Java's `Schema.toString` does. Schema GUIDs are hashes of this text, so every byte counts.
//!
//! It is not Avro's "parsing canonical form", which drops defaults, docs and logical types.

use indexmap::IndexSet;

use super::{Field, Id, Kind, Name, Named, PRIMITIVES, Properties, Schema, Type, defaults};
use crate::error::Error;
use crate::limits::{Budget, Limit, Limits};
use crate::value::{Number, Value, write_string};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    Canonical,
    /// Sorts properties and aliases, and spells numbers in defaults by their types.
    Normalized,
    /// Defines the referenced types inline.
    Resolved,
}

pub(super) fn print(schema: &Schema, style: Style, limits: &Limits) -> Result<String, Error> {
    let mut is_known = vec![false; schema.types.len()];
    for id in &schema.referenced {
        is_known[*id] = style != Style::Resolved;
    }
    let (normalizes, budget) = (style == Style::Normalized, Budget::new(limits));
    let mut printer = Printer { types: &schema.types, is_known, normalizes, out: String::new(), budget, limits };
    printer.schema(schema.root, "", 0)?;
    Ok(printer.out)
}

struct Printer<'s> {
    types: &'s [Type],
    /// Whether a type's name is enough, because the type has been printed or is referenced.
    is_known: Vec<bool>,
    normalizes: bool,
    out: String,
    budget: Budget,
    limits: &'s Limits,
}

impl Printer<'_> {
    /// Prints a type inside `depth` brackets. A type is defined where it is first used, so the text may be nested more
    /// deeply than the input.
    fn schema(&mut self, id: Id, namespace: &str, depth: usize) -> Result<(), Error> {
        Limit::TotalBytes.check(self.out.len(), self.limits.total_bytes_max)?;
        let this = &self.types[id];
        if let Some(name) = this.name().filter(|_| self.is_known[id]) {
            write_string(&mut self.out, relative(name, namespace));
            return Ok(());
        }
        self.is_known[id] = true;
        if matches!(this.kind, Kind::Primitive(_)) && this.properties.is_none() {
            write_string(&mut self.out, this.kind.keyword());
            return Ok(());
        }
        self.check_depth(depth + 1)?;
        if let Kind::Union(branches) = &this.kind {
            self.out.push('[');
            for branch in branches {
                self.separate();
                self.schema(*branch, namespace, depth + 1)?;
            }
            self.out.push(']');
            return Ok(());
        }
        self.out.push('{');
        let is_error = matches!(this.kind, Kind::Record { is_error: true, .. }) && !self.normalizes;
        self.text("type", if is_error { "error" } else { this.kind.keyword() });
        if let Some(named) = &this.named {
            self.name(named, namespace);
        }
        self.content(&this.kind, this.name().map_or(namespace, Name::namespace), depth + 1)?;
        self.properties(&this.properties, logical_keys(this), depth + 1)?;
        if let Some(named) = &this.named {
            self.aliases(named, depth + 1)?;
        }
        self.out.push('}');
        Ok(())
    }

    fn name(&mut self, named: &Named, outer: &str) {
        self.text("name", named.name.simple());
        if named.name.namespace() != outer {
            self.text("namespace", named.name.namespace());
        }
        if let Some(doc) = named.doc.as_ref().filter(|doc| !(self.normalizes && doc.is_empty())) {
            self.text("doc", doc);
        }
    }

    fn content(&mut self, kind: &Kind, namespace: &str, depth: usize) -> Result<(), Error> {
        match kind {
            Kind::Array(inner) | Kind::Map(inner) => {
                self.key(if matches!(kind, Kind::Array(_)) { "items" } else { "values" });
                self.schema(*inner, namespace, depth)?;
            }
            Kind::Record { fields, .. } => {
                self.check_depth(depth + 1)?;
                self.key("fields");
                self.out.push('[');
                fields.iter().try_for_each(|(name, field)| self.field(name, field, namespace, depth + 2))?;
                self.out.push(']');
            }
            Kind::Enum { symbols, default } => {
                self.texts("symbols", symbols.iter(), depth)?;
                if let Some(default) = default {
                    self.text("default", default);
                }
            }
            Kind::Fixed(size) => {
                self.key("size");
                self.out.push_str(&size.to_string());
            }
            Kind::Primitive(_) | Kind::Union(_) | Kind::Undefined => {}
        }
        Ok(())
    }

    fn field(&mut self, name: &str, field: &Field, namespace: &str, depth: usize) -> Result<(), Error> {
        self.check_depth(depth)?;
        self.separate();
        self.out.push('{');
        self.text("name", name);
        self.key("type");
        self.schema(field.type_id, namespace, depth)?;
        if let Some(doc) = &field.doc {
            self.text("doc", doc);
        }
        match &field.default {
            Some(default) if self.normalizes => {
                let default = defaults::normalize(self.types, field.type_id, default, &mut self.budget)?;
                self.value("default", &default, depth)?;
            }
            Some(default) => self.value("default", default, depth)?,
            None => {}
        }
        if field.order != "ascending" {
            self.text("order", field.order);
        }
        if !field.aliases.is_empty() {
            let mut aliases: Vec<&String> = field.aliases.iter().collect();
            if self.normalizes {
                aliases.sort();
            }
            self.texts("aliases", aliases, depth)?;
        }
        self.properties(&field.properties, &[], depth)?;
        self.out.push('}');
        Ok(())
    }

    fn aliases(&mut self, named: &Named, depth: usize) -> Result<(), Error> {
        if named.aliases.is_empty() {
            return Ok(());
        }
        let namespace = named.name.namespace();
        // Java prints an alias without a namespace so that it is read back in the type's namespace.
        let mut aliases = IndexSet::new();
        for alias in &named.aliases {
            self.budget.spend_on(namespace)?;
            aliases.insert(Name::new(&alias.0, namespace));
        }
        if self.normalizes {
            aliases.sort();
        }
        self.texts("aliases", aliases.iter().map(|alias| relative(alias, namespace)), depth)
    }

    /// Prints properties. Normalizing puts the keys in `first` before the others.
    fn properties(&mut self, properties: &Properties, first: &[&str], depth: usize) -> Result<(), Error> {
        let Some(properties) = properties else { return Ok(()) };
        let mut keys: Vec<&str> = properties.keys().map(String::as_str).collect();
        if self.normalizes {
            keys.sort_by(|left, right| left.encode_utf16().cmp(right.encode_utf16()));
            keys = first.iter().copied().chain(keys).collect::<IndexSet<_>>().into_iter().collect();
        }
        keys.into_iter().try_for_each(|key| self.value(key, &properties[key], depth))
    }

    fn value(&mut self, key: &str, value: &Value, depth: usize) -> Result<(), Error> {
        self.check_depth(depth + nesting(value))?;
        self.key(key);
        let sorted = self.normalizes.then(|| value.sorted());
        sorted.as_ref().unwrap_or(value).write(&mut self.out, Number::as_double);
        Ok(())
    }

    fn texts(&mut self, key: &str, texts: impl IntoIterator<Item: AsRef<str>>, depth: usize) -> Result<(), Error> {
        self.check_depth(depth + 1)?;
        self.key(key);
        self.out.push('[');
        for text in texts {
            self.separate();
            write_string(&mut self.out, text.as_ref());
        }
        self.out.push(']');
        Ok(())
    }

    fn text(&mut self, key: &str, text: &str) {
        self.key(key);
        write_string(&mut self.out, text);
    }

    fn key(&mut self, key: &str) {
        self.separate();
        write_string(&mut self.out, key);
        self.out.push(':');
    }

    fn separate(&mut self) {
        if !self.out.ends_with(['{', '[']) {
            self.out.push(',');
        }
    }

    /// Fails at a depth that the parser would reject: a stored text must be readable again.
    fn check_depth(&self, depth: usize) -> Result<(), Error> {
        Limit::Depth.check(depth, self.limits.depth_max)
    }
}

/// Returns a name without its namespace, if that is the enclosing one and the rest is no keyword.
fn relative<'n>(name: &'n Name, namespace: &str) -> &'n str {
    let simple = name.simple();
    let is_keyword =
        PRIMITIVES.contains(&simple) || ["record", "enum", "fixed", "array", "map", "union"].contains(&simple);
    if name.namespace() == namespace && !is_keyword { simple } else { &name.0 }
}

/// Returns the properties that make up a valid logical type.
fn logical_keys(this: &Type) -> &'static [&'static str] {
    let Some(properties) = &this.properties else { return &[] };
    let integer = |key: &str| properties.get(key).map(|value| value.as_number().and_then(Number::as_i64));
    let digits_max = match (properties.get("logicalType").and_then(Value::as_str).unwrap_or_default(), &this.kind) {
        ("decimal", Kind::Primitive("bytes")) => i64::from(i32::MAX),
        ("decimal", Kind::Fixed(size)) => (std::f64::consts::LOG10_2 * (8.0 * f64::from(*size) - 1.0)) as i64,
        ("date" | "time-millis", Kind::Primitive("int"))
        | ("time-micros" | "timestamp-millis" | "timestamp-micros" | "timestamp-nanos", Kind::Primitive("long"))
        | ("local-timestamp-millis" | "local-timestamp-micros" | "local-timestamp-nanos", Kind::Primitive("long"))
        | ("uuid", Kind::Primitive("string") | Kind::Fixed(16))
        | ("duration", Kind::Fixed(12))
        | ("big-decimal", Kind::Primitive("bytes")) => return &["logicalType"],
        _ => return &[],
    };
    match (integer("precision").flatten().filter(|digits| (1..=digits_max).contains(digits)), integer("scale")) {
        (Some(_), None | Some(Some(0))) => &["logicalType", "precision"],
        (Some(precision), Some(Some(scale))) if (1..=precision).contains(&scale) => {
            &["logicalType", "precision", "scale"]
        }
        _ => &[],
    }
}

fn nesting(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(nesting).max().unwrap_or(0),
        Value::Object(members) => 1 + members.values().map(nesting).max().unwrap_or(0),
        _ => 0,
    }
}
