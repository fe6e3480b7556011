//! Keeps the replica in the group that chooses the leader. The group may also have members of Confluent's registry and of
//! Karapace, which is how a running registry is taken over.

use std::time::Duration;

use anyhow::{Context, Result};
use ottla_client::backoff::Backoff;
use ottla_client::group::classic::{ByMember, ClassicMember, Heartbeats, Protocol};
use ottla_client::{ClientError, ErrorCode};
use ottla_http::Origin;
use ottla_registry_api::leader::{Assignment, Identity, PROTOCOL, PROTOCOL_TYPE};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::config::Config;

/// The replica that may write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) origin: Origin,
    pub(crate) is_self: bool,
    /// The generation of the group that chose it.
    pub(crate) generation: i32,
}

/// The replica's side of the group protocol.
#[derive(Debug)]
pub(crate) struct Member {
    member: ClassicMember,
    heartbeats: Heartbeats,
    identity: Identity,
    group_id: String,
    interval: Duration,
    session: Duration,
}

impl Member {
    /// Prepares to join.
    pub(crate) fn new(config: &Config) -> Member {
        let (protocol, group_id) = (Protocol { kind: PROTOCOL_TYPE, name: PROTOCOL }, config.api.group_id.clone());
        let (member, heartbeats) =
            ClassicMember::new(&config.endpoint.bootstrap, config.group.clone(), &group_id, protocol);
        let (interval, session) = (config.group.heartbeat, config.group.session);
        Member { member, heartbeats, identity: config.identity.clone(), group_id, interval, session }
    }

    /// Takes part in the group, and publishes its leader, until the future is dropped.
    pub(crate) async fn run(&mut self, leader: &watch::Sender<Option<Leader>>) {
        let (mut backoff, mut reported) = (Backoff::new(), String::new());
        loop {
            match self.join().await {
                Ok(chosen) => {
                    reported.clear();
                    leader.send_replace(chosen);
                    self.stay().await;
                    // Members of other registries are not fenced, so nobody may write until the group has decided again.
                    leader.send_replace(None);
                }
                Err(error) => {
                    if let Some(trouble) = self.explain(&error).filter(|trouble| *trouble != reported) {
                        tracing::warn!("{trouble}");
                        reported = trouble;
                    }
                    backoff.wait().await;
                }
            }
        }
    }

    /// Leaves the group, so that the other members choose a leader at once.
    pub(crate) async fn leave(&mut self) -> Result<(), ClientError> {
        match self.member.leave().await {
            // The connection has been idle since the last rebalance, and the coordinator may have closed it or moved.
            Err(error) if error.is_retriable() => self.member.leave().await,
            left => left,
        }
    }

    /// Takes part in one rebalance. There is no leader if no member is eligible.
    async fn join(&mut self) -> Result<Option<Leader>> {
        let members = self.member.join(&self.identity.encode()).await?.unwrap_or_default();
        let decided =
            Assignment::decide(members.iter().map(|(id, metadata)| (id.as_str(), metadata.as_slice()))).encode();
        let assignments: ByMember = members.into_keys().map(|id| (id, decided.clone())).collect();
        let assignment =
            Assignment::decode(&self.member.sync(assignments).await?).context("the assignment is malformed")?;
        if assignment.has_duplicate_urls {
            tracing::warn!(
                "host.name: must differ between replicas with the same port, or changes cannot be forwarded"
            );
        }
        let membership = self.member.membership();
        let generation = membership.generation;
        let Some((member_id, Identity { host, port, scheme, .. })) = assignment.leader else {
            tracing::warn!(
                generation,
                "joined the group, which has no leader; set leader.eligibility=true on a replica"
            );
            return Ok(None);
        };
        let origin = Origin { host: host.trim_matches(['[', ']']).to_owned(), port, is_tls: scheme == "https" };
        let is_self = member_id == membership.member_id;
        tracing::info!(generation, is_leader = is_self, "joined the group, whose leader is {origin}");
        Ok(Some(Leader { origin, is_self, generation }))
    }

    /// Sends heartbeats until this replica must join again, or the group may have removed it.
    async fn stay(&mut self) {
        let mut expiry = Instant::now() + self.session;
        loop {
            let beating = async {
                tokio::time::sleep(self.interval).await;
                let sent = Instant::now();
                self.heartbeats.send().await.map(|()| sent)
            };
            match tokio::time::timeout_at(expiry, beating).await {
                Ok(Ok(sent)) => expiry = sent + self.session,
                Ok(Err(error)) if error.is_retriable() && !is_rebalance(error.code()) => {}
                Ok(Err(_)) | Err(_) => return,
            }
        }
    }

    /// Returns the warning for a failed join, unless the failure is part of a normal rebalance.
    fn explain(&self, error: &anyhow::Error) -> Option<String> {
        let (key, group_id) = ("schema.registry.group.id", &self.group_id);
        Some(match error.downcast_ref::<ClientError>().and_then(ClientError::code) {
            code if is_rebalance(code) => return None,
            Some(ErrorCode::InconsistentGroupProtocol) => {
                format!("{key}: the group must have only registries as members (got {group_id:?}); choose another id")
            }
            Some(ErrorCode::GroupAuthorizationFailed) => {
                format!(
                    "{key}: the registry's Kafka user may not join the group {group_id:?}; grant it Read on the group"
                )
            }
            Some(ErrorCode::InvalidSessionTimeout) => format!(
                "kafkagroup.session.timeout.ms: must be between the brokers' group.min.session.timeout.ms and \
                 group.max.session.timeout.ms (got {})",
                self.session.as_millis()
            ),
            _ => format!("waiting for the coordinator of the group {group_id}: {error:#}"),
        })
    }
}

fn is_rebalance(code: Option<ErrorCode>) -> bool {
    matches!(code, Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId))
}
