//! The events of the audit trail, as brokers write them to [`TOPIC`] and as tools read them.
//!
//! The broker's crate `metadata` derives events from the metadata log, and `node` writes them.

use serde::{Deserialize, Serialize};

/// The topic of the trail. It has one partition, and each record's value is an [`Event`].
pub const TOPIC: &str = "__ottla_audit";
/// The text in place of a secret.
pub const HIDDEN: &str = "[hidden]";
/// The length at which a name or a value is cut. A client can send 32 KiB for each.
const TEXT_BYTES_MAX: usize = 1024;

/// A change, an access, or a note about the trail itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The time in milliseconds since 1970.
    pub time_ms: i64,
    /// The action.
    pub action: Action,
    /// The type of the resource.
    pub kind: Kind,
    /// The name of the resource.
    pub name: String,
    /// The sender of the request. `None` if the cluster acted by itself, or its controller records no authors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<Author>,
    /// The old and new values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// The offset in the metadata log, which identifies a change of metadata.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_offset: Option<i64>,
    /// The node that reported an event that is no change of metadata.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<i32>,
}

/// The sender of a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Author {
    /// The authenticated principal, such as `User:deploy`.
    pub principal: String,
    /// The IP address.
    pub address: String,
    /// The client id, which the client chooses freely.
    pub client_id: String,
    /// The name of the API. Like the client id, it is empty for a login.
    pub api: String,
}

/// One value before and after an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The name of the value.
    pub key: String,
    /// The old value; `None` if it was unset or is unknown.
    pub old: Option<String>,
    /// The new value; `None` if it is unset.
    pub new: Option<String>,
}

/// Declares an enum with the name of each variant in JSON.
macro_rules! names {
    ($(#[$doc:meta])* $name:ident { $($(#[$about:meta])* $variant:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum $name {
            $($(#[$about])* #[serde(rename = $text)] $variant,)*
            /// A name from a later release.
            #[serde(other, rename = "unknown")]
            Unknown,
        }

        impl $name {
            /// Returns the name in JSON and in log lines.
            pub fn name(self) -> &'static str {
                match self {
                    $($name::$variant => $text,)*
                    $name::Unknown => "unknown",
                }
            }
        }
    };
}

names! {
    /// The action of an event.
    Action {
        /// A topic or a token was created.
        Create = "create",
        /// Values of a resource were changed.
        Alter = "alter",
        /// A resource was deleted, or a node unregistered.
        Delete = "delete",
        /// An ACL for the resource was created.
        CreateAcl = "create_acl",
        /// An ACL for the resource was deleted.
        DeleteAcl = "delete_acl",
        /// A partition was given other brokers, or another log directory.
        Reassign = "reassign",
        /// A leader was elected on request.
        Elect = "elect",
        /// A topic's first records were deleted.
        DeleteRecords = "delete_records",
        /// A group's offsets were set from outside the group.
        SetOffsets = "set_offsets",
        /// A group's offsets were deleted.
        DeleteOffsets = "delete_offsets",
        /// An administrator ended a transaction in a topic's partitions.
        EndTransaction = "end_transaction",
        /// A deleted topic was erased from the trash.
        Purge = "purge",
        /// A client authenticated.
        Login = "login",
        /// A client was allowed to read.
        Read = "read",
        /// A client was allowed to write.
        Write = "write",
        /// Events are missing.
        Gap = "gap",
        /// The trail has reached the position in the record's key.
        Checkpoint = "checkpoint",
    }
}

names! {
    /// The type of a resource.
    Kind {
        /// A topic.
        Topic = "topic",
        /// A group of any type.
        Group = "group",
        /// A transactional id.
        TransactionalId = "transactional_id",
        /// A user.
        User = "user",
        /// A delegation token.
        Token = "token",
        /// The entity of a client quota.
        Quota = "quota",
        /// A node, or with an empty name the defaults of all brokers.
        Broker = "broker",
        /// The log levels of a node.
        Logger = "logger",
        /// A subscription to client metrics.
        ClientMetrics = "client_metrics",
        /// The cluster.
        Cluster = "cluster",
    }
}

impl Action {
    /// Returns whether this is a use of the cluster, which brokers record only with `ottla.audit.access.enable`.
    pub fn is_access(self) -> bool {
        matches!(self, Action::Login | Action::Read | Action::Write)
    }
}

impl Event {
    /// Creates an event without an author and without values.
    pub fn new(time_ms: i64, action: Action, kind: Kind, name: &str) -> Event {
        let name = clipped(name);
        Event { time_ms, action, kind, name, author: None, changes: Vec::new(), metadata_offset: None, node: None }
    }

    /// Adds a value.
    #[must_use]
    pub fn with(mut self, key: &str, old: Option<&str>, new: Option<&str>) -> Event {
        self.changes.push(Change::new(key, old, new));
        self
    }

    /// Decodes a record's value. Returns `None` if it is no event.
    pub fn from_json(bytes: &[u8]) -> Option<Event> {
        serde_json::from_slice(bytes).ok()
    }

    /// Encodes the event as one line.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("an event has only texts and integers")
    }

    /// Encodes only the values.
    pub fn changes_json(&self) -> String {
        serde_json::to_string(&self.changes).expect("a change has only texts")
    }
}

impl Author {
    /// Creates an author whose texts have a bounded length.
    pub fn new(principal: &str, address: &str, client_id: &str, api: &str) -> Author {
        let [principal, address, client_id, api] = [principal, address, client_id, api].map(clipped);
        Author { principal, address, client_id, api }
    }

    /// Decodes an author.
    pub fn from_json(bytes: &[u8]) -> Option<Author> {
        serde_json::from_slice(bytes).ok()
    }

    /// Encodes the author.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("an author has only texts")
    }
}

impl Change {
    /// Creates a change whose texts have a bounded length.
    pub fn new(key: &str, old: Option<&str>, new: Option<&str>) -> Change {
        Change { key: clipped(key), old: old.map(clipped), new: new.map(clipped) }
    }
}

fn clipped(text: &str) -> String {
    if text.len() <= TEXT_BYTES_MAX {
        return text.to_owned();
    }
    format!("{}…", &text[..text.floor_char_boundary(TEXT_BYTES_MAX - '…'.len_utf8())])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clients_text_stays_inside_its_field() {
        let event = Event::new(5, Action::DeleteAcl, Kind::Group, "a\"}\n{").with("k", None, Some("v"));
        let json = r#"{"time_ms":5,"action":"delete_acl","kind":"group","name":"a\"}\n{","changes":[{"key":"k","old":null,"new":"v"}]}"#;
        assert_eq!(event.to_json(), json);
        assert_eq!(Event::from_json(json.as_bytes()), Some(event));
        assert_eq!(clipped(&"é".repeat(600)), "é".repeat(510) + "…");
    }

    #[test]
    fn an_event_of_a_later_release_is_readable() {
        let event = Event::from_json(br#"{"time_ms":5,"action":"a","kind":"b","name":"c","d":1}"#);
        assert_eq!(event, Some(Event::new(5, Action::Unknown, Kind::Unknown, "c")));
    }
}
