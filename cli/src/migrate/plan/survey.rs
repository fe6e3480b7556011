//! Reads the facts that a plan needs from both clusters and their registries, in batches. It changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use ottla_client::admin::groups::ListedGroup;
use ottla_client::{Admin, ClientError, ConfigEntry, ConfigSource, ScramMechanism, Topic};
use ottla_config::Properties;
use ottla_config::catalogue::{self, IMPORT_KEY};
use ottla_mirror::rights::{self, Rights};
use ottla_mirror::schemas::subjects_of;
use ottla_mirroring::arrival::TopicConfig;
use ottla_mirroring::migration::status_topic;
use ottla_mirroring::topics::REPLICAS_MIN;
use ottla_mirroring::{Config, Settings};
use ottla_plan::topics::inherited;
use serde_json::Value;

use super::{Arguments, Findings};
use crate::clusters;
use crate::migrate::losses;
use crate::migrate::source::{self, RegistryAccess};
use crate::output::count;

/// The settings of a topic take about 2 KiB, so a response stays near 1 MiB.
const TOPICS_PER_REQUEST: usize = 500;
const OLD: &str = "read the old cluster";
const NEW: &str = "read the new cluster";

/// The facts about both clusters.
pub(super) struct Survey {
    /// Whether the new cluster has the status topic of this migration.
    pub(super) has_begun: bool,
    pub(super) old: OldCluster,
    pub(super) new: NewCluster,
    /// The old and the new registry, if schemas move.
    pub(super) registries: Option<[RegistryAccess; 2]>,
}

/// The facts about the source.
pub(super) struct OldCluster {
    pub(super) properties: Properties,
    /// The address that one broker advertises.
    pub(super) address: String,
    /// The names of that broker's listeners, in capitals; none if it hides them.
    pub(super) listeners: BTreeSet<String>,
    pub(super) rights: Rights,
    /// The topics that move.
    pub(super) topics: BTreeMap<String, TopicFacts>,
    pub(super) skipped_topics: BTreeSet<String>,
    /// The groups that move.
    pub(super) groups: BTreeMap<String, ListedGroup>,
    pub(super) skipped_groups: BTreeSet<String>,
    /// The highest replication factor of the topics that move.
    pub(super) replicas_max: usize,
    /// The size of one replica of each of their partitions, if all brokers tell it.
    pub(super) bytes: Option<u64>,
    pub(super) passwords: BTreeMap<String, BTreeSet<ScramMechanism>>,
}

/// The facts about the target.
pub(super) struct NewCluster {
    /// The name of the Kafka resource.
    pub(super) kafka: String,
    /// The properties of a client of the listener that the mirror will use.
    pub(super) properties: Properties,
    /// The SASL user of this command.
    pub(super) user: Option<String>,
    pub(super) rights: Rights,
    pub(super) broker_count: usize,
    pub(super) default_replicas: usize,
    /// The settings that a new topic inherits; none if the brokers hide them.
    pub(super) topic_defaults: Config,
    /// The copies that the migration has opened.
    pub(super) moved: BTreeMap<String, TopicFacts>,
}

/// The topics of a migration, divided by whether they have moved.
pub(super) struct Copies {
    /// The name of the new cluster's Kafka resource.
    pub(super) kafka: String,
    pub(super) moved: BTreeMap<String, TopicFacts>,
    pub(super) waiting: BTreeSet<String>,
}

/// The facts about a topic in one cluster.
#[derive(Clone, Default)]
pub(super) struct TopicFacts {
    pub(super) partitions: usize,
    pub(super) config: TopicConfig,
}

/// The connections to both clusters.
struct Clusters {
    source: source::Source,
    target: Admin,
    /// All topics of the old cluster.
    topics: Vec<Topic>,
    /// The topics of the new cluster that have the name of one that moves.
    copies: Vec<Topic>,
    has_begun: bool,
}

impl Survey {
    /// Returns the replication factor of the copies. A low default must not make them less durable than the originals.
    pub(super) fn replicas(&self) -> usize {
        self.old.replicas_max.max(REPLICAS_MIN).min(self.new.broker_count).max(self.new.default_replicas)
    }
}

impl TopicFacts {
    fn new(topic: &Topic, entries: BTreeMap<String, ConfigEntry>) -> TopicFacts {
        let mut config = TopicConfig::default();
        for (key, entry) in entries {
            let Some(value) = entry.value else { continue };
            if entry.source == ConfigSource::Topic {
                config.overrides.insert(key.clone(), value.clone());
            }
            config.effective.insert(key, value);
        }
        TopicFacts { partitions: topic.partitions.len(), config }
    }
}

