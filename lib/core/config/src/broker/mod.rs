//! The typed configuration of one node: `server.properties` and the dynamic layers, validated as a whole.
//!
//! [`BrokerConfig::load`] builds it at startup, and [`BrokerConfig::with_dynamic`] rebuilds it when dynamic values
//! change. No other code parses a broker key.

pub mod authorization;
pub mod consumer_groups;
pub mod delivery;
mod ignored;
pub mod kerberos;
mod keys;
mod limits;
pub mod listeners;
pub mod oauth;
pub mod oauth_client;
pub mod policy;
mod rules;
pub mod sasl;
pub mod sections;
pub mod service;
pub mod share_groups;
pub mod shared_quotas;
pub mod streams_groups;
pub mod tiered;
pub mod tls;
pub mod tokens;

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use crate::catalogue;
use crate::error::{ConfigError, ConfigErrors, Warning, Warnings};
use crate::key::Support;
use crate::layers::{Layers, bare_key, listener_key};
use crate::ottla::OttlaConfig;
use crate::properties::Properties;
use crate::providers::{self, Providers};
use crate::removed;
use crate::topic::TopicConfig;
use crate::values::Values;

use authorization::AuthorizationConfig;
use listeners::Listeners;
use sasl::SaslConfig;
use sections::{
    GroupConfig, LogConfig, NetworkConfig, OffsetsConfig, ProducerConfig, QuorumConfig, QuotaConfig, ReplicationConfig,
    SessionConfig, TopicCreation, TransactionConfig,
};
use tls::TlsConfig;
use tokens::TokenConfig;

/// The typed configuration of one node.
#[derive(Clone, Debug)]
pub struct BrokerConfig {
    /// `node.id`, or `broker.id`, its old name.
    pub node_id: NodeId,
    /// `process.roles`.
    pub roles: Roles,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// The listeners, their advertised addresses and their protocols.
    pub listeners: Listeners,
    /// The TLS settings by listener name, including listeners of other nodes that this node connects to.
    pub tls: BTreeMap<String, TlsConfig>,
    /// How requests are authorized; `None` if everything is allowed.
    pub authorization: Option<AuthorizationConfig>,
    /// The SASL settings by listener name, including listeners of other nodes that this node connects to.
    pub sasl: BTreeMap<String, SaslConfig>,
    /// Delegation tokens; `None` if they are disabled.
    pub tokens: Option<TokenConfig>,
    /// The metadata quorum, its log and its snapshots.
    pub quorum: QuorumConfig,
    /// Registration and heartbeats with the controller.
    pub session: SessionConfig,
    /// Sockets, connections and requests.
    pub network: NetworkConfig,
    /// Directories and background work of the log.
    pub log: LogConfig,
    /// The configuration of a topic without overrides.
    pub topic_defaults: TopicConfig,
    /// Creation and deletion of topics.
    pub topics: TopicCreation,
    /// Replication between brokers.
    pub replication: ReplicationConfig,
    /// Tiered storage; `None` if it is disabled, or the node is only a controller.
    pub tiered: Option<tiered::TieredConfig>,
    /// Classic groups.
    pub groups: GroupConfig,
    /// Consumer groups.
    pub consumer_groups: consumer_groups::ConsumerGroupConfig,
    /// Streams groups.
    pub streams_groups: streams_groups::StreamsGroupConfig,
    /// The offsets topic and its retention.
    pub offsets: OffsetsConfig,
    /// The membership of share groups.
    pub share_groups: share_groups::ShareGroupConfig,
    /// The share coordinator and its topic.
    pub share_state: share_groups::ShareStateConfig,
    /// How records are delivered to share groups.
    pub delivery: delivery::DeliveryConfig,
    /// Transactions and their topic.
    pub transactions: TransactionConfig,
    /// Producer ids.
    pub producers: ProducerConfig,
    /// Windows in which quotas are measured.
    pub quotas: QuotaConfig,
    /// The quotas that all clients share.
    pub shared_quotas: shared_quotas::SharedQuotaConfig,
    /// The keys that Kafka does not have.
    pub ottla: OttlaConfig,
    /// Every value by name, for keys without a field above.
    pub values: Values,
    /// The sources of the values, for DescribeConfigs.
    pub layers: Layers,
    /// The merged layers, unparsed.
    pub merged: Properties,
}

