//! Decides whether one Avro schema reads the data of another, by the specification's rules for schema resolution.
//!
//! Each pair of a reader's type and a writer's type has requirements, most of which are other pairs. Every pair counts
//! as readable until a failure spreads to it, which gives the right answer for recursive types. Nothing here recurses.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use indexmap::{IndexMap, IndexSet};

use super::{Field, Id, Kind, Named, Schema, Type};
use crate::error::{Error, excerpt};
use crate::limits::Budget;
use crate::reason::{REASONS_MAX, Reason};

/// The cost of remembering a pair, which keeps the memory of a comparison at a few bytes per step.
const PAIR_STEPS: usize = 16;

/// A reader's type and a writer's type.
type Pair = (Id, Id);

/// What must hold at a place inside a pair.
enum Requirement<'s> {
    Readable(Pair),
    /// At least one of the pairs must be readable: the branches of a reader's union.
    AnyReadable(Vec<Pair>),
    Violated(Violation<'s>),
}

#[derive(Clone, Copy)]
enum Violation<'s> {
    Type,
    Name,
    Size { reader: i32, writer: i32 },
    Symbols { reader: &'s IndexSet<String>, writer: &'s IndexSet<String> },
    Branch,
    NoDefault(&'s str),
    Ambiguous(&'s str),
}

/// A part of a path, which is a JSON pointer into the reader's schema except for the branches of a writer's union.
#[derive(Clone, Copy)]
enum Place {
    Here,
    Key(&'static str),
    Branch(usize),
    Field(usize),
    FieldType(usize),
}

pub(super) fn reads(reader: &Schema, writer: &Schema, budget: &mut Budget) -> Result<Vec<Reason>, Error> {
    let mut comparison = Comparison { reader: &reader.types, writer: &writer.types, unions: BTreeMap::new(), budget };
    let root = (reader.root, writer.root);
    let unreadable = comparison.unreadable(root)?;
    comparison.reasons(root, &unreadable)
}

struct Comparison<'s> {
    reader: &'s [Type],
    writer: &'s [Type],
    /// The branches of the reader's unions, by simple name and alias. Those without a name are under the empty string.
    unions: BTreeMap<Id, BTreeMap<&'s str, Vec<Id>>>,
    budget: &'s mut Budget,
}

#[derive(Default)]
struct Node {
    /// How many more of the required pairs must fail for this one to fail.
    tolerance: usize,
    dependents: Vec<usize>,
}

impl<'s> Comparison<'s> {
    /// Returns the unreadable pairs among those that the root depends on.
    fn unreadable(&mut self, root: Pair) -> Result<BTreeSet<Pair>, Error> {
        let (mut nodes, mut failed) = (IndexMap::from([(root, Node::default())]), Vec::new());
        let mut next = 0;
        while let Some((&pair, _)) = nodes.get_index(next) {
            self.budget.spend(PAIR_STEPS)?;
            let (mut tolerance, mut required) = (1, Vec::new());
            for (_, requirement) in self.requirements(pair)? {
                match requirement {
                    Requirement::Readable(pair) => required.push(pair),
                    Requirement::AnyReadable(pairs) => (tolerance, required) = (pairs.len(), pairs),
                    Requirement::Violated(_) => tolerance = 0,
                }
            }
            for pair in required {
                nodes.entry(pair).or_default().dependents.push(next);
            }
            nodes[next].tolerance = tolerance;
            failed.extend((tolerance == 0).then_some(next));
            next += 1;
        }
        while let Some(index) = failed.pop() {
            for dependent in std::mem::take(&mut nodes[index].dependents) {
                let tolerance = &mut nodes[dependent].tolerance;
                failed.extend((*tolerance == 1).then_some(dependent));
                *tolerance = tolerance.saturating_sub(1);
            }
        }
        Ok(nodes.into_iter().filter(|(_, node)| node.tolerance == 0).map(|(pair, _)| pair).collect())
    }

    /// Walks the unreadable pairs in the order of the reader's text. A named type is reported at its first use only.
    fn reasons(&mut self, root: Pair, unreadable: &BTreeSet<Pair>) -> Result<Vec<Reason>, Error> {
        let (mut reasons, mut reported, mut path) = (Vec::new(), BTreeSet::new(), String::new());
        let mut pending = vec![(root, 0, Place::Here, Requirement::Readable(root))];
        while let Some((pair, path_length, place, requirement)) = pending.pop().filter(|_| reasons.len() < REASONS_MAX)
        {
            path.truncate(path_length);
            place.append_to(&mut path);
            match requirement {
                Requirement::Readable(inner) => {
                    let is_named = self.reader[inner.0].named.is_some() && self.writer[inner.1].named.is_some();
                    if unreadable.contains(&inner) && (!is_named || reported.insert(inner)) {
                        let requirements = self.requirements(inner)?.into_iter().rev();
                        pending
                            .extend(requirements.map(|(place, requirement)| (inner, path.len(), place, requirement)));
                    }
                }
                Requirement::AnyReadable(_) => reasons.push(self.reason(pair, Violation::Branch, &path)?),
                Requirement::Violated(violation) => reasons.push(self.reason(pair, violation, &path)?),
            }
        }
        Ok(reasons)
    }

    fn requirements(&mut self, (reader_id, writer_id): Pair) -> Result<Vec<(Place, Requirement<'s>)>, Error> {
        use Requirement::{Readable, Violated};
        let (reader, writer) = (&self.reader[reader_id], &self.writer[writer_id]);
        let mut requirements = match (&reader.kind, &writer.kind) {
            (_, Kind::Union(branches)) => {
                let required = |(index, branch): (usize, &Id)| (Place::Branch(index), Readable((reader_id, *branch)));
                branches.iter().enumerate().map(required).collect()
            }
            (Kind::Union(branches), _) => {
                let candidates = self.candidates(reader_id, branches, writer)?.into_iter();
                vec![(Place::Here, Requirement::AnyReadable(candidates.map(|id| (id, writer_id)).collect()))]
            }
            (Kind::Primitive(reader), Kind::Primitive(writer)) if promotes(writer, reader) => Vec::new(),
            (Kind::Array(reader), Kind::Array(writer)) => vec![(Place::Key("items"), Readable((*reader, *writer)))],
            (Kind::Map(reader), Kind::Map(writer)) => vec![(Place::Key("values"), Readable((*reader, *writer)))],
            (&Kind::Fixed(reader), &Kind::Fixed(writer)) => Vec::from_iter(
                (reader != writer).then_some((Place::Key("size"), Violated(Violation::Size { reader, writer }))),
            ),
            (Kind::Enum { symbols: reader, default }, Kind::Enum { symbols: writer, .. }) => {
                writer.iter().chain(default).try_for_each(|symbol| self.budget.spend_on(symbol))?;
                let fails =
                    !default.as_ref().is_some_and(|default| reader.contains(default)) && !writer.is_subset(&**reader);
                Vec::from_iter(
                    fails.then_some((Place::Key("symbols"), Violated(Violation::Symbols { reader, writer }))),
                )
            }
            (Kind::Record { fields: reader, .. }, Kind::Record { fields: writer, .. }) => {
                self.fields(reader, writer)?
            }
            _ => return Ok(vec![(Place::Here, Violated(Violation::Type))]),
        };
        if let (Some(reader), Some(writer)) = (&reader.named, &writer.named)
            && !self.names_match(reader, writer)?
        {
            requirements.insert(0, (Place::Key("name"), Violated(Violation::Name)));
        }
        self.budget.spend(2 * requirements.len())?;
        Ok(requirements)
    }

    fn fields(
        &mut self,
        reader: &'s IndexMap<String, Field>,
        writer: &IndexMap<String, Field>,
    ) -> Result<Vec<(Place, Requirement<'s>)>, Error> {
        let mut requirements = Vec::new();
        for (index, (name, field)) in reader.iter().enumerate() {
            let names = || [name].into_iter().chain(field.aliases.iter().filter(|alias| *alias != name));
            names().try_for_each(|name| self.budget.spend_on(name))?;
            let mut written = names().filter_map(|name| writer.get(name));
            requirements.push(match (written.next(), written.next()) {
                (Some(only), None) => (Place::FieldType(index), Requirement::Readable((field.type_id, only.type_id))),
                (Some(_), Some(_)) => (Place::Field(index), Requirement::Violated(Violation::Ambiguous(name))),
                (None, _) if field.default.is_some() => continue,
                (None, _) => (Place::Field(index), Requirement::Violated(Violation::NoDefault(name))),
            });
        }
        Ok(requirements)
    }

    /// Returns the branches of a reader's union that might read a type. Trying all would be quadratic for wide unions.
    fn candidates(&mut self, union: Id, branches: &[Id], written: &Type) -> Result<Vec<Id>, Error> {
        if !self.unions.contains_key(&union) {
            let (types, mut by_name) = (self.reader, BTreeMap::<_, Vec<Id>>::new());
            for branch in branches {
                let named = types[*branch].named.as_deref();
                let aliases = named.into_iter().flat_map(|named| &named.aliases).map(|alias| alias.0.as_str());
                self.budget.spend_on(types[*branch].label())?;
                for key in aliases.chain([named.map_or("", |named| named.name.simple())]) {
                    self.budget.spend_on(key)?;
                    by_name.entry(key).or_default().push(*branch);
                }
            }
            self.unions.insert(union, by_name);
        }
        self.budget.spend_on(written.label())?;
        let keys = written.name().map_or(["", ""], |name| [name.simple(), &name.0]);
        let found = keys.into_iter().filter_map(|key| self.unions[&union].get(key)).flatten();
        let candidates: BTreeSet<Id> = found.copied().collect();
        self.budget.spend(4 * candidates.len())?;
        Ok(candidates.into_iter().collect())
    }

    /// Compares names as Java does: namespaces count in the reader's aliases only.
    fn names_match(&mut self, reader: &Named, writer: &Named) -> Result<bool, Error> {
        [&reader.name, &writer.name]
            .into_iter()
            .chain(&reader.aliases)
            .try_for_each(|name| self.budget.spend_on(&name.0))?;
        Ok(reader.name.simple() == writer.name.simple() || reader.aliases.contains(&writer.name))
    }

    /// Describes a violation with the rule names and details of Java's `SchemaCompatibility`, which tools match on.
    fn reason(&mut self, pair: Pair, violation: Violation<'_>, path: &str) -> Result<Reason, Error> {
        self.budget.spend_on(path)?;
        let path = if path.is_empty() { "/" } else { path };
        let (reader, writer) = (&self.reader[pair.0], &self.writer[pair.1]);
        let [reader_kind, writer_kind] = [reader, writer].map(|side| side.kind.keyword().to_uppercase());
        let (rule, description, detail) = match violation {
            Violation::Type => (
                "TYPE_MISMATCH",
                format!(
                    "The type (path '{path}') of a field in the {{reader}} schema does not match with the {{writer}} schema"
                ),
                format!("reader type: {reader_kind} not compatible with writer type: {writer_kind}"),
            ),
            Violation::Name => (
                "NAME_MISMATCH",
                format!("The name of the schema has changed (path '{path}')"),
                format!("expected: {}", excerpt(writer.label())),
            ),
            Violation::Size { reader, writer } => (
                "FIXED_SIZE_MISMATCH",
                format!(
                    "The size of FIXED type field at path '{path}' in the {{reader}} schema does not match with the {{writer}} schema"
                ),
                format!("expected: {writer}, found: {reader}"),
            ),
            Violation::Symbols { reader, writer } => {
                let missing: BTreeSet<&str> = writer.difference(reader).map(String::as_str).collect();
                let missing = format!("[{}]", excerpt(&Vec::from_iter(missing).join(", ")));
                let place = format!("at path '{path}' in the {{writer}} schema");
                (
                    "MISSING_ENUM_SYMBOLS",
                    format!("The {{reader}} schema is missing enum symbols '{missing}' {place}"),
                    missing,
                )
            }
            Violation::Branch => (
                "MISSING_UNION_BRANCH",
                format!(
                    "The {{reader}} schema is missing a type inside a union field at path '{path}' in the {{writer}} schema"
                ),
                format!("reader union lacking writer type: {writer_kind}"),
            ),
            Violation::NoDefault(name) | Violation::Ambiguous(name) => {
                let (rule, problem) = match violation {
                    Violation::NoDefault(_) => {
                        ("READER_FIELD_MISSING_DEFAULT_VALUE", "has no default value and is missing")
                    }
                    _ => ("READER_FIELD_AMBIGUOUS", "matches several fields by its name and aliases"),
                };
                let field = format!("The field '{}' at path '{path}' in the {{reader}} schema", excerpt(name));
                (rule, format!("{field} {problem} in the {{writer}} schema"), excerpt(name))
            }
        };
        Ok(Reason { rule, path: path.to_owned(), description, detail })
    }
}

impl Place {
    fn append_to(self, path: &mut String) {
        let appended = match self {
            Self::Here => Ok(()),
            Self::Key(key) => write!(path, "/{key}"),
            Self::Branch(index) => write!(path, "/{index}"),
            Self::Field(index) => write!(path, "/fields/{index}"),
            Self::FieldType(index) => write!(path, "/fields/{index}/type"),
        };
        appended.expect("a string accepts all text");
    }
}

/// Returns whether a written primitive can be read as another.
fn promotes(written: &str, read: &str) -> bool {
    written == read
        || matches!(
            (written, read),
            ("int", "long")
                | ("int" | "long", "float")
                | ("int" | "long" | "float", "double")
                | ("bytes", "string")
                | ("string", "bytes")
        )
}
