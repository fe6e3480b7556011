//! The history of the voter set, and conversions between the quorum's voters and the log's records.
//!
//! The latest record applies, whether or not it is committed. Truncation restores the previous one, and a snapshot
//! holds the voter set as of its end offset.

use ottla_config::BrokerConfig;
use ottla_metadata::log::Control;
use ottla_quorum::{ReplicaKey, Voter, Voters};
use ottla_vocabulary::{NodeId, Offset, Uuid};
use ottla_wire::VotersRecord;
use ottla_wire::voters_record::{Endpoint as VoterEndpoint, KRaftVersionFeature, Voter as VoterOnDisk};

/// The range of `kraft.version` that this node supports.
const KRAFT_VERSIONS: (i16, i16) = (0, 1);

/// The voter sets by the offset at which they took effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VoterHistory {
    /// Sorted by offset and never empty. The first entry predates the log or comes from its earliest snapshot.
    entries: Vec<Electorate>,
}

/// A voter set and its `kraft.version`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Electorate {
    /// The offset of the record that established it.
    pub(crate) since: Offset,
    /// From version 1 on, the log holds the voter set.
    pub(crate) kraft_version: i16,
    pub(crate) voters: Voters,
}

impl VoterHistory {
    /// Starts with the voter set that precedes the first record in the log.
    pub(crate) fn beginning_with(since: Offset, kraft_version: i16, voters: Voters) -> VoterHistory {
        VoterHistory { entries: vec![Electorate { since, kraft_version, voters }] }
    }

    pub(crate) fn latest(&self) -> &Electorate {
        self.entries.last().expect("there is always one")
    }

    /// Returns the voter set established by the records before `end`.
    pub(crate) fn as_of(&self, end: Offset) -> &Electorate {
        self.entries.iter().rfind(|entry| entry.since < end).unwrap_or(&self.entries[0])
    }

    /// Applies a control record.
    pub(crate) fn note(&mut self, offset: Offset, control: &Control) {
        let next = match control {
            Control::KRaftVersion(version) => Electorate { kraft_version: *version, ..self.latest().clone() },
            Control::Voters(record) => Electorate { voters: voters_of(record, offset), ..self.latest().clone() },
            Control::LeaderChange(_) | Control::SnapshotHeader(_) | Control::SnapshotFooter => return,
        };
        self.entries.push(Electorate { since: offset, ..next });
    }

    /// Removes the entries of truncated records. Returns whether there were any.
    pub(crate) fn truncate(&mut self, end: Offset) -> bool {
        let before = self.entries.len();
        let keep = self.entries.partition_point(|entry| entry.since < end).max(1);
        self.entries.truncate(keep);
        keep < before
    }

    /// Removes the entries that no future snapshot needs.
    pub(crate) fn forget_before(&mut self, end: Offset) {
        let last = self.entries.iter().rposition(|entry| entry.since < end).unwrap_or(0);
        self.entries.drain(..last);
    }
}

/// Returns the voters in `controller.quorum.voters`. Only this node's directory id is known, so only a sole voter can
/// write the voter set to the log.
pub(crate) fn static_voters(config: &BrokerConfig, own: &Voter) -> Voters {
    let named = config.quorum.voters.as_slice();
    if let [only] = named
        && only.id == own.key.id
    {
        return Voters::new([own.clone()], Offset::NONE);
    }
    let listener = config.listeners.controller_names.first().cloned().unwrap_or_default();
    let voter = |named: &ottla_config::Voter| Voter {
        key: ReplicaKey::new(named.id, Uuid::ZERO),
        endpoints: vec![ottla_quorum::Endpoint {
            listener: listener.clone(),
            host: named.address.host.clone(),
            port: named.address.port,
        }],
        kraft_version_min: KRAFT_VERSIONS.0,
        kraft_version_max: KRAFT_VERSIONS.1,
    };
    Voters::new(named.iter().map(voter), Offset::NONE)
}

/// Describes this node as a voter.
pub fn own_voter(config: &BrokerConfig, key: ReplicaKey) -> Voter {
    let endpoints = config.listeners.advertised_controller.iter().map(|listener| ottla_quorum::Endpoint {
        listener: listener.endpoint.name.clone(),
        host: listener.endpoint.host.clone(),
        port: listener.endpoint.port,
    });
    let (kraft_version_min, kraft_version_max) = KRAFT_VERSIONS;
    Voter { key, endpoints: endpoints.collect(), kraft_version_min, kraft_version_max }
}

/// Converts a voter set into its log record.
pub fn voters_record(voters: &Voters) -> VotersRecord<'static> {
    let voters = voters.iter().map(|voter| VoterOnDisk {
        voter_id: voter.key.id.0,
        voter_directory_id: voter.key.directory,
        endpoints: voter
            .endpoints
            .iter()
            .map(|endpoint| VoterEndpoint {
                name: endpoint.listener.clone().into(),
                host: endpoint.host.clone().into(),
                port: endpoint.port,
            })
            .collect(),
        k_raft_version_feature: KRaftVersionFeature {
            min_supported_version: voter.kraft_version_min,
            max_supported_version: voter.kraft_version_max,
        },
    });
    VotersRecord { version: 0, voters: voters.collect() }
}

pub(crate) fn voters_of(record: &VotersRecord<'_>, offset: Offset) -> Voters {
    let voters = record.voters.iter().map(|voter| Voter {
        key: ReplicaKey::new(NodeId(voter.voter_id), voter.voter_directory_id),
        endpoints: voter
            .endpoints
            .iter()
            .map(|endpoint| ottla_quorum::Endpoint {
                listener: endpoint.name.into_owned(),
                host: endpoint.host.into_owned(),
                port: endpoint.port,
            })
            .collect(),
        kraft_version_min: voter.k_raft_version_feature.min_supported_version,
        kraft_version_max: voter.k_raft_version_feature.max_supported_version,
    });
    Voters::new(voters, offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(version: i16) -> Control {
        Control::KRaftVersion(version)
    }

    fn named(nodes: &[i32]) -> Control {
        let voter = |id: &i32| VoterOnDisk { voter_id: *id, ..VoterOnDisk::default() };
        Control::Voters(VotersRecord { version: 0, voters: nodes.iter().map(voter).collect() })
    }

    fn voting(electorate: &Electorate) -> (i16, Vec<i32>) {
        (electorate.kraft_version, electorate.voters.iter().map(|voter| voter.key.id.0).collect())
    }

    #[test]
    fn snapshots_and_truncation_restore_earlier_voter_sets() {
        let mut history = VoterHistory::beginning_with(Offset::NONE, 0, Voters::default());
        for (offset, control) in [(1, said(1)), (2, named(&[1])), (9, named(&[1, 2])), (20, named(&[1, 2, 3]))] {
            history.note(Offset(offset), &control);
        }
        assert_eq!(voting(history.latest()), (1, vec![1, 2, 3]));
        let as_of = |end| voting(history.as_of(Offset(end)));
        assert_eq!([as_of(0), as_of(2), as_of(9)], [(0, vec![]), (1, vec![]), (1, vec![1])]);
        assert_eq!([as_of(10), as_of(21)], [(1, vec![1, 2]), (1, vec![1, 2, 3])]);

        history.forget_before(Offset(12));
        assert_eq!(voting(history.as_of(Offset(12))), (1, vec![1, 2]), "the latest snapshot's");
        assert!(history.truncate(Offset(20)) && !history.truncate(Offset(20)));
        assert_eq!(voting(history.latest()), (1, vec![1, 2]));
    }
}
