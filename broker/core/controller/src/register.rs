//! Keeps this node's controller registered with the active one.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_peers::{PeerAnswer, accepted};
use ottla_vocabulary::{Duration, Uuid};
use ottla_wire::controller_registration_request::{Feature as ControllerFeature, Listener as ControllerListener};
use ottla_wire::{ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode};

use crate::{Controller, ControllerThread};

/// The delay before a failed registration is retried.
const REGISTRATION_BACKOFF: Duration = Duration::from_millis(200);

impl ControllerThread {
    /// Registers this node's controller, so that others learn what it supports and where it listens.
    pub async fn register(self: Arc<Self>) {
        loop {
            self.is_led().await;
            let request = controller_registration(&self.view.config(), self.view.incarnation, &self.view.image());
            let read = |answer: &PeerAnswer| {
                let response: ControllerRegistrationResponse<'_> = answer.read()?;
                Ok(accepted(response.error_code))
            };
            match self.call_active(request, Controller::register_controller, read).await {
                Ok(()) => return,
                Err(ErrorCode::UnsupportedVersion) => {
                    // Retry once metadata.version supports controller registration.
                    self.view
                        .image_satisfies(|image| image.features.metadata_version().has_controller_registration())
                        .await;
                }
                Err(code) => {
                    tracing::debug!("register this controller: {}", code.name());
                    self.disks.sleep(REGISTRATION_BACKOFF).await;
                }
            }
        }
    }

    /// Registers this node's controller again whenever an administrator unregisters it while it is running.
    pub async fn keep_registered(self: Arc<Self>) {
        let is_registered = |image: &Image| image.cluster.controllers.contains_key(&self.view.identity.node_id);
        loop {
            self.view.image_satisfies(is_registered).await;
            self.view.image_satisfies(|image| !is_registered(image)).await;
            Arc::clone(&self).register().await;
        }
    }
}

/// Builds the registration request of this node's controller.
fn controller_registration(
    config: &BrokerConfig,
    incarnation: Uuid,
    image: &Image,
) -> ControllerRegistrationRequest<'static> {
    let listeners = config.listeners.advertised_controller.iter().map(|listener| ControllerListener {
        name: listener.endpoint.name.clone().into(),
        host: listener.endpoint.host.clone().into(),
        port: listener.endpoint.port,
        security_protocol: listener.protocol.code(),
    });
    let features = image.features.supported().into_iter().map(|(name, range)| ControllerFeature {
        name: name.into(),
        min_supported_version: range.min,
        max_supported_version: range.max,
    });
    ControllerRegistrationRequest {
        controller_id: config.node_id.0,
        incarnation_id: incarnation,
        zk_migration_ready: false,
        listeners: listeners.collect(),
        features: features.collect(),
    }
}
