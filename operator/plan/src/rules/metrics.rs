//! Turns `spec.kafka.metricsConfig` into the settings that name the nodes' metrics, and finds what the operator's own metrics
//! report about a cluster.
//!
//! Nodes follow these settings and the file of rules without a restart. A mistake gets a warning, and the names stay as
//! they were: monitoring must not go blind, or hold the cluster back, because of a typo.

use ottla_config::Properties;
use ottla_config::ottla::{METRICS_ALLOW_LIST, METRICS_RULES_FILE};
use ottla_metrics::table::Process;
use ottla_metrics::{AllowList, Rules};
use ottla_model::ObjectKind;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_model::view::ConfigMap;
use ottla_pki::{Certificate, Role};
use ottla_vocabulary::Timestamp;

use crate::model::Spec;
use crate::model::metrics::{Naming, Source};
use crate::question::{Answer, Inquiry, Question};
use crate::rules::{Pass, certificates};
use crate::world::World;

/// The entry of a pool's ConfigMap with the rules, and their file beside a node's configuration.
pub const RULES_FILE: &str = "metrics-config.yaml";

/// What is served if `allowList` is not given: Strimzi 1.2's list, and in the last line what the alerts on disks need.
const ALLOW_LIST: &str = "kafka_cluster_partition.*,kafka_controller_kafkacontroller.*,\
    kafka_controller_controllerstats_uncleanleaderelectionspersec,kafka_log_log_size,kafka_network_requestmetrics.*,\
    kafka_network_socketserver_networkprocessoravgidlepercent,kafka_server_brokertopicmetrics.*,\
    kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent,kafka_server_kafkaserver_brokerstate,\
    kafka_server_kafkaserver_linux.*,kafka_server_raft.*,kafka_server_replicamanager.*,kafka_server_socket_server.*,\
    kafka_log_logmanager_offlinelogdirectorycount,kafka_log_logcleanermanager_uncleanable_partitions_count";

/// The most unmatched rules that a warning quotes.
const QUOTED_MAX: usize = 5;

/// The result of checking a configuration of the JMX exporter against the nodes' metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedRules {
    /// The parts that have no effect.
    warnings: Vec<String>,
    /// The index and pattern of each rule that matches no metric, or `None` if no rule matches any.
    unmatched: Option<Vec<(usize, String)>>,
}

enum Spelling {
    Default,
    AllowList(String),
    Rules(String),
}

/// Reads `metricsConfig` of `spec.kafka`, or else the older `metrics`.
pub(crate) fn read(kafka: &Place<'_>) -> Naming {
    let section = kafka.field("metricsConfig");
    let text = |place: Place<'_>| place.text().unwrap_or_default().to_owned();
    let source = match section.field("type").text() {
        Some("strimziMetricsReporter") => {
            let list = section.field("values").enter().field("allowList").enter();
            Some((list.path().to_string(), Source::AllowList(list.elements().into_iter().map(text).collect())))
        }
        Some(_) => {
            let reference = section.field("valueFrom").field("configMapKeyRef");
            reference.field("optional").take();
            let (config_map, key) = (text(reference.field("name")), text(reference.field("key")));
            Some((reference.path().to_string(), Source::External { config_map, key }))
        }
        None => {
            // An empty map only used to switch the metrics on.
            let place = kafka.field("metrics");
            let rules = place.take().filter(|rules| rules.as_object().is_some_and(|map| !map.is_empty()));
            rules.map(|rules| (place.path().to_string(), Source::Inline(rules.to_string())))
        }
    };
    Naming { source }
}

/// Adds the settings for the metrics to the nodes' configuration. Also returns the file of rules, if they need one.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    mut config: Keys,
    findings: &mut Findings,
) -> (Keys, Option<String>) {
    let inquiry = pass.inquiry;
    let Some((path, source)) = &spec.metrics.source else { return (config, None) };
    let mut warn = |reason, text: String| findings.warn(&Subject::Kafka, reason, format!("{path}: {text}"));
    let wanted = match source {
        Source::AllowList(entries) => allow_list(entries).map_err(|why| (Reason::Configuration, why)),
        Source::Inline(text) => rules(spec, text, "", inquiry, &mut warn),
        Source::External { config_map, key } => {
            match inquiry.config_map_entry(config_map, &[key], ottla_text::decode) {
                Ok(text) => rules(spec, &text, &format!("in ConfigMap {config_map}, "), inquiry, &mut warn),
                Err(why) => Err((Reason::MissingResource, why)),
            }
        }
    };
    let spelling = wanted.unwrap_or_else(|(reason, why)| {
        warn(reason, format!("{why}; the metrics keep their names until then"));
        in_force(&spec.name, inquiry.world)
    });
    for key in [METRICS_ALLOW_LIST, METRICS_RULES_FILE] {
        if config.remove(key).is_some() {
            warn(
                Reason::ForbiddenConfiguration,
                format!("takes precedence, so {key} in spec.kafka.config has no effect"),
            );
        }
    }
    let rules = match spelling {
        Spelling::Default => None,
        Spelling::AllowList(list) => {
            config.insert(METRICS_ALLOW_LIST.to_owned(), list);
            None
        }
        Spelling::Rules(text) => {
            config.insert(METRICS_RULES_FILE.to_owned(), RULES_FILE.to_owned());
            Some(text)
        }
    };
    (config, rules)
}

