//! Finds the registries and the Connect workers of a Kafka on Kubernetes, and reaches them through tunnels.

use anyhow::{Context, Result, anyhow};
use ottla_administration::rest::split_url;
use ottla_client::Resolver;
use ottla_config::Properties;
use ottla_crds::Part;
use ottla_crds::mirror_maker2::KafkaMirrorMaker2Spec;
use ottla_model::names;
use serde_json::Value;

use super::{Known, connects_in, registry_in};
use crate::contexts::route::Route;
use crate::print::print_error;
use crate::{clusters, login};

/// Returns the registries of the Kafka. They take the passwords of its users, and their certificates are from its CA.
pub(super) fn registries(route: &Route, client: &Properties) -> Result<Known> {
    let selector = format!("--selector={}={}", names::CLUSTER, route.kafka);
    let mut known = Vec::from_iter(route.list(&["schemaregistries.ottla.io", &selector])?.iter().map(service));
    let (_, settings) = login::read(client.clone(), "the KafkaUser")?;
    for (_, keys) in &mut known {
        if let Some(login) = &settings.login {
            keys.set("username", &login.user);
            keys.set("password", login.password.reveal());
        }
        let trusted = client.iter().filter(|(key, _)| key.starts_with("ssl.truststore."));
        trusted.for_each(|(key, value)| keys.set(key, value));
    }
    Ok(known)
}

/// Returns the KafkaConnects in the Kafka's namespace whose workers connect to it, unless they are scaled to zero.
pub(super) fn connects(route: &Route) -> Result<Known> {
    workers(route, "kafkaconnects.kafka.strimzi.io", |spec| spec["bootstrapServers"].as_str().map(str::to_owned))
}

/// Returns the KafkaMirrorMaker2s that write to the Kafka. A suffix sets their names apart from those of KafkaConnects.
fn mirrors(route: &Route) -> Result<Known> {
    let target = |spec: &Value| KafkaMirrorMaker2Spec::decode(spec).target_cluster()?.bootstrap_servers.clone();
    let known = workers(route, "kafkamirrormaker2s.kafka.strimzi.io", target)?;
    Ok(known.into_iter().map(|(name, keys)| (format!("{name}_mirror"), keys)).collect())
}

/// Returns the resources of a kind that are not scaled to zero, and whose `servers` are those of the Kafka.
fn workers(route: &Route, kind: &str, servers: impl Fn(&Value) -> Option<String>) -> Result<Known> {
    let services = format!("{}-kafka-", route.kafka);
    let is_client = |one: &&Value| servers(&one["spec"]).is_some_and(|it| it.starts_with(&services));
    let all = route.list(&[kind])?;
    Ok(all.iter().filter(is_client).filter(|one| one["spec"]["replicas"] != 0).map(service).collect())
}

/// Adds the Kafka's registry and workers to the settings of a console, unless those name some. A service that cannot be
/// reached is no error, because the console is most needed during an incident.
pub(crate) fn add_to_console(route: &Route, client: &mut Properties) {
    for error in add_services(route, client) {
        print_error(&format!("note: the console cannot reach a service: {error:#}"));
    }
}

/// Adds the Kafka's registry and workers to the settings of a client, unless those name some, and opens their tunnels.
/// Returns the reasons why some could not be found or reached.
pub(super) fn add_services(route: &Route, client: &mut Properties) -> Vec<anyhow::Error> {
    route.tunnels.carry_http();
    let mut errors = Vec::new();
    let mut forwarded = |known: Result<Known>| {
        let known = known.map_err(|error| errors.push(error)).unwrap_or_default();
        let (known, lacking): (Known, Known) = known.into_iter().partition(|(_, keys)| keys.contains("url"));
        errors.extend(lacking.iter().map(|(name, _)| anyhow!("{name} has no URL; its status says why")));
        errors.extend(known.iter().filter_map(|(_, keys)| forward(route, keys).err()));
        known
    };
    if registry_in(client).is_empty()
        && let Some((_, keys)) = forwarded(registries(route, client)).first()
    {
        keys.iter().for_each(|(key, value)| client.set(format!("registry.{key}"), value));
    }
    if connects_in(client).is_empty() {
        let workers = [forwarded(connects(route)), forwarded(mirrors(route))].concat();
        for (name, keys) in &workers {
            keys.iter().for_each(|(key, value)| client.set(format!("connect.{name}.{key}"), value));
        }
        if !workers.is_empty() {
            client.set("connect", Vec::from_iter(workers.into_iter().map(|(name, _)| name)).join(","));
        }
    }
    errors
}

/// Returns the keys that reach the Kafka's registry with this URL through a tunnel, or `None` if it has no such registry.
pub(crate) fn registry_at(route: &Route, client: &Properties, url: &str) -> Result<Option<Properties>> {
    let mut all = registries(route, client)?.into_iter().map(|(_, keys)| keys);
    let Some(keys) = all.find(|keys| keys.get("url") == Some(url.trim_end_matches('/'))) else { return Ok(None) };
    forward(route, &keys)?;
    Ok(Some(keys.iter().map(|(key, value)| (format!("registry.{key}"), value)).collect()))
}

/// Leads the HTTP requests of this process through the route's tunnels. Opens the one for the URL of `keys`, because that may
/// take longer than a request waits.
pub(super) fn forward(route: &Route, keys: &Properties) -> Result<()> {
    route.tunnels.carry_http();
    let Some((origin, _)) = keys.get("url").and_then(|url| split_url(url.trim())) else { return Ok(()) };
    let (address, tunnels) = (origin.authority(), route.tunnels.clone());
    // The caller may be inside a runtime, which cannot wait for another one.
    let opening = std::thread::spawn(move || -> Result<_> {
        clusters::runtime()?.block_on(tunnels.resolve(&address)).with_context(|| format!("connect to {address}"))
    });
    opening.join().expect("opening a tunnel does not panic").map(drop)
}

fn service(resource: &Value) -> (String, Properties) {
    let keys = resource["status"]["url"].as_str().map(|url| ("url", url)).into_iter().collect();
    (resource["metadata"]["name"].as_str().unwrap_or_default().to_owned(), keys)
}
