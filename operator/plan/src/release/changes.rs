//! The differences between the nodes of the releases at which a cluster can be held.
//!
//! To change the pod template or the configuration that an existing manifest gets, add a [`Change`] for the next
//! series, and render the new form only if [`Release::has`] it. The samples in `tests/releases` fail otherwise. When
//! [`OLDEST`] rises, delete the changes that all remaining releases have.

use ottla_config::broker::oauth::Method;
use ottla_config::{BrokerConfig, Properties};
use ottla_model::finding::{Findings, Reason, Subject};

use super::{RELEASE, Release, Series, series};
use crate::model::{Cluster, Pool};
use crate::render;
use crate::rules::Pass;

/// The oldest series that this operator can render.
const OLDEST: Series = (0, 1);

/// The keys that older brokers accept and ignore, each with the first series that acts on it.
const NEWER_KEYS: [(&str, Series); 29] = [
    (ottla_config::broker::shared_quotas::CLASS, (1, 0)),
    ("num.recovery.threads.per.data.dir", (1, 0)),
    ("num.replica.fetchers", (1, 0)),
    (ottla_config::ottla::ACCEPT_METADATA_LOSS, (1, 0)),
    (ottla_config::audit::ACCESS, (1, 0)),
    (ottla_config::audit::ENABLE, (1, 0)),
    (ottla_config::audit::RETENTION_BYTES, (1, 0)),
    (ottla_config::audit::RETENTION_MS, (1, 0)),
    (ottla_config::client_zones::ADDRESS_LISTENERS, (1, 0)),
    (ottla_config::client_zones::ADDRESS_ZONES, (1, 0)),
    (ottla_config::client_zones::LISTENER_ZONES, (1, 0)),
    (ottla_config::diskless::PARCEL_MIN_BYTES, (1, 0)),
    (ottla_config::diskless::TIMEOUT_MS, (1, 0)),
    (ottla_config::diskless::WINDOW_MS, (1, 0)),
    (ottla_config::ottla::JOURNAL_BYTES, (1, 0)),
    (ottla_config::memory::LIMIT, (1, 0)),
    (ottla_config::broker::shared_quotas::ENABLE, (1, 0)),
    (ottla_config::topic_policy::EXEMPT_REGEX, (1, 0)),
    (ottla_config::topic_policy::NAME_REGEX, (1, 0)),
    (ottla_config::topic_policy::PARTITIONS_MAX, (1, 0)),
    (ottla_config::topic_policy::PARTITIONS_MIN, (1, 0)),
    (ottla_config::topic_policy::REPLICAS_MAX, (1, 0)),
    (ottla_config::topic_policy::REPLICAS_MIN, (1, 0)),
    (ottla_config::trash::USED_PERCENT_MAX, (1, 0)),
    (ottla_config::trash::RETENTION, (1, 0)),
    ("rsm.config.parcels.bucket.name", (1, 0)),
    ("rsm.config.storage.aws.checksum.check.enabled", (1, 0)),
    ("socket.connection.setup.timeout.max.ms", (1, 0)),
    ("socket.connection.setup.timeout.ms", (1, 0)),
];

/// The version whose builds only their images tell apart.
const REBUILT: &str = "1.0.0";
/// The prefixes of the [`NEWER_KEYS`] that the first build of that version ignores too.
const AFTER_FIRST_BUILD: [&str; 6] = [
    "ottla.audit.",
    ottla_config::ottla::JOURNAL_BYTES,
    ottla_config::memory::LIMIT,
    ottla_config::topic_policy::PREFIX,
    "ottla.trash.",
    "rsm.config.parcels.bucket.name",
];

/// A difference between the nodes of one series and those of the series before.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    /// Pods name their release.
    ReleaseAnnotation,
    /// Nodes have longer to stop than other pods.
    LongerGracePeriod,
    /// Pods get the token of their ServiceAccount if their configuration names it.
    AccountToken,
    /// Pods are adapted to their [surroundings](crate::surroundings).
    Surroundings,
    /// Settings of Kafka 2 and 3 are [converted](crate::outdated).
    ConvertedSettings,
    /// Brokers start with unsigned tokens, and with a Kerberos service name that is not their principal's.
    LenientLogins,
    /// Nodes stop being brokers if their pool no longer has that role.
    DroppedBrokerRole,
    /// Quotas of the type `strimzi` take effect.
    SharedQuotas,
    /// Pods mount the `secrets` of custom listeners, which stay closed otherwise.
    ListenerSecrets,
    /// A change of one of our own keys that nodes read only at startup restarts them.
    OwnStartupKeys,
    /// Each node can use only its own private key, unless its cluster opts out.
    IsolatedKeys,
}

