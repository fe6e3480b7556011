//! A custom resource in compact form. Its spec and status are kept as text, which takes a tenth of the memory of a tree.

use ottla_crds::topic::{KafkaTopicSpec, KafkaTopicStatus};
use ottla_crds::user::{KafkaUserSpec, UserAuthenticationType};
use ottla_crds::{CommonStatus, Condition, Kind, Part, Status};
use ottla_model::time::time_of;
use ottla_model::view::Meta;
use ottla_model::{names, tenancy};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use super::owner::{Owner, writers_of_spec};
use super::text;

/// A KafkaTopic, a KafkaUser or any other of the operator's resources.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resource {
    /// Its kind.
    pub kind: Kind,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// Its name in Kafka: that of the topic, or of the user without `User:`. For other kinds, its own name.
    pub kafka_name: String,
    /// Its label `strimzi.io/cluster`.
    pub cluster: Option<String>,
    /// The namespace of that cluster, if this is a tenant's topic or user.
    pub(super) cluster_namespace: Option<String>,
    /// The tool that it comes from. Without one, the console may change it.
    pub owner: Option<Owner>,
    /// False if it is paused, unmanaged or renamed, so that the operator reverts nothing.
    pub is_reconciled: bool,
    /// False for a KafkaTopic that is unmanaged, or that the operator refuses because its topic name has changed.
    pub(super) claims_name: bool,
    pub(super) created: Option<Timestamp>,
    /// The id that tells it from an earlier resource of the same name.
    pub uid: String,
    pub(super) generation: i64,
    /// The version in which its author writes it.
    pub(super) api_version: String,
    spec: Box<str>,
    status: Box<str>,
}

impl Resource {
    /// Reads a resource. Returns `None` for a document of another kind.
    pub fn read(document: &Value) -> Option<Resource> {
        let kind = Kind::from_name(document["kind"].as_str()?)?;
        let (metadata, spec) = (&document["metadata"], &document["spec"]);
        let (object, name) = (Meta::of(document), text(&metadata["name"]));
        let namespace = text(&metadata["namespace"]);
        let home = tenancy::foreign_home(kind, &namespace, object.label(names::CLUSTER_NAMESPACE));
        let qualified = tenancy::qualify(home.and(Some(&namespace)), &name);
        let kafka_name = match kind {
            Kind::KafkaTopic => KafkaTopicSpec::decode(spec).topic_name.unwrap_or_else(|| name.clone()),
            Kind::KafkaUser => match KafkaUserSpec::decode(spec).authentication_type() {
                Some(UserAuthenticationType::Tls | UserAuthenticationType::TlsExternal) => format!("CN={qualified}"),
                Some(UserAuthenticationType::ScramSha512) | None => qualified,
            },
            _ => qualified,
        };
        let is_renamed =
            || KafkaTopicStatus::decode(&document["status"]).topic_name.is_some_and(|before| before != kafka_name);
        let claims_name =
            kind != Kind::KafkaTopic || (!names::is_false(object.annotation(names::MANAGED)) && !is_renamed());
        let author = writers_of_spec(document).min_by_key(|one| time_of(&one["time"])).unwrap_or(document);
        Some(Resource {
            kind,
            namespace,
            name,
            kafka_name,
            cluster: object.label(names::CLUSTER).map(str::to_owned),
            cluster_namespace: home.map(str::to_owned),
            owner: Owner::of(document),
            is_reconciled: !names::is_true(object.annotation(names::PAUSE)) && claims_name,
            claims_name,
            created: object.created(),
            uid: text(&metadata["uid"]),
            generation: metadata["generation"].as_i64().unwrap_or(0),
            api_version: author["apiVersion"].as_str().unwrap_or(kind.api_version()).to_owned(),
            spec: spec.to_string().into(),
            status: document["status"].to_string().into(),
        })
    }

    /// Parses its spec. That of a Kafka or a connector can hold passwords, so it is not for visitors.
    pub fn spec(&self) -> Value {
        serde_json::from_str(&self.spec).unwrap_or_default()
    }

    /// Parses its status.
    pub fn status(&self) -> Value {
        serde_json::from_str(&self.status).unwrap_or_default()
    }

    /// Returns its conditions.
    pub fn conditions(&self) -> Vec<Condition> {
        CommonStatus::decode(&self.status()).conditions().to_vec()
    }

    /// Returns the message that says why the operator cannot make it ready.
    pub fn trouble(&self) -> Option<String> {
        let is_trouble = |one: &Condition| one.kind() == "NotReady" || (one.kind() == "Ready" && !one.is_true());
        Some(self.conditions().into_iter().find(is_trouble)?.message.unwrap_or_default())
    }
}
