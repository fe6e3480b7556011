//! Every name, label, annotation and port that the operator gives, in one place. They are Strimzi's: users' scripts,
//! alerts and dashboards select by them.
//!
//! Given the names of a cluster, a pool and a node, these functions give text; what carries it is in `render`.

use std::collections::BTreeMap;

use ottla_pki::Role;
use ottla_vocabulary::NodeId;

/// Labels and annotations by key.
pub type Keys = BTreeMap<String, String>;

/// The prefix of labels and annotations that are the operator's, and that users must not set in templates.
pub const STRIMZI: &str = "strimzi.io/";

/// The prefix of annotations that only this operator knows, and that users must not set in templates either.
pub const OTTLA: &str = "ottla.io/";

/// Label: the kind of the resource that an object was made for.
pub const KIND: &str = "strimzi.io/kind";
/// Label: the cluster that an object belongs to.
pub const CLUSTER: &str = "strimzi.io/cluster";
/// Label: the component, such as `my-cluster-kafka`.
pub const NAME: &str = "strimzi.io/name";
/// Label: the type of the component, such as `kafka`.
pub const COMPONENT_TYPE: &str = "strimzi.io/component-type";
/// Label: the pool of a node.
pub const POOL_NAME: &str = "strimzi.io/pool-name";
/// Label: whether the node is a broker.
pub const BROKER_ROLE: &str = "strimzi.io/broker-role";
/// Label: whether the node is a controller.
pub const CONTROLLER_ROLE: &str = "strimzi.io/controller-role";
/// Label and annotation: how a program finds the listeners of a service.
pub const DISCOVERY: &str = "strimzi.io/discovery";
/// Label of Kubernetes: who makes and changes an object. By it, and by the owner, we know our own.
pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
/// Label of Kubernetes: the installation that an object belongs to. Argo CD finds the objects of an application by it.
pub const INSTANCE: &str = "app.kubernetes.io/instance";
/// The value of [`MANAGED_BY`] on what Strimzi has made.
pub const STRIMZI_OPERATOR: &str = "strimzi-cluster-operator";
/// The value of [`MANAGED_BY`] on what is ours. Strimzi's is another, so neither takes the other's for its own.
pub const OPERATOR: &str = "ottla-operator";

/// Annotation that users set: stop acting on a resource.
pub const PAUSE: &str = "strimzi.io/pause-reconciliation";
/// Annotation that users set on a pod or a stateful set: restart it.
pub const MANUAL_ROLLING_UPDATE: &str = "strimzi.io/manual-rolling-update";
/// Asks, on a pod, for a restart with new and empty disks.
pub const DELETE_POD_AND_CLAIMS: &str = "strimzi.io/delete-pod-and-pvc";
/// Annotation that users set on a pool: ids to be given to its next nodes, such as `[0, 1, 10-15]`.
pub const NEXT_NODE_IDS: &str = "strimzi.io/next-node-ids";
/// Annotation that users set on a pool: the ids of nodes that leave first.
pub const REMOVE_NODE_IDS: &str = "strimzi.io/remove-node-ids";
/// Annotation that users set on a cluster: `enabled` leaves its nodes to pools, whatever the resource itself says.
pub const NODE_POOLS: &str = "strimzi.io/node-pools";
/// On a Kafka resource: nodes are removed without moving their partitions away first.
pub const SKIP_SCALE_DOWN_CHECK: &str = "strimzi.io/skip-broker-scaledown-check";
/// Annotation that users set on a topic: `false` leaves the topic alone.
pub const MANAGED: &str = "strimzi.io/managed";
/// Annotation that users set on a cluster, a user or a password's Secret: the other namespaces whose KafkaAccess resources may use it.
pub const ALLOW_ACCESS_FROM: &str = "ottla.io/allow-access-from";
/// Annotation of a user's Secret whose password was copied from another Secret: the [`ALLOW_ACCESS_FROM`] of that Secret, or empty.
pub const PASSWORD_CONSENT: &str = "ottla.io/password-consent";
/// Label of the record of a cluster's topics: the cluster. It is not [`CLUSTER`], which marks what a Kafka resource is made of.
pub const TOPICS_OF: &str = "ottla.io/topics-of";
/// Annotation of that record: the Kafka resource and the definition of topics under which it was made.
pub const TOPICS_ORIGIN: &str = "ottla.io/topics-origin";
/// The finalizer that Strimzi's operators put on topics. Ours takes it off: see `docs/decisions/0013`.
pub const TOPIC_FINALIZER: &str = "strimzi.io/topic-operator";

