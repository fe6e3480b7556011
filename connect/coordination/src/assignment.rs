//! The group protocol of native workers: what a member reports, and how the leader spreads the tasks.
//!
//! A member reports its *claims*, the tasks that it may run until it gets its next assignment. The leader withholds a
//! task while another member claims it, and all tasks of a connector while any member claims an older version of them,
//! because partitions may have moved between tasks. A member that has released such claims joins again. So no partition
//! is mirrored twice at once, and a task starts after its predecessor has stored its offsets.
//!
//! Connectors are not assigned: they run on the leader, which is the only worker that may write their tasks.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Job;
use crate::configs::{Configs, Layout};

/// Tasks, each with its version.
pub type Claims = BTreeSet<(Job, i64)>;

/// What a worker reports when it joins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The `host:port` of its REST API.
    pub address: String,
    /// The tasks that it may be running.
    pub claims: Claims,
    /// The tasks that were last planned for it.
    pub previous: BTreeSet<Job>,
}

/// The result of a rebalance. Every member gets all of it, so that it can forward a request to any owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// The leader's member id.
    pub leader: String,
    /// The tasks that the leader found in the config topic.
    pub layout: Layout,
    /// The share of each member, by member id.
    pub shares: BTreeMap<String, Share>,
    /// The connectors of which outdated tasks may still run.
    pub draining: BTreeSet<String>,
}

/// One member's part of an assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The `host:port` of its REST API.
    pub address: String,
    /// The tasks that it may run now.
    pub granted: Claims,
    /// The tasks that it will run once the other members have released them.
    pub planned: BTreeSet<Job>,
}

impl Assignment {
    /// Spreads the tasks evenly, both for each connector and in total, and keeps them where they were if possible.
    pub fn decide(leader: &str, layout: Layout, members: &BTreeMap<String, Member>) -> Assignment {
        let is_outdated =
            |(job, version): &&(Job, i64)| layout.get(&job.connector).is_none_or(|(current, _)| current != version);
        let outdated = members.values().flat_map(|member| &member.claims).filter(is_outdated);
        let draining: BTreeSet<String> = outdated.map(|(job, _)| job.connector.clone()).collect();
        let previous: Vec<&BTreeSet<Job>> = members.values().map(|member| &member.previous).collect();
        let shares = members.iter().zip(spread(&layout, &previous)).map(|((id, member), planned)| {
            let is_free = |claim: &(Job, i64)| {
                !draining.contains(&claim.0.connector)
                    && members.iter().all(|(other_id, other)| other_id == id || !other.claims.contains(claim))
            };
            let granted = planned.iter().map(|job| (job.clone(), layout[&job.connector].0)).filter(is_free).collect();
            (id.clone(), Share { address: member.address.clone(), granted, planned })
        });
        let shares = shares.collect();
        Assignment { leader: leader.to_owned(), layout, shares, draining }
    }

    /// Returns the id of the member that runs a job.
    pub fn owner(&self, job: &Job) -> Option<&str> {
        let runs = |share: &Share| share.granted.iter().any(|(granted, _)| granted == job);
        match job.task {
            None => Some(&self.leader),
            Some(_) => self.shares.iter().find(|(_, share)| runs(share)).map(|(id, _)| id.as_str()),
        }
    }

    /// Returns a member's claims: its running tasks, and the granted ones that the config topic has not replaced.
    pub fn claims(&self, member_id: &str, configs: &Configs, running: &Claims) -> Claims {
        let may_start = |(job, version): &&(Job, i64)| {
            configs.position <= *version || configs.job(job).is_some_and(|(current, _)| current == *version)
        };
        let granted = self.shares.get(member_id).into_iter().flat_map(|share| &share.granted);
        granted.filter(may_start).chain(running).cloned().collect()
    }

    /// Returns whether a member must start a rebalance: it has released all claims that it reported but was not
    /// granted, or it leads and the tasks have changed.
    pub fn must_rejoin(&self, member_id: &str, configs: &Configs, reported: &Claims, running: &Claims) -> bool {
        let granted = self.shares.get(member_id).map(|share| &share.granted);
        let revoked: Vec<_> = reported.iter().filter(|claim| granted.is_none_or(|all| !all.contains(claim))).collect();
        let has_released = !revoked.is_empty() && revoked.iter().all(|claim| !running.contains(claim));
        has_released || (self.leader == member_id && self.layout != configs.layout())
    }

    /// Returns whether no member runs or will start a task of this connector.
    pub fn is_drained(&self, connector: &str) -> bool {
        !self.layout.contains_key(connector) && !self.draining.contains(connector)
    }
}

/// Returns the tasks of each member, given the tasks that each had.
fn spread(layout: &Layout, previous: &[&BTreeSet<Job>]) -> Vec<BTreeSet<Job>> {
    let mut planned = vec![BTreeSet::new(); previous.len()];
    if previous.is_empty() {
        return planned;
    }
    let extras = place_extras(layout, previous);
    for (name, (_, count)) in layout {
        let quota = |member: usize| *count as usize / previous.len() + usize::from(extras[member].contains(&**name));
        let mut free: BTreeSet<Job> = (0..*count).map(|task| Job::task(name, task)).collect();
        let mut kept: Vec<Vec<Job>> = Vec::new();
        for (member, had) in previous.iter().enumerate() {
            kept.push(had.iter().filter_map(|job| free.take(job)).take(quota(member)).collect());
        }
        for (member, kept) in kept.into_iter().enumerate() {
            planned[member].extend((kept.len()..quota(member)).filter_map(|_| free.pop_first()).chain(kept));
        }
    }
    planned
}

/// Returns the connectors of which each member gets one task more than the others, because the number of tasks is not a
/// multiple of the number of members.
fn place_extras<'a>(layout: &'a Layout, previous: &[&BTreeSet<Job>]) -> Vec<BTreeSet<&'a str>> {
    let members = previous.len();
    let had_extra = |member: usize, name: &str| {
        let count = layout[name].1;
        count as usize / members < previous[member].range(Job::task(name, 0)..Job::task(name, count)).count()
    };
    let mut extras = vec![BTreeSet::new(); members];
    for (name, (_, count)) in layout {
        let mut candidates: Vec<usize> = (0..members).collect();
        candidates.sort_by_key(|member| (!had_extra(*member, name), extras[*member].len()));
        for member in candidates.into_iter().take(*count as usize % members) {
            extras[member].insert(name.as_str());
        }
    }
    // Each move brings two loads closer, so this ends.
    loop {
        let fullest = (0..members).max_by_key(|member| extras[*member].len()).expect("there are members");
        let emptiest = (0..members).min_by_key(|member| extras[*member].len()).expect("there are members");
        if extras[fullest].len() <= extras[emptiest].len() + 1 {
            return extras;
        }
        let movable = extras[fullest].difference(&extras[emptiest]).copied();
        let moved = movable.min_by_key(|name| had_extra(fullest, name)).expect("the larger set has another element");
        extras[fullest].remove(moved);
        extras[emptiest].insert(moved);
    }
}

#[cfg(test)]
mod tests;
