//! Maintains this controller's entry in the voter set: updates its endpoints when they change and, with
//! `controller.quorum.auto.join.enable`, asks the leader to add it as a voter.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::BrokerConfig;
use ottla_peers::{PeerAnswer, accepted};
use ottla_vocabulary::{Duration, Now};
use ottla_wire::add_raft_voter_request::Listener;
use ottla_wire::update_raft_voter_request::{self, KRaftVersionFeature};
use ottla_wire::{
    AddRaftVoterRequest, AddRaftVoterResponse, ErrorCode, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};

use crate::{Controller, ControllerThread, Replied, VoterChange};

/// How often a controller checks that it is a voter, and repeats a refused request.
const INTERVAL: Duration = Duration::from_millis(500);

/// How long the leader may take to commit the change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

impl ControllerThread {
    /// Returns whether this controller has yet to become a voter, as `controller.quorum.auto.join.enable` demands. Until
    /// then the quorum tolerates fewer failures.
    pub fn is_joining(&self) -> bool {
        self.is_joining.load(Ordering::Relaxed)
    }

    /// Keeps this controller's entry in the voter set up to date until the task is dropped.
    pub async fn keep_voting(self: Arc<Self>) {
        let mut logged = None;
        loop {
            self.disks.sleep(INTERVAL).await;
            let asked = self.submit(|controller, config, now| {
                let wanted = controller.wants_to_vote(config);
                (wanted, controller.was_just_removed(now.instant), controller.wants_to_be_updated(config))
            });
            let Some((wanted, was_just_removed, update)) = asked.await else { continue };
            self.is_joining.store(wanted.is_some(), Ordering::Relaxed);
            let Some(change) = wanted.filter(|_| !was_just_removed).or(update) else { continue };
            match self.request_change(change).await {
                Ok(()) => logged = None,
                Err(code) if logged.replace(code) != Some(code) => {
                    let why =
                        if code == ErrorCode::NotController { "no active controller is found" } else { code.name() };
                    tracing::info!("the leader has not yet updated this controller's entry in the voter set: {why}");
                }
                Err(_) => {}
            }
        }
    }

    async fn request_change(self: &Arc<Self>, change: VoterChange) -> Result<(), ErrorCode> {
        let cluster_id = Some(self.view.identity.cluster_id.clone().into());
        let wanted = change.clone();
        match change {
            VoterChange::Join(key, endpoints) => {
                let listeners = endpoints.into_iter().map(|endpoint| Listener {
                    name: endpoint.listener.into(),
                    host: endpoint.host.into(),
                    port: endpoint.port,
                });
                let request = AddRaftVoterRequest {
                    cluster_id,
                    timeout_ms: i32::try_from(CHANGE_TIMEOUT.as_millis()).unwrap_or(i32::MAX),
                    voter_id: key.id.0,
                    voter_directory_id: key.directory,
                    listeners: listeners.collect(),
                    ack_when_committed: true,
                };
                let read = |answer: &PeerAnswer| {
                    let response: AddRaftVoterResponse<'_> = answer.read()?;
                    Ok(accepted(response.error_code))
                };
                self.call_active(request, deciding(wanted), read).await
            }
            VoterChange::Leave(key) => {
                let request =
                    RemoveRaftVoterRequest { cluster_id, voter_id: key.id.0, voter_directory_id: key.directory };
                let read = |answer: &PeerAnswer| {
                    let response: RemoveRaftVoterResponse<'_> = answer.read()?;
                    Ok(accepted(response.error_code))
                };
                self.call_active(request, deciding(wanted), read).await
            }
            VoterChange::Update(voter, epoch) => {
                let listeners = voter.endpoints.into_iter().map(|endpoint| update_raft_voter_request::Listener {
                    name: endpoint.listener.into(),
                    host: endpoint.host.into(),
                    port: endpoint.port,
                });
                let request = UpdateRaftVoterRequest {
                    cluster_id,
                    current_leader_epoch: epoch.0,
                    voter_id: voter.key.id.0,
                    voter_directory_id: voter.key.directory,
                    listeners: listeners.collect(),
                    k_raft_version_feature: KRaftVersionFeature {
                        min_supported_version: voter.kraft_version_min,
                        max_supported_version: voter.kraft_version_max,
                    },
                };
                let read = |answer: &PeerAnswer| {
                    let response: UpdateRaftVoterResponse<'_> = answer.read()?;
                    Ok(accepted(response.error_code))
                };
                self.call_active(request, deciding(wanted), read).await
            }
        }
    }
}

/// Returns the function that makes the change locally if this node's controller is the leader.
fn deciding<Request>(
    change: VoterChange,
) -> impl FnOnce(&mut Controller, &BrokerConfig, &Request, Now) -> Replied<()> + Send + 'static {
    move |controller, config, _, now| controller.change_voters(config, &change, now)
}
