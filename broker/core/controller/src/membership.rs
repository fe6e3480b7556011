//! Adds, removes and updates voters of the metadata quorum (KIP-853), one at a time. A change takes effect as soon as its record is in the
//! log, before it is committed.
//!
//! Majorities of two voter sets that differ by one replica always overlap. So a change is refused until the previous one is
//! committed, and until a new leader has committed a record of its own epoch.

use std::cmp::Ordering;

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_metadata::decide::Refusal;
use ottla_metadata::log::{Control, encode_voters};
use ottla_quorum::{Endpoint, ReplicaKey, ReplicaState, Voter, Voters};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Now, Offset, Timestamp, Uuid};
use ottla_wire::ErrorCode;

use crate::{Controller, Replied, voters_record};

/// How long a removed voter waits before it auto-joins again, which gives the administrator time to stop it.
const REMOVAL_GRACE: Duration = Duration::from_secs(60);

/// A change of the voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoterChange {
    /// Adds an observer, with the endpoints of its controller listeners.
    Join(ReplicaKey, Vec<Endpoint>),
    /// Removes a voter.
    Leave(ReplicaKey),
    /// Updates a voter's endpoints, at its own request in this leader epoch.
    Update(Voter, LeaderEpoch),
}

impl Controller {
    /// Adds or removes a voter.
    pub fn change_voters(&mut self, config: &BrokerConfig, change: &VoterChange, now: Now) -> Replied<()> {
        let decided = self.decide_voters(config, change, now);
        if let Ok(voters) = &decided {
            self.append_voters(config, voters, now);
        }
        (decided.map(|_| ()), self.commit_point())
    }

    /// Returns the next change that makes this node a voter, if `controller.quorum.auto.join.enable` is set and it is
    /// not one. After a disk loss, the old replica is removed first.
    pub(crate) fn wants_to_vote(&self, config: &BrokerConfig) -> Option<VoterChange> {
        let (own, electorate) = (self.quorum.own_key(), self.voters.latest());
        // A new controller knows neither the voters nor the level before its first fetch.
        let is_static = electorate.kraft_version < 1 && !electorate.voters.is_empty();
        if !config.quorum.auto_join || self.quorum.is_voter() || is_static {
            return None;
        }
        Some(match electorate.voters.get(own.id) {
            Some(former) => VoterChange::Leave(former.key),
            None => VoterChange::Join(own, crate::own_voter(config, own).endpoints),
        })
    }

    /// Returns the change that updates this voter's endpoints, if the log has outdated ones.
    pub(crate) fn wants_to_be_updated(&self, config: &BrokerConfig) -> Option<VoterChange> {
        let (own, electorate) = (self.quorum.own_key(), self.voters.latest());
        let known = electorate.voters.get(own.id).filter(|voter| voter.key == own && 1 <= electorate.kraft_version)?;
        let own = crate::own_voter(config, own);
        (own != *known).then(|| VoterChange::Update(own, self.quorum.epoch()))
    }

    /// Returns whether this node was removed from the voters so recently that it must not auto-join.
    pub(crate) fn was_just_removed(&self, now: Instant) -> bool {
        self.removed_at.is_some_and(|removed_at| now < removed_at + REMOVAL_GRACE)
    }

    fn decide_voters(&self, config: &BrokerConfig, change: &VoterChange, now: Now) -> Result<Voters, Refusal> {
        let refuse = |code, why: String| Err(Refusal::new(code, why));
        let (Some(leading), Some(described)) = (&self.leading, self.quorum.describe(now.wall)) else {
            return Err(Refusal::of(ErrorCode::NotController));
        };
        let electorate = self.voters.latest();
        if electorate.kraft_version < 1 {
            let why = "the voters are those of controller.quorum.voters while the feature kraft.version is 0";
            return refuse(ErrorCode::UnsupportedVersion, why.to_owned());
        }
        if described.high_watermark <= electorate.since {
            let why = "the previous voter change is not committed yet: try again soon";
            return refuse(ErrorCode::RequestTimedOut, why.to_owned());
        }
        let voters = &electorate.voters;
        let (joining, leaving) = match change {
            VoterChange::Leave(key) => {
                check_key(*key)?;
                check_voter(voters, key)?;
                if voters.len() == 1 {
                    // Not Kafka's VOTER_NOT_FOUND, which a caller takes to mean that the voter is gone.
                    return refuse(ErrorCode::InvalidRequest, format!("{} is the only voter", key.id));
                }
                (None, Some(key.id))
            }
            VoterChange::Join(key, endpoints) => {
                let image = leading.state.image();
                (Some(self.decide_new_voter(config, image, &described.observers, *key, endpoints, now)?), None)
            }
            VoterChange::Update(voter, epoch) => {
                let key = voter.key;
                match epoch.cmp(&self.quorum.epoch()) {
                    Ordering::Less => return Err(Refusal::of(ErrorCode::FencedLeaderEpoch)),
                    Ordering::Greater => return Err(Refusal::of(ErrorCode::UnknownLeaderEpoch)),
                    Ordering::Equal => {}
                }
                check_key(key)?;
                self.check_listeners(key, &voter.endpoints)?;
                let levels = (voter.kraft_version_min, voter.kraft_version_max);
                check_levels(key, levels, electorate.kraft_version)?;
                check_voter(voters, &key)?;
                (Some(voter.clone()), Some(key.id))
            }
        };
        let staying = voters.iter().filter(|voter| Some(voter.key.id) != leaving).cloned();
        Ok(Voters::new(staying.chain(joining), self.log.end_offset()))
    }

