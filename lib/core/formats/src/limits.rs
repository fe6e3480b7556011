//! The bounds on untrusted schemas. Work is counted in steps, not measured with a clock, so that every replica gives
//! the same answer under any load.

use crate::error::Error;

/// The bounds on a schema and on the work that it may cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The length of a new schema's text.
    pub schema_bytes_max: usize,
    /// The number of schemas that a new schema refers to, directly or indirectly.
    pub references_max: usize,
    /// The length of a schema together with all that it refers to, and of a text that is generated from them.
    pub total_bytes_max: usize,
    /// The nesting of brackets in a text. The parsers recurse, so a larger value needs a larger stack.
    pub depth_max: usize,
    /// The steps for parsing or converting one schema, or for comparing two.
    pub steps_max: usize,
    /// The steps for all comparisons that share a [`Budget`].
    pub request_steps_max: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            // What a record of `_schemas` may hold by default.
            schema_bytes_max: 1 << 20,
            references_max: 1000,
            total_bytes_max: 8 << 20,
            // Avro needs four levels for an optional record, so this allows 50. It fits a stack of 2 MiB unoptimized.
            depth_max: 200,
            // A step is about one lookup in a map. This also bounds the memory of a comparison.
            steps_max: 2_000_000,
            // Enough to compare a schema of 1,000 fields with 1,000 versions, in both directions.
            request_steps_max: 20_000_000,
        }
    }
}

/// One of the [`Limits`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// [`Limits::schema_bytes_max`].
    SchemaBytes,
    /// [`Limits::references_max`].
    References,
    /// [`Limits::total_bytes_max`].
    TotalBytes,
    /// [`Limits::depth_max`].
    Depth,
    /// [`Limits::steps_max`].
    Steps,
    /// [`Limits::request_steps_max`].
    RequestSteps,
}

impl Limit {
    /// Fails if a value is above this limit's maximum.
    pub(crate) fn check(self, value: usize, max: usize) -> Result<(), Error> {
        if value <= max { Ok(()) } else { Err(Error::Limit { limit: self, max }) }
    }

    pub(crate) fn subject(self) -> &'static str {
        match self {
            Self::SchemaBytes => "the size of the schema",
            Self::References => "the number of direct and indirect references",
            Self::TotalBytes => "the size of the schema with its references and full names",
            Self::Depth => "the nesting depth of the schema",
            Self::Steps => "the work that the schemas require",
            Self::RequestSteps => "the work of comparing with all versions",
        }
    }

    pub(crate) fn unit(self) -> &'static str {
        match self {
            Self::SchemaBytes | Self::TotalBytes => "bytes",
            Self::References => "references",
            Self::Depth => "levels",
            Self::Steps | Self::RequestSteps => "steps",
        }
    }

    pub(crate) fn remedy(self) -> &'static str {
        match self {
            Self::SchemaBytes => "move some types into a referenced schema",
            Self::References => "combine small schemas",
            Self::TotalBytes => "remove the types that are not used",
            Self::Depth => "nest fewer types in each other",
            Self::Steps => "use smaller unions and fewer types",
            Self::RequestSteps => "delete old versions, or use a level that is not transitive",
        }
    }
}

/// The work that is left for one request. All comparisons of the request share it.
#[derive(Debug, Clone)]
pub struct Budget {
    limits: Limits,
    steps: usize,
    /// The steps that were spent before the current comparison.
    earlier_steps: usize,
}

impl Budget {
    /// Returns an unused budget.
    pub fn new(limits: &Limits) -> Self {
        Self { limits: *limits, steps: 0, earlier_steps: 0 }
    }

    /// Returns the steps spent so far.
    pub fn steps(&self) -> usize {
        self.steps
    }

    /// Begins another comparison.
    pub(crate) fn begin(&mut self) {
        self.earlier_steps = self.steps;
    }

    /// Spends steps, and fails if too few were left.
    pub(crate) fn spend(&mut self, steps: usize) -> Result<(), Error> {
        self.steps = self.steps.saturating_add(steps);
        Limit::Steps.check(self.steps - self.earlier_steps, self.limits.steps_max)?;
        Limit::RequestSteps.check(self.steps, self.limits.request_steps_max)
    }

    /// Spends the steps for copying or comparing a text.
    pub(crate) fn spend_on(&mut self, text: &str) -> Result<(), Error> {
        self.spend(1 + text.len() / 16)
    }
}
