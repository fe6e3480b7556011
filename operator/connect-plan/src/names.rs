//! The names, labels, paths and ports of workers. They match Strimzi's, because users' scripts select by them and users'
//! images rely on them.
//!
//! Names that brokers use too are in [`ottla_model::names`].

use ottla_crds::Kind;
pub use ottla_mirroring::worker::START_LIST_FILE;
use ottla_model::names::{self as shared, Keys};
use ottla_model::view::Meta;

/// Annotation that users set on a resource or its StatefulSet: build the image again.
pub const FORCE_REBUILD: &str = "strimzi.io/force-rebuild";
/// Annotation that users set on a resource: the Secret with the certificate of the REST API.
pub const REST_TLS_SECRET: &str = "ottla.io/rest-tls-secret";
/// Annotation that users set on a resource: the namespaces that may call its API.
pub const CALLER_NAMESPACES: &str = "ottla.io/caller-namespaces";
/// Annotation that users set on a resource: copy the errors and offsets of plugins, although they may quote a secret.
pub const SHOW_PLUGIN_TEXT: &str = "ottla.io/show-plugin-text";
/// Annotation of the build's Job and the workers' ConfigMap: fingerprint of the inputs of the build.
pub const BUILD_REVISION: &str = "strimzi.io/connect-build-revision";
/// Annotation of the workers' ConfigMap: the image that was pushed for [`BUILD_REVISION`], with its digest.
pub const BUILD_IMAGE: &str = "strimzi.io/connect-build-image";
/// Annotation of pods: the runtime of the worker.
pub const WORKER_RUNTIME: &str = "ottla.io/worker-runtime";
/// Annotation of pods: the group that the worker joins.
pub const WORKER_GROUP: &str = "ottla.io/worker-group";
/// Annotation of pods: the bootstrap addresses of the cluster that has this group.
pub const WORKER_BROKERS: &str = "ottla.io/worker-brokers";
/// Annotation of pods: the revisions of the Secrets and ConfigMaps that the worker reads only once.
pub const WORKER_INPUTS: &str = "ottla.io/worker-inputs";
/// Annotation of pods: present if the worker's REST API has TLS.
pub const WORKER_REST_TLS: &str = "ottla.io/worker-rest-tls";
/// Annotation of a pod template with templated volumes: the number of pods that the operator creates from it.
pub const DETACHED_REPLICAS: &str = "ottla.io/detached-replicas";

/// The port of the REST API.
pub const REST_PORT: u16 = 8083;
/// The name of the port of the REST API.
pub const REST_PORT_NAME: &str = "rest-api";
/// The port of JMX.
pub const JMX_PORT: u16 = 9999;
/// The name of the port of JMX.
pub const JMX_PORT_NAME: &str = "jmx";

/// The name of the init container that downloads plugins.
pub const PLUGINS_CONTAINER: &str = "plugins";
/// The name of the init container that waits for the rack.
pub const RACK_CONTAINER: &str = "kafka-init";

/// The entry of a registry's credentials with the token that may do everything there.
pub const REGISTRY_TOKEN_FILE: &str = "_operator.token";
/// The entry of a registry's credentials with the certificates of the cluster CA, if that has issued the registry's own.
pub const REGISTRY_CA_FILE: &str = "_server-ca.crt";

/// The mount path of the ConfigMap.
pub const CONFIG_PATH: &str = "/opt/kafka/custom-config";
/// The mount path of the Secret with the credentials.
pub const CREDENTIALS_PATH: &str = "/opt/kafka/credentials";
/// The directory with one subdirectory for each plugin.
pub const PLUGINS_PATH: &str = "/opt/kafka/plugins";
/// The directory under which the volumes of `externalConfiguration` are mounted.
pub const EXTERNAL_PATH: &str = "/opt/kafka/external-configuration";
/// The directory of [`RACK_FILE`].
pub const RACK_PATH: &str = "/opt/kafka/init";
/// The file with the worker's rack.
pub const RACK_FILE: &str = "rack.id";
/// The program that runs the native mirror, and that downloads and pushes plugins.
pub const PROGRAM: &str = "/ottla-connect";

/// The ConfigMap entry and file name of the worker's properties.
pub const PROPERTIES_FILE: &str = "kafka-connect.properties";
/// The ConfigMap entry and file name of the logging configuration.
pub const LOGGING_FILE: &str = "log4j2.properties";
/// The ConfigMap entry and file name of the JMX exporter's rules.
pub const METRICS_FILE: &str = "metrics-config.json";

/// The config provider with which KafkaConnectors read the Secrets that the workers' ServiceAccount may get.
pub const SECRET_PROVIDER: &str = "strimzisecrets";
/// The class of [`SECRET_PROVIDER`].
pub(crate) const SECRET_PROVIDER_CLASS: &str = "io.strimzi.kafka.KubernetesSecretConfigProvider";
/// The start of a placeholder for an entry of a Secret. Except in a KafkaConnector, workers never see it: `credentials`
/// replaces it with a placeholder for a mounted file.
pub const SECRET_PLACEHOLDER: &str = "${strimzisecrets:";

/// The placeholder for the worker's rack. It is replaced if the rack comes from an environment variable.
pub const RACK: &str = "${strimzidir:/opt/kafka/init:rack.id}";

/// Returns the placeholder for an entry of a Secret in the resource's namespace.
pub fn secret_entry(secret: &str, key: &str) -> String {
    format!("{SECRET_PLACEHOLDER}{secret}:{key}}}")
}

