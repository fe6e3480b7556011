//! `ottla apply` and `ottla delete`: change the set of manifests that `ottla up` follows, and wait for the effect.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, WorkerResource};
use ottla_local::manifests::{self, ManifestError, Sources, parse_namespace};
use ottla_local::{View, folder};
use ottla_model::names;
use ottla_plan::platform::LOOPBACK;
use ottla_plan::topics::topic_name;

use super::reporter::{Reporter, Watch};
use super::sources::{check_present, drop_replaced_default};
use super::{POLL_INTERVAL, await_ready, detach};
use crate::clusters::{self, Resource};
use crate::print::{one_line, print_line};
use crate::values;

/// Options of `ottla apply` and `ottla delete`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Manifests, or folders of them.
    #[arg(long = "filename", short = 'f', required = true, num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The namespace of the resources that name none. The default is that of `ottla up`.
    #[arg(long, short, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// Stop waiting after this time, such as `90s`, and say what is missing. The change continues.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    timeout: Option<Duration>,
}

/// Adds manifests to those of the running clusters, or starts them together with those of the last run. Like
/// `kubectl apply`, it never removes the resources of other files.
///
/// # Errors
/// When the manifests cannot be used together, or not everything becomes ready.
pub(crate) fn apply(state: &Path, arguments: &Arguments) -> Result<()> {
    let (last, is_running) = last_run(state)?;
    manifests::refuse_streams(&arguments.files)?;
    let add = |sources: &mut Sources| -> Result<()> {
        check_present(sources)?;
        sources.add(&arguments.files, arguments.namespace.as_deref())?;
        drop_replaced_default(state, sources);
        manifests::read(sources)?;
        Ok(())
    };
    if is_running {
        folder::change_sources(state, last.sources(), add)?;
        return await_change(state, last.process, Reporter::new(), arguments.timeout);
    }
    let mut sources = last.sources();
    add(&mut sources)?;
    detach(state, &sources, last.host.unwrap_or(LOOPBACK), &last.racks, arguments.timeout)
}

/// Takes manifests from those of the running clusters, as if their resources were removed from the files.
///
/// # Errors
/// When the manifests do not run, the others cannot be used without them, or not everything becomes ready.
pub(crate) fn delete(state: &Path, arguments: &Arguments) -> Result<()> {
    let (last, is_running) = last_run(state)?;
    ensure!(is_running, "nothing runs in {}: start it with `ottla up --detach` first", state.display());
    let removed = folder::change_sources(state, last.sources(), |sources| remove(sources, &last.kafkas, arguments))?;
    removed.iter().for_each(|title| print_line(&format!("deleted {title}")));
    for topic in last.topics.iter().filter(|topic| removed.contains(&topic.title())) {
        // A resource that lost a conflict, or was refused, has no topic of its own.
        if topic.status.topic_name.as_deref() == Some(topic_name(topic)) {
            let name = one_line(topic_name(topic));
            print_line(&format!("the topic {name} keeps its records: `ottla topics delete {name}` deletes them"));
        }
    }
    await_change(state, last.process, Reporter::after_deletion(), arguments.timeout)
}

/// Removes files from the sources, and returns the titles of their resources.
fn remove(sources: &mut Sources, running: &[Kafka], arguments: &Arguments) -> Result<BTreeSet<String>> {
    let mut titles: BTreeSet<String> = manifests::survey(sources).titles().cloned().collect();
    sources.remove(&arguments.files, arguments.namespace.as_deref())?;
    let rest = match manifests::read(sources) {
        Err(ManifestError::Empty { .. }) => {
            bail!("nothing would be left to run: `ottla down` stops everything, and `ottla down --delete` deletes it")
        }
        rest => rest?,
    };
    for title in rest.titles() {
        titles.remove(title);
    }
    for kafka in running.iter().filter(|kafka| rest.kafkas.iter().all(|kept| kept.title() != kafka.title())) {
        let clients = rest.workers.iter().chain(&rest.servers).filter(|client| needs(client, kafka));
        let clients: Vec<String> = clients.map(Resource::title).collect();
        ensure!(
            clients.is_empty(),
            "{} is still used by {}, so nothing was deleted: add the files of these resources to -f",
            kafka.title(),
            clients.join(", ")
        );
    }
    Ok(titles)
}

