//! The part of a context that leads to its brokers through [tunnels](crate::tunnels): the keys `kubernetes.*`.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use ottla_client::Settings;
use ottla_config::{Endpoint, Properties};
use ottla_crds::raw::Kafka;
use ottla_model::names;
use ottla_model::view::{ConfigMap, Pod};
use ottla_plan::binding::ClientListener;
use serde_json::Value;

use super::kubernetes::is_inside;
use crate::kubectl::Kubectl;
use crate::print::print_error;
use crate::tunnels::Tunnels;

/// The beginning of the keys, which no client takes.
pub(crate) const PREFIX: &str = "kubernetes.";
const CONTEXT: &str = "kubernetes.context";
const NAMESPACE: &str = "kubernetes.namespace";
const KAFKA: &str = "kubernetes.kafka";
const CLUSTER_ID: &str = "kubernetes.cluster.id";
const LISTENER: &str = "kubernetes.listener";

/// The place of a Kafka on Kubernetes.
pub(crate) struct Route {
    pub(crate) tunnels: Tunnels,
    pub(crate) kafka: String,
    /// The id that the cluster had when the context was saved. Another kubeconfig may have the same names.
    pub(crate) cluster_id: Option<String>,
    /// The listener, if its brokers may advertise other names than those of pods and Services. Only then does a command
    /// list ConfigMaps.
    pub(crate) listener: Option<String>,
}

impl Route {
    /// Returns the route to a listener of a Kafka that was read in this context of kubectl.
    pub(crate) fn to(kafka: &Kafka, listener: &ClientListener, context: Option<String>) -> Route {
        let all = &kafka.spec.json()["kafka"]["listeners"];
        let listed = all.as_array().into_iter().flatten().find(|one| one["name"] == listener.name);
        // The fields are `advertisedHost`, `advertisedPort` and their templates.
        let has_overrides = listed.unwrap_or(&all[&listener.name]).to_string().contains("\"advertised");
        let listener = (has_overrides || !is_inside(listener)).then(|| listener.name.clone());
        let tunnels = Tunnels { namespace: kafka.namespace().to_owned(), context, advertised: BTreeMap::new() };
        Route { tunnels, kafka: kafka.name().to_owned(), cluster_id: None, listener }
    }

    /// Returns the route in the properties of a context, if they have one.
    pub(crate) fn read(properties: &Properties) -> Option<Route> {
        let value = |key| properties.get(key).map(|value| value.trim().to_owned());
        let tunnels = Tunnels { namespace: value(NAMESPACE)?, context: value(CONTEXT), advertised: BTreeMap::new() };
        Some(Route { tunnels, kafka: value(KAFKA)?, cluster_id: value(CLUSTER_ID), listener: value(LISTENER) })
    }

    pub(crate) fn write(&self, properties: &mut Properties) {
        properties.set(NAMESPACE, &self.tunnels.namespace);
        properties.set(KAFKA, &self.kafka);
        for (key, value) in
            [(CONTEXT, &self.tunnels.context), (CLUSTER_ID, &self.cluster_id), (LISTENER, &self.listener)]
        {
            if let Some(value) = value {
                properties.set(key, value);
            }
        }
    }

    /// Returns the addresses and the settings that reach the brokers behind `bootstrap` through tunnels.
    ///
    /// # Errors
    /// If kubectl fails or finds another cluster than the saved one, or no broker runs.
    pub(crate) fn connection(mut self, bootstrap: Vec<String>, settings: Settings) -> Result<(Vec<String>, Settings)> {
        self.check_cluster()?;
        self.tunnels.advertised = self.advertised();
        let brokers = self.brokers(bootstrap)?;
        Ok((brokers, Settings { resolver: Some(Arc::new(self.tunnels)), ..settings }))
    }

    /// Returns the address that each broker advertises for [`Route::listener`], with its pod and its port there.
    fn advertised(&self) -> BTreeMap<String, (String, u16)> {
        let Some(listener) = &self.listener else { return BTreeMap::new() };
        let maps = self.list(&["configmaps", &format!("--selector={}={}", names::CLUSTER, self.kafka)]);
        // The addresses may well be reachable, and an incident is no time to ask for a permission.
        let maps = maps.unwrap_or_else(|error| {
            print_error(&format!(
                "note: listener {listener} is dialed directly; tunnels need its ConfigMaps: {error:#}"
            ));
            Vec::new()
        });
        let files = maps.iter().flat_map(|map| ConfigMap::of(map).entries());
        files.filter_map(|(file, text)| advertised_in(file, text, listener)).collect()
    }

    /// Replaces the bootstrap Service with its running pods. A tunnel to the Service would lead to only one of them, which
    /// may be the one that hangs.
    fn brokers(&self, bootstrap: Vec<String>) -> Result<Vec<String>> {
        let advertised = &self.tunnels.advertised;
        if !advertised.is_empty() {
            let address = |pod: &String| advertised.iter().find(|(_, (own, _))| own == pod).map(|(address, _)| address);
            return Ok(self.running_pods()?.iter().filter_map(address).cloned().collect());
        }
        let service = format!("{}.", names::bootstrap_service(&self.kafka));
        let Some(domain) = bootstrap.first().and_then(|address| address.strip_prefix(&service)) else {
            return Ok(bootstrap);
        };
        let service = names::brokers_service(&self.kafka);
        Ok(self.running_pods()?.iter().map(|pod| format!("{pod}.{service}.{domain}")).collect())
    }

    /// Returns the names of the brokers' running pods, the ready ones first.
    fn running_pods(&self) -> Result<Vec<String>> {
        let Route { tunnels: Tunnels { namespace, .. }, kafka, .. } = self;
        let selector = format!("--selector={}={kafka},{}=true", names::CLUSTER, names::BROKER_ROLE);
        let mut pods = self.list(&["pods", &selector]).context("list the pods of the brokers")?;
        pods.retain(|pod| pod["status"]["phase"] == "Running");
        ensure!(
            !pods.is_empty(),
            "no broker of Kafka {kafka} is running; `kubectl describe kafka {kafka} --namespace {namespace}` says why"
        );
        pods.sort_by_key(|pod| !Pod::of(pod).is_up());
        Ok(pods.iter().filter_map(|pod| pod["metadata"]["name"].as_str()).map(str::to_owned).collect())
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

/// Reads the address of a listener from a pod's configuration, which is a file of its pool's ConfigMap. The address of a
/// node port has no host there.
fn advertised_in(file: &str, text: &str, listener: &str) -> Option<(String, (String, u16))> {
    let (pod, _) = file.split_once('.')?;
    Properties::parse(text).ok()?.get("advertised.listeners")?.split(',').find_map(|entry| {
        let Endpoint { name, host, port } = Endpoint::parse(entry).ok()?;
        let own_port: u16 = name.rsplit('-').next()?.parse().ok()?;
        let is_meant = name == names::listener(listener, own_port) && !host.is_empty();
        is_meant.then(|| (ottla_client::address(&host, port.into()), (pod.to_owned(), own_port)))
    })
}