/// Annotation of pods: fingerprint of the configuration that the node was started with.
pub const CONFIGURATION_HASH: &str = "strimzi.io/configuration-hash";
/// Annotation of pods: fingerprint of what the pod was made from and what cannot change while it runs.
pub const REVISION: &str = "strimzi.io/revision";
/// Annotation of pods: the settings that the broker was started with and could change while it runs.
pub const STARTED_WITH: &str = "ottla.io/started-with";
/// Annotation of pods: the same settings as the broker has them now, if they were changed or checked since its start.
pub const CONFIGURED: &str = "ottla.io/configured";
/// Annotation of pods: the labels and annotations that the pod has from users.
pub const GIVEN: &str = "ottla.io/given";
/// Annotation of a pool's configuration: the keys that were ever changed while brokers ran.
pub const SET_AT_RUN_TIME: &str = "ottla.io/set-at-run-time";
/// Annotation of claims that outlive their volume's removal: `true` while nothing lies there.
pub const EMPTIED: &str = "ottla.io/emptied";
/// Annotation of a pool's configuration: the ids of volumes that its nodes had and were emptied.
pub const REMOVED_VOLUMES: &str = "ottla.io/removed-volumes";
/// Annotation of a pool's configuration: how many replicas the offsets of groups have.
pub const OFFSETS_COPIES: &str = "ottla.io/offsets-copies";
/// Annotation of a pool's configuration: how many replicas the state of transactions has, if not as many as the offsets of groups.
pub const TRANSACTIONS_COPIES: &str = "ottla.io/transactions-copies";
/// Annotation of a pool's configuration: brokers may have default quotas that the operator has set.
pub const DEFAULT_QUOTAS: &str = "ottla.io/default-quotas";
/// Annotation of a pool's configuration: where the template of its pods came from.
pub const ORIGIN: &str = "ottla.io/template-origin";
/// Annotation of stateful sets: the time, in milliseconds since 1970, before which ready pods are not restarted for the sake of
/// the latest template.
pub const RESTART_AFTER: &str = "ottla.io/restart-after";
/// Annotation of stateful sets, and of a pool's configuration, which outlives them: the storage that the nodes were made with.
pub const STORAGE: &str = "strimzi.io/storage";
/// Annotation of claims: whether the claim goes with the cluster.
pub const DELETE_CLAIM: &str = "strimzi.io/delete-claim";
/// Annotation of claims: the cluster whose data the volume holds, so that a cluster made again finds its id.
pub const CLUSTER_ID: &str = "ottla.io/cluster-id";
/// Annotation of claims: the id of the node whose data the volume holds.
pub const NODE_ID: &str = "ottla.io/node-id";
/// Annotation of the claims that hold controllers' metadata logs: whether the cluster is founded. `false` says that nothing needs to
/// be kept of the volume; claims of earlier operators lack it, and hold data.
pub const FOUNDED: &str = "ottla.io/founded";
/// Annotation that users set on a cluster: take over the claims that Strimzi has made for it. The value is `true`, or the id of
/// the cluster where the resource's status does not say it.
pub const ADOPT_CLAIMS: &str = "ottla.io/adopt-claims";
/// Annotation of the founder's configuration: the uid of the claim on which the cluster was founded.
pub const FOUNDED_ON: &str = "ottla.io/founded-on";
/// Annotation of the founder's configuration: the uid of a founder's pod that was made before it could found the cluster anew.
pub const OUTDATED_FOUNDER: &str = "ottla.io/outdated-founder";
/// Annotation of brokers' pods in a cluster without disks: the uid of the only controller's pod, or `shared` if there are several.
pub const METADATA_LOG: &str = "ottla.io/metadata-log";
/// Annotation that users set on a cluster: `true` lets a controller with an empty disk found the cluster anew.
pub const FOUND_ANEW: &str = "ottla.io/found-anew";
/// Annotation of the service that clients begin with: the routes that were made for listeners. They are neither listed nor watched, so
/// nothing else tells which are no longer wanted.
pub const ROUTES: &str = "ottla.io/routes";
/// Begins the annotations of pods with addresses of their machine, which end in the type of the address.
pub const MACHINE_ADDRESS: &str = "ottla.io/machine-address";
/// Label of Kubernetes: the pod that a StatefulSet has made.
pub const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
/// Entry of a pool's configuration: the option by which its nodes format their disks.
pub const QUORUM_KEY: &str = "quorum";
/// The value of [`QUORUM_KEY`] that lets a controller found the cluster.
pub const STANDALONE: &str = "--standalone";
/// The value of [`QUORUM_KEY`] for nodes that join an existing cluster.
pub const NO_INITIAL_CONTROLLERS: &str = "--no-initial-controllers";
/// Annotation of a pool's configuration: which node id each pod has.
pub const NODE_IDS: &str = "ottla.io/node-ids";
/// Annotation of stateful sets: fingerprint of what they were made with and what cannot be changed afterwards.
pub const FIXED: &str = "ottla.io/fixed";
/// Annotation of stateful sets: fingerprints of what was applied, and of the pods' spec that admission made of it.
pub const ADMITTED: &str = "ottla.io/admitted";
/// Annotation of the certificates of a pool: the generation of the cluster CA under which each pod's was issued.
pub const ISSUED_UNDER: &str = "ottla.io/issued-under";
/// Annotation of a Kafka resource: `RSA` or `ECDSA`, for new keys. The Secrets of nodes and of the operator repeat `ECDSA`, so that its
/// removal is noticed.
pub const KEY_ALGORITHM: &str = "ottla.io/key-algorithm";
/// Annotation of the operator's Secret: the Certificates that were made for cert-manager. They are neither listed nor watched.
pub const REQUESTED_CERTIFICATES: &str = "ottla.io/requested-certificates";
/// Annotation of everything that is applied: fingerprint of what was applied, by which a removed field is noticed.
pub const APPLIED: &str = "ottla.io/applied";

