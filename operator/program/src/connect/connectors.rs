//! The passes over the connectors of a KafkaConnect: one for each connector, and a survey that finds the connectors
//! without a KafkaConnector.
//!
//! KafkaConnectors have no finalizer, for the reasons that KafkaTopics have none. Caches only suggest that a connector is
//! unwanted: it is deleted once fresh reads confirm that.

use std::rc::Rc;
use std::time::Duration;

use futures::future::join;
use kube::runtime::events::EventType;
use ottla_administration::connectors::{RestApi, reconcile_connector};
use ottla_connect_plan::connector::{Outcome, Unserved, unserved};
use ottla_crds::Kind;
use ottla_crds::raw::KafkaConnector;
use ottla_model::names;

use super::Connect;
use super::link::{Link, Service};
use crate::compact::CompactAny;
use crate::context::now;
use crate::error::{Attempt, Error};
use crate::owner::{Owner, Reference, reference};
use crate::queue::Part;
use crate::{kubernetes, observe, report};

/// The kinds that a KafkaConnector may name.
const HOSTS: [Kind; 2] = [Kind::KafkaConnect, Kind::KafkaConnectS2I];
/// The time between surveys. Deletions that the operator sees need none.
const SURVEY_INTERVAL: Duration = Duration::from_secs(60);
/// The time until a failed survey is repeated. A Service needs a moment to route to a pod that has become ready.
const SURVEY_RETRY: Duration = Duration::from_secs(5);
/// The time between surveys during an adoption.
const ADOPTION_INTERVAL: Duration = Duration::from_secs(10);

/// Returns the KafkaConnect that a KafkaConnector names. Its name is empty if the label is missing.
pub(super) fn cluster_of(connector: &CompactAny) -> Reference {
    reference(Kind::KafkaConnect, connector.0.namespace(), connector.label(names::CLUSTER).unwrap_or_default())
}

