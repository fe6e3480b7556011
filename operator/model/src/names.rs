//! All names, labels, annotations and ports that the operator uses. They match Strimzi's, because users' scripts,
//! alerts and dashboards select by them.
//!
//! The functions here build names from those of a cluster, pool and node. The objects are built in `render`.

use std::collections::BTreeMap;

use ottla_pki::Role;
use ottla_vocabulary::NodeId;

/// Labels and annotations by key.
pub type Keys = BTreeMap<String, String>;

/// The prefix of Strimzi's labels and annotations. Users must not set them in templates.
pub const STRIMZI: &str = "strimzi.io/";

/// The prefix of this operator's own annotations. Users must not set them in templates either.
pub const OTTLA: &str = "ottla.io/";

/// Label: the kind of the resource that an object was created for.
pub const KIND: &str = "strimzi.io/kind";
/// Label: the cluster that an object belongs to.
pub const CLUSTER: &str = "strimzi.io/cluster";
/// Label that tenants set on a topic or a user: the namespace of its cluster.
pub const CLUSTER_NAMESPACE: &str = "strimzi.io/cluster-namespace";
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
/// Label and annotation: lets programs discover the listeners of a Service.
pub const DISCOVERY: &str = "strimzi.io/discovery";
/// Kubernetes label: the tool that manages an object. The operator recognizes its objects by this label and by their
/// owner.
pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
/// Kubernetes label: the installation that an object belongs to. Argo CD finds the objects of an application by it.
pub const INSTANCE: &str = "app.kubernetes.io/instance";
/// The broker setting that lists the configuration providers.
pub const PROVIDERS: &str = "config.providers";
/// The class of the provider that reads whole files.
pub const DIRECTORY_PROVIDER: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
/// The value of [`MANAGED_BY`] on Strimzi's objects.
pub const STRIMZI_OPERATOR: &str = "strimzi-cluster-operator";
/// The value of [`MANAGED_BY`] on our objects. It differs from Strimzi's, so neither operator mistakes the other's
/// objects for its own.
pub const OPERATOR: &str = "ottla-operator";

