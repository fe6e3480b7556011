//! The ways in which a cluster behaves differently under Ottla, and the clusters to which each applies.
//!
//! A test compares the list with the table in docs/migrate/from-strimzi.md#what-behaves-differently.

use ottla_crds::Kind;
use ottla_crds::kafka::{AuthorizationType, KafkaSpec};

/// The facts that decide which differences apply.
pub(super) struct Cluster<'a> {
    pub(super) spec: &'a KafkaSpec,
    /// The release of Kafka that it runs.
    pub(super) version: &'a str,
    /// The kinds of the workers and bridges that connect to it, or all kinds if the check could not find out.
    pub(super) followers: Vec<Kind>,
    /// True if a KafkaAccess in another namespace refers to the cluster, or if the check could not find out.
    pub(super) has_foreign_access: bool,
}

/// A subject, the clusters that it concerns, and Ottla's behavior.
type Difference = (&'static str, fn(&Cluster<'_>) -> bool, &'static str);

const DIFFERENCES: &[Difference] = &[
    (
        "scripts",
        |_| true,
        "Nodes have no shell and none of Kafka's scripts, so kubectl exec and the commands of kfk that use it fail. \
         Use kubectl debug.",
    ),
    (
        "pods",
        |_| true,
        "StatefulSets run the pods, and the number in a new pod's name can differ from its node id, which confuses \
         StreamsHub's console. Most labels and annotations change without a restart. A new pod gets \
         strimzi.io/pod-name only while the operator runs.",
    ),
    (
        "metrics",
        |_| true,
        "Metrics are always served, but the JVM's, some of Kafka's and nearly all moving averages are absent. Alerts \
         and agents that look for Strimzi's containers need a change.",
    ),
    ("logs", |_| true, "Log lines have other texts. Log levels apply, but Log4j's appenders and patterns do not."),
    (
        "scaling down",
        |_| true,
        "Removing a broker or its role moves its replicas first, where Strimzi blocks the change. \
         strimzi.io/remove-node-ids never falls back to other nodes.",
    ),
    (
        "healing",
        |_| true,
        "The operator moves replicas and leaders by itself, for example off a full disk or a lost broker, unless \
         ottla.io/healing is propose or off.",
    ),
    ("drains", |_| true, "An eviction waits until the partitions and the quorum can spare the node."),
    (
        "pools",
        |_| true,
        "Gaps in node ids and templatedVolumes need the chart's rbac.createPods, and resizing in place \
         rbac.resizePods. Storage overrides give no new claim its class.",
    ),
    (
        "replicas",
        |cluster| {
            let keys = ["default.replication.factor", "min.insync.replicas"];
            keys.iter().any(|key| cluster.spec.cluster().setting(key).is_none())
        },
        "New topics get up to three replicas. After the confirmation, three brokers get a min.insync.replicas of 2, \
         except for topics with two replicas. To prevent that, set default.replication.factor and min.insync.replicas \
         to 1.",
    ),
    (
        "deleted topics",
        |cluster| cluster.spec.cluster().setting("ottla.trash.retention.ms").is_none(),
        "Brokers keep the records of a deleted topic for a day, while their disks have room. To erase them at once, \
         set ottla.trash.retention.ms to 0.",
    ),
    (
        "version",
        |cluster| !cluster.version.starts_with("4.4."),
        "Brokers behave like Kafka 4.4 and have its defaults, whatever spec.kafka.version says.",
    ),
    (
        "old clients",
        |cluster| cluster.version.starts_with("3."),
        "Unlike Kafka 3, brokers refuse requests from before Kafka 2.1, and by default timestamps more than an hour \
         ahead.",
    ),
    (
        "OPA",
        |cluster| has_default_decision_time(cluster.spec, "OpaAuthorizer", "opa.authorizer.cache.expire.after.seconds"),
        "Decisions are cached for 20 seconds, so OPA gets more requests. For Strimzi's hour, set expireAfterMs to \
         3600000, or with type custom opa.authorizer.cache.expire.after.seconds to 3600.",
    ),
    (
        "Keycloak",
        |cluster| {
            let key = "strimzi.authorization.grants.refresh.period.seconds";
            has_default_decision_time(cluster.spec, "KeycloakAuthorizer", key)
        },
        "Grants are refreshed every 20 seconds, so Keycloak gets more requests. For Strimzi's minute, set \
         grantsRefreshPeriodSeconds to 60, or with type custom strimzi.authorization.grants.refresh.period.seconds.",
    ),
    (
        "JMX",
        |cluster| cluster.spec.cluster().jmx_options.is_some() || cluster.spec.jmx_trans.is_some(),
        "There is no JMX port, so jmxOptions and jmxTrans have no effect. Agents must scrape port 9404.",
    ),
    (
        "topics and users",
        |cluster| cluster.spec.entity_operator.is_some(),
        "The operator serves them, without an entity operator pod. A KafkaTopic has no finalizer: its topic is \
         deleted a few seconds after it. Retention and denials that a resource omits stay. Without \
         spec.kafka.authorization, a KafkaUser with ACLs also loses a password that it has: remove the ACLs to keep it.",
    ),
    (
        "Cruise Control",
        |cluster| cluster.spec.cruise_control.is_some(),
        "The operator rebalances. There is no Cruise Control pod, and no REST API.",
    ),
    (
        "Kafka Exporter",
        |cluster| cluster.spec.kafka_exporter.is_some(),
        "The brokers serve its metrics. There is no exporter pod.",
    ),
    (
        "tiered storage",
        |cluster| cluster.spec.cluster().tiered_storage.is_some(),
        "Kafka cannot read what Ottla has offloaded. The plug-in's compression has no effect, and its encryption is \
         refused.",
    ),
    (
        "cert-manager",
        |cluster| cluster.spec.cluster_ca.iter().chain(&cluster.spec.clients_ca).any(|one| one.cert_manager.is_some()),
        "Certificates need the chart's certManager, and are issued again. A user's subject is only CN=<name>.",
    ),
    (
        "bridges",
        |cluster| cluster.followers.contains(&Kind::KafkaBridge),
        "A poll that fails or is not confirmed is delivered again. Some errors have other statuses, and all have \
         other texts.",
    ),
    (
        "KafkaAccess",
        |cluster| cluster.has_foreign_access,
        "Access from another namespace needs the annotation ottla.io/allow-access-from on the Kafka, the KafkaUser \
         and any Secret that supplies its password.",
    ),
    (
        "Connect",
        |cluster| cluster.followers.iter().any(|kind| Kind::WORKERS.contains(kind)),
        "The default image has Kafka Connect 4.3. Workers run in group 1001, \
         and write only to /tmp and volumes. Their templatedVolumes need rbac.createPods, and resizing in place \
         rbac.resizePods. Workers need a Role from you for connectors' Secrets. spec.build is built again. \
         Errors and offsets that may quote a secret need ottla.io/show-plugin-text.",
    ),
    (
        "mirrors",
        |cluster| cluster.followers.contains(&Kind::KafkaMirrorMaker2),
        "A mirror runs without Java unless it needs it. Its workers have the same limits as Connect's. A failed \
         task makes the resource NotReady. Without Java, a permission that the source revokes leaves the target, unless \
         ottla.revoke.acls is false.",
    ),
];