/// Listener of the controllers.
pub const CONTROL_PLANE_PORT: u16 = 9090;
/// Listener of the brokers among each other, and of the operator.
pub const REPLICATION_PORT: u16 = 9091;
/// Health, readiness and metrics.
pub const METRICS_PORT: u16 = 9404;
/// Ports that no listener may take: metrics, and Java's remote management in Strimzi's pods.
pub const RESERVED_PORTS: [u16; 2] = [9404, 9999];
/// Name of the port of the metrics.
pub const METRICS_PORT_NAME: &str = "tcp-prometheus";

/// The name of the pool that stands for a cluster without pools: its pods are `<cluster>-kafka-<id>`.
pub const VIRTUAL_POOL: &str = "kafka";
/// The container of the broker.
pub const CONTAINER: &str = "kafka";
/// The name of the operator in its own certificate, and of the entries with it.
pub const OPERATOR_IDENTITY: &str = "cluster-operator";
/// The entry with the certificates that are trusted, which is also its file's name.
pub const TRUSTSTORE: &str = "ca.crt";
/// The entry with the authorities of users' certificates, which is also its file's name.
pub const CLIENTS_TRUSTSTORE: &str = "clients-ca.crt";
/// The container that prepares the log directories.
pub const INIT_CONTAINER: &str = "kafka-init";

/// Returns whether Kubernetes accepts a text as the name of an object.
pub fn is_valid(name: &str) -> bool {
    let is_inner = |letter: u8| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let bytes = name.as_bytes();
    bytes.len() <= 253
        && bytes.iter().all(|letter| is_inner(*letter) || *letter == b'-' || *letter == b'.')
        && [bytes.first(), bytes.last()].into_iter().all(|end| end.is_some_and(|letter| is_inner(*letter)))
}

/// The component: also the name of the service account and of the disruption budget.
pub fn component(cluster: &str) -> String {
    format!("{cluster}-kafka")
}

/// The headless service by which nodes are named.
pub fn brokers_service(cluster: &str) -> String {
    format!("{cluster}-kafka-brokers")
}

