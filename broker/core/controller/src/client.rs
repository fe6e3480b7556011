//! Requests of this node to the active controller: in process if that is this node's, otherwise over the network.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_peers::{PeerAnswer, PeerError, Peers};
use ottla_vocabulary::{Duration, Now};
use ottla_waiting::before;
use ottla_wire::{ErrorCode, Message};

use crate::{ActiveController, Controller, ControllerThread, Replied};

/// How long a node's own requests wait for a commit before they are retried.
pub const OWN_TIMEOUT: Duration = Duration::from_secs(30);

impl ControllerThread {
    /// Sends a request to the active controller and waits until the reply is committed. `decide` handles the request if
    /// this node's controller is active; `read` decodes the response of a remote one.
    ///
    /// # Errors
    /// The controller's error code, or NETWORK_EXCEPTION if the outcome is unknown.
    pub async fn call_active<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        self: &Arc<Self>,
        request: Request,
        decide: impl FnOnce(&mut Controller, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, PeerError>,
    ) -> Result<T, ErrorCode> {
        self.call_active_over(&self.peers, request, decide, read).await
    }

    /// Like [`ControllerThread::call_active`], but over the connections of `peers`.
    ///
    /// # Errors
    /// The controller's error code, or NETWORK_EXCEPTION if the outcome is unknown.
    pub async fn call_active_over<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        self: &Arc<Self>,
        peers: &Peers,
        request: Request,
        decide: impl FnOnce(&mut Controller, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, PeerError>,
    ) -> Result<T, ErrorCode> {
        match self.active() {
            ActiveController::Here => {
                let asked = self.submit(move |controller, config, now| decide(controller, config, &request, now));
                let (decided, commit_point) = asked.await.ok_or(ErrorCode::NotController)?;
                let (reply, commit_point) = (decided.map_err(|refusal| refusal.code)?, commit_point?);
                self.committed(commit_point, OWN_TIMEOUT).await?;
                Ok(reply)
            }
            ActiveController::At(address) => {
                let asking = peers.send(&address, &request, OWN_TIMEOUT);
                // A deposed controller may never respond.
                let moved = self.moves_from(ActiveController::At(Arc::clone(&address)));
                let Some(answer) = before(moved, asking).await else { return Err(ErrorCode::NetworkException) };
                answer.and_then(|answer| read(&answer)).unwrap_or_else(|error| {
                    tracing::debug!(controller = %address, "ask {}: {error}", Request::NAME);
                    Err(ErrorCode::NetworkException)
                })
            }
            ActiveController::Nobody => Err(ErrorCode::NotController),
        }
    }
}