/// The roles of a process. At least one is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roles {
    /// It stores partitions and serves clients.
    pub broker: bool,
    /// It votes on metadata.
    pub controller: bool,
}

impl BrokerConfig {
    /// Reads a `server.properties`.
    ///
    /// # Errors
    /// All problems at once: invalid values, and keys that contradict each other.
    pub fn load(file: &Properties) -> Result<(BrokerConfig, Warnings), ConfigErrors> {
        BrokerConfig::of_layers(Layers::of_file(file.clone()))
    }

    /// Returns this node's configuration with its dynamic settings replaced.
    ///
    /// # Errors
    /// If the settings contradict each other, or change something that only the file may set. The old configuration
    /// then stays in force.
    pub fn with_dynamic(
        &self,
        cluster: Properties,
        broker: Properties,
    ) -> Result<(BrokerConfig, Warnings), ConfigErrors> {
        let layers = Layers { file: self.layers.file.clone(), cluster, broker };
        let (mut changed, warnings) = BrokerConfig::of_layers(layers)?;
        self.listeners.check_fixed(&changed.listeners).map_err(|problem| ConfigErrors(vec![problem]))?;
        // A node registers once, so a listener that is added later is not advertised, even without
        // `advertised.listeners`. This also keeps the machine's name, which the layers do not have.
        changed.listeners.advertised_broker.clone_from(&self.listeners.advertised_broker);
        changed.listeners.advertised_controller.clone_from(&self.listeners.advertised_controller);
        // The map may have been reloaded since the layers were read.
        changed.ottla.client_zones.addresses.clone_from(&self.ottla.client_zones.addresses);
        changed.ottla.memory_limit = self.ottla.memory_limit;
        sasl::check_providers(&changed)?;
        Ok((changed, warnings))
    }

    fn of_layers(mut layers: Layers) -> Result<(BrokerConfig, Warnings), ConfigErrors> {
        same_node_id(&mut layers.file);
        let (merged, mut warnings) = layers.merged();
        let (values, mut problems) = Values::parse(&merged);
        warnings.extend(warn_of_keys(&layers.file));
        warnings.extend(providers::warnings(&layers));
        problems.extend(Providers::read(&layers.file).err());
        problems.extend(check_listener_keys(&layers.file));
        let ottla = OttlaConfig::read(&merged, &layers.file, &mut problems);
        let authorization = authorization::read(&values, &layers.file, &mut problems, &mut warnings);

        // An invalid value has been replaced by its default. Cross-check the keys for roles, listeners and the quorum
        // only if each is valid by itself; otherwise one error would cause a cascade.
        let wrong: BTreeSet<&str> = problems.iter().map(|problem| problem.key.as_str()).collect();
        let roles = Roles::read(&values);
        let place = if rules::PLACE_KEYS.iter().any(|key| wrong.contains(key)) {
            Err(Vec::new())
        } else {
            read_listeners(&values, &merged, roles, &mut warnings)
        };
        if let (Ok((listeners, ..)), true) = (&place, roles.broker) {
            ottla.client_zones.check(listeners, &mut problems, &mut warnings);
        }
        let tiered = tiered::read(&values, &layers.file, roles, &mut problems, &mut warnings);
        let shared_quotas = shared_quotas::read(&layers.file, &mut problems, &mut warnings);
        problems.extend(rules::numbers(&values));
        problems.extend(limits::check(&values));
        let (listeners, tls, sasl) = match place {
            Ok(place) if problems.is_empty() => place,
            Ok(_) => return Err(ConfigErrors(problems)),
            Err(broken) => return Err(ConfigErrors([problems, broken].concat())),
        };
        warnings.sort_by(|a, b| a.key.cmp(&b.key));
        let config = BrokerConfig {
            node_id: NodeId(values.int("node.id")),
            roles,
            rack: values.text("broker.rack"),
            listeners,
            tls,
            authorization,
            sasl,
            tokens: TokenConfig::read(&values),
            quorum: QuorumConfig::read(&values),
            session: SessionConfig::read(&values),
            network: NetworkConfig::read(&values, &merged),
            log: LogConfig::read(&values),
            topic_defaults: TopicConfig::of_broker(&values),
            topics: TopicCreation::read(&values),
            replication: ReplicationConfig::read(&values),
            groups: GroupConfig::read(&values),
            consumer_groups: consumer_groups::ConsumerGroupConfig::read(&values),
            streams_groups: streams_groups::StreamsGroupConfig::read(&values),
            offsets: OffsetsConfig::read(&values),
            share_groups: share_groups::ShareGroupConfig::read(&values),
            share_state: share_groups::ShareStateConfig::read(&values),
            delivery: delivery::DeliveryConfig::read(&values),
            transactions: TransactionConfig::read(&values),
            producers: ProducerConfig::read(&values),
            quotas: QuotaConfig::read(&values),
            shared_quotas,
            ottla,
            tiered,
            values,
            layers,
            merged,
        };
        Ok((config, warnings))
    }
}

