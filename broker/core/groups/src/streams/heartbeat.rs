//! StreamsGroupHeartbeat: the steps from a member's request to the records and the answer.

use std::sync::Arc;

use ottla_vocabulary::{GroupId, Now};
use ottla_wire::ErrorCode;

use super::change::{Change, Role, Tasks};
use super::draft::Draft;
use super::layout::Layout;
use super::request::{Accepted, Heartbeat, JOIN, Refusal, TaskOffsets};
use super::topology::Topology;
use crate::record::Record;
use crate::request::Reply;
use crate::shard::{Purpose, Shard};

impl<To> Shard<To> {
    pub(crate) fn streams_heartbeat(&mut self, now: Now, heartbeat: Heartbeat, to: To) {
        let (id, member) = (heartbeat.group.clone(), heartbeat.member.clone());
        if !(self.streams.contains_key(&id) || (heartbeat.epoch == JOIN && self.is_vacant(&id))) {
            return self.reply(to, Reply::StreamsHeartbeat(Err(self.not_found("streams", &id))));
        }
        let (answer, mut records, finish) = self.draft_streams(now, &id, &member, |draft| {
            if heartbeat.requests_shutdown {
                draft.finish.shutdown_by.get_or_insert_with(|| member.clone());
            }
            if heartbeat.epoch < JOIN { draft.leave(&heartbeat) } else { draft.heartbeat(heartbeat) }
        });
        if let Err(refusal) = &answer {
            self.events.on_refused(now, &id, &member, refusal);
            return self.reply(to, Reply::StreamsHeartbeat(answer));
        }
        if !self.streams.contains_key(&id) {
            // Apache Kafka 4.2.0 replays a mere offset of this id as a classic group, which no other type can replace.
            records.insert(0, Record::Group { group: id, generation: None });
        }
        let reply = Reply::StreamsHeartbeat(answer);
        if records.is_empty() {
            self.finish_streams(now, finish);
            return self.reply(to, reply);
        }
        let then = Purpose::Answer { to, reply, failed: |_, code| Reply::StreamsHeartbeat(Err(code.into())) };
        self.out(now).append(records, Purpose::Streams { finish: Box::new(finish), then: Box::new(then) });
    }

    /// Returns whether a new streams group can take this id. It replaces an empty classic group, and keeps its offsets.
    fn is_vacant(&self, id: &GroupId) -> bool {
        self.groups.get(id).map_or(!self.has_typed_group(id), |classic| classic.members.is_empty())
    }
}

impl Draft<'_> {
    fn heartbeat(&mut self, mut heartbeat: Heartbeat) -> Result<Accepted, Refusal> {
        let is_first = self.group().is_empty();
        if is_first && self.initial_delay_left().is_zero() {
            self.finish.delayed_until = Some(self.now.instant + self.settings.initial_delay);
        }
        self.admit(&heartbeat)?;
        let has_new_profile = self.update_profile(&heartbeat)?;
        let topology = self.update_topology(heartbeat.topology.take(), is_first)?;
        let layout = self.update_layout(&topology)?;
        heartbeat.owned.iter().try_for_each(|owned| check_tasks(owned, &layout))?;
        self.update_report(&mut heartbeat, &layout);
        self.update_epoch(&topology, &layout, has_new_profile);
        self.update_target(&topology, &layout);
        let has_new_tasks = self.reconcile(heartbeat.epoch == JOIN)?;
        Ok(self.respond(&heartbeat, &layout, has_new_tasks))
    }

    /// Returns the group's topology, which is that of the member that found it empty. Kafka keeps an empty group's
    /// topology, so a changed application would have to give up its offsets.
    fn update_topology(&mut self, offered: Option<Arc<Topology>>, is_first: bool) -> Result<Arc<Topology>, Refusal> {
        let is_replaced = |known: &Arc<Topology>| {
            is_first && offered.as_ref().is_some_and(|new| known.epoch <= new.epoch && known != new)
        };
        let known = self.group().topology().filter(|known| !is_replaced(known)).cloned();
        match (known, offered) {
            (Some(known), Some(offered)) if known.epoch <= offered.epoch && known != offered => {
                Err(Refusal::new(ErrorCode::InvalidRequest, "Topology updates are not supported yet."))
            }
            (Some(known), _) => Ok(known),
            (None, Some(offered)) => {
                self.broker.check_size("Topology", offered.bytes())?;
                self.write(Change::Topology(Some(Arc::clone(&offered))));
                self.finish.layout = None;
                Ok(offered)
            }
            (None, None) => Err(Refusal::new(ErrorCode::FencedMemberEpoch, "The group has no topology; rejoin.")),
        }
    }

    fn update_layout(&mut self, topology: &Topology) -> Result<Arc<Layout>, Refusal> {
        let layout = match self.finish.layout.take() {
            Some((layout, end)) if !self.cluster.partitions_changed_since(end) => layout,
            _ => Arc::new(Layout::of(topology, self.cluster)?),
        };
        self.finish.layout = Some((Arc::clone(&layout), self.cluster.image().end));
        Ok(layout)
    }

    /// Notes the reported tasks and offsets. Unknown tasks are dropped, so that the topology bounds the memory.
    fn update_report(&mut self, heartbeat: &mut Heartbeat, layout: &Layout) {
        if let Some(mut owned) = heartbeat.owned.clone() {
            let current = self.group().current(self.member);
            owned.retain(|task, _| current.assigned.contains_key(task) || current.revoking.contains_key(task));
            self.finish.report.owned = Some(Arc::new(owned));
        }
        let update = |known: &mut Arc<TaskOffsets>, sent: Option<TaskOffsets>| {
            if let Some(mut sent) = sent {
                sent.retain(|task, _| layout.has_task(task));
                *known = Arc::new(sent);
            }
        };
        if heartbeat.offsets.as_ref().is_some_and(|sent| self.is_restoring(sent)) {
            self.finish.report.warming_since = Some(self.now.instant);
        }
        let report = &mut self.finish.report;
        update(&mut report.offsets, heartbeat.offsets.take());
        update(&mut report.end_offsets, heartbeat.end_offsets.take());
        report.lacks_offsets = heartbeat.is_first_version;
        report.warming_since.get_or_insert(self.now.instant);
    }

    /// Returns whether these offsets show progress in a warm-up task, or in an active one that is far behind. A client
    /// restores active tasks first.
    fn is_restoring(&self, sent: &TaskOffsets) -> bool {
        let (report, assigned) = (&self.finish.report, &self.group().current(self.member).assigned);
        sent.iter().any(|(task, offset)| {
            let has_risen = report.offsets.get(task).is_some_and(|before| (0..*offset).contains(before));
            let is_behind = || report.lag(task).is_some_and(|lag| self.settings.acceptable_lag < lag);
            has_risen
                && assigned
                    .get(task)
                    .is_some_and(|role| *role == Role::Warmup || (*role == Role::Active && is_behind()))
        })
    }
}

fn check_tasks(owned: &Tasks, layout: &Layout) -> Result<(), Refusal> {
    let Some((id, index)) = owned.keys().find(|task| layout.is_ready() && !layout.has_task(task)) else {
        return Ok(());
    };
    let message = match layout.task_counts.get(id) {
        Some(count) => {
            format!("Task {index} for subtopology {id} is invalid. Number of tasks for this subtopology: {count}")
        }
        None => format!("Subtopology {id} does not exist in the topology."),
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}
