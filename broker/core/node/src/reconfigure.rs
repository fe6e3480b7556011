//! Applies as much of the dynamic configuration as is consistent.
//!
//! A change is validated before it becomes a record, but the configuration file may differ after a restart, and another
//! version may have written the records. Only the conflicting keys are then ignored. Falling back to the file entirely
//! could, for example, delete records that a dynamic retention setting keeps.

use std::sync::Arc;

use ottla_config::address_zones::AddressZones;
use ottla_config::error::{ConfigErrors, Warnings};
use ottla_config::{BrokerConfig, Properties};
use ottla_controller::METADATA_DISK;
use ottla_waiting::Work;

use crate::node::Node;

/// Keys that depend on each other: removing only one of them may leave the other in conflict with the file.
const LISTENER_KEYS: [&str; 2] = ["listeners", "listener.security.protocol.map"];

/// The two dynamic layers of a broker.
#[derive(Clone)]
pub(crate) struct Dynamic {
    pub(crate) cluster: Properties,
    pub(crate) broker: Properties,
}

/// The effective configuration and its diagnostics.
pub(crate) struct InForce {
    pub(crate) config: BrokerConfig,
    pub(crate) warnings: Warnings,
    /// The ignored keys, each with the reason.
    pub(crate) left_out: Vec<(String, String)>,
}

/// Returns the configuration with as much of the dynamic layers as is consistent.
///
/// # Errors
/// When no removal of dynamic keys makes it valid.
pub(crate) fn in_force(now: &BrokerConfig, mut dynamic: Dynamic) -> Result<InForce, ConfigErrors> {
    let mut left_out: Vec<(String, String)> = Vec::new();
    // Every iteration removes a key, so the loop terminates.
    loop {
        let errors = match dynamic.load(now) {
            Ok((config, warnings)) => return Ok(InForce { config, warnings, left_out }),
            Err(errors) => errors,
        };
        let before = left_out.len();
        for problem in &errors.0 {
            if dynamic.remove(&problem.key) {
                left_out.push((problem.key.clone(), problem.to_string()));
            }
        }
        if left_out.len() == before {
            // The errors name keys from the file, which conflict with some dynamic value.
            let Some(name) = dynamic.offending_key(now, errors.0.len()) else { return Err(errors) };
            dynamic.remove(&name);
            left_out.push((name, errors.to_string()));
        }
    }
}

impl Node {
    /// Replaces the zones of client addresses, which the shell reads from files.
    pub async fn set_address_zones(&self, addresses: Arc<AddressZones>) {
        let broker = Arc::clone(&self.broker);
        // Dynamic settings are applied under the same lock, so neither change can undo the other.
        let replace = move || {
            broker.replayed.with(|_| {
                let mut config = BrokerConfig::clone(&broker.view.config());
                config.ottla.client_zones.addresses = addresses;
                broker.view.set_config(config);
            });
        };
        self.broker.disks.later(METADATA_DISK, Work::Serve, replace).await;
    }
}

impl Dynamic {
    fn load(&self, config: &BrokerConfig) -> Result<(BrokerConfig, Warnings), ConfigErrors> {
        config.with_dynamic(self.cluster.clone(), self.broker.clone())
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.cluster.contains(name) || self.broker.contains(name)
    }

    /// Removes the effective value: the broker's, or else the cluster's.
    fn remove(&mut self, name: &str) -> bool {
        self.broker.remove(name).is_some() || self.cluster.remove(name).is_some()
    }

    /// Returns a key whose removal reduces the number of errors, or else one of the keys that help only together.
    fn offending_key(&self, config: &BrokerConfig, error_count: usize) -> Option<String> {
        let names = self.broker.iter().chain(self.cluster.iter()).map(|(name, _)| name);
        let helps = |name: &&str| {
            let mut without = self.clone();
            without.remove(name);
            without.load(config).err().map_or(0, |errors| errors.0.len()) < error_count
        };
        names
            .into_iter()
            .find(helps)
            .or_else(|| LISTENER_KEYS.into_iter().find(|name| self.contains(name)))
            .map(str::to_owned)
    }
}
