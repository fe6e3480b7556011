//! The clusters that the console serves: those of its file, and those that are found while it runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Result, anyhow, bail};
use ottla_console_cluster::kubernetes::{Platform, Scope};
use ottla_console_cluster::{Cluster, ClusterSettings, Connection, Visitor};
use ottla_console_kubernetes::Found;
use ottla_http::{Endpoint, Properties};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use crate::config::Config;
use crate::config::cluster::ClusterConfig;

/// The author recorded for a change if there is no login and the console has no SASL user.
const UNNAMED: &str = "the console";

/// A cluster with one version of its settings.
pub(crate) struct Served {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) config: ClusterConfig,
    /// The visitor of a console without logins.
    pub(crate) own: Arc<Visitor>,
    /// The name by which the brokers know the console. Only they can tell it, because they map certificates to names.
    pub(crate) own_user: OnceCell<String>,
    properties: Properties,
    platform: Option<Arc<dyn Platform>>,
}

/// The clusters by name.
pub(crate) struct Clusters(Mutex<BTreeMap<String, Arc<Served>>>);

impl Clusters {
    /// Starts observing the clusters of the file.
    pub(crate) fn start(config: &Config) -> Result<Clusters> {
        let mut all = BTreeMap::new();
        for name in &config.clusters {
            let served = serve(config, name, keys_of(config, name).collect(), None, None)?;
            if let Some(obstacle) = served.config.obstacle(config) {
                bail!("cluster.{name}.{obstacle}");
            }
            all.insert(name.clone(), served);
        }
        Ok(Clusters(Mutex::new(all)))
    }

    /// Replaces the clusters that were found before. One whose new settings cannot be used keeps its previous ones.
    pub(crate) fn replace_found(&self, config: &Config, found: Vec<Found>) {
        let before = self.0.lock().clone();
        let mut after = before.clone();
        after.retain(|name, _| config.clusters.contains(name) || found.iter().any(|one| one.name == *name));
        for Found { name, properties, kubernetes } in
            found.into_iter().filter(|one| !config.clusters.contains(&one.name))
        {
            let properties = with_overrides(config, &kubernetes.facts().scope, &name, &properties);
            match serve(config, &name, properties, Some(kubernetes), before.get(&name)) {
                Ok(served) => drop(after.insert(name, served)),
                Err(error) => tracing::warn!(cluster = name, "cannot use the cluster's settings: {error:#}"),
            }
        }
        if !before.keys().eq(after.keys()) {
            let is_used = |key: &str| after.keys().any(|name| key.starts_with(&format!("{name}.")));
            for (key, _) in config.of_clusters.iter().filter(|(key, _)| !is_used(key)) {
                tracing::warn!("cluster.{key} names none of the clusters {:?}; rename the key", after.keys());
            }
        }
        *self.0.lock() = after.clone();
        before.values().filter(|old| !after.contains_key(old.name())).for_each(|old| old.cluster.close());
    }

    pub(crate) fn get(&self, name: &str) -> Option<Arc<Served>> {
        self.0.lock().get(name).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Served>> {
        self.0.lock().values().cloned().collect()
    }
}

impl Served {
    pub(crate) fn name(&self) -> &str {
        self.cluster.name()
    }
}

pub(crate) fn connection(Endpoint { bootstrap, settings }: Endpoint) -> Connection {
    Connection { bootstrap, settings }
}

/// Returns the file's keys for a cluster, without `cluster.NAME.`.
fn keys_of<'a>(config: &'a Config, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    config.of_clusters.iter().filter_map(move |(key, value)| Some((key.strip_prefix(name)?.strip_prefix('.')?, value)))
}

/// Adds the file's keys to those of a cluster that was found.
///
/// Its name depends on the number of watched namespaces, so masks and other restrictions count under either name. The keys
/// of a Connect cluster count only while that exists.
fn with_overrides(config: &Config, scope: &Scope, name: &str, found: &Properties) -> Properties {
    let other = if name == scope.name { format!("{}_{name}", scope.namespace) } else { scope.name.clone() };
    let restricts = |(key, value): &(&str, &str)| {
        key.starts_with("mask.")
            || (*key == "read.only" && value.trim().eq_ignore_ascii_case("true"))
            || (*key == "connectors.editable" && value.trim().eq_ignore_ascii_case("false"))
    };
    let all = found.iter().chain(keys_of(config, &other).filter(restricts)).chain(keys_of(config, name));
    let all: Properties = all.collect();
    let connects = all.get("connect").unwrap_or_default().split(',');
    let prefixes: Vec<String> = connects.map(|connect| format!("connect.{}.", connect.trim())).collect();
    let is_orphan = |key: &str| key.starts_with("connect.") && !prefixes.iter().any(|prefix| key.starts_with(prefix));
    for (key, _) in all.iter().filter(|(key, _)| is_orphan(key)) {
        tracing::warn!(cluster = name, "{key} has no effect while that Connect cluster does not run");
    }
    all.iter().filter(|(key, _)| !is_orphan(key)).collect()
}

fn serve(
    console: &Config,
    name: &str,
    properties: Properties,
    platform: Option<Arc<dyn Platform>>,
    previous: Option<&Arc<Served>>,
) -> Result<Arc<Served>> {
    let address = |platform: &Option<Arc<dyn Platform>>| platform.as_ref().map(|one| Arc::as_ptr(one).cast::<()>());
    let is_unchanged =
        |old: &&Arc<Served>| old.properties == properties && address(&old.platform) == address(&platform);
    if let Some(unchanged) = previous.filter(is_unchanged) {
        return Ok(Arc::clone(unchanged));
    }
    let config = ClusterConfig::read(name, &properties, console).map_err(|why| anyhow!("cluster.{name}.{why:#}"))?;
    let settings = ClusterSettings {
        name: name.to_owned(),
        is_read_only: config.is_read_only,
        edits_connectors: config.edits_connectors,
        masks: config.masks.clone(),
        zone_price: config.zone_price,
        services: config.services.clone(),
        platform: platform.clone(),
    };
    let cluster = match previous {
        // The cluster keeps its history.
        Some(previous) => {
            previous.cluster.reconfigure(settings, connection(config.own.clone()));
            Arc::clone(&previous.cluster)
        }
        None => Cluster::start(settings, connection(config.own.clone())),
    };
    let login = config.own.settings.login.as_ref();
    let own = Visitor::of_console(login.map_or(UNNAMED.to_owned(), |login| format!("User:{}", login.user)), &cluster);
    Ok(Arc::new(Served { cluster, config, own, own_user: OnceCell::new(), properties, platform }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restrictions_survive_a_renaming_and_keys_of_missing_workers_hide_no_cluster() {
        let file = "cluster.shop.read.only=true\ncluster.shop.mask.a.fields=card\ncluster.shop.kafka.client.id=old\n\
                    cluster.a_shop.connect.etl.username=kept\ncluster.a_shop.connect.gone.username=dropped\n\
                    cluster.shop.connectors.editable=false";
        let config = Config::read(&ottla_http::Keys::new(Properties::parse(file).unwrap()), true).unwrap();
        let scope = Scope { namespace: "a".to_owned(), name: "shop".to_owned(), ..Scope::default() };
        let properties = with_overrides(&config, &scope, "a_shop", &Properties::parse("connect=etl").unwrap());
        let keys: Vec<&str> = properties.iter().map(|(key, _)| key).collect();
        assert_eq!(keys, ["connect", "connect.etl.username", "connectors.editable", "mask.a.fields", "read.only"]);
    }
}