/// Annotation that users set: stop acting on a resource.
pub const PAUSE: &str = "strimzi.io/pause-reconciliation";
/// Annotation that users set on a pod or a StatefulSet: restart it.
pub const MANUAL_ROLLING_UPDATE: &str = "strimzi.io/manual-rolling-update";
/// Annotation that users set on a pod: restart it with new, empty disks.
pub const DELETE_POD_AND_CLAIMS: &str = "strimzi.io/delete-pod-and-pvc";
/// Annotation that users set on a pool: the ids for its next nodes, such as `[0, 1, 10-15]`.
pub const NEXT_NODE_IDS: &str = "strimzi.io/next-node-ids";
/// Annotation that users set on a pool: the ids of nodes that leave first.
pub const REMOVE_NODE_IDS: &str = "strimzi.io/remove-node-ids";
/// Annotation that users set on a cluster: `enabled` means that only pools define its nodes, whatever its own spec
/// says. Any other value turns pools off.
pub const NODE_POOLS: &str = "strimzi.io/node-pools";
/// Annotation that users set on a cluster: `enabled` means that its `spec.zookeeper` is a leftover.
pub const KRAFT: &str = "strimzi.io/kraft";
/// Annotation that users set on a cluster: remove nodes without moving their partitions first.
pub const SKIP_SCALE_DOWN_CHECK: &str = "strimzi.io/skip-broker-scaledown-check";
/// Annotation that users set on a topic: `false` leaves the topic alone.
pub const MANAGED: &str = "strimzi.io/managed";
/// Annotation that users set on a cluster, a user or a password's Secret: the other namespaces whose KafkaAccess resources may use it.
pub const ALLOW_ACCESS_FROM: &str = "ottla.io/allow-access-from";
/// Annotation of a user's Secret whose password was copied from another Secret: the [`ALLOW_ACCESS_FROM`] of that Secret, or empty.
pub const PASSWORD_CONSENT: &str = "ottla.io/password-consent";
/// Annotation of a Secret that someone else created with a password: the KafkaUser that uses it. The operator never
/// changes that password, and never deletes the Secret.
pub const BORROWED_BY: &str = "ottla.io/borrowed-by";
/// Annotation of a user's Secret: the uid of the restored Kafka whose brokers have accepted the password.
pub const PASSWORD_SENT_TO: &str = "ottla.io/password-sent-to";
/// Annotation that users set on a cluster: `false` leaves it out of the web console.
pub const CONSOLE: &str = "ottla.io/console";
/// Annotation of a pool's ConfigMap during a roll: how brokers that have not restarted protect the ports that change.
pub const RUNNING_GUARDS: &str = "ottla.io/running-guards";
/// Label of a node's pod: the cluster has been able to spare any node since this pod was created, so the open disruption
/// budget counts it.
pub const CAUGHT_UP: &str = "ottla.io/caught-up";
/// A label that no pod has. A Service selects it while brokers protect its port less than the spec asks.
pub const AFTER_RESTARTS: &str = "ottla.io/after-restarts";
/// Annotation of a pool's ConfigMap: brokers may have the console's user. It is `guarded` once all nodes check rights.
pub const CONSOLE_USER: &str = "ottla.io/console-user";
/// Label of a cluster's topic record: the cluster. [`CLUSTER`] is not used, because it marks the objects of the Kafka
/// resource.
pub const TOPICS_OF: &str = "ottla.io/topics-of";
/// Annotation of that record: the Kafka resource and the KafkaTopic CRD under which it was created.
pub const TOPICS_ORIGIN: &str = "ottla.io/topics-origin";
/// The finalizer that Strimzi puts on topics. This operator removes it: see
/// docs/internals/design/planning.md#topics-have-no-finalizer.
pub const TOPIC_FINALIZER: &str = "strimzi.io/topic-operator";