/// Reads both clusters. Parts that cannot be read, and names that both sides use, become findings.
pub(super) async fn observe(
    state: &Path,
    arguments: &Arguments,
    settings: &Settings,
    findings: &mut Findings,
) -> Result<Survey> {
    let Clusters { mut source, mut target, topics, copies, has_begun } =
        Box::pin(connect(state, arguments, settings)).await?;
    let opened = Box::pin(find_opened(&mut target, &copies)).await.context(NEW)?;
    let old = Box::pin(observe_old(&mut source, &topics, settings, findings)).await.context(OLD)?;
    let mut new = Box::pin(observe_new(state, arguments, &mut target)).await.context(NEW)?;
    if has_begun {
        findings.note("migration", "has already begun; `ottla migrate status` names any topics that are in its way");
        new.moved = opened;
    } else {
        for name in opened.keys() {
            let detail = "exists on the new cluster; leave it out of --topics, or, unless a finished migration has moved it, \
                          delete it there with its KafkaTopic";
            findings.obstacle(format!("topic {name}"), detail);
        }
    }
    let has_schemas = old.skipped_topics.iter().any(|name| source::selects_schemas(settings, name));
    let old_registry = RegistryAccess::read(&old.properties)?;
    let new_registry = old_registry.as_ref().map(|_| arguments.registry.find(state, &arguments.target, None));
    let registries = match (old_registry, new_registry.transpose()?.flatten()) {
        (Some(from), Some(to)) => {
            Box::pin(compare_schemas(&from, &to, &subjects_of(old.topics.keys()), findings)).await?;
            Some([from, to])
        }
        (None, _) if !has_schemas => {
            findings.note("schemas", "none move, because the file of --from has no schema.registry.url");
            None
        }
        _ => {
            let detail =
                "need both registries: schema.registry.url in the file of --from, and the new one in --registry";
            findings.obstacle("schemas", detail);
            None
        }
    };
    Ok(Survey { has_begun, old, new, registries })
}

/// Reads only the topics. It needs no status of the mirror, so it also works once the migration is finished.
pub(super) async fn observe_copies(state: &Path, arguments: &Arguments, settings: &Settings) -> Result<Copies> {
    let Clusters { mut target, topics, copies, .. } = Box::pin(connect(state, arguments, settings)).await?;
    let moved = Box::pin(find_opened(&mut target, &copies)).await.context(NEW)?;
    let names = topics.into_iter().map(|topic| topic.name);
    let waiting = names.filter(|name| settings.mirrored_name(name).is_some() && !moved.contains_key(name)).collect();
    let (kafka, _) = find_kafka(state, arguments).context(NEW)?;
    Ok(Copies { kafka: arguments.kafka.clone().unwrap_or(kafka), moved, waiting })
}

async fn connect(state: &Path, arguments: &Arguments, settings: &Settings) -> Result<Clusters> {
    let mut source = Box::pin(source::connect(&arguments.from)).await?;
    let (addresses, client) = arguments.target.connection(state, "").context(NEW)?;
    let mut target = Admin::connect(&addresses, client).await.context(NEW)?;
    let topics = source.admin.topics().await.context(OLD)?;
    let ids: BTreeMap<_, _> = topics.iter().map(|topic| (&topic.name, &topic.id)).collect();
    let mut copies = target.topics().await.context(NEW)?;
    // Without this check, the plan would advise deleting the originals.
    ensure!(
        !copies.iter().any(|topic| ids.get(&topic.name) == Some(&&topic.id)),
        "{NEW}: it has the topic ids of the old cluster, so both seem to be the same; name the new one with --bootstrap-server"
    );
    let status = status_topic(&settings.policy.source);
    let has_begun = copies.iter().any(|topic| topic.name == status);
    copies.retain(|topic| ids.contains_key(&topic.name) && settings.mirrored_name(&topic.name).is_some());
    Ok(Clusters { source, target, topics, copies, has_begun })
}

/// Returns the topics that do not import. They have moved, or they are in the way of a migration that has yet to begin.
async fn find_opened(target: &mut Admin, copies: &[Topic]) -> Result<BTreeMap<String, TopicFacts>> {
    let (mut moved, refused) = describe(target, &Vec::from_iter(copies)).await?;
    if let Some((name, error)) = refused.into_iter().next() {
        return Err(error).with_context(|| format!("read the settings of topic {name}"));
    }
    moved.retain(|_, copy| copy.config.effective.get(IMPORT_KEY).is_none_or(|value| value != "true"));
    Ok(moved)
}