impl Connect<'_> {
    /// Reconciles one connector of a cluster, or deletes it if it has no KafkaConnector. Returns the time until the next
    /// pass, if one is needed without a change.
    pub(super) async fn reconcile_connector(&self, cluster: &Reference, name: &str) -> Result<Option<Duration>, Error> {
        let id = reference(Kind::KafkaConnector, &cluster.namespace, name);
        let Some(resource) = self.latest(&id).await?.filter(|resource| cluster_of(resource) == *cluster) else {
            self.unremoved.borrow_mut().remove(&id);
            return self.delete(cluster, &id).await.map(|()| None);
        };
        let mut resource = resource.0.resource();
        self.hide_answered(&id, &mut resource.metadata);
        let outcome = match self.host(cluster) {
            Some(link) => self.drive(&id, &resource, &link).await?,
            None => self.why_no_host(cluster).await?.map(|why| not_served(&resource, &why)),
        };
        let full_interval = self.context.settings.full_interval;
        let Some(mut outcome) = outcome else { return Ok(Some(full_interval)) };
        self.write_outcome(&id, (&resource).into(), &mut outcome).await?;
        Ok(Some(outcome.again_after.map_or(full_interval, |delay| delay.min(full_interval))))
    }

    /// Lists the plugins of a cluster, and wakes the connectors that seem to have no KafkaConnector: those that were
    /// deleted while no operator or no worker ran, and those that someone created through the REST API.
    pub(super) async fn survey(&self, cluster: &Reference) -> Option<Duration> {
        let link = self.link(cluster)?;
        let api = link.api.as_ref()?;
        if link.service == Service::Suspended {
            Box::pin(self.find_failed(cluster, api)).await;
            return Some(ADOPTION_INTERVAL);
        }
        let named = reference(Kind::KafkaConnect, &cluster.namespace, &cluster.name);
        let find_unwanted = async {
            let Some(api) = link.managed() else { return Ok(()) };
            let names = api.names().await?;
            let resources = self.resources();
            for name in names {
                let id = reference(Kind::KafkaConnector, &cluster.namespace, &name);
                if resources.lacks(&id) || resources.get(&id).is_some_and(|resource| cluster_of(&resource) != named) {
                    self.wake(&named, Part::Connector(name));
                }
            }
            Ok(())
        };
        let (listed, plugins) = join(Box::pin(find_unwanted), Box::pin(api.plugins())).await;
        if let (Ok(plugins), Some(known)) = (&plugins, self.clusters.borrow_mut().get_mut(cluster))
            && known.plugins.replace(plugins.clone()).as_ref() != Some(plugins)
        {
            self.wake(cluster, Part::Workers);
        }
        let Err(error) = plugins.and(listed) else { return Some(SURVEY_INTERVAL) };
        let resource = format!("{} {}/{}", cluster.kind.name(), cluster.namespace, cluster.name);
        tracing::warn!(%resource, %error, "failed to list plugins and connectors");
        Some(SURVEY_RETRY)
    }

    /// Notes which connectors have failed, for the progress of an adoption.
    async fn find_failed(&self, cluster: &Reference, api: &RestApi) {
        let failed = Some(api.failed().await.map_err(|error| error.to_string()));
        let mut clusters = self.clusters.borrow_mut();
        let Some(known) = clusters.get_mut(cluster).filter(|known| known.failed != failed) else { return };
        if let Some(Err(error)) = &failed {
            let resource = format!("{} {}/{}", cluster.kind.name(), cluster.namespace, cluster.name);
            tracing::warn!(%resource, %error, "failed to check the connectors of adopted workers");
        }
        known.failed = failed;
        self.wake(cluster, Part::Workers);
    }

    /// Returns the link of the resource that a KafkaConnector names. If both kinds have that name, at most one runs.
    fn host(&self, cluster: &Reference) -> Option<Rc<Link>> {
        let links = HOSTS.into_iter().filter_map(|kind| self.link(&Reference { kind, ..cluster.clone() }));
        links.min_by_key(|link| (link.managed().is_none(), link.service == Service::Suspended))
    }

    /// Explains why a cluster has no link. Returns `None` if it has not been planned yet, or is another operator's.
    async fn why_no_host(&self, cluster: &Reference) -> Result<Option<Unserved>, Error> {
        if cluster.name.is_empty() {
            return Ok(Some(Unserved::NoLabel));
        }
        let _permit = self.context.writes.acquire().await;
        for kind in HOSTS {
            let host = Reference { kind, ..cluster.clone() };
            let is_cached = self.resources().get(&host).is_some();
            if is_cached || observe::any(&self.context.client, &host).await?.is_some() {
                return Ok(None);
            }
        }
        Ok(Some(Unserved::NoCluster))
    }

    /// Brings a connector to its wanted state. Returns `None` if its resource is to be left alone.
    async fn drive(&self, id: &Reference, resource: &KafkaConnector, link: &Link) -> Result<Option<Outcome>, Error> {
        if let Service::Unserved(why) = &link.service {
            return Ok(Some(not_served(resource, why)));
        }
        let Some(api) = link.managed() else { return Ok(None) };
        match Box::pin(self.read_granted(id, resource, link)).await {
            Ok(context) => Ok(Some(reconcile_connector(api, resource, &context, now).await)),
            Err(error) => {
                self.patched.borrow_mut().insert(id.clone());
                report::denied(&self.context.client, resource.into(), &error).await?;
                Err(error)
            }
        }
    }

    /// Deletes a connector if fresh reads confirm that it is unwanted. If the workers cannot be asked now, a later survey
    /// finds the connector.
    async fn delete(&self, cluster: &Reference, connector: &Reference) -> Result<(), Error> {
        let Some(link) = self.host(cluster) else { return Ok(()) };
        let Some(api) = link.managed() else { return Ok(()) };
        let permit = self.context.writes.acquire().await;
        if !self.is_unwanted(cluster, connector).await? {
            return Ok(());
        }
        // This read comes second. Users who return to the REST API first remove the annotation and then delete the
        // KafkaConnectors, and the two watches may deliver that in any order.
        let host = observe::any(&self.context.client, &Reference { kind: link.kind, ..cluster.clone() }).await?;
        let Some(host) = host.filter(|host| host.0.has_same_desired_state(&link.resource.0)) else { return Ok(()) };
        drop(permit);
        let name = &connector.name;
        if !api.delete(name).await.attempt(|| format!("delete the connector {name}"))? {
            return Ok(());
        }
        let note = format!("the connector {name} was deleted, because no KafkaConnector wants it; its offsets stay");
        let (host, _permit) = (host.workers(link.kind), self.context.writes.acquire().await);
        report::event(self.context, Owner::from(&host), EventType::Normal, "ConnectorDeleted", "Delete", note, None)
            .await;
        Ok(())
    }

    /// Returns whether the API server says that no KafkaConnector wants a connector in this cluster. A missing definition
    /// of the kind says nothing.
    async fn is_unwanted(&self, cluster: &Reference, connector: &Reference) -> Result<bool, Error> {
        let Reference { kind, namespace, name } = connector;
        // The REST API accepts names that no resource can have, and that are not even safe in a URL.
        if !names::is_valid(name) {
            return Ok(true);
        }
        match kubernetes::of_kind(&self.context.client, Some(namespace), *kind).get(name).await {
            // A resource without the label is invalid, and what ran before a mistake keeps running.
            Ok(resource) => {
                let named = cluster_of(&resource);
                Ok(!named.name.is_empty() && named != *cluster)
            }
            Err(error) if kubernetes::is_absent(&error) => Ok(!kubernetes::is_unknown_kind(&error)),
            Err(error) => Err(error).attempt(|| format!("read KafkaConnector {namespace}/{name}")),
        }
    }
}

fn not_served(resource: &KafkaConnector, why: &Unserved) -> Outcome {
    Outcome { status: unserved(resource, why, now()), ..Outcome::default() }
}