/// Annotation of pods: fingerprint of the configuration that the node was started with.
pub const CONFIGURATION_HASH: &str = "strimzi.io/configuration-hash";
/// Annotation of pods: fingerprint of the parts of the pod template that cannot change while the pod runs.
pub const REVISION: &str = "strimzi.io/revision";
/// Annotation of pods: the dynamic settings that the broker was started with.
pub const STARTED_WITH: &str = "ottla.io/started-with";
/// Annotation of pods: the broker's current dynamic settings, if they were changed or checked since its start.
pub const CONFIGURED: &str = "ottla.io/configured";
/// Annotation of pods: the labels and annotations that came from the user's resources.
pub const GIVEN: &str = "ottla.io/given";
/// Annotation of a pool's ConfigMap and claims: the keys that were ever changed at run time.
pub const SET_AT_RUN_TIME: &str = "ottla.io/set-at-run-time";
/// Annotation of claims that outlive their volume's removal: `true` while the claim holds no data.
pub const EMPTIED: &str = "ottla.io/emptied";
/// Annotation of a pool's ConfigMap: the ids of volumes that were drained and removed.
pub const REMOVED_VOLUMES: &str = "ottla.io/removed-volumes";
/// Annotation of a pool's ConfigMap: the replica count of `__consumer_offsets`.
pub const OFFSETS_COPIES: &str = "ottla.io/offsets-copies";
/// Annotation of a pool's ConfigMap: the replica count of `__transaction_state`, if it differs from [`OFFSETS_COPIES`].
pub const TRANSACTIONS_COPIES: &str = "ottla.io/transactions-copies";
/// Annotation of a pool's ConfigMap: the replica count of `__share_group_state`, if it differs from [`OFFSETS_COPIES`].
pub const SHARE_COPIES: &str = "ottla.io/share-copies";
/// Annotation of a pool's ConfigMap: brokers may have default quotas that the operator has set.
pub const DEFAULT_QUOTAS: &str = "ottla.io/default-quotas";
/// Annotation of a pool's ConfigMap: the inputs from which its pod template was rendered.
pub const ORIGIN: &str = "ottla.io/template-origin";
/// Annotation of StatefulSets: the time, in milliseconds since 1970, before which ready pods are not restarted for the
/// latest template.
pub const RESTART_AFTER: &str = "ottla.io/restart-after";
/// Annotation of StatefulSets, and of a pool's ConfigMap, which outlives them: the storage that the nodes were created
/// with.
pub const STORAGE: &str = "strimzi.io/storage";
/// Annotation of claims: whether the claim is deleted with the cluster.
pub const DELETE_CLAIM: &str = "strimzi.io/delete-claim";
/// Annotation of claims: the id of the cluster whose data the volume holds, so that a recreated cluster finds its id.
pub const CLUSTER_ID: &str = "ottla.io/cluster-id";
/// Annotation of claims: the id of the node whose data the volume holds.
pub const NODE_ID: &str = "ottla.io/node-id";
/// Annotation of claims that hold a metadata log: whether the cluster is founded. `false` means that the volume holds
/// nothing worth keeping. Claims from earlier releases lack the annotation and hold data.
pub const FOUNDED: &str = "ottla.io/founded";
/// Annotation that users set on a cluster: adopt the claims that Strimzi created for it. The value is `true`, or the
/// cluster id if the resource's status does not have it.
pub const ADOPT_CLAIMS: &str = "ottla.io/adopt-claims";
/// Annotation of the founder's ConfigMap: the uid of the claim on which the cluster was founded.
pub const FOUNDED_ON: &str = "ottla.io/founded-on";
/// Annotation of the founder's ConfigMap: the uid of a founder pod that started before it was allowed to found the
/// cluster again.
pub const OUTDATED_FOUNDER: &str = "ottla.io/outdated-founder";
/// Annotation of brokers' pods in an ephemeral cluster: the uid of the only controller pod that has the metadata log, or
/// `shared` if several have it.
pub const METADATA_LOG: &str = "ottla.io/metadata-log";
/// Annotation that users set on a cluster: `true` lets a controller with an empty disk found the cluster again.
pub const FOUND_ANEW: &str = "ottla.io/found-anew";
/// Annotation of the bootstrap Service: the routes that were created for listeners. Routes are neither listed nor
/// watched, so this is the only way to find unwanted ones.
pub const ROUTES: &str = "ottla.io/routes";
/// The prefix of pod annotations that hold an address of the pod's machine. The address type may follow it.
pub const MACHINE_ADDRESS: &str = "ottla.io/machine-address";
/// Kubernetes label: the name of a pod that a StatefulSet created.
pub const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
/// Entry of a pool's ConfigMap: the option with which its nodes format their disks.
pub const QUORUM_KEY: &str = "quorum";
/// The value of [`QUORUM_KEY`] that lets a controller found the cluster.
pub const STANDALONE: &str = "--standalone";
/// The value of [`QUORUM_KEY`] for nodes that join an existing cluster.
pub const NO_INITIAL_CONTROLLERS: &str = "--no-initial-controllers";
/// Annotation of a pool's ConfigMap: the node id of each pod.
pub const NODE_IDS: &str = "ottla.io/node-ids";
/// Annotation of StatefulSets: fingerprint of their immutable fields.
pub const FIXED: &str = "ottla.io/fixed";
/// Annotation of StatefulSets: fingerprints of the applied object, and of the pod spec after admission control.
pub const ADMITTED: &str = "ottla.io/admitted";
/// Annotation of a pool's certificate Secret: the cluster CA generation under which each pod's certificate was issued.
pub const ISSUED_UNDER: &str = "ottla.io/issued-under";
/// Annotation of a Kafka resource: `RSA` or `ECDSA`, for new keys. The Secrets of nodes and of the operator repeat `ECDSA`, so that its
/// removal is noticed.
pub const KEY_ALGORITHM: &str = "ottla.io/key-algorithm";
/// Annotation of a Kafka resource: `true` if each node can use only its own private key.
pub const ISOLATE_KEYS: &str = "ottla.io/isolate-keys";
/// Annotation of the operator's Secret: the Certificates that were created for cert-manager. They are neither listed
/// nor watched.
pub const REQUESTED_CERTIFICATES: &str = "ottla.io/requested-certificates";
/// Annotation of all applied objects: fingerprint of the applied document, which reveals removed fields.
pub const APPLIED: &str = "ottla.io/applied";