/// The record of which topics are deleted with their KafkaTopics; further ones are numbered.
pub fn topic_record(cluster: &str, number: usize) -> String {
    match number {
        0 => format!("{cluster}-kafka-topics"),
        more => format!("{cluster}-kafka-topics-{more}"),
    }
}

/// The service that clients begin with.
pub fn bootstrap_service(cluster: &str) -> String {
    format!("{cluster}-kafka-bootstrap")
}

/// The network policy.
pub fn network_policy(cluster: &str) -> String {
    format!("{cluster}-network-policy-kafka")
}

/// The stateful set of a pool; its pods are named after it.
pub fn pool(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}")
}

/// The configuration of a pool's nodes.
pub fn pool_config(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}-config")
}

/// The pod of a node.
pub fn pod(cluster: &str, pool: &str, ordinal: i32) -> String {
    format!("{cluster}-{pool}-{ordinal}")
}

/// The entry of a node in its pool's configuration, which is also its file's name. There is one for each set of volumes, so
/// that a pod which was made before a volume was added goes on finding the configuration that fits it. `tls` tells them from
/// those of pods that have no certificates, because an earlier operator made them.
pub fn pod_config(pod: &str, volumes: &[Option<i64>]) -> String {
    let ids: Vec<String> = volumes.iter().flatten().map(ToString::to_string).collect();
    match ids.is_empty() {
        true => format!("{pod}.tls.properties"),
        false => format!("{pod}.tls.{}.properties", ids.join("-")),
    }
}

/// The volume of a storage: `data`, or `data-<id>` of several.
pub fn volume(id: Option<i64>) -> String {
    id.map_or_else(|| "data".to_owned(), |id| format!("data-{id}"))
}

/// The claim of a volume of a node.
pub fn claim(volume: &str, pod: &str) -> String {
    format!("{volume}-{pod}")
}

/// Whether a claim is of a volume of this node.
pub fn is_claim_of(claim: &str, pod: &str) -> bool {
    let volume = claim.strip_suffix(pod).and_then(|volume| volume.strip_suffix('-'));
    let id = volume.and_then(|volume| volume.strip_prefix("data"));
    id.is_some_and(|id| id.is_empty() || id.strip_prefix('-').is_some_and(|id| id.parse::<u32>().is_ok()))
}

/// The name of a listener in the configuration of a broker, such as `PLAIN-9092`.
pub fn listener(name: &str, port: u16) -> String {
    format!("{}-{port}", name.to_uppercase())
}

/// The beginning of the keys that hold for one listener, by its name in the configuration.
pub fn listener_prefix(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_lowercase())
}

/// The name of a listener's port in services. Three pairs keep the names that they had before listeners had names.
pub fn listener_port(name: &str, port: u16) -> String {
    match (name, port) {
        ("plain", 9092) => "tcp-clients".to_owned(),
        ("tls", 9093) => "tcp-clientstls".to_owned(),
        ("external", 9094) => "tcp-external".to_owned(),
        _ => format!("tcp-{name}"),
    }
}

/// The service by which clients begin at a listener that has services of its own.
pub fn listener_bootstrap(cluster: &str, listener: &str) -> String {
    format!("{cluster}-kafka-{listener}-bootstrap")
}

/// Whether a listener keeps the names of its objects from before listeners had names.
fn is_unnamed(listener: &str, port: u16) -> bool {
    (listener, port) == ("external", 9094)
}

/// The service of one broker at a listener, which is also the name of the route that leads there.
pub fn broker_service(cluster: &str, pool: &str, listener: &str, port: u16, node: NodeId) -> String {
    match is_unnamed(listener, port) {
        true => format!("{cluster}-{pool}-{node}"),
        false => format!("{cluster}-{pool}-{listener}-{node}"),
    }
}

/// The route by which clients begin at a listener.
pub fn bootstrap_route(cluster: &str, listener: &str, port: u16) -> String {
    match is_unnamed(listener, port) {
        true => bootstrap_service(cluster),
        false => listener_bootstrap(cluster, listener),
    }
}

/// The entry of a pool's Secret with the authorities of the authorization service.
pub(crate) const AUTHORIZATION_TRUSTSTORE: &str = "authorization-ca.crt";

