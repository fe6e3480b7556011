//! Bounds the stack and the work of validation, which the crate `jsonschema` does not.
//!
//! The crate recurses through subschemas. It reaches its verdict in linear time, but to explain a refusal it follows every
//! alternative at every level. An [`Outline`] says only which subschemas may apply to what, so it overestimates both.

use std::collections::{BTreeMap, BTreeSet};

use super::resources::{Place, Resources};
use crate::data::{DEPTH_MAX, Fit, Meter, Mismatch};
use crate::error::Error;
use crate::limits::Budget;
use crate::value::Value;

/// The subschemas that validation may be inside of at once. This many fit a stack of 2 MiB unoptimized.
const NESTING_MAX: usize = 640;

/// The subschemas that can be reached. The first is the schema itself.
#[derive(Debug)]
pub(super) struct Outline {
    nodes: Vec<Node>,
    /// The most subschemas that apply each other to one value.
    chain: usize,
    /// The regular expressions of `pattern` and `patternProperties`.
    pub(super) patterns: BTreeSet<String>,
    /// The texts of `$ref` and `$dynamicRef`.
    pub(super) references: BTreeSet<String>,
}

/// The subschemas that one applies to its own value, to a member with a certain name, and to any member or item.
#[derive(Debug, Default)]
struct Node {
    same: Vec<usize>,
    named: BTreeMap<String, usize>,
    parts: Vec<usize>,
}

impl Outline {
    pub(super) fn of(resources: &Resources<'_>, budget: &mut Budget) -> Result<Self, Error> {
        let (mut places, mut ids) =
            (vec![resources.root()], BTreeMap::from([(std::ptr::from_ref(resources.root().value), 0)]));
        let mut outline = Self { nodes: Vec::new(), chain: 0, patterns: BTreeSet::new(), references: BTreeSet::new() };
        while let Some(&at) = places.get(outline.nodes.len()) {
            let mut node = Node::default();
            for (keyword, value) in at.value.as_object().into_iter().flatten() {
                let applied = applied(resources, at, keyword, value, budget)?;
                budget.spend(1 + applied.len())?;
                match (keyword.as_str(), value) {
                    ("pattern", Value::String(pattern)) => outline.patterns.extend([pattern.clone()]),
                    ("patternProperties", Value::Object(all)) => outline.patterns.extend(all.keys().cloned()),
                    ("$ref" | "$dynamicRef", Value::String(text)) => outline.references.extend([text.clone()]),
                    _ => {}
                }
                let reached = applied.into_iter().map(|place| {
                    *ids.entry(place.value).or_insert_with(|| {
                        places.push(place);
                        places.len() - 1
                    })
                });
                match keyword.as_str() {
                    "properties" => node
                        .named
                        .extend(value.as_object().into_iter().flat_map(|all| all.keys().cloned()).zip(reached)),
                    name if name == "contains"
                        || name == "items"
                        || ["Items", "Properties", "Names"].iter().any(|end| name.ends_with(end)) =>
                    {
                        node.parts.extend(reached);
                    }
                    _ => node.same.extend(reached),
                }
            }
            outline.nodes.push(node);
        }
        let mut lengths = vec![0; outline.nodes.len()];
        for id in 0..lengths.len() {
            outline.chain = outline.chain.max(outline.chain_from(id, 0, &mut lengths)?);
        }
        Ok(outline)
    }

    /// Fails if a value has too many parts, or validating it could nest too deep.
    pub(super) fn admit(&self, value: &Value, depth: usize, meter: &mut Meter) -> Fit<()> {
        meter.spend(1)?;
        if NESTING_MAX < (depth + 1) * self.chain {
            return Err(Mismatch::new(format!(
                "the data is nested {depth} levels deep, which is too much for this schema"
            )));
        }
        parts(value).try_for_each(|part| self.admit(part, depth + 1, meter))
    }

    /// Fails if it could take too long to find all faults of a value.
    pub(super) fn afford_explanation(&self, id: usize, value: &Value, meter: &mut Meter) -> Fit<()> {
        let node = &self.nodes[id];
        meter.spend(1 + parts(value).size_hint().0)?;
        node.same.iter().try_for_each(|same| self.afford_explanation(*same, value, meter))?;
        for (name, member) in value.as_object().into_iter().flatten() {
            node.named.get(name).map_or(Ok(()), |named| self.afford_explanation(*named, member, meter))?;
        }
        parts(value).try_for_each(|part| node.parts.iter().try_for_each(|id| self.afford_explanation(*id, part, meter)))
    }

    fn chain_from(&self, id: usize, depth: usize, lengths: &mut [usize]) -> Result<usize, Error> {
        if lengths[id] == 0 && depth < DEPTH_MAX {
            let mut longest = 0;
            for next in &self.nodes[id].same {
                longest = longest.max(self.chain_from(*next, depth + 1, lengths)?);
            }
            lengths[id] = 1 + longest;
        }
        let rule = || {
            Error::invalid(format!(
                "its subschemas refer to each other in a circle, or more than {DEPTH_MAX} levels deep"
            ))
        };
        Some(lengths[id]).filter(|length| (1..=DEPTH_MAX).contains(length)).ok_or_else(rule)
    }
}

/// Returns the subschemas that a keyword may apply.
fn applied<'v>(
    resources: &Resources<'v>,
    at: Place<'v>,
    keyword: &str,
    value: &'v Value,
    budget: &mut Budget,
) -> Result<Vec<Place<'v>>, Error> {
    let within = |inner| resources.within(at, inner);
    Ok(match (keyword, value) {
        ("$ref", Value::String(reference)) => Vec::from_iter(resources.find(at, reference, budget)?),
        ("$dynamicRef" | "$recursiveRef", Value::String(reference)) => {
            let anchor = reference.split_once('#').map_or("", |(_, anchor)| anchor);
            resources.find(at, reference, budget)?.into_iter().chain(resources.dynamic(anchor, budget)?).collect()
        }
        ("properties" | "patternProperties" | "dependencies" | "dependentSchemas", _)
        | ("allOf" | "anyOf" | "oneOf" | "prefixItems" | "items", Value::Array(_)) => {
            parts(value).map(within).collect()
        }
        (
            "not"
            | "if"
            | "then"
            | "else"
            | "items"
            | "contains"
            | "additionalItems"
            | "unevaluatedItems"
            | "propertyNames"
            | "additionalProperties"
            | "unevaluatedProperties",
            _,
        ) => vec![within(value)],
        _ => Vec::new(),
    })
}

fn parts(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_object().map(|members| members.values()).unwrap_or_default().chain(value.as_array().unwrap_or_default())
}
