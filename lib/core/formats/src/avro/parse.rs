//! Turns the JSON of an Avro schema and of its dependencies into one list of types. As in Avro 1.12, a name may be used
//! before its definition, and a definition may be repeated if it is the same.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::{IndexMap, IndexSet};

use super::{Field, Id, Kind, Name, Named, PRIMITIVES, Properties, Schema, Type, defaults};
use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limit, Limits};
use crate::schema::{Dependency, Validation, check_identifier};
use crate::value::{self, Number, Object, Value};

/// The attributes that are never properties of a type, even of one that does not use them. `default` is for enums only.
const TYPE_ATTRIBUTES: [&str; 11] =
    ["default", "type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"];
const FIELD_ATTRIBUTES: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) fn parse(
    text: &str,
    dependencies: &[Dependency<'_>],
    validation: Validation,
    limits: &Limits,
) -> Result<Schema, Error> {
    let plain = |keyword| Type { kind: Kind::Primitive(keyword), named: None, properties: None };
    let mut parser = Parser {
        types: PRIMITIVES.map(plain).into(),
        ids: BTreeMap::new(),
        open: BTreeSet::new(),
        repeated: Vec::new(),
        checks_names: false,
        name_bytes: 0,
        limits,
    };
    let mut referenced = Vec::new();
    for Dependency { name, text } in dependencies {
        referenced.push(parser.document(text).map_err(|error| error.within(format!("reference {}", excerpt(name))))?);
    }
    let own_start = parser.types.len();
    parser.checks_names = validation == Validation::New;
    let root = parser.document(text)?;

    let Parser { types, repeated, .. } = parser;
    if let Some(undefined) = types.iter().find(|candidate| matches!(candidate.kind, Kind::Undefined)) {
        let name = excerpt(undefined.label());
        return Err(Error::invalid(format!("type {name} is not defined; define it, or add a reference to it")));
    }
    if validation == Validation::New {
        let mut budget = Budget::new(limits);
        for (first, again) in repeated {
            if !same_definition(&types, &types[first], &again, &mut budget)? {
                let name = excerpt(again.label());
                return Err(Error::invalid(format!("type {name} has two different definitions; rename one")));
            }
        }
        types[own_start..].iter().try_for_each(|own| defaults::validate(&types, own, &mut budget))?;
    }
    Ok(Schema { types, root, referenced })
}

struct Parser<'l> {
    types: Vec<Type>,
    ids: BTreeMap<Name, Id>,
    /// The records whose fields are being parsed.
    open: BTreeSet<Id>,
    /// Later definitions of a name, each with the first one.
    repeated: Vec<(Id, Type)>,
    checks_names: bool,
    /// The length of all full names so far. A long namespace is repeated in each of them.
    name_bytes: usize,
    limits: &'l Limits,
}