/// Returns the facts of the topics that still exist, and the errors of those whose settings cannot be read.
async fn describe(
    admin: &mut Admin,
    topics: &[&Topic],
) -> Result<(BTreeMap<String, TopicFacts>, BTreeMap<String, ClientError>)> {
    let (mut described, mut refused) = (BTreeMap::new(), BTreeMap::new());
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        let mut answers = admin.topic_configs(&Vec::from_iter(topics.iter().map(|topic| topic.name.as_str()))).await?;
        for topic in topics {
            match answers.remove(&topic.name) {
                Some(Ok(entries)) => drop(described.insert(topic.name.clone(), TopicFacts::new(topic, entries))),
                Some(Err(error)) if !error.is_unknown_topic() => drop(refused.insert(topic.name.clone(), error)),
                _ => {}
            }
        }
    }
    Ok((described, refused))
}

async fn observe_old(
    source: &mut source::Source,
    all: &[Topic],
    settings: &Settings,
    findings: &mut Findings,
) -> Result<OldCluster> {
    let admin = &mut source.admin;
    let (moving, skipped): (Vec<&Topic>, Vec<&Topic>) =
        all.iter().partition(|topic| settings.mirrored_name(&topic.name).is_some());
    let (topics, refused) = describe(admin, &moving).await?;
    for (name, error) in refused {
        let detail = format!("its settings cannot be read ({error}); the login needs DescribeConfigs");
        findings.obstacle(format!("topic {name}"), detail);
    }
    let (groups, skipped_groups): (BTreeMap<_, _>, BTreeMap<_, _>) =
        admin.groups().await?.into_iter().partition(|(id, _)| settings.groups.selects(id));
    let passwords = match admin.scram_credentials().await {
        Ok(passwords) => passwords,
        Err(error) if error.is_retriable() => return Err(error.into()),
        Err(error) => {
            findings
                .note("passwords", format!("the SCRAM users cannot be listed ({error}); add their logins yourself"));
            BTreeMap::new()
        }
    };
    let (address, broker) = Box::pin(describe_broker(admin)).await?;
    let partitions = moving.iter().flat_map(|topic| &topic.partitions);
    Ok(OldCluster {
        properties: source.properties.iter().collect(),
        address,
        listeners: listener_names(&broker),
        rights: Box::pin(rights::read(admin)).await?,
        bytes: Box::pin(size(admin, &topics.keys().map(String::as_str).collect())).await,
        topics,
        skipped_topics: skipped.iter().filter(|topic| !topic.is_internal).map(|topic| topic.name.clone()).collect(),
        groups,
        skipped_groups: skipped_groups.into_keys().collect(),
        replicas_max: partitions.map(|partition| partition.replicas.len()).max().unwrap_or(1),
        passwords,
    })
}

/// Returns the address and the settings of one broker. Hosted clusters often hide some settings, or all.
async fn describe_broker(admin: &mut Admin) -> Result<(String, Config)> {
    let id = admin.discover_brokers().await?.pop_first().context("no broker is running")?;
    let mut broker = admin.at_broker(id).await?;
    let settings = match broker.whole_broker_config(id).await {
        Err(error) if error.is_retriable() => return Err(error.into()),
        settings => settings.unwrap_or_default(),
    };
    let values = settings.into_iter().filter_map(|(key, setting)| Some((key, setting.value?)));
    Ok((broker.endpoint().0.concat(), values.collect()))
}

/// Returns the names of the listeners in a broker's settings.
pub(super) fn listener_names(broker: &Config) -> BTreeSet<String> {
    let lists = ["listeners", "advertised.listeners"].into_iter().filter_map(|key| broker.get(key));
    let listeners = lists.flat_map(|list| list.split(','));
    listeners.filter_map(|one| Some(one.split_once("://")?.0.trim().to_ascii_uppercase())).collect()
}

/// Adds up the largest replica of each partition of some topics.
async fn size(admin: &mut Admin, topics: &BTreeSet<&str>) -> Option<u64> {
    let brokers = admin.discover_brokers().await.ok()?;
    let mut largest = BTreeMap::new();
    for directories in admin.log_directories_of(&brokers).await.into_values() {
        let replicas = directories.ok()?.into_iter().flat_map(|directory| directory.replicas);
        for (partition, bytes) in replicas.filter(|((topic, _), _)| topics.contains(topic.as_str())) {
            let known = largest.entry(partition).or_insert(0_u64);
            *known = bytes.max(*known);
        }
    }
    // Brokers before Kafka 3.2 refuse with an empty list.
    (largest.is_empty() == topics.is_empty()).then(|| largest.into_values().fold(0, u64::saturating_add))
}

