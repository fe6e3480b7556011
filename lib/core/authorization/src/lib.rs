//! Access rules (ACLs), evaluated like Kafka 4.4's StandardAuthorizer.
//!
//! Takes the rules, a principal, its address, an operation and a resource, and returns a [`Verdict`] that names the
//! deciding rule. Rules are indexed by principal and resource, so a verdict costs about the same with ten rules as with
//! ten thousand.
//!
//! Deliberately not here: the records that store rules (`metadata`), the operations that each request needs (`api`),
//! and authentication (`broker/program`).
//!
//! Reading order: [`codes`] has Kafka's enums and [`resource`] the protected resources. [`rule`] is one rule, with its
//! [`host`], and [`rules`] is the indexed set. [`judge`] computes the verdict, [`filter`] selects rules for
//! administrators, and [`policy`] is the seam to external authorizers.

pub mod codes;
mod covering;
pub mod filter;
pub mod host;
pub mod judge;
pub mod policy;
pub mod resource;
pub mod rule;
pub mod rules;

pub use codes::{Code, Operation, PatternType, Permission, ResourceType};
pub use filter::Filter;
pub use judge::{Settings, Verdict};
pub use resource::Resource;
pub use rule::{Pattern, Rule};
pub use rules::Rules;