/// The port of the web console's listener. The user's listeners start at 9092.
pub const CONSOLE_PORT: u16 = 9089;
/// The port of the controller listener.
pub const CONTROL_PLANE_PORT: u16 = 9090;
/// The port of the inter-broker listener, which the operator also uses.
pub const REPLICATION_PORT: u16 = 9091;
/// The port for health, readiness and metrics.
pub const METRICS_PORT: u16 = 9404;
/// Ports that no listener may use: metrics, and JMX in Strimzi's pods.
pub const RESERVED_PORTS: [u16; 2] = [9404, 9999];
/// The name of the metrics port.
pub const METRICS_PORT_NAME: &str = "tcp-prometheus";

/// The name of the implicit pool of a cluster without pools. Its pods are `<cluster>-kafka-<id>`.
pub const VIRTUAL_POOL: &str = "kafka";
/// The name of the broker container.
pub const CONTAINER: &str = "kafka";
/// The operator's name in its own certificate, and the base name of the Secret entries that hold it.
pub const OPERATOR_IDENTITY: &str = "cluster-operator";
/// The Secret entry and file name of the trusted certificates.
pub const TRUSTSTORE: &str = "ca.crt";
/// The Secret entry and file name of the clients CA certificates.
pub const CLIENTS_TRUSTSTORE: &str = "clients-ca.crt";
/// The name of the init container, which formats the log directories.
pub const INIT_CONTAINER: &str = "kafka-init";

/// Returns whether an annotation is `true`. Like Strimzi, this ignores case: Python and Ansible write `True`.
pub fn is_true(value: Option<&str>) -> bool {
    value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// Returns whether an annotation is `false`, ignoring case.
pub fn is_false(value: Option<&str>) -> bool {
    value.is_some_and(|value| value.eq_ignore_ascii_case("false"))
}

/// Returns whether Kubernetes accepts a string as the name of a namespace.
pub fn is_namespace(name: &str) -> bool {
    is_valid(name) && !name.contains('.') && name.len() <= 63
}

/// Returns whether Kubernetes accepts a string as an object name.
pub fn is_valid(name: &str) -> bool {
    let is_inner = |letter: u8| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let bytes = name.as_bytes();
    bytes.len() <= 253
        && bytes.iter().all(|letter| is_inner(*letter) || *letter == b'-' || *letter == b'.')
        && [bytes.first(), bytes.last()].into_iter().all(|end| end.is_some_and(|letter| is_inner(*letter)))
}

/// Returns the component name, which also names the ServiceAccount and the PodDisruptionBudget.
pub fn component(cluster: &str) -> String {
    format!("{cluster}-kafka")
}

/// Returns the name of the headless Service that gives nodes their DNS names.
pub fn brokers_service(cluster: &str) -> String {
    format!("{cluster}-kafka-brokers")
}

/// Returns the name of a ConfigMap that records which topics are deleted with their KafkaTopics. All but the first are
/// numbered.
pub fn topic_record(cluster: &str, number: usize) -> String {
    match number {
        0 => format!("{cluster}-kafka-topics"),
        more => format!("{cluster}-kafka-topics-{more}"),
    }
}

/// Returns the name of the bootstrap Service.
pub fn bootstrap_service(cluster: &str) -> String {
    format!("{cluster}-kafka-bootstrap")
}

/// Returns the name of the NetworkPolicy.
pub fn network_policy(cluster: &str) -> String {
    format!("{cluster}-network-policy-kafka")
}

/// Returns the name of a pool's StatefulSet, which is the prefix of its pods' names.
pub fn pool(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}")
}

