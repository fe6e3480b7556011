//! JSON Schema, drafts 4 to 2020-12.
//!
//! `compile` turns the text and its references (`resources`) into the graph of `model`. `compare` finds out which pairs
//! of nodes are compatible, by the rules in `rules` and `containers`, and `explain` words the refusals. `data` checks
//! values with the crate `jsonschema`. Nothing is ever fetched.

mod decimal;
mod model;

mod compile;
mod keywords;
mod pattern;
mod resources;

mod compare;
mod containers;
mod explain;
mod matching;
mod rules;

mod bundle;
mod data;
mod outline;

use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limits};
use crate::reason::{Policy, Reason};
use crate::schema::{Dependency, Validation};
use crate::value::{self, Value};
pub(crate) use data::Validator;

/// A parsed JSON Schema.
#[derive(Debug)]
pub(crate) struct Schema {
    document: Value,
    /// The referenced documents, each with its reference's name.
    referenced: Vec<(String, Value)>,
    graph: model::Graph,
}

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency<'_>],
        validation: Validation,
        limits: &Limits,
    ) -> Result<Self, Error> {
        let document = value::parse(text, limits)?;
        let mut referenced = Vec::with_capacity(dependencies.len());
        for Dependency { name, text } in dependencies {
            let within = |error: Error| error.within(format_args!("reference {:?}", excerpt(name)));
            referenced.push(((*name).to_owned(), value::parse(text, limits).map_err(within)?));
        }
        let graph = compile::compile(&document, &referenced, validation, &mut Budget::new(limits))?;
        Ok(Self { document, referenced, graph })
    }

    pub(crate) fn canonical(&self) -> String {
        self.document.to_string()
    }

    pub(crate) fn normalized(&self) -> String {
        self.document.sorted().to_string()
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let properties = self.document.get("properties").and_then(Value::as_object);
        properties.into_iter().flat_map(|properties| properties.keys().cloned()).collect()
    }

    pub(crate) fn reads(&self, writer: &Self, policy: Policy, budget: &mut Budget) -> Result<Vec<Reason>, Error> {
        Ok(explain::reasons(&compare::compare(&writer.graph, &self.graph, policy, budget)?))
    }
}
