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
        "StatefulSets run the pods. The number in a new pod's name can differ from its node id, which confuses \
         StreamsHub's console. The operator changes most labels and annotations without restarting the pod. A pod that \
         is created while the operator is down lacks the label strimzi.io/pod-name until the operator is back.",
    ),
    (
        "metrics",
        |_| true,
        "Brokers serve metrics even without metricsConfig. They lack the JVM's metrics, some of Kafka's metrics, and \
         nearly all moving averages. Change any alerts and agents that look for Strimzi's containers.",
    ),
    (
        "logs",
        |_| true,
        "Log messages are worded differently. Your log levels apply, but Log4j's appenders and patterns do not.",
    ),
    (
        "scaling down",
        |_| true,
        "If you remove a broker that has replicas, or take away its broker role, the operator first moves the \
         replicas. Strimzi blocks such a change. If you set strimzi.io/remove-node-ids, the operator never removes a \
         node that is not in that list.",
    ),
    (
        "healing",
        |_| true,
        "The operator moves replicas and leaders by itself, for example off a full disk or a lost broker. To prevent \
         that, set the annotation ottla.io/healing to propose or off.",
    ),
    ("drains", |_| true, "An eviction waits until the partitions and the quorum can spare the node."),
    (
        "pools",
        |_| true,
        "If a pool has gaps in its node ids or uses templatedVolumes, set rbac.createPods in the chart. To resize pods \
         without a restart, set rbac.resizePods. New claims do not get a storage class from the field overrides, so \
         use one pool for each storage class.",
    ),
    (
        "replicas",
        |cluster| {
            let keys = ["default.replication.factor", "min.insync.replicas"];
            keys.iter().any(|key| cluster.spec.cluster().setting(key).is_none())
        },
        "By default, new topics get up to three replicas. After you confirm the adoption, a cluster of three or more \
         brokers gets a min.insync.replicas of 2, except for topics with two replicas. To keep Kafka's defaults, set \
         default.replication.factor and min.insync.replicas to 1.",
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
        "Unlike Kafka 3, brokers refuse request versions from before Kafka 2.1. By default, they also refuse records \
         whose timestamps are more than an hour in the future.",
    ),
    (
        "OPA",
        |cluster| has_default_decision_time(cluster.spec, "OpaAuthorizer", "opa.authorizer.cache.expire.after.seconds"),
        "Brokers cache decisions for 20 seconds, so OPA gets more requests. To cache them for an hour, as Strimzi \
         does, set expireAfterMs to 3600000. If the authorization has the type custom, set \
         opa.authorizer.cache.expire.after.seconds to 3600 instead.",
    ),
    (
        "Keycloak",
        |cluster| {
            let key = "strimzi.authorization.grants.refresh.period.seconds";
            has_default_decision_time(cluster.spec, "KeycloakAuthorizer", key)
        },
        "Brokers refresh grants every 20 seconds, so Keycloak gets more requests. To refresh them once a minute, as \
         Strimzi does, set grantsRefreshPeriodSeconds to 60. If the authorization has the type custom, set \
         strimzi.authorization.grants.refresh.period.seconds to 60 instead.",
    ),
    (
        "JMX",
        |cluster| cluster.spec.cluster().jmx_options.is_some() || cluster.spec.jmx_trans.is_some(),
        "There is no JMX port, so jmxOptions and jmxTrans have no effect. Agents must scrape port 9404.",
    ),
    (
        "topics and users",
        |cluster| cluster.spec.entity_operator.is_some(),
        "The operator manages topics and users itself, so there is no entity operator pod. A KafkaTopic has no \
         finalizer, so it disappears at once when you delete it. The operator deletes the topic a few seconds later. A \
         topic keeps a longer retention that its KafkaTopic omits, and a user keeps deny ACLs that its KafkaUser never \
         listed. If the Kafka lacks spec.kafka.authorization, the password of a KafkaUser with ACLs stops working. To \
         keep the password valid, remove the ACLs from the KafkaUser.",
    ),
    (
        "Cruise Control",
        |cluster| cluster.spec.cruise_control.is_some(),
        "The operator carries out rebalances itself. There is no Cruise Control pod, and no REST API.",
    ),
    (
        "Kafka Exporter",
        |cluster| cluster.spec.kafka_exporter.is_some(),
        "The brokers serve Kafka Exporter's metrics themselves. There is no exporter pod.",
    ),
    (
        "tiered storage",
        |cluster| cluster.spec.cluster().tiered_storage.is_some(),
        "Apache Kafka cannot read the segments that Ottla has offloaded. Ottla ignores the plug-in's setting for \
         compression, and refuses a configuration that turns on its encryption.",
    ),
    (
        "cert-manager",
        |cluster| cluster.spec.cluster_ca.iter().chain(&cluster.spec.clients_ca).any(|one| one.cert_manager.is_some()),
        "Set certManager in the chart. The operator has cert-manager issue the certificates again. The subject of a \
         user's certificate is only CN=<name>.",
    ),
    (
        "bridges",
        |cluster| cluster.followers.contains(&Kind::KafkaBridge),
        "If a poll fails, or its consumer times out, the bridge delivers that poll's records again. Some errors have a \
         different HTTP status, and all error messages are worded differently.",
    ),
    (
        "KafkaAccess",
        |cluster| cluster.has_foreign_access,
        "If a KafkaAccess is in another namespace, name that namespace in the annotation ottla.io/allow-access-from. \
         Put the annotation on the Kafka, on the KafkaUser, and on any Secret that supplies the user's password.",
    ),
    (
        "Connect",
        |cluster| cluster.followers.iter().any(|kind| Kind::WORKERS.contains(kind)),
        "The default image has Kafka Connect 4.3. Workers run with the Unix group id 1001, and can write only to /tmp \
         and to volumes. If workers use templatedVolumes, set rbac.createPods in the chart. To resize workers without \
         a restart, set rbac.resizePods. If a connector reads a Secret, give the workers a Role that allows it. The \
         operator builds the image of spec.build again. It hides error messages and offsets that may contain a secret, \
         unless you annotate the resource with ottla.io/show-plugin-text=true.",
    ),
    (
        "mirrors",
        |cluster| cluster.followers.contains(&Kind::KafkaMirrorMaker2),
        "A mirror runs on Ottla's native workers, unless it uses a feature that needs Java. The limits of Connect's \
         workers also apply to a mirror's workers. If a task fails, the resource becomes NotReady. If you revoke a \
         permission in the source, a native mirror also revokes it in the target. To prevent that, set \
         ottla.revoke.acls to false in the source connector.",
    ),
];

/// Returns whether a cluster uses the authorizer `class`, and sets its cache time neither by `key` nor by a field.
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