/// Returns the name of the new cluster's Kafka resource, and its spec if it is a local one.
fn find_kafka(state: &Path, arguments: &Arguments) -> Result<(String, Option<Value>)> {
    if arguments.target.is_explicit() {
        return Ok((arguments.target.route()?.map_or("my-cluster".to_owned(), |route| route.kafka), None));
    }
    let view = clusters::view(state)?;
    let kafka = arguments.target.named(&view)?.pop().context("no local cluster is running")?;
    Ok((kafka.name().to_owned(), Some(kafka.spec.json().clone())))
}

async fn observe_new(state: &Path, arguments: &Arguments, admin: &mut Admin) -> Result<NewCluster> {
    let (kafka, spec) = find_kafka(state, arguments)?;
    let mut properties = match spec {
        // This command uses the operator's listener, which is closed to the mirror.
        Some(spec) => listener_properties(&kafka, &spec)?,
        None => arguments.target.client_properties(state)?,
    };
    if let Some(address) = &arguments.target_address {
        properties.set("bootstrap.servers", address);
    }
    let (_, broker) = Box::pin(describe_broker(admin)).await?;
    let keys = catalogue::topic_keys().filter(|_| !broker.is_empty());
    Ok(NewCluster {
        kafka: arguments.kafka.clone().unwrap_or(kafka),
        properties,
        user: admin.endpoint().1.login.as_ref().map(|login| login.user.clone()),
        rights: Box::pin(rights::read(admin)).await?,
        broker_count: admin.registered_brokers().await?.len(),
        default_replicas: broker.get("default.replication.factor").and_then(|text| text.parse().ok()).unwrap_or(1),
        topic_defaults: keys.filter_map(|key| Some((key.name.to_owned(), inherited(key.name, &broker)?))).collect(),
        moved: BTreeMap::new(),
    })
}

/// Describes a client of an internal listener of a Kafka resource, preferably of one that KafkaUsers log in to. Only the
/// presence of the credentials matters, because the manifests refer to Secrets for them.
pub(super) fn listener_properties(kafka: &str, spec: &Value) -> Result<Properties> {
    let internal = spec["kafka"]["listeners"].as_array().into_iter().flatten().filter(|one| one["type"] == "internal");
    let (login, listener) = [Some("tls"), Some("scram-sha-512"), None]
        .into_iter()
        .find_map(|login| Some((login, internal.clone().find(|one| one["authentication"]["type"].as_str() == login)?)))
        .context("no internal listener takes KafkaUsers; name a listener and its login with --command-config")?;
    let mut properties = Properties::new();
    properties.set("bootstrap.servers", format!("{kafka}-kafka-bootstrap:{}", listener["port"]));
    let transport = if listener["tls"].as_bool() == Some(true) { "SSL" } else { "PLAINTEXT" };
    properties.set("security.protocol", transport);
    properties.set("ssl.truststore.certificates", "present");
    if login == Some("tls") {
        properties.set("ssl.keystore.key", "present");
    } else if login.is_some() {
        properties.set("security.protocol", format!("SASL_{transport}"));
        properties.set("sasl.mechanism", "SCRAM-SHA-512");
        properties.set("sasl.jaas.config", "present");
    }
    Ok(properties)
}

async fn compare_schemas(
    from: &RegistryAccess,
    to: &RegistryAccess,
    unlisted: &[String],
    findings: &mut Findings,
) -> Result<()> {
    // The mirror makes the new registry read-only.
    ensure!(from.url != to.url, "the old and the new registry have the same URL; name the new one with --registry");
    let old =
        Box::pin(from.open()?.read(unlisted)).await.map_err(anyhow::Error::msg).context("read the old registry")?;
    let new = Box::pin(to.open()?.read(&[])).await.map_err(anyhow::Error::msg).context("read the new registry")?;
    for obstacle in old.compare(&new).conflicts.into_iter().chain(losses::encryption(&old)) {
        findings.obstacle("schemas", obstacle);
    }
    let detail = "the new registry is read-only until `ottla migrate release --finish`, so register in the old one";
    findings.note("schemas", "aliases cannot be listed, so only those named TOPIC-key or TOPIC-value move");
    findings.note("schemas", format!("{} will move to {}; {detail}", count(old.versions(), "version"), to.url));
    Ok(())
}