impl Roles {
    fn read(values: &Values) -> Roles {
        let roles = values.list("process.roles");
        let has = |role: &str| roles.iter().any(|one| one == role);
        Roles { broker: has("broker"), controller: has("controller") }
    }
}

/// The listeners of a node, with the TLS and SASL settings by listener name.
type SecuredListeners = (Listeners, BTreeMap<String, TlsConfig>, BTreeMap<String, SaslConfig>);

/// Reads the listeners with their security settings, and checks them against the node's roles.
fn read_listeners(
    values: &Values,
    merged: &Properties,
    roles: Roles,
    warnings: &mut Warnings,
) -> Result<SecuredListeners, Vec<ConfigError>> {
    let listeners = Listeners::read(values)?;
    warnings.extend(ignored::warnings(merged, &listeners));
    let mut problems = rules::place(values, roles, &listeners, warnings);
    let tls = tls::read(merged, roles, &listeners, warnings).map_err(|more| problems.extend(more));
    let sasl = sasl::read(merged, roles, &listeners, warnings).map_err(|more| problems.extend(more));
    match (tls, sasl) {
        (Ok(tls), Ok(sasl)) if problems.is_empty() => Ok((listeners, tls, sasl)),
        _ => Err(problems),
    }
}

/// Sets `node.id` and its old name `broker.id` from each other if only one is set.
fn same_node_id(properties: &mut Properties) {
    match (properties.get("node.id").map(str::to_owned), properties.get("broker.id").map(str::to_owned)) {
        (Some(id), None) => properties.set("broker.id", id),
        (None, Some(id)) => properties.set("node.id", id),
        _ => {}
    }
}

/// Returns warnings about keys in the file that have no effect.
fn warn_of_keys(file: &Properties) -> Warnings {
    let mut warnings = Warnings::new();
    for (name, text) in file.iter() {
        if let Some(key) = catalogue::broker_key(bare_key(name)) {
            let is_default = key.default.text() == Some(text.trim());
            match key.support {
                Support::NoEffect(why) if !is_default => {
                    warnings.push(Warning::new(name, format!("has no effect: {why}")));
                }
                Support::NotYet(what) if !is_default => {
                    warnings.push(Warning::new(name, format!("has no effect yet: {what} is not built")));
                }
                _ => {}
            }
        } else if let Some(advice) = removed::advice(name) {
            warnings.push(Warning::new(name, advice));
        } else if name == crate::schema_validation::REGISTRY_URL {
            let why = "has no effect: the broker reads schemas from the topic that ottla.schema.topic names";
            warnings.push(Warning::new(name, why));
        } else if !crate::ottla::is_known(name) && !authorization::is_known(name) && !is_for_a_plugin(name) {
            warnings.push(Warning::new(name, "is unknown and has no effect"));
        }
    }
    warnings
}

/// Returns whether Kafka passes a key on to a plug-in. Such keys are in no table, but are not mistakes.
fn is_for_a_plugin(name: &str) -> bool {
    ["rsm.config.", "rlmm.config.", "config.providers."].iter().any(|prefix| name.starts_with(prefix))
        || shared_quotas::is_known(name)
}

/// Validates the values of `listener.name.<name>.<key>`, optionally with a SASL mechanism, by the rules of the bare
/// key.
fn check_listener_keys(file: &Properties) -> Vec<ConfigError> {
    let mut problems = Vec::new();
    for (name, text) in file.iter() {
        if listener_key(name).is_some()
            && let Some(key) = catalogue::broker_key(bare_key(name))
            && let Err(mut problem) = key.parse(text)
        {
            problem.message = problem.message.replace(key.name, name);
            name.clone_into(&mut problem.key);
            problems.push(problem);
        }
    }
    problems
}