impl Change {
    /// Returns the first series that has the change.
    fn since(self) -> Series {
        match self {
            Change::ReleaseAnnotation
            | Change::LongerGracePeriod
            | Change::AccountToken
            | Change::Surroundings
            | Change::ConvertedSettings
            | Change::LenientLogins
            | Change::DroppedBrokerRole
            | Change::SharedQuotas
            | Change::ListenerSecrets
            | Change::OwnStartupKeys => (1, 0),
            Change::IsolatedKeys => (1, 1),
        }
    }
}

impl Release {
    /// Returns whether the nodes of this release have a change.
    pub(crate) fn has(&self, change: Change) -> bool {
        Some(change.since()) <= series(&self.version)
    }

    /// Returns whether only later brokers act on a key.
    pub(crate) fn ignores(&self, key: &str) -> bool {
        NEWER_KEYS.iter().any(|(newer, since)| *newer == key && series(&self.version) < Some(*since))
    }

    /// Returns whether the operator of a version can render this release.
    pub(super) fn is_known_to(&self, operator_version: &str) -> bool {
        (Some(OLDEST)..=series(operator_version)).contains(&series(&self.version))
    }
}

/// Refuses a release that the operator cannot render and the settings that would keep its nodes from starting, and
/// warns about the settings that they ignore.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) {
    let (release, newest) = (&cluster.release.wanted, &pass.settings.operator_version);
    let (version, remedy) = (&release.version, format!("set the annotation {RELEASE} to {newest}"));
    if !release.is_known_to(newest) {
        let (major, minor) = OLDEST;
        let message = format!(
            "a cluster can be held at the releases from {major}.{minor}.0 to {newest} (it runs {version}); its nodes are \
             left as they are until you {remedy}"
        );
        return findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message);
    }
    for key in cluster.config.keys().filter(|key| release.ignores(key)) {
        let message = format!("the setting {key} has no effect in release {version}; to upgrade, {remedy}");
        findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
    if version == REBUILT && release.image != pass.settings.image {
        let written = cluster.config.keys().filter(|key| !cluster.derived.contains(*key));
        for key in written.filter(|key| AFTER_FIRST_BUILD.iter().any(|prefix| key.starts_with(prefix))) {
            let message = format!(
                "the setting {key} has no effect if {} is the first build of {version}; to upgrade, set the annotation \
                 {RELEASE} to follow",
                release.image
            );
            findings.warn(&Subject::Kafka, Reason::Configuration, message);
        }
    }
    if release.is_image_of_user && pass.kafka.spec.cluster().image.is_none() {
        let message = format!(
            "spec.kafka.image was removed, but the default image of release {version} is unknown, so the nodes keep {}; \
             name an image, or {remedy}",
            release.image
        );
        findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
    let pools = || cluster.nodes.pools.iter();
    if !release.has(Change::AccountToken) && pools().any(|pool| render::lacks_account(cluster, pool)) {
        let message = format!(
            "spec.kafka names a file of the ServiceAccount, which the pods of release {version} lack; to upgrade, {remedy}"
        );
        findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
    if !release.has(Change::LenientLogins)
        && let Some(login) = pools().find_map(|pool| lenient_login(cluster, pool))
    {
        let message = format!(
            "spec.kafka.listeners: brokers of release {version} do not start with {login}; to upgrade, {remedy}"
        );
        findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message);
    }
}

/// Describes a setting of a pool that needs [`Change::LenientLogins`].
fn lenient_login(cluster: &Cluster, pool: &Pool) -> Option<String> {
    let text = render::properties_of_node(cluster, pool, pool.nodes.first()?);
    let (config, warnings) = BrokerConfig::load(&Properties::parse(&text).ok()?).ok()?;
    if let Some((listener, ..)) = config.oauth().find(|(_, _, oauth)| matches!(oauth.method, Method::Unsigned(_))) {
        return Some(format!("unsigned tokens (listener {listener})"));
    }
    let warning = warnings.iter().find(|warning| warning.message.starts_with("the service name"))?;
    Some(format!("a Kerberos service name that is not their principal's ({})", warning.key))
}