/// Returns the placeholder for all certificates that are trusted on connections to a cluster. `alias` names the source
/// of a mirror; `None` is the workers' own cluster.
pub fn trusted_certificates(alias: Option<&str>) -> String {
    format!("{SECRET_PLACEHOLDER}{}}}", trusted_file(alias))
}

/// Returns the placeholder for the path of a file with the certificates that are trusted for a cluster's token endpoint.
pub fn oauth_truststore(alias: Option<&str>) -> String {
    format!("{SECRET_PLACEHOLDER}/{}}}", oauth_file(alias))
}

/// Returns the file of [`oauth_truststore`].
pub(crate) fn oauth_file(alias: Option<&str>) -> String {
    alias.map_or_else(|| "_oauth.crt".to_owned(), |alias| format!("_{alias}.oauth.crt"))
}

/// Returns the file with the certificates of [`trusted_certificates`].
pub(crate) fn trusted_file(alias: Option<&str>) -> String {
    alias.map_or_else(|| "_ca.crt".to_owned(), |alias| format!("_{alias}.ca.crt"))
}

/// Returns the file with a copy of a Secret's entry. Names of Secrets have no underscore, so no two entries share a file.
pub(crate) fn copied_file(secret: &str, key: &str) -> String {
    format!("{secret}_{key}")
}

/// The names that are derived from the kind and name of a resource with workers or HTTP servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Names<'a> {
    /// The kind of the resource.
    pub kind: Kind,
    /// The name of the resource.
    pub resource: &'a str,
}

impl Names<'_> {
    /// Returns the name of the StatefulSet, the headless Service, the ServiceAccount, the NetworkPolicy, the
    /// PodDisruptionBudget and the worker's container.
    pub fn component(self) -> String {
        let suffix = match self.kind {
            Kind::KafkaMirrorMaker2 => "mirrormaker2",
            Kind::KafkaMirrorMaker => "mirror-maker",
            Kind::KafkaBridge => "bridge",
            Kind::SchemaRegistry => "registry",
            _ => "connect",
        };
        format!("{}-{suffix}", self.resource)
    }

    /// Returns the name of a worker's pod.
    pub fn pod(self, ordinal: i32) -> String {
        format!("{}-{ordinal}", self.component())
    }

    /// Returns the name of the Service of the REST API.
    pub fn api_service(self) -> String {
        format!("{}-api", self.component())
    }

    /// Returns the host name of the Service of the REST API.
    pub fn api_host(self, namespace: &str) -> String {
        format!("{}.{namespace}.svc", self.api_service())
    }

    /// Returns the name of the workers' ConfigMap.
    pub fn config(self) -> String {
        format!("{}-config", self.component())
    }

    /// Returns the name of the Secret with copies of the workers' certificates, keys and passwords.
    pub fn credentials(self) -> String {
        format!("{}-credentials", self.component())
    }

    /// Returns the name of the Secret with the user name and password for JMX. In Strimzi, mirrors use the same suffix.
    pub fn jmx_secret(self) -> String {
        format!("{}-kafka-connect-jmx", self.resource)
    }

    /// Returns the name of the Job that builds the image, and of its ServiceAccount.
    pub fn build(self) -> String {
        format!("{}-build", self.component())
    }

    /// Returns the labels that select the workers.
    pub fn selector(self) -> Keys {
        let component = self.component();
        shared::keys([(shared::CLUSTER, self.resource), (shared::KIND, self.kind.name()), (shared::NAME, &component)])
    }

    /// Returns the labels of every object of the resource.
    pub fn labels(self) -> Keys {
        let component_type = match self.kind {
            Kind::KafkaMirrorMaker2 => "kafka-mirror-maker-2",
            Kind::KafkaMirrorMaker => "kafka-mirror-maker",
            Kind::KafkaBridge => "kafka-bridge",
            Kind::SchemaRegistry => "schema-registry",
            _ => "kafka-connect",
        };
        let mut labels = self.selector();
        labels.extend(shared::keys([
            (shared::COMPONENT_TYPE, component_type),
            ("app.kubernetes.io/name", component_type),
            (shared::INSTANCE, self.resource),
            ("app.kubernetes.io/part-of", &format!("strimzi-{}", self.resource)),
            (shared::MANAGED_BY, shared::OPERATOR),
        ]));
        labels
    }

    /// Returns the labels of the build's objects. The workers' Services must not select its pods.
    pub fn build_labels(self) -> Keys {
        let mut labels = self.labels();
        let component_type = "kafka-connect-build";
        labels.extend(shared::keys([
            (shared::NAME, &self.build()),
            (shared::COMPONENT_TYPE, component_type),
            ("app.kubernetes.io/name", component_type),
        ]));
        labels
    }

    /// Returns whether an object's labels say that this operator manages it for this resource.
    pub fn has_labels(self, body: &serde_json::Value) -> bool {
        self.is_managed_by(shared::OPERATOR, body)
    }

    /// Returns whether an object's labels say that Strimzi manages it for this resource.
    pub fn has_strimzis_labels(self, body: &serde_json::Value) -> bool {
        self.is_managed_by(shared::STRIMZI_OPERATOR, body)
    }

    fn is_managed_by(self, operator: &str, body: &serde_json::Value) -> bool {
        let label = |key| Meta::of(body).label(key);
        label(shared::MANAGED_BY) == Some(operator)
            && label(shared::CLUSTER) == Some(self.resource)
            && label(shared::KIND) == Some(self.kind.name())
    }
}
