//! The cluster as its operator sees it: resources, pods, claims and events, and the changes that screens ask for.
//!
//! Nothing here contacts Kubernetes. [`Facts`] are read from documents, which a [`Platform`] takes from the API server
//! or from the state of `ottla up`. A platform acts with the console's own rights, so a screen must first ask the
//! brokers whether the visitor may see or change the topic, the user or the cluster in question.

mod change;
mod facts;
mod owner;
mod pod;
mod resource;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

pub use ottla_crds::Kind;

pub use self::change::{Change, ChangeError, Edit};
pub use self::facts::{Facts, Item, Scope};
pub use self::owner::{Owner, Tool};
pub use self::pod::{Claim, Event, Pod};
pub use self::resource::Resource;

/// The future that a [`Platform`] returns.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The place where one cluster runs: Kubernetes, or a machine with `ottla up`.
pub trait Platform: Debug + Send + Sync {
    /// Returns the latest facts, without waiting.
    fn facts(&self) -> Arc<Facts>;

    /// Returns the pods that have these addresses. Addresses that are not found in time are left out.
    fn pods_at(&self, addresses: BTreeSet<IpAddr>) -> Pending<'_, BTreeMap<IpAddr, Pod>>;

    /// Returns the error that [`Platform::apply`] would return now, and changes nothing.
    fn check<'a>(&'a self, change: &'a Change) -> Pending<'a, Result<(), ChangeError>>;

    /// Writes a change, unless it has an [owner](Change::owner) or its resource was edited after it was read. The
    /// operator carries it out afterwards.
    fn apply<'a>(&'a self, change: &'a Change) -> Pending<'a, Result<(), ChangeError>>;
}

/// Returns the address in the host of a group member, which brokers write as `/10.0.0.7`.
pub fn address_of_host(host: &str) -> Option<IpAddr> {
    host.rsplit('/').next()?.parse::<IpAddr>().ok().map(|address| address.to_canonical())
}

fn text(value: &serde_json::Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn list(value: &serde_json::Value) -> impl Iterator<Item = &serde_json::Value> + Clone {
    value.as_array().into_iter().flatten()
}
