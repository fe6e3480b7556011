//! The operator's own settings. They apply to all resources and are fixed at startup.

mod pattern;
mod variables;

use std::collections::BTreeMap;

pub use self::pattern::KeyPattern;
pub use self::variables::{InvalidVariable, Variables};

/// The environment variable for [`Settings::watched_namespaces`], for use in messages.
pub const WATCHED_NAMESPACES: &str = "STRIMZI_ENTITY_OPERATOR_WATCHED_NAMESPACE_ENABLED";

/// The variable of a cluster's topic operator that lists the settings which KafkaTopics may change.
pub(crate) const ALTERABLE_SETTINGS: &str = "STRIMZI_ALTERABLE_TOPIC_CONFIG";

/// The environment variable for [`Settings::architecture`].
pub const ARCHITECTURE: &str = "OTTLA_ARCHITECTURE";

/// The operator settings that affect plans.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The default image of brokers and controllers.
    pub image: String,
    /// The default image of Kafka Connect workers that run on Java.
    pub connect_image: String,
    /// The image of the native mirror.
    pub mirror_image: String,
    /// The default image of bridges and registries.
    pub http_image: String,
    /// The image pull policy, or `None` for the Kubernetes default.
    pub image_pull_policy: Option<String>,
    /// The default image pull Secrets.
    pub image_pull_secrets: Vec<String>,
    /// The operator's namespace, from which it may connect to the brokers.
    pub operator_namespace: String,
    /// The labels of the operator's own pods.
    pub operator_labels: BTreeMap<String, String>,
    /// The version that is recorded after a successful reconciliation.
    pub operator_version: String,
    /// Whether clusters stay at their release unless an annotation says otherwise.
    pub holds_clusters: bool,
    /// The domain of the cluster's services.
    pub service_domain: String,
    /// Whether the platform assigns users and groups to pods and refuses others, as OpenShift does.
    pub assigned_users: bool,
    /// Whether NetworkPolicies are created.
    pub network_policies: bool,
    /// The only namespaces that these policies admit to metrics. If there are none, see [`crate::scrapers`].
    pub metrics_namespaces: Vec<String>,
    /// Whether PodDisruptionBudgets are created.
    pub disruption_budgets: bool,
    /// True if the operator may request Certificates. All Secrets that end in `-cm` are then reserved for cert-manager,
    /// because a lookup of the present holders would race with one that is being created.
    pub cert_manager: bool,
    /// The default time for which a node must have been ready before another one stops.
    pub settling_ms: i64,
    /// The architecture of the default images, as in the label `kubernetes.io/arch`. `None` if they run on any.
    pub architecture: Option<String>,
    /// The operator's own proxy variables, which its pods get too.
    pub proxies: BTreeMap<String, String>,
    /// Whether `watchedNamespace` may name another namespace than the cluster's own. Without this switch, anyone who
    /// can create a cluster could take over the topics of every namespace that the operator watches.
    pub watched_namespaces: bool,
    /// The namespaces that the operator watches, or `None` for all. That of a Kafka resource need not be listed.
    pub namespaces: Option<Vec<String>>,
    /// The labels that objects do not inherit from their resource.
    pub labels_exclusion: Option<KeyPattern>,
    /// Further prefixes of the labels and annotations that take effect only in a new pod.
    pub restart_key_prefixes: Vec<String>,
    /// The users that are left alone on the brokers although they have no KafkaUser.
    pub ignored_users: Option<KeyPattern>,
    /// The settings for the web console, if it is enabled.
    pub console: Option<ConsoleSettings>,
}

impl Settings {
    /// Returns whether the operator watches a namespace.
    pub(crate) fn serves(&self, namespace: &str) -> bool {
        self.namespaces.as_ref().is_none_or(|all| all.iter().any(|one| one == namespace))
    }
}

/// The operator's settings for the console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsoleSettings {
    /// The Secret in the operator's namespace from which the console learns how to connect.
    pub secret: String,
    /// True if the console may create tokens for any user, which logins by OIDC or certificate need.
    pub impersonates: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            // The names that `cargo xtask images` gives to this release's images.
            image: concat!("localhost/ottla/broker:", env!("CARGO_PKG_VERSION")).to_owned(),
            connect_image: concat!("localhost/ottla/connect:", env!("CARGO_PKG_VERSION")).to_owned(),
            mirror_image: concat!("localhost/ottla/mirror:", env!("CARGO_PKG_VERSION")).to_owned(),
            http_image: concat!("localhost/ottla/http:", env!("CARGO_PKG_VERSION")).to_owned(),
            image_pull_policy: None,
            image_pull_secrets: Vec::new(),
            operator_namespace: "ottla".to_owned(),
            operator_labels: BTreeMap::from([("app.kubernetes.io/name".to_owned(), "ottla-operator".to_owned())]),
            operator_version: env!("CARGO_PKG_VERSION").to_owned(),
            holds_clusters: false,
            service_domain: "cluster.local".to_owned(),
            assigned_users: false,
            network_policies: true,
            metrics_namespaces: Vec::new(),
            disruption_budgets: true,
            cert_manager: false,
            settling_ms: crate::rules::settling::DEFAULT_MS,
            architecture: None,
            proxies: BTreeMap::new(),
            watched_namespaces: false,
            namespaces: None,
            labels_exclusion: None,
            restart_key_prefixes: Vec::new(),
            ignored_users: None,
            console: None,
        }
    }
}