    /// Returns an observer as a voter, if it may become one.
    fn decide_new_voter(
        &self,
        config: &BrokerConfig,
        image: &Image,
        observers: &[ReplicaState],
        key: ReplicaKey,
        endpoints: &[Endpoint],
        now: Now,
    ) -> Result<Voter, Refusal> {
        let refuse = |code, why: String| Err(Refusal::new(code, why));
        let electorate = self.voters.latest();
        check_key(key)?;
        self.check_listeners(key, endpoints)?;
        if electorate.voters.get(key.id).is_some() {
            return refuse(ErrorCode::DuplicateVoter, format!("{} is already a voter", key.id));
        }
        let registered = image.cluster.controllers.get(&key.id);
        let Some(registered) = registered else {
            let why = format!("{} has not registered as a controller yet: try again soon", key.id);
            return refuse(ErrorCode::RequestTimedOut, why);
        };
        let levels = registered.features.get("kraft.version").map_or((0, 0), |range| (range.min, range.max));
        check_levels(key, levels, electorate.kraft_version)?;
        // A voter that lags or is dead could stop all commits.
        let silence = config.quorum.fetch_timeout.as_millis() as i64;
        let is_ready =
            |one: &ReplicaState| one.last_caught_up != Timestamp::NONE && now.wall.0 - one.last_fetch.0 <= silence;
        if !observers.iter().any(|one| one.key == key && is_ready(one)) {
            let why = format!("{} has not caught up with the metadata log yet: try again soon", key.id);
            return refuse(ErrorCode::RequestTimedOut, why);
        }
        let (kraft_version_min, kraft_version_max) = levels;
        let endpoints = endpoints.to_vec();
        Ok(Voter { key, endpoints, kraft_version_min, kraft_version_max })
    }

    fn check_listeners(&self, key: ReplicaKey, endpoints: &[Endpoint]) -> Result<(), Refusal> {
        if endpoints.iter().any(|endpoint| endpoint.listener == self.listener) {
            return Ok(());
        }
        let why = format!("the listeners of {} lack {}, the controller listener", key.id, self.listener);
        Err(Refusal::new(ErrorCode::InvalidRequest, why))
    }

    /// Appends a voter set. The first one raises `kraft.version` in the same batch.
    pub(crate) fn append_voters(&mut self, config: &BrokerConfig, voters: &Voters, now: Now) {
        let (record, base, epoch) = (voters_record(voters), self.log.end_offset(), self.quorum.epoch());
        self.refusal = None;
        let is_first = self.voters.latest().kraft_version < 1;
        let Ok(batch) = encode_voters(&record, is_first, base, epoch, now.wall) else {
            self.refusal = Some(ErrorCode::PolicyViolation);
            return;
        };
        if self.append_bytes(&batch, now) {
            self.audit_voters(voters, now);
            let named: Vec<i32> = voters.iter().map(|voter| voter.key.id.0).collect();
            tracing::info!(voters = ?named, "changed the voter set");
            if is_first {
                tracing::info!("upgraded kraft.version from 0 to 1: the voter set is now stored in the metadata log");
                self.voters.note(base, &Control::KRaftVersion(1));
            }
            self.voters.note(Offset(base.0 + i64::from(is_first)), &Control::Voters(record));
            if let Some(leading) = &mut self.leading {
                leading.state.advance(self.log.end_offset(), epoch);
            }
            self.on_voters(config, now);
        }
    }
}

fn check_key(key: ReplicaKey) -> Result<(), Refusal> {
    if 0 <= key.id.0 && key != ReplicaKey::new(key.id, Uuid::ZERO) {
        return Ok(());
    }
    Err(Refusal::new(ErrorCode::InvalidRequest, "a voter needs a node id that is not negative, and a directory id"))
}

fn check_voter(voters: &Voters, key: &ReplicaKey) -> Result<(), Refusal> {
    if voters.contains(key) {
        return Ok(());
    }
    Err(Refusal::new(ErrorCode::VoterNotFound, format!("{} is not a voter with this directory id", key.id)))
}

fn check_levels(key: ReplicaKey, (min, max): (i16, i16), level: i16) -> Result<(), Refusal> {
    if 0 <= min && (min..=max).contains(&level) {
        return Ok(());
    }
    Err(Refusal::new(ErrorCode::InvalidRequest, format!("{} does not support kraft.version {level}", key.id)))
}