impl Parser<'_> {
    fn document(&mut self, text: &str) -> Result<Id, Error> {
        self.schema(&value::parse_with_comments(text, self.limits)?, "")
    }

    fn schema(&mut self, json: &Value, namespace: &str) -> Result<Id, Error> {
        let members = match json {
            Value::String(name) => return self.find(name, namespace),
            Value::Array(branches) => return self.union(branches, namespace),
            Value::Object(members) => members,
            other => return Err(unexpected("a type", "a name, an object or a union", Some(other))),
        };
        let keyword = text(members, "type")?;
        let properties = properties(members, &TYPE_ATTRIBUTES[usize::from(keyword != "enum")..]);
        let kind = match keyword {
            "record" | "error" | "enum" | "fixed" => return self.define(keyword, members, properties, namespace),
            "array" => Kind::Array(self.schema(member(members, "items")?, namespace)?),
            "map" => Kind::Map(self.schema(member(members, "values")?, namespace)?),
            _ => match PRIMITIVES.into_iter().find(|primitive| *primitive == keyword) {
                Some(primitive) if properties.is_some() => Kind::Primitive(primitive),
                _ => return self.find(keyword, namespace),
            },
        };
        Ok(self.add(Type { kind, named: None, properties }))
    }

    /// Returns the type with a name: in the enclosing namespace, or else without a namespace, or else still undefined.
    fn find(&mut self, name: &str, namespace: &str) -> Result<Id, Error> {
        if let Some(id) = PRIMITIVES.iter().position(|primitive| *primitive == name) {
            return Ok(id);
        }
        let names = [self.name(name, namespace)?, Name::new(name, "")];
        let defined = names.iter().filter_map(|name| self.ids.get(name).copied()).find(|id| self.is_defined(*id));
        let [name, _] = names;
        Ok(defined.unwrap_or_else(|| self.declare(name)))
    }

    fn union(&mut self, branches: &[Value], namespace: &str) -> Result<Id, Error> {
        let ids = branches.iter().map(|branch| self.schema(branch, namespace)).collect::<Result<Vec<_>, _>>()?;
        let mut labels = BTreeSet::new();
        for branch in ids.iter().map(|id| &self.types[*id]) {
            if matches!(branch.kind, Kind::Union(_)) {
                return Err(Error::invalid("a union must not contain another union; merge them"));
            }
            if !labels.insert(branch.label()) {
                return Err(Error::invalid(format!("a union contains {} twice; remove one", excerpt(branch.label()))));
            }
        }
        Ok(self.add(Type { kind: Kind::Union(ids), named: None, properties: None }))
    }

    fn define(&mut self, keyword: &str, members: &Object, properties: Properties, outer: &str) -> Result<Id, Error> {
        let named = self.named(members, outer).map_err(|error| error.within(keyword))?;
        let id = self.declare(named.name.clone());
        let is_repeated = self.is_defined(id);
        let kind = if keyword == "enum" || keyword == "fixed" {
            let kind = if keyword == "enum" { self.enumeration(members) } else { fixed(members) };
            kind.map_err(|error| error.within(format!("{keyword} {}", excerpt(&named.name.0))))?
        } else {
            self.open.insert(id);
            let fields = self.fields(members, &named.name)?.into();
            if !is_repeated {
                self.open.remove(&id);
            }
            Kind::Record { is_error: keyword == "error", fields }
        };
        let definition = Type { kind, named: Some(named), properties };
        if is_repeated {
            self.repeated.push((id, definition));
        } else {
            self.types[id] = definition;
        }
        Ok(id)
    }

    fn named(&mut self, members: &Object, outer: &str) -> Result<Box<Named>, Error> {
        let namespace = members.get("namespace").and_then(Value::as_str).unwrap_or(outer);
        let name = self.name(text(members, "name")?, namespace)?;
        name.0.split('.').try_for_each(|part| self.check_name(part))?;
        if PRIMITIVES.contains(&name.0.as_str()) {
            return Err(Error::invalid(format!("must not be named after the primitive type {}", name.0)));
        }
        let namespace = name.namespace();
        let aliases = aliases(members)?.into_iter().map(|alias| self.name(&alias, namespace));
        let aliases = aliases.collect::<Result<IndexSet<_>, _>>()?.into_iter().collect();
        Ok(Named { name, doc: doc(members), aliases }.into())
    }

    fn fields(&mut self, members: &Object, record: &Name) -> Result<IndexMap<String, Field>, Error> {
        let in_record = |error: Error| error.within(format!("record {}", excerpt(&record.0)));
        let (mut fields, namespace) = (IndexMap::new(), record.namespace());
        for json in list(members, "fields").map_err(in_record)? {
            let members = json.as_object().ok_or_else(|| in_record(unexpected("a field", "an object", Some(json))))?;
            let name = text(members, "name").map_err(in_record)?;
            let in_field = |error: Error| error.within(format!("field {}", excerpt(name)));
            let field = self.check_name(name).and_then(|()| self.field(members, namespace)).map_err(in_field)?;
            if fields.insert(name.to_owned(), field).is_some() {
                return Err(in_record(Error::invalid(format!("two fields are named {}; rename one", excerpt(name)))));
            }
        }
        fields.shrink_to_fit();
        Ok(fields)
    }

    fn field(&mut self, members: &Object, namespace: &str) -> Result<Field, Error> {
        let type_id = self.schema(member(members, "type")?, namespace)?;
        let order = match members.get("order") {
            None => "ascending",
            Some(given) => ["ascending", "descending", "ignore"]
                .into_iter()
                .find(|order| given.as_str().is_some_and(|given| given.eq_ignore_ascii_case(order)))
                .ok_or_else(|| unexpected("\"order\"", "ascending, descending or ignore", Some(given)))?,
        };
        let default = members.get("default").map(|default| defaults::parse(default, &self.types[type_id]));
        let properties = properties(members, &FIELD_ATTRIBUTES);
        Ok(Field { type_id, doc: doc(members), default, order, aliases: aliases(members)?, properties })
    }

    fn enumeration(&self, members: &Object) -> Result<Kind, Error> {
        let mut symbols = IndexSet::new();
        for json in list(members, "symbols")? {
            let symbol = json.as_str().ok_or_else(|| unexpected("a symbol", "a string", Some(json)))?;
            self.check_name(symbol)?;
            if !symbols.insert(symbol.to_owned()) {
                return Err(Error::invalid(format!("symbol {} is listed twice; remove one", excerpt(symbol))));
            }
        }
        let default = members.get("default").and_then(Value::as_str).map(str::to_owned);
        if self.checks_names && default.as_ref().is_some_and(|default| !symbols.contains(default)) {
            return Err(unexpected("\"default\"", "one of the symbols", members.get("default")));
        }
        Ok(Kind::Enum { symbols: symbols.into(), default })
    }

    fn check_name(&self, name: &str) -> Result<(), Error> {
        if self.checks_names { check_identifier(name) } else { Ok(()) }
    }

    fn name(&mut self, name: &str, namespace: &str) -> Result<Name, Error> {
        let name = Name::new(name, namespace);
        self.name_bytes += name.0.len();
        Limit::TotalBytes.check(self.name_bytes, self.limits.total_bytes_max)?;
        Ok(name)
    }

    fn is_defined(&self, id: Id) -> bool {
        !matches!(self.types[id].kind, Kind::Undefined) || self.open.contains(&id)
    }

    /// Returns the id of a name, and reserves one if the name is new.
    fn declare(&mut self, name: Name) -> Id {
        if let Some(id) = self.ids.get(&name) {
            return *id;
        }
        self.ids.insert(name.clone(), self.types.len());
        let named = Some(Named { name, doc: None, aliases: Vec::new() }.into());
        self.add(Type { kind: Kind::Undefined, named, properties: None })
    }

    fn add(&mut self, new: Type) -> Id {
        self.types.push(new);
        self.types.len() - 1
    }
}