/// Compiles a configuration of the JMX exporter, and tries each rule on the nodes' metrics.
///
/// # Errors
/// If the configuration is invalid.
pub fn check_rules(text: &str) -> Result<CheckedRules, String> {
    let rules = Rules::parse(text)?;
    let unmatched = rules.unmatched(Process::Node);
    let unmatched = unmatched.map(|all| all.into_iter().map(|(index, pattern)| (index, pattern.to_owned())).collect());
    Ok(CheckedRules { warnings: rules.warnings().to_vec(), unmatched })
}

/// Returns when the certificate of each of a cluster's CAs expires, as far as `world` has their Secrets.
pub fn expiries(cluster: &str, world: &World) -> Vec<(Role, Timestamp)> {
    let expiry = |role| {
        let [_, name] = names::authority(cluster, role);
        let secret = certificates::secret(&name, world.named(ObjectKind::Secret, &name)).ok()?;
        Some((role, Certificate::read_all(secret.data.get(names::TRUSTSTORE)?).ok()?.first()?.expires))
    };
    [Role::Cluster, Role::Clients].into_iter().filter_map(expiry).collect()
}

fn allow_list(entries: &[String]) -> Result<Spelling, String> {
    if let Some(entry) = entries.iter().find(|entry| entry.trim().is_empty() || entry.contains(',')) {
        return Err(format!("an entry must not be empty or contain a comma; got \"{entry}\"; correct it"));
    }
    let list =
        if entries.is_empty() { ALLOW_LIST.to_owned() } else { crate::allow_list::setting(entries, Process::Node) };
    AllowList::parse(&list).map_err(|why| format!("each entry {why}; correct it"))?;
    Ok(Spelling::AllowList(list))
}

/// Asks for the check of a configuration of the JMX exporter, and reports its result. `place` begins each message.
fn rules(
    spec: &Spec,
    text: &str,
    place: &str,
    inquiry: &Inquiry<'_>,
    warn: &mut impl FnMut(Reason, String),
) -> Result<Spelling, (Reason, String)> {
    let Some(Answer::MetricsRules(checked)) = inquiry.answer(Question::MetricsRules(text.to_owned())) else {
        return Ok(in_force(&spec.name, inquiry.world));
    };
    let rules = checked.as_ref().map_err(|why| (Reason::Configuration, format!("{place}{why}; correct it")))?;
    for warning in &rules.warnings {
        warn(Reason::UnsupportedFields, format!("{place}{warning}"));
    }
    let Some(unmatched) = &rules.unmatched else {
        let text = format!("{place}no rule matches a metric of the nodes, so all are served under their default names");
        warn(Reason::Configuration, text);
        return Ok(Spelling::Default);
    };
    if !unmatched.is_empty() {
        let quoted = unmatched.iter().take(QUOTED_MAX).map(|(index, pattern)| format!("rules[{index}] ({pattern})"));
        let others = unmatched.iter().skip(QUOTED_MAX).map(|(index, _)| format!("rules[{index}]"));
        let list = quoted.chain(others).collect::<Vec<_>>().join(", ");
        warn(Reason::Configuration, format!("{place}these rules match no metric of the nodes: {list}; remove them"));
    }
    Ok(Spelling::Rules(text.to_owned()))
}

/// Returns the spelling that the pools' ConfigMaps have now.
fn in_force(cluster: &str, world: &World) -> Spelling {
    let mut pools = world.config_maps_of(cluster).map(|(_, config)| config);
    let of_pool = |config: ConfigMap<'_>| {
        if let Some(text) = config.entry(RULES_FILE) {
            return Some(Spelling::Rules(text.to_owned()));
        }
        let mut files = config.entries().filter_map(|(_, text)| Properties::parse(text).ok());
        files.find_map(|mut file| file.remove(METRICS_ALLOW_LIST)).map(Spelling::AllowList)
    };
    pools.find_map(of_pool).unwrap_or(Spelling::Default)
}
