//! The storage of brokers and controllers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{PlainMap, QUANTITY};

/// Storage of the nodes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// ephemeral (deleted with the pod), persistent-claim, or jbod (several volumes)
    #[schemars(required)]
    pub type_: Option<StorageType>,
    /// no effect: only the volumes of jbod have ids
    #[schemars(range(min = 0))]
    pub id: Option<i64>,
    /// size of the claim, which can only grow
    pub size: Option<String>,
    /// size limit of ephemeral storage
    #[schemars(pattern(QUANTITY))]
    pub size_limit: Option<String>,
    /// storage class of the claim
    pub class: Option<String>,
    /// VolumeAttributesClass of the claim
    pub volume_attributes_class: Option<String>,
    /// labels of the volume that the claim may bind
    pub selector: Option<PlainMap>,
    /// whether the claim is deleted with the cluster
    pub delete_claim: Option<bool>,
    /// old claims only: use a pool for each class
    pub overrides: Option<Vec<StorageOverride>>,
    /// no effect: a single volume always has the metadata log
    pub kraft_metadata: Option<KraftMetadata>,
    /// the volumes of jbod
    pub volumes: Option<Vec<JbodVolume>>,
}

/// The value of [`Storage::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StorageType {
    Ephemeral,
    PersistentClaim,
    Jbod,
}

/// An element of [`Storage::overrides`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StorageOverride {
    /// id of the node
    pub broker: Option<i64>,
    /// storage class of its claim
    pub class: Option<String>,
}

/// The value of [`Storage::kraft_metadata`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum KraftMetadata {
    Shared,
}

/// One volume of jbod.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JbodVolume {
    /// ephemeral or persistent-claim
    #[schemars(required)]
    pub type_: Option<StorageType>,
    /// number of the volume, which names its claims
    #[schemars(range(min = 0))]
    pub id: Option<i64>,
    /// size of the claim, which can only grow
    pub size: Option<String>,
    /// size limit of an ephemeral volume
    #[schemars(pattern(QUANTITY))]
    pub size_limit: Option<String>,
    /// storage class of the claim
    pub class: Option<String>,
    /// VolumeAttributesClass of the claim
    pub volume_attributes_class: Option<String>,
    /// labels of the volume that the claim may bind
    pub selector: Option<PlainMap>,
    /// whether the claim is deleted with the cluster
    pub delete_claim: Option<bool>,
    /// old claims only: use a pool for each class
    pub overrides: Option<Vec<StorageOverride>>,
    /// marks the volume of the metadata log; by default the one with the lowest id
    pub kraft_metadata: Option<KraftMetadata>,
}