/// Returns the name of a pool's ConfigMap.
pub fn pool_config(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}-config")
}

/// Returns the name of a node's pod.
pub fn pod(cluster: &str, pool: &str, ordinal: i32) -> String {
    format!("{cluster}-{pool}-{ordinal}")
}

/// Returns the ConfigMap entry and file name of a node's configuration.
///
/// There is one for each set of volumes, so that a pod created before a volume was added still finds a matching
/// configuration. `tls` distinguishes them from the files of pods that an earlier release created without certificates.
pub fn pod_config(pod: &str, volumes: &[Option<i64>]) -> String {
    let ids: Vec<String> = volumes.iter().flatten().map(ToString::to_string).collect();
    match ids.is_empty() {
        true => format!("{pod}.tls.properties"),
        false => format!("{pod}.tls.{}.properties", ids.join("-")),
    }
}

/// Returns the name of a volume: `data`, or `data-<id>` for JBOD.
pub fn volume(id: Option<i64>) -> String {
    id.map_or_else(|| "data".to_owned(), |id| format!("data-{id}"))
}

/// Returns the name of the claim for a node's volume.
pub fn claim(volume: &str, pod: &str) -> String {
    format!("{volume}-{pod}")
}

/// Returns whether a claim belongs to a volume of this node.
pub fn is_claim_of(claim: &str, pod: &str) -> bool {
    let volume = claim.strip_suffix(pod).and_then(|volume| volume.strip_suffix('-'));
    let id = volume.and_then(|volume| volume.strip_prefix("data"));
    id.is_some_and(|id| id.is_empty() || id.strip_prefix('-').is_some_and(|id| id.parse::<u32>().is_ok()))
}

/// Returns the name of a listener in the broker configuration, such as `PLAIN-9092`.
pub fn listener(name: &str, port: u16) -> String {
    format!("{}-{port}", name.to_uppercase())
}

/// Returns the prefix of a listener's keys, given its name in the broker configuration.
pub fn listener_prefix(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_lowercase())
}

/// Returns the name of a listener's port in Services. Three name and port pairs keep their names from before listeners
/// were named.
pub fn listener_port(name: &str, port: u16) -> String {
    match (name, port) {
        ("plain", 9092) => "tcp-clients".to_owned(),
        ("tls", 9093) => "tcp-clientstls".to_owned(),
        ("external", 9094) => "tcp-external".to_owned(),
        _ => format!("tcp-{name}"),
    }
}

/// Returns the name of the bootstrap Service of a listener that has its own Services.
pub fn listener_bootstrap(cluster: &str, listener: &str) -> String {
    format!("{cluster}-kafka-{listener}-bootstrap")
}

/// Returns whether a listener's objects keep their names from before listeners were named.
fn is_unnamed(listener: &str, port: u16) -> bool {
    (listener, port) == ("external", 9094)
}

/// Returns the name of one broker's Service for a listener. Its route has the same name.
pub fn broker_service(cluster: &str, pool: &str, listener: &str, port: u16, node: NodeId) -> String {
    match is_unnamed(listener, port) {
        true => format!("{cluster}-{pool}-{node}"),
        false => format!("{cluster}-{pool}-{listener}-{node}"),
    }
}

/// Returns the name of a listener's bootstrap route.
pub fn bootstrap_route(cluster: &str, listener: &str, port: u16) -> String {
    match is_unnamed(listener, port) {
        true => bootstrap_service(cluster),
        false => listener_bootstrap(cluster, listener),
    }
}

/// The entry of a pool's Secret with the CA certificates of the authorization service.
pub const AUTHORIZATION_TRUSTSTORE: &str = "authorization-ca.crt";

/// Returns an entry of a pool's Secret for calls to a listener's identity provider.
pub fn oauth_file(listener: &str, file: &str) -> String {
    format!("oauth-{listener}-{file}")
}

