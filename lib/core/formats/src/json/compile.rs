//! Builds the graph of a schema, and checks the syntax of its keywords on the way.
//!
//! Subschemas wait in a queue, so long chains of references need no stack. A new schema is rejected only for mistakes
//! that Confluent rejects too, so that what users could register there can be registered here. In a stored schema, a
//! malformed keyword counts as absent.

use std::collections::{BTreeMap, BTreeSet};

use super::decimal::Decimal;
use super::model::{Combinator, Combined, Graph, Kind, Node, NodeId};
use super::resources::{Draft, Place, Resources};
use crate::error::{Error, excerpt};
use crate::limits::Budget;
use crate::schema::Validation;
use crate::value::Value;

/// The steps for one subschema. They bound the memory of a graph.
const NODE_STEPS: usize = 4;

/// Builds the graph of `document`. `referenced` holds the other documents with their names.
pub(super) fn compile(
    document: &Value,
    referenced: &[(String, Value)],
    validation: Validation,
    budget: &mut Budget,
) -> Result<Graph, Error> {
    let resources = Resources::index(document, referenced, budget)?;
    let (at, nodes, ids, queue) = (resources.root(), Vec::new(), BTreeMap::new(), Vec::new());
    let mut compiler = Compiler { resources, validation, budget, nodes, ids, queue, at };
    compiler.subschema(document)?;
    while let Some((id, place)) = compiler.queue.pop() {
        compiler.at = place;
        compiler.nodes[id] = compiler.node()?;
    }
    let mut nodes = compiler.nodes;
    shorten_references(&mut nodes);
    Ok(Graph(nodes))
}

pub(super) struct Compiler<'v, 'b> {
    resources: Resources<'v>,
    validation: Validation,
    pub(super) budget: &'b mut Budget,
    nodes: Vec<Node>,
    /// The node of each subschema that was reached.
    ids: BTreeMap<*const Value, NodeId>,
    queue: Vec<(NodeId, Place<'v>)>,
    /// The subschema that is being compiled.
    at: Place<'v>,
}

/// Reading keywords of the current subschema.
impl<'v> Compiler<'v, '_> {
    pub(super) fn draft(&self) -> Draft {
        self.resources.draft(self.at)
    }

