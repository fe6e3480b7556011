//! The invariants of the metadata quorum's voters, which must hold across restarts: a voter's announced epoch never
//! decreases, and it votes for at most one candidate per epoch.

use std::collections::BTreeMap;

use ottla_wire::{ApiKey, VoteRequest, VoteResponse};

use super::mutant::{api_of, read};
use crate::model::Kept;
use crate::{asking, broken};

/// The votes and epochs that nodes have announced so far.
#[derive(Debug, Default)]
pub(super) struct Votes {
    /// The candidate that got the vote, by voter and epoch.
    granted: BTreeMap<(i32, i32), i32>,
    /// The highest epoch that each node has announced.
    epochs: BTreeMap<i32, i32>,
    /// The epochs announced in this step, in unknown order.
    fresh: Vec<(i32, i32)>,
}

/// A Vote request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ballot {
    candidate: i32,
    epoch: i32,
    is_pre_vote: bool,
    version: i16,
    correlation: i32,
}

impl Ballot {
    /// Parses a request frame, if it is a Vote request.
    pub(super) fn of(frame: &[u8]) -> Option<Ballot> {
        if api_of(frame) != ApiKey::Vote {
            return None;
        }
        let (header, request): (_, VoteRequest<'_>) = read(frame);
        let asked = request.topics.iter().next()?.partitions.iter().next()?;
        Some(Ballot {
            candidate: asked.replica_id,
            epoch: asked.replica_epoch,
            is_pre_vote: asked.pre_vote,
            version: header.request_api_version,
            correlation: header.correlation_id,
        })
    }
}

impl Votes {
    /// Forgets what a node announced before it got a new disk.
    pub(super) fn forget(&mut self, node: i32) {
        self.epochs.remove(&node);
        self.granted.retain(|(voter, _), _| *voter != node);
    }

    /// Records a request for votes.
    ///
    /// # Errors
    /// If the candidate has voted for another node in this epoch.
    pub(super) fn asks(&mut self, ballot: &Ballot) -> Kept {
        // A candidate votes for itself first.
        if !ballot.is_pre_vote {
            self.grants(ballot.candidate, ballot)?;
        }
        Ok(())
    }

    /// Records the response to a Vote request.
    ///
    /// # Errors
    /// When the node announced a higher epoch before, or voted for another candidate in this one.
    pub(super) fn answers(&mut self, voter: i32, ballot: &Ballot, answer: &[u8]) -> Kept {
        let response: VoteResponse<'_> = asking::read(answer, ballot.version, ballot.correlation)?;
        let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(()) };
        if let Some(highest) = self.epochs.get(&voter).filter(|highest| reported.leader_epoch < **highest) {
            broken!(
                "node {voter} announced epoch {highest} of the metadata log, and now epoch {}",
                reported.leader_epoch
            );
        }
        self.fresh.push((voter, reported.leader_epoch));
        if reported.vote_granted && !ballot.is_pre_vote { self.grants(voter, ballot) } else { Ok(()) }
    }

    /// Ends a step. From now on, an epoch below one announced in this step is a violation.
    pub(super) fn settle(&mut self) {
        for (voter, epoch) in self.fresh.drain(..) {
            let highest = self.epochs.entry(voter).or_insert(epoch);
            *highest = epoch.max(*highest);
        }
    }

    fn grants(&mut self, voter: i32, ballot: &Ballot) -> Kept {
        let first = *self.granted.entry((voter, ballot.epoch)).or_insert(ballot.candidate);
        if first != ballot.candidate {
            broken!("node {voter} votes for {first} and for {} in epoch {}", ballot.candidate, ballot.epoch);
        }
        Ok(())
    }
}
