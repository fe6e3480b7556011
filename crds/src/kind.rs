//! The kinds of custom resources, for code that handles several: their names, versions, types and schemas.

use core::fmt::Debug;
use std::sync::{Arc, OnceLock};

use kube_core::CustomResourceExt;
use kube_core::object::{HasSpec, HasStatus};

use crate::part::{Part, part};
use crate::schema::{Field, Object, Schema};
use crate::status::Status;

/// The group of Strimzi's kinds, except KafkaAccess.
pub const GROUP: &str = "kafka.strimzi.io";

/// The version of [`GROUP`] that is stored, and that the operator reads and writes, for all kinds that have it.
pub const STORED_VERSION: &str = "v1";

/// The Rust type of a kind.
pub trait Marker:
    HasSpec<Spec: Part> + HasStatus<Status: Status> + Clone + Debug + PartialEq + Default + Send + Sync + 'static
{
    /// The kind.
    const KIND: Kind;
    /// Its name.
    const NAME: &'static str = Self::KIND.name();
}

/// A kind of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A cluster.
    Kafka,
    /// A group of similar nodes in a cluster.
    KafkaNodePool,
    /// A topic.
    KafkaTopic,
    /// A user.
    KafkaUser,
    /// The connection details of an application.
    KafkaAccess,
    /// A cluster of Kafka Connect workers.
    KafkaConnect,
    /// A connector that runs on such workers.
    KafkaConnector,
    /// Workers that copy topics from other clusters.
    KafkaMirrorMaker2,
    /// The predecessor of KafkaMirrorMaker2.
    KafkaMirrorMaker,
    /// A former variant of KafkaConnect for OpenShift.
    KafkaConnectS2I,
    /// A request to move replicas and leaders.
    KafkaRebalance,
    /// Servers that produce and consume over HTTP.
    KafkaBridge,
    /// Servers that store schemas.
    SchemaRegistry,
    /// A schema in such a registry.
    Schema,
}

impl Kind {
    /// All kinds, in the order of their files.
    pub const ALL: [Kind; 14] = [
        Kind::Kafka,
        Kind::KafkaNodePool,
        Kind::KafkaTopic,
        Kind::KafkaUser,
        Kind::KafkaAccess,
        Kind::KafkaConnect,
        Kind::KafkaConnector,
        Kind::KafkaMirrorMaker2,
        Kind::KafkaMirrorMaker,
        Kind::KafkaConnectS2I,
        Kind::KafkaRebalance,
        Kind::KafkaBridge,
        Kind::SchemaRegistry,
        Kind::Schema,
    ];

    /// The kinds that run a cluster of Connect workers.
    pub const WORKERS: [Kind; 4] =
        [Kind::KafkaConnect, Kind::KafkaMirrorMaker2, Kind::KafkaMirrorMaker, Kind::KafkaConnectS2I];

    /// The kinds that run HTTP servers.
    pub const SERVERS: [Kind; 2] = [Kind::KafkaBridge, Kind::SchemaRegistry];

    /// The kinds whose definitions the operator requires.
    pub const REQUIRED: [Kind; 4] = [Kind::Kafka, Kind::KafkaNodePool, Kind::KafkaTopic, Kind::KafkaUser];