    pub(super) fn get(&self, keyword: &str) -> Option<&'v Value> {
        self.at.value.get(keyword)
    }

    /// Returns a keyword that exists since a draft.
    pub(super) fn since(&self, draft: Draft, keyword: &str) -> Option<&'v Value> {
        self.get(keyword).filter(|_| draft <= self.draft())
    }

    pub(super) fn is_strict(&self) -> bool {
        self.validation == Validation::New && self.resources.is_own(self.at)
    }

    /// Fails for a value that breaks a rule, unless the schema is a stored one.
    pub(super) fn refuse(&self, value: &Value, rule: &str) -> Result<(), Error> {
        if !self.is_strict() {
            return Ok(());
        }
        let path = path_to(self.resources.root().value, value).unwrap_or_default();
        Err(Error::invalid(format!("#{path}: {rule}; got {}", excerpt(&value.to_string()))))
    }

    /// Converts a value, if it is present and has the expected type.
    pub(super) fn typed<T>(
        &self,
        value: Option<&'v Value>,
        rule: &str,
        convert: impl FnOnce(&'v Value) -> Option<T>,
    ) -> Result<Option<T>, Error> {
        let Some(value) = value else { return Ok(None) };
        let converted = convert(value);
        if converted.is_none() {
            self.refuse(value, rule)?;
        }
        Ok(converted)
    }

    pub(super) fn text(&self, value: Option<&'v Value>) -> Result<Option<&'v str>, Error> {
        self.typed(value, "must be a string", Value::as_str)
    }

    pub(super) fn list(&self, value: Option<&'v Value>) -> Result<Option<&'v [Value]>, Error> {
        self.typed(value, "must be an array", Value::as_array)
    }

    /// Returns the members of an object; none if it is absent.
    pub(super) fn members(&self, value: Option<&'v Value>) -> Result<Vec<(&'v String, &'v Value)>, Error> {
        Ok(self.typed(value, "must be an object", Value::as_object)?.into_iter().flatten().collect())
    }

    /// Returns the node of a value within the current subschema. The node is filled in later.
    pub(super) fn subschema(&mut self, value: &'v Value) -> Result<NodeId, Error> {
        if !matches!(value, Value::Object(_) | Value::Bool(_)) {
            self.refuse(value, "a schema must be an object or a boolean")?;
        }
        self.budget.spend(NODE_STEPS)?;
        Ok(self.reach(self.resources.within(self.at, value)))
    }

    pub(super) fn optional(&mut self, value: Option<&'v Value>) -> Result<Option<NodeId>, Error> {
        value.map(|value| self.subschema(value)).transpose()
    }

    /// Combines demands that the text lists without a keyword for it.
    pub(super) fn implied(&mut self, combinator: Combinator, kinds: Vec<Kind>) -> Kind {
        let first = self.nodes.len();
        self.nodes.extend(kinds.into_iter().map(|kind| Node { kind, ..Node::default() }));
        combined(combinator, (first..self.nodes.len()).collect(), true)
    }
}

impl<'v> Compiler<'v, '_> {
    fn reach(&mut self, place: Place<'v>) -> NodeId {
        *self.ids.entry(place.value).or_insert_with(|| {
            self.queue.push((self.nodes.len(), place));
            self.nodes.push(Node::default());
            self.nodes.len() - 1
        })
    }

    fn node(&mut self) -> Result<Node, Error> {
        if *self.at.value == Value::Bool(false) {
            return Ok(Node { kind: Kind::Never, ..Node::default() });
        }
        for annotation in ["title", "description"] {
            self.text(self.get(annotation))?;
        }
        let mut kinds = self.references()?;
        // Before draft 2019-09, the keywords next to a `$ref` have no effect.
        if kinds.is_empty() || Draft::V2019 <= self.draft() {
            kinds.extend(self.values()?);
            kinds.extend(self.applicators()?);
            kinds.extend(self.types()?);
        }
        let kind = if kinds.len() == 1 { kinds.remove(0) } else { self.implied(Combinator::All, kinds) };
        let is_connect_bytes = self.get("connect.type").and_then(Value::as_str) == Some("bytes");
        let has_default = self.get("default").is_some();
        Ok(Node { kind, has_default, is_connect_bytes })
    }

    /// Resolves the references. A dynamic one is taken to mean its initial target.
    fn references(&mut self) -> Result<Vec<Kind>, Error> {
        let keywords = [(Draft::V4, "$ref"), (Draft::V2019, "$recursiveRef"), (Draft::V2020, "$dynamicRef")];
        let mut kinds = Vec::new();
        for (draft, keyword) in keywords {
            let Some(value) = self.since(draft, keyword) else { continue };
            let Some(reference) = self.text(Some(value))? else { continue };
            let target = self.resources.find(self.at, reference, self.budget)?;
            match target.filter(|target| matches!(target.value, Value::Object(_) | Value::Bool(_))) {
                Some(target) => kinds.push(Kind::Reference(self.reach(target))),
                None => {
                    if Draft::at(reference).is_none() {
                        let rule = "must point to a schema in this document or in one of its references \
                                    (addresses are not fetched)";
                        self.refuse(value, rule)?;
                    }
                    kinds.push(Kind::Foreign(reference.to_owned()));
                }
            }
        }
        Ok(kinds)
    }

    fn values(&mut self) -> Result<Vec<Kind>, Error> {
        let (allowed, constant) = (self.list(self.get("enum"))?, self.since(Draft::V6, "const"));
        let mut spell = |value: &Value| {
            let mut text = String::new();
            value.sorted().write(&mut text, Decimal::spell);
            self.budget.spend_on(&text).map(|()| text)
        };
        let allowed = allowed.map(|values| values.iter().map(&mut spell).collect()).transpose()?.map(Kind::Enum);
        Ok(allowed.into_iter().chain(constant.map(spell).transpose()?.map(Kind::Const)).collect())
    }

    fn applicators(&mut self) -> Result<Vec<Kind>, Error> {
        let mut kinds = Vec::new();
        for combinator in [Combinator::All, Combinator::Any, Combinator::One] {
            let Some(listed) = self.list(self.get(combinator.keyword()))? else { continue };
            let (mut members, mut texts) = (Vec::new(), BTreeSet::new());
            for member in listed {
                let text = member.to_string();
                self.budget.spend_on(&text)?;
                if texts.insert(text) {
                    members.push(self.subschema(member)?);
                }
            }
            kinds.push(combined(combinator, members, false));
        }
        kinds.extend(self.optional(self.get("not"))?.map(Kind::Not));
        kinds.extend(self.optional(self.since(Draft::V7, "if"))?.map(|_| Kind::Conditional));
        // These are only checked.
        for keyword in ["then", "else"] {
            self.optional(self.since(Draft::V7, keyword))?;
        }
        if self.is_strict() {
            for (_, definition) in self.members(self.since(Draft::V2019, "$defs"))? {
                self.subschema(definition)?;
            }
        }
        Ok(kinds)
    }
}

fn combined(combinator: Combinator, members: Vec<NodeId>, is_implied: bool) -> Kind {
    match combinator {
        _ if !members.is_empty() => Kind::Combined(Combined { combinator, members, is_implied }),
        Combinator::All => Kind::Any,
        Combinator::Any | Combinator::One => Kind::Never,
    }
}

/// Points every reference at the end of its chain. A chain that never ends demands nothing.
fn shorten_references(nodes: &mut [Node]) {
    for start in 0..nodes.len() {
        let (mut chain, mut end) = (Vec::new(), start);
        while let Kind::Reference(next) = nodes[end].kind {
            // A cycle stops when it comes back here.
            nodes[end].kind = Kind::Any;
            chain.push(end);
            end = next;
        }
        let mut has_default = nodes[end].has_default;
        for link in chain.into_iter().rev().filter(|link| *link != end) {
            has_default |= nodes[link].has_default;
            nodes[link] = Node { kind: Kind::Reference(end), has_default, ..Node::default() };
        }
    }
}

/// Returns the JSON pointer from a value to one within it.
fn path_to(from: &Value, to: &Value) -> Option<String> {
    match from {
        _ if std::ptr::eq(from, to) => Some(String::new()),
        Value::Array(items) => {
            items.iter().enumerate().find_map(|(index, item)| path_to(item, to).map(|rest| format!("/{index}{rest}")))
        }
        Value::Object(members) => {
            members.iter().find_map(|(key, value)| path_to(value, to).map(|rest| format!("/{}{rest}", excerpt(key))))
        }
        _ => None,
    }
}
