//! The part of a context that leads to its brokers through [tunnels](crate::tunnels): the keys `kubernetes.*`.

use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use ottla_client::Settings;
use ottla_config::Properties;
use ottla_crds::raw::Kafka;
use ottla_model::names;
use ottla_model::view::Pod;
use serde_json::Value;

use crate::kubectl::Kubectl;
use crate::tunnels::Tunnels;

/// The beginning of the keys, which no client takes.
pub(crate) const PREFIX: &str = "kubernetes.";
const CONTEXT: &str = "kubernetes.context";
const NAMESPACE: &str = "kubernetes.namespace";
const KAFKA: &str = "kubernetes.kafka";
const CLUSTER_ID: &str = "kubernetes.cluster.id";

/// The place of a Kafka on Kubernetes.
pub(crate) struct Route {
    pub(crate) tunnels: Tunnels,
    pub(crate) kafka: String,
    /// The id that the cluster had when the context was saved. Another kubeconfig may have the same names.
    pub(crate) cluster_id: Option<String>,
}

impl Route {
    /// Returns the route to a Kafka that was read in this context of kubectl.
    pub(crate) fn to(kafka: &Kafka, context: Option<String>) -> Route {
        let tunnels = Tunnels { namespace: kafka.namespace().to_owned(), context };
        Route { tunnels, kafka: kafka.name().to_owned(), cluster_id: None }
    }

    /// Returns the route in the properties of a context, if they have one.
    pub(crate) fn read(properties: &Properties) -> Option<Route> {
        let value = |key| properties.get(key).map(|value| value.trim().to_owned());
        let tunnels = Tunnels { namespace: value(NAMESPACE)?, context: value(CONTEXT) };
        Some(Route { tunnels, kafka: value(KAFKA)?, cluster_id: value(CLUSTER_ID) })
    }

    pub(crate) fn write(&self, properties: &mut Properties) {
        properties.set(NAMESPACE, &self.tunnels.namespace);
        properties.set(KAFKA, &self.kafka);
        for (key, value) in [(CONTEXT, &self.tunnels.context), (CLUSTER_ID, &self.cluster_id)] {
            if let Some(value) = value {
                properties.set(key, value);
            }
        }
    }

    /// Returns the addresses and the settings that reach the brokers behind `bootstrap` through tunnels.
    ///
    /// # Errors
    /// If kubectl fails or finds another cluster than the saved one, or no broker runs.
    pub(crate) fn connection(self, bootstrap: Vec<String>, settings: Settings) -> Result<(Vec<String>, Settings)> {
        Ok((self.brokers(bootstrap)?, Settings { resolver: Some(Arc::new(self.tunnels)), ..settings }))
    }

    /// Replaces the bootstrap Service with its running pods, the ready ones first. A tunnel to the Service would lead to
    /// only one of them, which may be the one that hangs.
    fn brokers(&self, bootstrap: Vec<String>) -> Result<Vec<String>> {
        let Route { tunnels: Tunnels { namespace, .. }, kafka, .. } = self;
        self.check_cluster()?;
        let service = format!("{}.", names::bootstrap_service(kafka));
        let Some(domain) = bootstrap.first().and_then(|address| address.strip_prefix(&service)) else {
            return Ok(bootstrap);
        };
        let selector = format!("--selector={}={kafka},{}=true", names::CLUSTER, names::BROKER_ROLE);
        let mut pods = self.list(&["pods", &selector]).context("list the pods of the brokers")?;
        pods.retain(|pod| pod["status"]["phase"] == "Running");
        ensure!(
            !pods.is_empty(),
            "no broker of Kafka {kafka} is running; `kubectl describe kafka {kafka} --namespace {namespace}` says why"
        );
        pods.sort_by_key(|pod| !Pod::of(pod).is_up());
        let pods = pods.iter().filter_map(|pod| pod["metadata"]["name"].as_str());
        Ok(pods.map(|pod| format!("{pod}.{}.{domain}", names::brokers_service(kafka))).collect())
    }

    /// Returns the objects of a list in the Kafka's namespace.
    pub(crate) fn list(&self, arguments: &[&str]) -> Result<Vec<Value>> {
        let mut arguments = arguments.to_vec();
        arguments.extend(self.tunnels.context.iter().flat_map(|context| ["--context", context.as_str()]));
        Kubectl { namespace: &self.tunnels.namespace }.list(&arguments)
    }

    fn check_cluster(&self) -> Result<()> {
        let Some(saved) = &self.cluster_id else { return Ok(()) };
        let Route { tunnels: Tunnels { namespace, .. }, kafka, .. } = self;
        let found = self.list(&["kafkas.kafka.strimzi.io", &format!("--field-selector=metadata.name={kafka}")])?;
        let id = found.first().and_then(|found| found["status"]["clusterId"].as_str());
        ensure!(
            id == Some(saved.as_str()),
            "Kafka {namespace}/{kafka} must have the cluster id {saved}, which the context was saved for (got {}); check \
             KUBECONFIG, or create the context again with --replace",
            id.unwrap_or("none")
        );
        Ok(())
    }
}