/// Returns whether workers or servers name a cluster: by a registry's label, a Service, or an address on this machine.
fn needs(client: &WorkerResource, kafka: &Kafka) -> bool {
    if client.kind == Kind::SchemaRegistry && client.spec["bootstrapServers"].is_null() {
        return client.namespace() == kafka.namespace() && client.label(names::CLUSTER) == Some(kafka.name());
    }
    let listeners = clusters::listeners(kafka);
    let prefix = format!("{}-kafka-", kafka.name());
    let spec = client.spec.to_string();
    spec.split(['"', ',', ' ', '/']).any(|address| {
        let Some((host, _)) = address.split_once(':') else { return false };
        let mut parts = host.split('.');
        let suffix = parts.next().and_then(|service| service.strip_prefix(prefix.as_str())).unwrap_or_default();
        let is_service = (suffix == "brokers" || suffix.ends_with("bootstrap"))
            && parts.next().unwrap_or(client.namespace()) == kafka.namespace()
            && parts.next().is_none_or(|part| part == "svc");
        let local = address.replace("localhost:", "127.0.0.1:");
        is_service || listeners.iter().any(|[_, addresses, _]| addresses.split(',').any(|one| one == local))
    })
}

/// Returns the view of the present or last run, and whether that still runs.
fn last_run(state: &Path) -> Result<(View, bool)> {
    let last = folder::view::<View>(state)?;
    let process = clusters::process(state)?;
    let is_current =
        |view: &View| !view.files.is_empty() && process.is_none_or(|id| id.cast_unsigned() == view.process);
    ensure!(
        last.as_ref().map_or(process.is_none(), is_current),
        "the manifests of {} are not known yet: start `ottla up` with all files, or wait for it",
        state.display()
    );
    Ok((last.unwrap_or_default(), process.is_some()))
}

/// Returns whether the supervisor has read the requested sources as they are now.
fn has_read(state: &Path, view: &View) -> Result<bool> {
    Ok(view.fingerprint == folder::requested_sources(state)?.unwrap_or_default().fingerprint())
}

fn await_change(state: &Path, process: u32, reporter: Reporter, timeout: Option<Duration>) -> Result<()> {
    let check_alive = || -> Result<()> {
        (clusters::process(state)? == Some(process.cast_signed())).then_some(()).context("`ottla up` has ended")
    };
    let mut watch = Watch::new(state, process);
    // The statuses are those of the new files once the supervisor has read them as they are now.
    loop {
        if let Some((view, _)) = watch.poll()
            && has_read(state, view)?
        {
            return await_ready(reporter, Watch::new(state, process), timeout, check_alive);
        }
        check_alive()?;
        ensure!(!reporter.is_late(timeout), "timed out: `ottla up` has not carried out the change yet; it runs on");
        std::thread::sleep(POLL_INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_that_is_still_used_is_not_removed() {
        let folder = tempfile::tempdir().unwrap();
        let files = ["kafka.yaml", "client.yaml"].map(|name| folder.path().join(name));
        let kafka = "apiVersion: kafka.strimzi.io/v1\nkind: Kafka\nmetadata: {name: a}\n\
                     spec: {kafka: {replicas: 1, storage: {type: ephemeral}, \
                     listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}";
        std::fs::write(&files[0], kafka).unwrap();
        let bridge = |address: &str| {
            let head = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaBridge\nmetadata: {name: c}";
            format!("{head}\nspec: {{replicas: 1, bootstrapServers: '{address}'}}")
        };
        let registry = |cluster: &str| {
            let head = "apiVersion: ottla.io/v1alpha1\nkind: SchemaRegistry\nspec: {replicas: 1}";
            format!("{head}\nmetadata: {{name: c, labels: {{strimzi.io/cluster: {cluster}}}}}")
        };
        for (client, is_refused) in [
            (bridge("a-kafka-bootstrap:9092"), true),
            (bridge("b:1,a-kafka-brokers.default.svc:9092"), true),
            (bridge("a-kafka-bootstrap.other:9092"), false),
            (bridge("ba-kafka-bootstrap:9092"), false),
            (registry("a"), true),
            (registry("b"), false),
        ] {
            std::fs::write(&files[1], &client).unwrap();
            let mut sources = Sources::default();
            sources.add(&files, None).unwrap();
            let running = manifests::read(&sources).unwrap().kafkas;
            let arguments = Arguments { files: files[..1].to_vec(), namespace: None, timeout: None };
            let error = remove(&mut sources, &running, &arguments).err();
            let is_explained = error.map(|error| error.to_string().starts_with("Kafka default/a is still used by"));
            assert_eq!(is_explained, is_refused.then_some(true), "{client}");
        }
    }
}