/// Returns the Secret entry and file name of a listener's user-provided key and certificates. It cannot collide with a
/// node's entry, because pod names have more than one hyphen.
pub fn listener_keystore(listener: &str, port: u16) -> String {
    format!("{listener}-{port}.pem")
}

/// Returns the name of the Secret into which cert-manager writes a certificate, as in Strimzi.
pub fn issued_secret(certificate: &str) -> String {
    format!("{certificate}-cm")
}

/// Returns the names of a CA's Secrets: the key, then the certificates.
pub fn authority(cluster: &str, role: Role) -> [String; 2] {
    let authority = match role {
        Role::Cluster => "cluster-ca",
        Role::Clients => "clients-ca",
    };
    [format!("{cluster}-{authority}"), format!("{cluster}-{authority}-cert")]
}

/// Returns the name of the Secret with the copy of a cluster's CAs, which the claims of its controllers own.
pub fn retained_authorities(cluster: &str) -> String {
    format!("{cluster}-retained-ca")
}

/// Returns the name of the Secret with the operator's client certificate.
pub fn operator_certificates(cluster: &str) -> String {
    format!("{cluster}-{OPERATOR_IDENTITY}-certs")
}

/// Returns the name of the Secret with the password of the console's user.
pub fn console_secret(cluster: &str) -> String {
    format!("{cluster}-ottla-console")
}

/// Returns the name of the Secret with a pool's node certificates. No Strimzi Secret has this suffix, whatever the
/// pool's name.
pub fn pool_certificates(cluster: &str, pool: &str) -> String {
    format!("{cluster}-{pool}-node-certs")
}

/// Returns the names of the Secrets that a pool may have: its certificates, the passwords of isolated keys, and the
/// copy of the first in which the nodes' keys are encrypted.
pub fn pool_secrets(cluster: &str, pool: &str) -> [String; 3] {
    [
        pool_certificates(cluster, pool),
        format!("{cluster}-{pool}-node-passwords"),
        format!("{cluster}-{pool}-node-keys"),
    ]
}

/// Returns the Secret entry and file name of a node's key and certificates.
pub fn keystore(pod: &str) -> String {
    format!("{pod}.pem")
}

/// Returns the Secrets that Strimzi also keeps for a cluster. If one exists and is not ours, Strimzi runs the cluster.
pub fn authority_secrets(cluster: &str) -> Vec<String> {
    let mut secrets = [Role::Cluster, Role::Clients].map(|role| authority(cluster, role)).concat();
    secrets.push(operator_certificates(cluster));
    secrets
}

/// Returns the labels that select all nodes of a cluster.
pub fn selector(cluster: &str) -> Keys {
    keys([(CLUSTER, cluster), (KIND, "Kafka"), (NAME, &component(cluster))])
}

/// Returns the labels that select the nodes of one pool.
pub fn pool_selector(cluster: &str, pool: &str) -> Keys {
    let mut labels = selector(cluster);
    labels.insert(POOL_NAME.to_owned(), pool.to_owned());
    labels
}

/// Returns the labels of every object of a cluster.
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

/// Returns the labels of objects created for a KafkaUser.
pub fn user_labels(cluster: &str, user: &str) -> Keys {
    // Names can be longer than label values.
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

/// Returns whether a GitOps tool uses this label or annotation to track, and possibly delete, its objects.
pub fn is_tracking(key: &str) -> bool {
    const PREFIXES: [&str; 4] =
        ["argocd.argoproj.io/", "kustomize.toolkit.fluxcd.io/", "helm.toolkit.fluxcd.io/", "fluxcd.io/"];
    key == INSTANCE || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

/// Formats labels as a selector string, as in the scale subresource.
pub fn selector_text(labels: &Keys) -> String {
    labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}

/// Builds a map from key-value pairs.
pub fn keys<const N: usize>(pairs: [(&str, &str); N]) -> Keys {
    pairs.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
