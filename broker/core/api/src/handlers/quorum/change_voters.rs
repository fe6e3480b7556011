//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter: change the voters of the metadata quorum (KIP-853). The first two
//! need Alter on the cluster. UpdateRaftVoter, with which a controller reports its current endpoints, needs
//! ClusterAction.

use std::borrow::Cow;

use ottla_controller::{Controller, VoterChange};
use ottla_metadata::decide::Refusal;
use ottla_quorum::{Endpoint, ReplicaKey, Voter};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId};
use ottla_wire::update_raft_voter_response::CurrentLeader;
use ottla_wire::{
    AddRaftVoterRequest, AddRaftVoterResponse, ErrorCode, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};

use super::{Sender, refusal};
use crate::call::{Context, Decided, Encoded, Failure, Head, error_fields, millis};

pub(crate) fn add(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AddRaftVoterRequest<'_>,
) -> Result<Decided, Failure> {
    let encode = |head: Head, refusal: Option<&Refusal>| {
        let (error_code, error_message) = error_fields(refusal);
        head.encode(&AddRaftVoterResponse { throttle_time_ms: head.throttle(), error_code, error_message })
    };
    let endpoints = request.listeners.iter();
    let endpoints = endpoints.map(|listener| endpoint(listener.name, listener.host, listener.port));
    let key = ReplicaKey::new(NodeId(request.voter_id), request.voter_directory_id);
    let change = VoterChange::Join(key, endpoints.collect());
    let timeout = Some(millis(request.timeout_ms)).filter(|_| request.ack_when_committed);
    decide(controller, context, (Sender::Administrator, request.cluster_id.as_deref()), &change, timeout, encode)
}

pub(crate) fn update(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &UpdateRaftVoterRequest<'_>,
) -> Result<Decided, Failure> {
    let (leader, epoch) = controller.leader_and_epoch();
    let (host, port) =
        controller.leader_endpoint().map(|(_, address)| (address.host, address.port)).unwrap_or_default();
    let leader_id = leader.unwrap_or(NodeId::NONE).0;
    let leader = CurrentLeader { leader_id, leader_epoch: epoch.0, host: host.into(), port: port.into() };
    let encode = move |head: Head, refusal: Option<&Refusal>| {
        let is_denied = refusal.is_some_and(|refusal| refusal.code == ErrorCode::ClusterAuthorizationFailed);
        let error_code = refusal.map_or(0, |refusal| refusal.code.code());
        head.encode(&UpdateRaftVoterResponse {
            throttle_time_ms: head.throttle(),
            error_code,
            current_leader: if is_denied { CurrentLeader::default() } else { leader.clone() },
        })
    };
    let endpoints = request.listeners.iter();
    let endpoints = endpoints.map(|listener| endpoint(listener.name, listener.host, listener.port));
    let voter = Voter {
        key: ReplicaKey::new(NodeId(request.voter_id), request.voter_directory_id),
        endpoints: endpoints.collect(),
        kraft_version_min: request.k_raft_version_feature.min_supported_version,
        kraft_version_max: request.k_raft_version_feature.max_supported_version,
    };
    let change = VoterChange::Update(voter, LeaderEpoch(request.current_leader_epoch));
    let timeout = Some(context.view.config.network.request_timeout);
    let sender = Sender::Node(NodeId(request.voter_id));
    decide(controller, context, (sender, request.cluster_id.as_deref()), &change, timeout, encode)
}

pub(crate) fn remove(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &RemoveRaftVoterRequest<'_>,
) -> Result<Decided, Failure> {
    let encode = |head: Head, refusal: Option<&Refusal>| {
        let (error_code, error_message) = error_fields(refusal);
        head.encode(&RemoveRaftVoterResponse { throttle_time_ms: head.throttle(), error_code, error_message })
    };
    let change = VoterChange::Leave(ReplicaKey::new(NodeId(request.voter_id), request.voter_directory_id));
    let timeout = Some(context.view.config.network.request_timeout);
    decide(controller, context, (Sender::Administrator, request.cluster_id.as_deref()), &change, timeout, encode)
}

/// Changes the voters. Replies once the change is committed or, if `timeout` is `None`, as soon as it is appended.
fn decide(
    controller: &mut Controller,
    context: &Context<'_>,
    (sender, cluster_id): (Sender, Option<&str>),
    change: &VoterChange,
    timeout: Option<Duration>,
    encode: impl Fn(Head, Option<&Refusal>) -> Result<Encoded, Failure> + Send + 'static,
) -> Result<Decided, Failure> {
    let head = context.head;
    if let Some(code) = refusal(context, sender, cluster_id) {
        return encode(head, Some(&Refusal::of(code))).map(Decided::from);
    }
    if !controller.is_active() {
        return Err(Failure::NoController);
    }
    let (decided, commit_point) = controller.change_voters(context.view.config, change, context.now);
    match (decided, timeout) {
        (Err(refusal), _) => encode(head, Some(&refusal)).map(Decided::from),
        (Ok(()), None) => encode(head, commit_point.err().map(Refusal::of).as_ref()).map(Decided::from),
        (Ok(()), Some(timeout)) => {
            let reply = encode(head, None)?;
            Ok(Decided::once(commit_point, timeout, reply, move |code| encode(head, Some(&Refusal::of(code)))))
        }
    }
}

fn endpoint(listener: Cow<'_, str>, host: Cow<'_, str>, port: u16) -> Endpoint {
    Endpoint { listener: listener.into_owned(), host: host.into_owned(), port }
}
