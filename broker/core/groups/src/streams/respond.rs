//! Builds the answer to an accepted heartbeat: statuses, intervals and endpoint information.

use std::collections::BTreeMap;

use ottla_vocabulary::Duration;

use super::change::Role;
use super::draft::Draft;
use super::layout::Layout;
use super::request::{Accepted, Heartbeat, JOIN, Served, Status};
use crate::consumer::shortest_interval;

/// The heartbeat interval while a group changes. There is only one such value, because Kafka Streams logs each new one.
const INTERVAL_SHORT: Duration = Duration::from_millis(500);

impl Draft<'_> {
    pub(super) fn respond(&self, heartbeat: &Heartbeat, layout: &Layout, has_new_tasks: bool) -> Accepted {
        let (current, settings) = (self.group().current(self.member), &self.settings);
        // Clients report their tasks after an error, when they may have missed an assignment.
        let is_behind = heartbeat.owned.as_ref().is_some_and(|owned| *owned != current.assigned);
        let is_warming = current.assigned.values().any(|role| *role == Role::Warmup);
        let report_by = if is_warming { settings.heartbeat_interval } else { Duration::MAX };
        let endpoints_epoch = self.group().endpoints_epoch();
        let statuses = self.statuses(heartbeat, layout);
        // The topics would be created with the rights of a member that has not asked for them.
        let is_stale = statuses.iter().any(|(status, _)| *status == Status::StaleTopology);
        Accepted {
            epoch: current.epoch,
            interval: self.heartbeat_interval(layout),
            task_offset_interval: settings.task_offset_interval.min(report_by),
            acceptable_lag: Some(settings.acceptable_lag),
            statuses,
            assignment: (heartbeat.epoch == JOIN || has_new_tasks || is_behind).then(|| current.assigned.clone()),
            endpoints_epoch,
            endpoints: (endpoints_epoch != heartbeat.endpoints_epoch).then(|| self.endpoints()),
            missing_topics: if is_stale { Vec::new() } else { layout.missing.clone() },
        }
    }

    /// Returns the short interval until every member has had the time to see the last change.
    fn heartbeat_interval(&self, layout: &Layout) -> Duration {
        let configured = self.settings.heartbeat_interval;
        let has_changed = self.finish.changed_at.is_some_and(|at| self.now.instant.since(at) <= configured);
        // Kafka Streams derives from the interval how long it waits for a missing source topic.
        let lacks_source = matches!(layout.problem, Some((Status::MissingSourceTopics, _)));
        if lacks_source || !has_changed {
            return configured;
        }
        INTERVAL_SHORT.max(shortest_interval(self.group().members.profiles.len())).min(configured)
    }

    fn statuses(&self, heartbeat: &Heartbeat, layout: &Layout) -> Vec<(Status, String)> {
        let (group, mut statuses) = (self.group(), Vec::new());
        let (Some(profile), Some(topology)) = (group.members.get(self.member), group.topology()) else {
            return statuses;
        };
        let (own, latest) = (profile.topology_epoch, topology.epoch);
        if own < latest {
            let detail = format!("The member's topology epoch {own} is behind the group's topology epoch {latest}.");
            statuses.push((Status::StaleTopology, detail));
        }
        if group.needs_target() {
            let cause =
                if self.initial_delay_left().is_zero() { "assignment interval" } else { "initial rebalance delay" };
            statuses.push((Status::AssignmentDelayed, format!("Assignment delayed due to the configured {cause}.")));
        }
        statuses.extend(layout.problem.clone());
        if let Some(member) = &self.finish.shutdown_by {
            let detail = format!(
                "Streams group member {member} encountered a fatal error and requested a shutdown for the entire application."
            );
            statuses.push((Status::ShutdownApplication, detail));
        }
        let tags = self.settings.rack_tags.iter().map(String::as_str);
        let missing = tags.filter(|tag| !profile.tags.contains_key(*tag)).collect::<Vec<_>>().join(", ");
        if !missing.is_empty() && !heartbeat.is_first_version {
            let detail = format!(
                "Missing required client tags for rack-aware standby assignment: [{missing}]. \
                 Configure them via 'client.tag.<tagKey>' in your Streams config."
            );
            statuses.push((Status::MissingClientTags, detail));
        }
        statuses
    }

    fn endpoints(&self) -> Vec<Served> {
        let group = self.group();
        let served = group.members.iter().filter_map(|(id, profile)| {
            let endpoint = profile.endpoint.clone()?;
            let mut served = Served { endpoint, active: BTreeMap::new(), standby: BTreeMap::new() };
            for (task, role) in &group.current(id).assigned {
                let partitions = if *role == Role::Active { &mut served.active } else { &mut served.standby };
                for topic in group.topics_read_by(task, self.cluster) {
                    partitions.entry(topic.name.to_string()).or_default().push(task.1);
                }
            }
            Some(served)
        });
        served.collect()
    }
}