/// Returns whether two definitions agree in everything but docs and aliases. Named types inside them are compared by name.
fn same_definition(types: &[Type], first: &Type, second: &Type, budget: &mut Budget) -> Result<bool, Error> {
    budget.spend(1)?;
    let pairs: Vec<(Id, Id)> = match (&first.kind, &second.kind) {
        (Kind::Primitive(left), Kind::Primitive(right)) if left == right => Vec::new(),
        (Kind::Fixed(left), Kind::Fixed(right)) if left == right => Vec::new(),
        (Kind::Enum { symbols: left, .. }, Kind::Enum { symbols: right, .. }) if left.iter().eq(right.iter()) => {
            Vec::new()
        }
        (Kind::Array(left), Kind::Array(right)) | (Kind::Map(left), Kind::Map(right)) => vec![(*left, *right)],
        (Kind::Union(left), Kind::Union(right)) if left.len() == right.len() => {
            left.iter().copied().zip(right.iter().copied()).collect()
        }
        (Kind::Record { fields: left, .. }, Kind::Record { fields: right, .. }) if left.keys().eq(right.keys()) => {
            let fields = || left.values().zip(right.values());
            let differs = |(left, right): (&Field, &Field)| {
                (&left.default, left.order, &left.properties) != (&right.default, right.order, &right.properties)
            };
            if fields().any(differs) {
                return Ok(false);
            }
            fields().map(|(left, right)| (left.type_id, right.type_id)).collect()
        }
        _ => return Ok(false),
    };
    for (left, right) in pairs.into_iter().filter(|(left, right)| left != right) {
        if types[left].named.is_some() || !same_definition(types, &types[left], &types[right], budget)? {
            return Ok(false);
        }
    }
    Ok(first.properties == second.properties)
}

fn fixed(members: &Object) -> Result<Kind, Error> {
    let size = members.get("size").and_then(Value::as_number).and_then(Number::as_i64);
    let size = size.and_then(|size| i32::try_from(size).ok()).filter(|size| 0 <= *size);
    size.map(Kind::Fixed).ok_or_else(|| unexpected("\"size\"", "a number of bytes", members.get("size")))
}

fn aliases(members: &Object) -> Result<Vec<String>, Error> {
    let given = if members.contains_key("aliases") { list(members, "aliases")? } else { &[] };
    let names = given.iter().map(|alias| alias.as_str().ok_or_else(|| unexpected("an alias", "a string", Some(alias))));
    Ok(names.collect::<Result<IndexSet<_>, _>>()?.into_iter().map(str::to_owned).collect())
}

fn properties(members: &Object, attributes: &[&str]) -> Properties {
    let others = members.iter().filter(|(key, _)| !attributes.contains(&key.as_str()));
    let properties: Object = others.map(|(key, value)| (key.clone(), value.clone())).collect();
    (!properties.is_empty()).then(|| properties.into())
}

fn doc(members: &Object) -> Option<String> {
    members.get("doc").and_then(Value::as_str).map(str::to_owned)
}

fn member<'j>(members: &'j Object, key: &str) -> Result<&'j Value, Error> {
    members.get(key).ok_or_else(|| unexpected(&format!("{key:?}"), "a type", None))
}

fn text<'j>(members: &'j Object, key: &str) -> Result<&'j str, Error> {
    let found = members.get(key);
    found.and_then(Value::as_str).ok_or_else(|| unexpected(&format!("{key:?}"), "a string", found))
}

fn list<'j>(members: &'j Object, key: &str) -> Result<&'j [Value], Error> {
    let found = members.get(key);
    found.and_then(Value::as_array).ok_or_else(|| unexpected(&format!("{key:?}"), "an array", found))
}

fn unexpected(what: &str, rule: &str, found: Option<&Value>) -> Error {
    match found {
        Some(found) => Error::invalid(format!("{what} must be {rule}; got {}", excerpt(&found.to_string()))),
        None => Error::invalid(format!("{what} must be {rule}, but is missing")),
    }
}
