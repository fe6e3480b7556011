//! Static facts about each API: its versions, listeners and header versions.
//!
//! The keys and facts are generated ([`ApiKey`]). The `api` crate determines which APIs a broker actually serves.

use crate::generated::api_key::ApiKey;

/// The schema's facts about an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApiInfo {
    /// Kafka's name.
    pub name: &'static str,
    /// The oldest version that is served.
    pub version_min: i16,
    /// The newest version.
    pub version_max: i16,
    /// The first flexible version, `i16::MAX` for none.
    pub flexible_min: i16,
    /// Whether the newest version is unstable.
    pub latest_unstable: bool,
    /// Served on a broker's listeners.
    pub on_broker: bool,
    /// Served on a controller's listener.
    pub on_controller: bool,
}

impl ApiKey {
    /// Returns the API with this key, unless it is unknown or Kafka has removed it.
    pub fn from_key(key: i16) -> Option<ApiKey> {
        ApiKey::ALL.binary_search_by_key(&key, |api| api.key()).ok().map(|place| ApiKey::ALL[place])
    }

    /// Returns the numeric key.
    pub const fn key(self) -> i16 {
        self as i16
    }

    /// Returns Kafka's name of the API.
    pub const fn name(self) -> &'static str {
        self.facts().name
    }

    /// Returns whether this version can be served.
    pub const fn serves(self, version: i16) -> bool {
        self.facts().version_min <= version && version <= self.facts().version_max
    }

    /// Returns the oldest advertised version. Produce is advertised from 0 although it is served from 3, because
    /// librdkafka before 2.11 infers features from the old versions and would otherwise fall back to obsolete formats
    /// (KAFKA-18659).
    pub const fn advertised_min(self) -> i16 {
        match self {
            ApiKey::Produce => 0,
            _ => self.facts().version_min,
        }
    }

    /// Returns the newest advertised version, which excludes an unstable one.
    pub const fn advertised_max(self) -> i16 {
        let info = self.facts();
        if info.latest_unstable { info.version_max - 1 } else { info.version_max }
    }

    /// Returns the header version for a request version. This works for unknown versions too, so that a newer client
    /// can be told that its version is unsupported.
    pub const fn request_header_version(self, version: i16) -> i16 {
        if self.facts().flexible_min <= version { 2 } else { 1 }
    }

    /// Returns the header version for a response version. ApiVersions always uses 0, because its client does not yet
    /// know which versions the broker supports (KIP-511).
    pub const fn response_header_version(self, version: i16) -> i16 {
        match self {
            ApiKey::ApiVersions => 0,
            _ if self.facts().flexible_min <= version => 1,
            _ => 0,
        }
    }
}