    /// Returns the name used in manifests.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Kafka => "Kafka",
            Kind::KafkaNodePool => "KafkaNodePool",
            Kind::KafkaTopic => "KafkaTopic",
            Kind::KafkaUser => "KafkaUser",
            Kind::KafkaAccess => "KafkaAccess",
            Kind::KafkaConnect => "KafkaConnect",
            Kind::KafkaConnector => "KafkaConnector",
            Kind::KafkaMirrorMaker2 => "KafkaMirrorMaker2",
            Kind::KafkaMirrorMaker => "KafkaMirrorMaker",
            Kind::KafkaConnectS2I => "KafkaConnectS2I",
            Kind::KafkaRebalance => "KafkaRebalance",
            Kind::KafkaBridge => "KafkaBridge",
            Kind::SchemaRegistry => "SchemaRegistry",
            Kind::Schema => "Schema",
        }
    }

    /// Returns the plural used in URLs.
    pub const fn plural(self) -> &'static str {
        match self {
            Kind::Kafka => "kafkas",
            Kind::KafkaNodePool => "kafkanodepools",
            Kind::KafkaTopic => "kafkatopics",
            Kind::KafkaUser => "kafkausers",
            Kind::KafkaAccess => "kafkaaccesses",
            Kind::KafkaConnect => "kafkaconnects",
            Kind::KafkaConnector => "kafkaconnectors",
            Kind::KafkaMirrorMaker2 => "kafkamirrormaker2s",
            Kind::KafkaMirrorMaker => "kafkamirrormakers",
            Kind::KafkaConnectS2I => "kafkaconnects2is",
            Kind::KafkaRebalance => "kafkarebalances",
            Kind::KafkaBridge => "kafkabridges",
            Kind::SchemaRegistry => "schemaregistries",
            Kind::Schema => "schemas",
        }
    }

    /// Returns the API group.
    pub const fn group(self) -> &'static str {
        match self {
            Kind::KafkaAccess => "access.strimzi.io",
            Kind::SchemaRegistry | Kind::Schema => "ottla.io",
            _ => GROUP,
        }
    }

    /// Returns the stored version, which is the newest.
    pub const fn stored_version(self) -> &'static str {
        self.versions()[0]
    }

    /// Returns the group and the stored version, as in `apiVersion`.
    pub const fn api_version(self) -> &'static str {
        match self {
            Kind::KafkaAccess => "access.strimzi.io/v1alpha1",
            Kind::SchemaRegistry | Kind::Schema => "ottla.io/v1alpha1",
            Kind::KafkaMirrorMaker | Kind::KafkaConnectS2I => "kafka.strimzi.io/v1beta2",
            _ => "kafka.strimzi.io/v1",
        }
    }

    /// Returns every version ever served, newest first. Pools were added in 2023, when v1beta2 was the only one.
    pub const fn versions(self) -> &'static [&'static str] {
        match self {
            Kind::KafkaNodePool => &["v1", "v1beta2"],
            Kind::KafkaAccess | Kind::SchemaRegistry | Kind::Schema => &["v1alpha1"],
            Kind::KafkaConnector | Kind::KafkaMirrorMaker2 | Kind::KafkaRebalance | Kind::KafkaBridge => {
                &["v1", "v1beta2", "v1alpha1"]
            }
            Kind::KafkaMirrorMaker | Kind::KafkaConnectS2I => &["v1beta2", "v1beta1", "v1alpha1"],
            Kind::Kafka | Kind::KafkaTopic | Kind::KafkaUser | Kind::KafkaConnect => {
                &["v1", "v1beta2", "v1beta1", "v1alpha1"]
            }
        }
    }

    /// Returns whether the kind's workers run MirrorMaker's connectors, which the resource itself describes.
    pub const fn is_mirror(self) -> bool {
        matches!(self, Kind::KafkaMirrorMaker2 | Kind::KafkaMirrorMaker)
    }

    /// Returns whether the kind runs pods that are clients of a Kafka cluster: workers or HTTP servers.
    pub fn runs_clients(self) -> bool {
        Kind::WORKERS.contains(&self) || Kind::SERVERS.contains(&self)
    }

    /// Parses the name of a kind.
    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Returns the schema of the kind's `spec` and `status`.
    pub fn schema(self) -> &'static Schema {
        static SCHEMAS: [OnceLock<Schema>; Kind::ALL.len()] = [const { OnceLock::new() }; _];
        SCHEMAS[self as usize]
            .get_or_init(|| Schema::Object(Arc::new(Object { fields: self.parts(), ..Object::default() })))
    }
}

/// Connects each kind with its type.
macro_rules! types {
    ($($kind:ident: $type:ty,)*) => {
        $(
            part!(<$type as HasSpec>::Spec);

            impl Marker for $type {
                const KIND: Kind = Kind::$kind;
            }
        )*

        impl Kind {
            /// Returns the abbreviation that kubectl accepts.
            pub fn short_name(self) -> &'static str {
                match self {
                    $(Kind::$kind => <$type>::shortnames()[0],)*
                }
            }

            fn parts(self) -> Vec<Field> {
                match self {
                    $(Kind::$kind => parts::<$type>(),)*
                }
            }
        }
    };
}

types! {
    Kafka: crate::Kafka,
    KafkaNodePool: crate::KafkaNodePool,
    KafkaTopic: crate::KafkaTopic,
    KafkaUser: crate::KafkaUser,
    KafkaAccess: crate::KafkaAccess,
    KafkaConnect: crate::KafkaConnect,
    KafkaConnector: crate::KafkaConnector,
    KafkaMirrorMaker2: crate::KafkaMirrorMaker2,
    KafkaMirrorMaker: crate::KafkaMirrorMaker,
    KafkaConnectS2I: crate::KafkaConnectS2I,
    KafkaRebalance: crate::KafkaRebalance,
    KafkaBridge: crate::KafkaBridge,
    SchemaRegistry: crate::SchemaRegistry,
    Schema: crate::SchemaResource,
}

fn parts<K: Marker>() -> Vec<Field> {
    vec![field("spec", K::Spec::schema()), field("status", K::Status::schema())]
}

/// Returns the field for a spec or status. Its description is the doc comment of its type, as a phrase like those of other fields.
fn field(name: &str, object: &Object) -> Field {
    let phrase = |sentence: &String| sentence[..1].to_lowercase() + sentence[1..].trim_end_matches('.');
    Field {
        name: name.to_owned(),
        required: false,
        is_shallow: false,
        schema: Schema::Object(Arc::new(object.clone())),
        description: object.description.as_ref().map(phrase),
    }
}
