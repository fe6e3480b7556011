//! A schema as a graph in which each node makes one kind of demand.
//!
//! Confluent's rules are stated for such nodes. A schema that makes several demands, such as `type` and `enum`, is the
//! `allOf` of them, and a list of types is an `anyOf`. The differences between drafts end here.

use std::collections::BTreeSet;

use indexmap::{IndexMap, IndexSet};

use super::decimal::Decimal;

/// The index of a node in its graph.
pub(super) type NodeId = usize;

/// The node of the whole schema.
pub(super) const ROOT: NodeId = 0;

/// All nodes that the root reaches, including those of referenced schemas.
#[derive(Debug)]
pub(super) struct Graph(pub(super) Vec<Node>);

#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) has_default: bool,
    /// `connect.type` is `bytes`. Kafka Connect's converter has written such values under different types.
    pub(super) is_connect_bytes: bool,
}

#[derive(Debug, Default)]
pub(super) enum Kind {
    /// `true` or `{}`.
    #[default]
    Any,
    /// `false`.
    Never,
    /// `$ref`. In a finished graph its target is no reference.
    Reference(NodeId),
    /// A `$ref` to a schema that is known only by its address.
    Foreign(String),
    Null,
    Boolean,
    String(Box<Strings>),
    Number(Box<Numbers>),
    Array(Box<Arrays>),
    Object(Box<Objects>),
    /// The value, in a spelling that is unique.
    Const(String),
    /// The values, in a spelling that is unique.
    Enum(BTreeSet<String>),
    Not(NodeId),
    Combined(Combined),
    /// `if`, `then` and `else`, which are not compared.
    Conditional,
}

/// At least one distinct member, and how many of them must match.
#[derive(Debug)]
pub(super) struct Combined {
    pub(super) combinator: Combinator,
    pub(super) members: Vec<NodeId>,
    /// The text has no such keyword, so paths do not name it.
    pub(super) is_implied: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Combinator {
    All,
    Any,
    One,
}

#[derive(Debug, Default)]
pub(super) struct Strings {
    pub(super) bounds: Vec<Bound>,
    pub(super) pattern: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Numbers {
    pub(super) bounds: Vec<Bound>,
    pub(super) multiple_of: Option<Decimal>,
    pub(super) is_integer: bool,
}

#[derive(Debug, Default)]
pub(super) struct Arrays {
    pub(super) bounds: Vec<Bound>,
    pub(super) is_unique: bool,
    /// The schema of all items, in an array that is no tuple.
    pub(super) items: Option<NodeId>,
    pub(super) tuple: Vec<NodeId>,
    pub(super) rest: Rest,
    /// `contains`, with `minContains` and `maxContains`.
    pub(super) contains: Option<(NodeId, Vec<Bound>)>,
}

#[derive(Debug, Default)]
pub(super) struct Objects {
    pub(super) bounds: Vec<Bound>,
    pub(super) properties: IndexMap<String, NodeId>,
    pub(super) patterns: IndexMap<String, NodeId>,
    pub(super) rest: Rest,
    pub(super) required: IndexSet<String>,
    pub(super) dependent_names: IndexMap<String, IndexSet<String>>,
    pub(super) dependent_schemas: IndexMap<String, NodeId>,
}

/// The schemas of the properties or items that are not listed.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Rest {
    pub(super) additional: Option<NodeId>,
    pub(super) unevaluated: Option<NodeId>,
}

/// The value of a keyword such as `maxLength`.
#[derive(Debug, Clone)]
pub(super) struct Bound {
    pub(super) keyword: &'static BoundKeyword,
    pub(super) limit: Decimal,
    /// Draft 4's `exclusiveMinimum` or `exclusiveMaximum` is true.
    pub(super) excludes_limit: bool,
}

/// A keyword that sets a bound, with Confluent's names for adding and for tightening it.
#[derive(Debug)]
pub(super) struct BoundKeyword {
    pub(super) name: &'static str,
    pub(super) is_upper: bool,
    pub(super) added: &'static str,
    pub(super) tightened: &'static str,
}

pub(super) static LENGTH: [BoundKeyword; 2] = [
    lower("minLength", "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"),
    upper("maxLength", "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"),
];
pub(super) static INCLUSIVE: [BoundKeyword; 2] =
    [lower("minimum", "MINIMUM_ADDED", "MINIMUM_INCREASED"), upper("maximum", "MAXIMUM_ADDED", "MAXIMUM_DECREASED")];
pub(super) static EXCLUSIVE: [BoundKeyword; 2] = [
    lower("exclusiveMinimum", "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"),
    upper("exclusiveMaximum", "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"),
];
pub(super) static ITEMS: [BoundKeyword; 2] = [
    lower("minItems", "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"),
    upper("maxItems", "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"),
];
pub(super) static CONTAINS: [BoundKeyword; 2] = [
    lower("minContains", "MIN_CONTAINS_ADDED", "MIN_CONTAINS_INCREASED"),
    upper("maxContains", "MAX_CONTAINS_ADDED", "MAX_CONTAINS_DECREASED"),
];
pub(super) static PROPERTIES: [BoundKeyword; 2] = [
    lower("minProperties", "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"),
    upper("maxProperties", "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"),
];

const fn lower(name: &'static str, added: &'static str, tightened: &'static str) -> BoundKeyword {
    BoundKeyword { name, is_upper: false, added, tightened }
}

const fn upper(name: &'static str, added: &'static str, tightened: &'static str) -> BoundKeyword {
    BoundKeyword { name, is_upper: true, added, tightened }
}

impl Graph {
    /// Returns the target of a reference, or else the node itself.
    pub(super) fn resolve(&self, id: NodeId) -> NodeId {
        if let Kind::Reference(target) = self.0[id].kind { target } else { id }
    }

    pub(super) fn kind(&self, id: NodeId) -> &Kind {
        &self.0[self.resolve(id)].kind
    }

    /// Returns the schema unless it is absent or accepts everything.
    pub(super) fn restriction(&self, id: Option<NodeId>) -> Option<NodeId> {
        id.filter(|id| !matches!(self.kind(*id), Kind::Any))
    }

    pub(super) fn is_never(&self, id: NodeId) -> bool {
        matches!(self.kind(id), Kind::Never)
    }

    /// Returns the schema that restricts unlisted properties or items; `None` in an open content model.
    pub(super) fn rest(&self, rest: Rest) -> Option<NodeId> {
        self.restriction(rest.additional).or(self.restriction(rest.unevaluated))
    }
}

impl Combinator {
    pub(super) fn keyword(self) -> &'static str {
        match self {
            Self::All => "allOf",
            Self::Any => "anyOf",
            Self::One => "oneOf",
        }
    }
}
