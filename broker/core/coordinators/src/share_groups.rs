//! The requests to share groups, which need both the group's coordinator and the share coordinators.
//!
//! The group's shard decides, and hands out a [`Job`]. This module runs the job, and reports its outcome to the shard.

mod progress;

use std::sync::Arc;

use futures_channel::oneshot;
use ottla_groups::Reply;
use ottla_groups::consumer::change::PartitionId;
use ottla_groups::consumer::request::Refusal;
use ottla_groups::share::request::{Answer, Job, JobKind, Outcome, Request};
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_share_state::{Request as StateRequest, ShareKey, ShareState};
use ottla_vocabulary::{GroupId, Instant, Offset, Principal};
use ottla_waiting::{BoxFuture, Disks, before};
use ottla_wire::ErrorCode;

pub use self::progress::ShareProgress;
use crate::host::some_at_a_time;
use crate::leadership::locate;
use crate::{GroupCoordinators, OFFSETS_TOPIC, ShareStates};

/// The part of a node that serves the members and administrators of share groups.
#[derive(Debug)]
pub struct ShareGroups {
    pub(crate) groups: Arc<GroupCoordinators>,
    pub(crate) states: ShareStates,
    pub(crate) view: Arc<ClusterView>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) peers: Peers,
    pub(crate) disks: Disks,
}

impl ShareGroups {
    /// Sends a request to a group's coordinator on this node, and runs its job. The answer has no job.
    ///
    /// # Errors
    /// Kafka's code and message, if the group is not coordinated here or the request is refused.
    pub async fn handle(
        self: Arc<Self>,
        group: GroupId,
        request: Request,
        client: Option<Principal>,
    ) -> Result<Answer, Refusal> {
        let ((to, answer), runtime) = (oneshot::channel(), Arc::clone(self.disks.runtime()));
        // A task of its own, because the group waits for the job even if the client disconnects.
        runtime.spawn(Box::pin(async move {
            match self.ask(&group, request, client).await {
                Ok(Answer::Heartbeat(accepted, Some(job))) => {
                    drop(to.send(Ok(Answer::Heartbeat(accepted, None))));
                    let _repeated_by_a_heartbeat = self.run(&group, job).await;
                }
                Ok(Answer::Job(job)) => drop(to.send(self.run(&group, job).await)),
                other => drop(to.send(other)),
            }
        }));
        answer.await.unwrap_or(Err(ErrorCode::NotCoordinator.into()))
    }

    /// Completes DeleteGroups: deletes those of the groups that the replies show to be share groups, with their state.
    pub async fn complete_deletions(
        self: Arc<Self>,
        groups: Vec<GroupId>,
        replies: Vec<Result<Reply, ErrorCode>>,
    ) -> Vec<Result<Reply, ErrorCode>> {
        let complete = move |(group, reply)| {
            let this = Arc::clone(&self);
            Box::pin(async move {
                let Ok(Reply::IsShareGroup) = reply else { return reply };
                Ok(Reply::Delete(match this.handle(group, Request::Delete, None).await {
                    Ok(Answer::Done(outcome)) => first_error(&outcome).unwrap_or(ErrorCode::None),
                    Ok(_) => ErrorCode::UnknownServerError,
                    Err(refusal) => refusal.code,
                }))
            }) as BoxFuture<Result<Reply, ErrorCode>>
        };
        some_at_a_time(groups.into_iter().zip(replies).map(complete)).await
    }

    async fn ask(&self, group: &GroupId, request: Request, client: Option<Principal>) -> Result<Answer, Refusal> {
        let partition = locate(&self.view.image(), OFFSETS_TOPIC, group.as_str()).map(|(index, _)| index);
        let request = ottla_groups::Request::Share { group: group.clone(), request: Box::new(request) };
        match self.groups.handle(partition, request, client).await? {
            Reply::Share(answer) => answer,
            _ => Err(ErrorCode::UnknownServerError.into()),
        }
    }

