//! How the replicas of a registry choose the one that writes. They form a classic Kafka group, with the metadata and the
//! assignment of Confluent's registry and Karapace, so that all three can be members of one group.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The group's protocol type.
pub const PROTOCOL_TYPE: &str = "sr";

/// The name of the group's only protocol.
pub const PROTOCOL: &str = "v0";

/// A member's metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The name or address at which the other members reach this one.
    pub host: String,
    /// The port of its API.
    pub port: u16,
    /// Whether it may lead.
    #[serde(rename = "master_eligibility")]
    pub eligible: bool,
    /// `http` or `https`.
    #[serde(default = "default_scheme")]
    pub scheme: String,
}

/// What the group's leader tells all members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The member id and the identity of the registry's leader, unless no member is eligible.
    pub leader: Option<(String, Identity)>,
    /// Whether two members have the same address. Confluent's members then stop, so none should act on `leader` by
    /// comparing addresses. The member id stays unambiguous.
    pub has_duplicate_urls: bool,
}

/// The version of both messages.
const VERSION: i32 = 1;

#[derive(Serialize, Deserialize)]
struct Versioned {
    #[serde(default)]
    version: i32,
    #[serde(flatten)]
    identity: Identity,
}

#[derive(Serialize, Deserialize)]
struct Message {
    #[serde(default)]
    version: i32,
    #[serde(default)]
    error: i16,
    master: Option<String>,
    master_identity: Option<Versioned>,
}

impl Identity {
    /// Returns the base of the member's URLs.
    pub fn url(&self) -> String {
        let Identity { scheme, host, port, .. } = self;
        if host.contains(':') && !host.starts_with('[') {
            format!("{scheme}://[{host}]:{port}")
        } else {
            format!("{scheme}://{host}:{port}")
        }
    }

    /// Encodes the metadata for a JoinGroup request.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&Versioned { version: VERSION, identity: self.clone() }).expect("all map keys are strings")
    }

    /// Decodes a member's metadata.
    pub fn decode(metadata: &[u8]) -> Option<Identity> {
        serde_json::from_slice(metadata).ok()
    }
}

impl Assignment {
    /// Chooses the eligible member with the lowest URL, from the member ids and metadata of a JoinGroup response. A
    /// member whose metadata cannot be read is not eligible.
    pub fn decide<'a>(members: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Assignment {
        let decode = |(id, metadata): (&str, &[u8])| Some((id.to_owned(), Identity::decode(metadata)?));
        let members: Vec<(String, Identity)> = members.into_iter().filter_map(decode).collect();
        let urls: BTreeSet<String> = members.iter().map(|(_, identity)| identity.url()).collect();
        let has_duplicate_urls = urls.len() < members.len();
        let eligible = members.into_iter().filter(|(_, identity)| identity.eligible);
        Assignment { leader: eligible.min_by_key(|(id, identity)| (identity.url(), id.clone())), has_duplicate_urls }
    }

    /// Encodes the assignment, which is the same for all members, for a SyncGroup request.
    pub fn encode(&self) -> Vec<u8> {
        let (master, identity) = self.leader.clone().unzip();
        let master_identity = identity.map(|identity| Versioned { version: VERSION, identity });
        let message = Message { version: VERSION, error: self.has_duplicate_urls.into(), master, master_identity };
        serde_json::to_vec(&message).expect("all map keys are strings")
    }

    /// Decodes the assignment of a SyncGroup response.
    pub fn decode(assignment: &[u8]) -> Option<Assignment> {
        let message: Message = serde_json::from_slice(assignment).ok()?;
        let identity = message.master_identity.map(|versioned| versioned.identity);
        Some(Assignment { leader: message.master.zip(identity), has_duplicate_urls: message.error != 0 })
    }
}

fn default_scheme() -> String {
    "http".to_owned()
}
