//! Kubernetes' volumes, as far as a pod's template may add them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with_macros::skip_serializing_none;

use super::{PlainMap, Reference};

/// A volume of a pod.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Volume {
    pub name: Option<String>,
    pub secret: Option<SecretVolume>,
    pub config_map: Option<ConfigMapVolume>,
    pub empty_dir: Option<EmptyDirVolume>,
    pub persistent_volume_claim: Option<ClaimVolume>,
    pub csi: Option<CsiVolume>,
    pub image: Option<ImageVolume>,
}

/// The value of [`Volume::empty_dir`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EmptyDirVolume {
    pub medium: Option<String>,
    pub size_limit: Option<Value>,
}

/// The value of [`Volume::csi`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CsiVolume {
    pub driver: Option<String>,
    pub fs_type: Option<String>,
    pub node_publish_secret_ref: Option<Reference>,
    pub read_only: Option<bool>,
    pub volume_attributes: Option<PlainMap>,
}

/// The value of [`Volume::image`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ImageVolume {
    pub pull_policy: Option<String>,
    pub reference: Option<String>,
}

/// A volume with the entries of a Secret.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretVolume {
    pub secret_name: Option<String>,
    pub default_mode: Option<i64>,
    pub items: Option<Vec<VolumeItem>>,
    pub optional: Option<bool>,
}

/// A volume with the entries of a ConfigMap.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConfigMapVolume {
    pub name: Option<String>,
    pub default_mode: Option<i64>,
    pub items: Option<Vec<VolumeItem>>,
    pub optional: Option<bool>,
}

/// A volume from a PersistentVolumeClaim.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClaimVolume {
    pub claim_name: Option<String>,
    pub read_only: Option<bool>,
}

/// An entry that becomes a file.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeItem {
    pub key: Option<String>,
    pub mode: Option<i64>,
    pub path: Option<String>,
}
