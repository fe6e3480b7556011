//! The voter set from the log's latest VotersRecord (KIP-853), with directory ids.
//!
//! A directory id ties a voter to one disk. A node that returns with an empty disk under its old node id is a different
//! replica, and must not vote as the one whose log it lost.

use std::collections::BTreeMap;

use ottla_vocabulary::{NodeId, Offset, Uuid};

/// A replica of the metadata log: a node and the directory that holds the log there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaKey {
    /// The node.
    pub id: NodeId,
    /// Its metadata log directory; [`Uuid::ZERO`] if an older request did not include it.
    pub directory: Uuid,
}

impl ReplicaKey {
    /// Creates a key from a node id and a directory id.
    pub fn new(id: NodeId, directory: Uuid) -> ReplicaKey {
        ReplicaKey { id, directory }
    }

    /// Returns whether this key denotes `other`: the same node, and the same directory if this key has one.
    pub fn matches(&self, other: &ReplicaKey) -> bool {
        self.id == other.id && (self.directory.is_zero() || self.directory == other.directory)
    }
}

/// The address of one of a voter's listeners.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Endpoint {
    /// The listener's name, such as `CONTROLLER`.
    pub listener: String,
    /// Host name or address.
    pub host: String,
    /// Port.
    pub port: u16,
}

/// One voter, as the VotersRecord describes it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Voter {
    /// The replica.
    pub key: ReplicaKey,
    /// Its controller listeners.
    pub endpoints: Vec<Endpoint>,
    /// The lowest kraft.version it supports.
    pub kraft_version_min: i16,
    /// The highest kraft.version it supports.
    pub kraft_version_max: i16,
}

/// A voter set and its position in the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Voters {
    by_id: BTreeMap<NodeId, Voter>,
    /// The offset of the VotersRecord. [`Offset::NONE`] if it comes from the bootstrap snapshot, in which case the
    /// first leader writes it to the log.
    pub offset: Offset,
}

impl Voters {
    /// Creates the voter set of a record at this offset. If a node is listed twice, the later entry applies.
    pub fn new(voters: impl IntoIterator<Item = Voter>, offset: Offset) -> Voters {
        Voters { by_id: voters.into_iter().map(|voter| (voter.key.id, voter)).collect(), offset }
    }

    /// Returns the number of voters.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether there are no voters, as on a node that was formatted without initial controllers.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Iterates over the voters, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &Voter> {
        self.by_id.values()
    }

    /// Returns the voter with this node id.
    pub fn get(&self, id: NodeId) -> Option<&Voter> {
        self.by_id.get(&id)
    }

    /// Returns whether this exact replica is a voter.
    pub fn contains(&self, key: &ReplicaKey) -> bool {
        self.get(key.id).is_some_and(|voter| voter.key.matches(key))
    }

    /// Returns whether this replica is the only voter.
    pub fn is_only(&self, key: &ReplicaKey) -> bool {
        self.len() == 1 && self.contains(key)
    }

    /// Returns whether every voter has a directory id. Those from `controller.quorum.voters` do not.
    pub fn have_directories(&self) -> bool {
        self.iter().all(|voter| !voter.key.directory.is_zero())
    }

    /// Returns the set with this voter's entry replaced, or `None` if it is not a member or nothing changes.
    pub fn with_updated(&self, voter: &Voter) -> Option<Voters> {
        let known = self.get(voter.key.id).filter(|known| known.key.matches(&voter.key))?;
        if known == voter {
            return None;
        }
        let mut updated = self.clone();
        updated.by_id.insert(voter.key.id, voter.clone());
        Some(updated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voter(id: i32, directory: u8, port: u16) -> Voter {
        Voter {
            key: ReplicaKey::new(NodeId(id), Uuid([directory; 16])),
            endpoints: vec![Endpoint { listener: "CONTROLLER".into(), host: "h".into(), port }],
            kraft_version_min: 0,
            kraft_version_max: 1,
        }
    }

    #[test]
    fn a_node_with_another_directory_is_not_the_voter() {
        let voters = Voters::new([voter(1, 7, 9093)], Offset(3));
        assert!(voters.is_only(&voter(1, 7, 1).key));
        assert!(
            !voters.contains(&ReplicaKey::new(NodeId(1), Uuid::ZERO)),
            "a message that does not say proves nothing"
        );
        assert!(!voters.contains(&voter(1, 8, 9093).key));
        assert!(!voters.contains(&voter(2, 7, 9093).key));
    }

    #[test]
    fn a_voter_that_moved_is_updated_and_a_non_voter_is_not() {
        let voters = Voters::new([voter(1, 7, 9093), voter(2, 7, 9093), voter(3, 7, 9093)], Offset(3));
        assert_eq!(voters.with_updated(&voter(1, 7, 9093)), None);
        assert_eq!(voters.with_updated(&voter(1, 9, 1)), None);
        assert_eq!(voters.with_updated(&voter(1, 7, 1)).unwrap().get(NodeId(1)), Some(&voter(1, 7, 1)));
    }
}