/// Returns whether a cluster uses the authorizer `class`, and sets neither the `key` for its decisions' time nor its field.
fn has_default_decision_time(spec: &KafkaSpec, class: &str, key: &str) -> bool {
    let cluster = spec.cluster();
    let Some(authorization) = &cluster.authorization else { return false };
    let (used, field) = match authorization.type_ {
        Some(AuthorizationType::Opa) => ("OpaAuthorizer", authorization.expire_after_ms),
        Some(AuthorizationType::Keycloak) => ("KeycloakAuthorizer", authorization.grants_refresh_period_seconds),
        Some(AuthorizationType::Custom) => (authorization.authorizer_class.as_deref().unwrap_or_default(), None),
        Some(AuthorizationType::Simple) | None => return false,
    };
    used.ends_with(class) && field.is_none() && cluster.setting(key).is_none()
}

/// Returns the subject and the text of each difference that applies to a cluster.
pub(super) fn of(cluster: &Cluster<'_>) -> impl Iterator<Item = (&'static str, &'static str)> {
    DIFFERENCES.iter().filter(|(_, applies, _)| applies(cluster)).map(|(subject, _, text)| (*subject, *text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guide_has_the_same_list() {
        let (_, guide) = &ottla_harness::pages::files(&["docs/migrate/from-strimzi.md"]).unwrap()[0];
        let section = guide.split_once("### What behaves differently").unwrap().1;
        let table = section.lines().skip_while(|line| !line.starts_with("|--")).skip(1);
        let rows = table.take_while(|line| !line.is_empty()).map(|line| {
            let cells = Vec::from_iter(line.split('|').map(str::trim));
            let subject = cells[1].trim_start_matches('[').split(']').next().unwrap();
            (subject, cells[2].replace('`', ""))
        });
        let listed = DIFFERENCES.iter().map(|(subject, _, text)| (*subject, (*text).to_owned()));
        assert_eq!(Vec::from_iter(rows), Vec::from_iter(listed));
    }
}