/// An entry of a pool's Secret for calls to a listener's identity provider.
pub(crate) fn oauth_file(listener: &str, file: &str) -> String {
    format!("oauth-{listener}-{file}")
}

/// The entry with the user's key and certificates for a listener, which is also its file's name. The name of a pod has more than one
/// hyphen, so no node's entry is named alike.
pub fn listener_keystore(listener: &str, port: u16) -> String {
    format!("{listener}-{port}.pem")
}

/// The Secret into which cert-manager writes a certificate, named as by Strimzi.
pub fn issued_secret(certificate: &str) -> String {
    format!("{certificate}-cm")
}

/// The Secrets of an authority: that of its key, and that of its certificates.
pub fn authority(cluster: &str, role: Role) -> [String; 2] {
    let authority = match role {
        Role::Cluster => "cluster-ca",
        Role::Clients => "clients-ca",
    };
    [format!("{cluster}-{authority}"), format!("{cluster}-{authority}-cert")]
}

/// The Secret with the certificate by which brokers know the operator.
pub fn operator_certificates(cluster: &str) -> String {
    format!("{cluster}-{OPERATOR_IDENTITY}-certs")
}

/// The Secret with the certificates of a pool's nodes. No Secret of Strimzi's ends like this, whatever the pool is named.
pub fn pool_certificates(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}-node-certs")
}

/// The entry with the key and certificates of a node, which is also its file's name.
pub fn keystore(pod: &str) -> String {
    format!("{pod}.pem")
}

/// Secrets that Strimzi keeps for a cluster: where one stands that is not ours, Strimzi runs the cluster.
pub fn authority_secrets(cluster: &str) -> Vec<String> {
    let mut secrets = [Role::Cluster, Role::Clients].map(|role| authority(cluster, role)).concat();
    secrets.push(operator_certificates(cluster));
    secrets
}

/// The labels by which everything of a cluster's nodes is selected.
pub fn selector(cluster: &str) -> Keys {
    keys([(CLUSTER, cluster), (KIND, "Kafka"), (NAME, &component(cluster))])
}

/// The labels by which the nodes of one pool are selected.
pub fn pool_selector(cluster: &str, pool: &str) -> Keys {
    let mut labels = selector(cluster);
    labels.insert(POOL_NAME.to_owned(), pool.to_owned());
    labels
}

/// The labels of every object of a cluster.
pub fn labels(cluster: &str) -> Keys {
    let mut labels = selector(cluster);
    labels.extend(keys([
        (COMPONENT_TYPE, "kafka"),
        ("app.kubernetes.io/name", "kafka"),
        (INSTANCE, cluster),
        ("app.kubernetes.io/part-of", &format!("strimzi-{cluster}")),
        (MANAGED_BY, OPERATOR),
    ]));
    labels
}

/// The labels of what is made for a user of a cluster.
pub fn user_labels(cluster: &str, user: &str) -> Keys {
    // Names may be longer than values of labels.
    let value = |text: &str| {
        let text: String = text.chars().take(63).collect();
        text.trim_end_matches(|letter: char| !letter.is_ascii_alphanumeric()).to_owned()
    };
    keys([
        (CLUSTER, cluster),
        (KIND, "KafkaUser"),
        ("app.kubernetes.io/name", "kafka-user"),
        (INSTANCE, &value(user)),
        ("app.kubernetes.io/part-of", &value(&format!("strimzi-{user}"))),
        (MANAGED_BY, OPERATOR),
    ])
}

/// Whether a tool of GitOps knows by this label or annotation what it manages, and may delete it.
pub fn is_tracking(key: &str) -> bool {
    const PREFIXES: [&str; 4] =
        ["argocd.argoproj.io/", "kustomize.toolkit.fluxcd.io/", "helm.toolkit.fluxcd.io/", "fluxcd.io/"];
    key == INSTANCE || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

/// Labels as a selector in text, as a scale subresource shows it.
pub fn selector_text(labels: &Keys) -> String {
    labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}

/// Pairs as a map.
pub fn keys<const N: usize>(pairs: [(&str, &str); N]) -> Keys {
    pairs.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
