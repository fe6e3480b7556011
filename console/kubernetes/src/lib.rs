//! Finds the clusters that the console serves, and implements their [`Platform`]: by watching Kubernetes ([`watch`]), or by
//! reading the state of `ottla up` ([`local::watch`]).
//!
//! On Kubernetes the console reads one Secret, its own, into which the operator writes how to reach each cluster and
//! registry. See docs/internals/design/console.md#on-kubernetes.
//!
//! Reading order: `discovery` decides what belongs to a cluster, `store` holds the objects, `watches` and `local` fill it,
//! and `api` writes changes and looks up pods.

mod api;
mod discovery;
mod document;
pub mod local;
mod store;
mod watches;

use std::sync::Arc;

use anyhow::{Result, ensure};
use ottla_config::Properties;
use ottla_console_cluster::kubernetes::Platform;
use ottla_http::Keys;
use ottla_model::names;

pub use self::watches::{watch, watch_with};

/// The keys `kubernetes.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `kubernetes.secret`: the Secret that the operator fills, in the console's own namespace.
    pub secret: String,
    /// `kubernetes.namespaces`: the namespaces to watch, or `None` for `*`.
    pub namespaces: Option<Vec<String>>,
    /// `kubernetes.allow.changes.without.authorization`: lets visitors change clusters whose brokers refuse nothing.
    pub allows_unguarded_changes: bool,
}

/// A cluster that was found.
#[derive(Clone)]
pub struct Found {
    /// Its name in the console.
    pub name: String,
    /// Its keys, as they would be below `cluster.NAME.` in the console's configuration.
    pub properties: Properties,
    /// Its objects. The same cluster keeps the same value.
    pub kubernetes: Arc<dyn Platform>,
}

impl Settings {
    /// Reads the keys. Returns `None` if `kubernetes.secret` is not set.
    ///
    /// # Errors
    /// If a value is invalid, or `kubernetes.namespaces` is missing.
    pub fn read(keys: &Keys) -> Result<Option<Settings>> {
        let name = |text: &str| names::is_valid(text).then(|| text.to_owned());
        let Some(secret) = keys.convert("kubernetes.secret", "the name of a Secret", name)? else { return Ok(None) };
        let namespaces = keys.convert("kubernetes.namespaces", "* or a list of namespaces", |text| match text {
            "*" => Some(None),
            list => list.split(',').map(|one| name(one.trim())).collect::<Option<Vec<_>>>().map(Some),
        })?;
        ensure!(
            namespaces.is_some(),
            "kubernetes.namespaces: must be set with kubernetes.secret; list those of the operator"
        );
        let mut namespaces = namespaces.flatten();
        if let Some(list) = &mut namespaces {
            list.sort();
            list.dedup();
        }
        let allows_unguarded_changes = keys.flag("kubernetes.allow.changes.without.authorization")?.unwrap_or(false);
        Ok(Some(Settings { secret, namespaces, allows_unguarded_changes }))
    }
}

impl std::fmt::Debug for Found {
    /// Hides the properties, which include credentials.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Found").field("name", &self.name).finish_non_exhaustive()
    }
}