    async fn run(&self, group: &GroupId, job: Job) -> Result<Answer, Refusal> {
        // The next coordinator does not know of this job, so its retries must stop when the group moves.
        let (view, id) = (Arc::clone(&self.view), group.clone());
        let moved: BoxFuture<()> = Box::pin(async move {
            let here = Some(view.identity.node_id);
            view.image_satisfies(|image| locate(image, OFFSETS_TOPIC, id.as_str()).and_then(|at| at.1) != here).await;
        });
        let outcome = before(moved, self.change_states(group, &job)).await.ok_or(ErrorCode::NotCoordinator)?;
        if let Some(code) = first_error(&outcome) {
            tracing::warn!(%group, job = ?job.kind, "cannot change the group's state in __share_group_state: {}", code.name());
        }
        self.ask(group, Request::Finish(job, outcome), None).await
    }

    /// Sends the requests of a job to the share coordinators.
    async fn change_states(&self, group: &GroupId, job: &Job) -> Outcome {
        let partitions = match job.kind {
            JobKind::Restore => self.find_lost(group, job).await,
            _ => job.partitions.keys().copied().collect(),
        };
        let request = |partition: &PartitionId| match job.kind {
            JobKind::Initialize | JobKind::Reset | JobKind::Restore => {
                StateRequest::Initialize { state_epoch: job.state_epoch, start_offset: job.partitions[partition] }
            }
            JobKind::DeleteTopics | JobKind::DeleteGroup => StateRequest::Delete,
        };
        let requests = partitions.iter().map(|partition| (*partition, request(partition))).collect();
        let replies = self.call_each(group, requests, job.deadline).await;
        partitions.into_iter().zip(replies.into_iter().map(|one| one.err().unwrap_or(ErrorCode::None))).collect()
    }

    /// Returns the partitions of a job for which the share coordinators report that they have no state.
    async fn find_lost(&self, group: &GroupId, job: &Job) -> Vec<PartitionId> {
        let requests = job.partitions.keys().map(|partition| (*partition, StateRequest::Summarize)).collect();
        let states = self.call_each(group, requests, job.deadline).await;
        let is_lost = |state: &ShareState| state.state_epoch == 0 && state.start_offset == Offset::NONE;
        let lost = job.partitions.keys().zip(states).filter(|(_, state)| state.as_ref().is_ok_and(is_lost));
        let lost: Vec<PartitionId> = lost.map(|(partition, _)| *partition).collect();
        if !lost.is_empty() {
            tracing::error!(%group, partitions = lost.len(), "__share_group_state has lost the group's state; delivering from the beginning");
        }
        lost
    }

    async fn call_each(
        &self,
        group: &GroupId,
        requests: Vec<(PartitionId, StateRequest)>,
        deadline: Instant,
    ) -> Vec<Result<ShareState, ErrorCode>> {
        let keyed =
            |((topic_id, partition), request)| (ShareKey { group: group.clone(), topic_id, partition }, request);
        self.call_keys(requests.into_iter().map(keyed).collect(), deadline).await
    }

    async fn call_keys(
        &self,
        requests: Vec<(ShareKey, StateRequest)>,
        deadline: Instant,
    ) -> Vec<Result<ShareState, ErrorCode>> {
        let call = |(key, request)| {
            let states = self.states.clone();
            let is_late = deadline <= self.disks.runtime().now().instant;
            Box::pin(async move {
                if is_late {
                    Err(ErrorCode::CoordinatorNotAvailable)
                } else {
                    states.call(&key, request, deadline).await
                }
            }) as BoxFuture<Result<ShareState, ErrorCode>>
        };
        some_at_a_time(requests.into_iter().map(call)).await
    }
}

fn first_error(outcome: &Outcome) -> Option<ErrorCode> {
    outcome.values().copied().find(|code| *code != ErrorCode::None)
}
