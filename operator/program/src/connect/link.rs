//! What the pass over the pods of a cluster of workers tells the passes over its connectors.

use std::sync::Arc;

use ottla_administration::connectors::RestApi;
use ottla_connect_plan::connector::{self, SECRETS_DELAY, Sources, Unserved};
use ottla_connect_plan::model::Connector;
use ottla_connect_plan::{WorkersPlan, adoption};
use ottla_crds::raw::WorkerResource;
use ottla_crds::{CommonStatus, Condition, Kind, Part, Status};
use ottla_model::finding::Reason;
use ottla_model::{Object, condition};

use crate::compact::CompactAny;

/// A cluster of workers as the passes over its connectors see it.
pub(super) struct Link {
    /// The kind of the resource.
    pub(super) kind: Kind,
    /// The version of the resource that all this was derived from.
    pub(super) resource: Arc<CompactAny>,
    /// The operator's role for the cluster's connectors.
    pub(super) service: Service,
    /// The REST API, while a worker is ready.
    pub(super) api: Option<RestApi>,
    /// The CAs of the REST API, if it has TLS.
    pub(super) authorities: Option<String>,
    /// See [`connector::Context::shows_plugin_text`].
    pub(super) shows_plugin_text: bool,
    /// The number of ready workers. Plugins can change only when it does.
    pub(super) ready: usize,
    /// The connectors of a mirror. `None` if they are to be left alone.
    pub(super) wanted: Option<Vec<Connector>>,
    /// See [`connector::Context::is_held`].
    pub(super) is_held: bool,
    /// Whether the resource is rejected because of another one.
    pub(super) is_conflicting: bool,
    /// Where the placeholders in the configuration of connectors are resolved.
    pub(super) sources: Sources,
    /// The selector of the workers' pods.
    pub(super) label_selector: String,
    /// See [`connector::Context::workers_revision`].
    pub(super) workers_revision: String,
}

/// The operator's role for the connectors of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Service {
    /// It does.
    Managed,
    /// It does not, and KafkaConnectors say why.
    Unserved(Unserved),
    /// The resource is paused, or another operator runs it. Not even the statuses of KafkaConnectors are written.
    Suspended,
}

impl Link {
    /// Derives the link from a plan. It reuses the connections of the `earlier` link.
    pub(super) fn new(
        compact: Arc<CompactAny>,
        resource: &WorkerResource,
        plan: &WorkersPlan,
        is_strimzis: bool,
        earlier: Option<&Link>,
    ) -> Link {
        let status = CommonStatus::decode(&plan.plan.status);
        let unready = status.condition("NotReady");
        let is_unready_for = |reason: Reason| unready.is_some_and(|unready| unready.reason() == reason.name());
        let why = unready.and_then(Condition::message).unwrap_or("its pods are starting");
        let is_paused = status.condition(condition::PAUSED).is_some();
        let is_conflicting = plan.is_conflicting();
        let service = match &plan.api {
            _ if is_paused || is_strimzis || is_unready_for(Reason::ForeignObject) => Service::Suspended,
            Some(api) if !api.manages_connectors => Service::Unserved(Unserved::NotEnabled),
            Some(api) if api.replicas == 0 => Service::Unserved(Unserved::NoWorkers),
            _ if is_conflicting && plan.held.is_none() => Service::Unserved(Unserved::Conflict),
            Some(api) if 0 < api.ready => Service::Managed,
            _ => Service::Unserved(Unserved::Unready(why.to_owned())),
        };
        let may_read = service != Service::Suspended || adoption::shares_workers(resource);
        let reachable = plan.api.as_ref().filter(|api| 0 < api.ready && may_read);
        let authorities = plan.api.as_ref().and_then(|api| api.authorities.clone());
        // Apart from TLS, the address depends only on the resource's name.
        let kept = earlier.filter(|link| link.authorities == authorities).and_then(|link| link.api.clone());
        Link {
            kind: resource.kind,
            resource: compact,
            service,
            api: reachable.map(|api| kept.unwrap_or_else(|| RestApi::trusting(&api.url, authorities.as_deref()))),
            authorities,
            shows_plugin_text: plan.api.as_ref().is_some_and(|api| api.shows_plugin_text),
            ready: reachable.map_or(0, |api| api.ready),
            wanted: plan.connectors.clone().or_else(|| plan.held.clone()),
            is_held: plan.held.is_some(),
            is_conflicting,
            sources: if resource.kind.is_mirror() { Sources::default() } else { Sources::of_connectors(resource) },
            label_selector: plan.api.as_ref().map(|api| api.label_selector.clone()).unwrap_or_default(),
            workers_revision: plan.api.as_ref().map(|api| api.revision.clone()).unwrap_or_default(),
        }
    }

    /// Returns the REST API if connectors may be changed through it.
    pub(super) fn managed(&self) -> Option<&RestApi> {
        self.api.as_ref().filter(|_| self.service == Service::Managed)
    }

    /// Returns the context of a pass over connectors that refer to these objects.
    pub(super) fn context(&self, objects: Vec<Object>) -> connector::Context {
        let (label_selector, sources) = (self.label_selector.clone(), self.sources.clone());
        let (workers_revision, is_held) = (self.workers_revision.clone(), self.is_held);
        connector::Context {
            label_selector,
            objects,
            withheld: Vec::new(),
            secrets_delay: SECRETS_DELAY,
            sources,
            shows_plugin_text: self.shows_plugin_text,
            workers_revision,
            is_held,
        }
    }
}
