//! `ottla diff`: says what applying manifests would do to running clusters, and changes nothing.
//!
//! [`ottla_plan::forecast`] predicts. `site` reads the resources and objects, `cluster` plans one cluster with them,
//! and `pruned` finds the other objects that take records along.

mod cluster;
mod pruned;
mod site;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Result, bail, ensure};
use clap::Args;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::Kafka;
use ottla_local::manifests::{Level, Manifests, parse_namespace, survey};
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_plan::forecast::{Commit, Effects, Kind, Verdict, title_of};
use serde::Deserialize;
use serde_json::{Value, json};

use self::site::Site;
use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Output, Table};
use crate::print::{check_written, print_line};

pub(crate) const EXAMPLES: Examples = &[
    ("Say what applying a folder would do", "ottla diff manifests/"),
    ("Count what only the earlier commit has as deleted", "ottla diff manifests/ --before main/manifests/"),
    ("Count all that the files lack as deleted, and read standard input", "ottla diff --prune - < rendered.yaml"),
    ("Limit that to one team's resources on Kubernetes", "ottla diff manifests/ --prune --selector team=shop"),
];

/// The exit status if something is lost or refused. Errors have 1, and errors of usage 2.
const DESTRUCTIVE: u8 = 3;
/// The exit status if no loss was found, but something could not be checked.
const INCOMPLETE: u8 = 4;

/// Options of `ottla diff`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Manifests, or folders of them; `-` is standard input.
    #[arg(value_name = "FILE", required_unless_present = "named")]
    files: Vec<PathBuf>,
    /// The same, as for `ottla up` and kubectl.
    #[arg(long = "filename", short = 'f', num_args = 1.., value_name = "FILE")]
    named: Vec<PathBuf>,
    /// The manifests of the earlier commit. Resources that only they have count as deleted. May be repeated.
    #[arg(long, value_name = "FILE", conflicts_with = "prune")]
    before: Vec<PathBuf>,
    /// Count the resources that the files lack as deleted, in all namespaces that the files use.
    #[arg(long)]
    prune: bool,
    /// Prune only the resources with these labels, such as `team=shop`.
    #[arg(long, short = 'l', requires = "prune", value_name = "LABELS")]
    selector: Option<String>,
    /// The namespace of the resources that name none [default: that of kubectl, or of `ottla up`].
    #[arg(long, short, value_parser = parse_namespace)]
    namespace: Option<String>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Prints the effects of the manifests, and returns the exit status for them.
///
/// # Errors
/// If the files or the resources cannot be read. What else cannot be read is reported as unchecked.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<ExitCode> {
    let effects = predict(state, arguments)?;
    let verdict = effects.verdict();
    if arguments.output.is_json() {
        print_line(&format!("{:#}", json!({"verdict": verdict, "effects": effects.0})));
    } else {
        let rows = effects.0.iter().map(|one| json!([one.kind, one.subject, one.detail]));
        arguments.output.table(&Table::new("effect subject detail", rows), "nothing would change");
    }
    check_written()?;
    let (status, summary) = match verdict {
        Verdict::Harmless => (0, "harmless: nothing would be lost or refused"),
        Verdict::Incomplete => (INCOMPLETE, "incomplete: no loss was found, but not everything could be checked"),
        Verdict::Destructive => (DESTRUCTIVE, "destructive: records, volumes or rights would be lost"),
        Verdict::Refused => (DESTRUCTIVE, "refused: a part of the change would not be carried out"),
    };
    if arguments.prune {
        arguments.output.remark(
            "note: only --before notices definitions, PersistentVolumes, and namespaces that the files no longer use",
        );
    } else if arguments.before.is_empty() {
        arguments.output.remark("note: no resource counts as deleted without --before or --prune");
    }
    arguments.output.remark(summary);
    Ok(status.into())
}

fn predict(state: &Path, arguments: &Arguments) -> Result<Effects> {
    let Arguments { files, named, before, target, .. } = arguments;
    let files = [&files[..], named].concat();
    let streams = files.iter().chain(before).filter(|file| file.as_os_str() == "-");
    ensure!(streams.count() <= 1, "standard input can be read only once (got - twice); write the others into a file");
    let site = Site::open(state, target, arguments.namespace.as_deref())?;
    let [manifests, earlier] = [&files, before].map(|paths| survey(&site.sources(paths)));
    if let Some(error) = earlier.remarks.iter().find(|remark| remark.level == Level::Error) {
        bail!("--before: {error}");
    }
    let mut effects = Effects::default();
    for error in manifests.remarks.iter().filter(|remark| remark.level == Level::Error) {
        let Some(resource) = &error.resource else { bail!("{error}") };
        effects.add(Kind::Refuse, resource, format!("{}: {}", error.place(), error.message));
    }
    // A document with an error is left out, and would count as pruned.
    if !effects.0.is_empty() {
        return Ok(effects);
    }
    // A renderer that fails prints nothing.
    ensure!(0 < manifests.count() + earlier.count(), "the files have no resource of Strimzi or Ottla to compare");
    let (commit, namespaces) = read_commit(&site, arguments, &manifests, &earlier)?;
    let (mut effects, runtime) = (commit.effects(), clusters::runtime()?);
    for note in manifests.remarks.iter().chain(&earlier.remarks).filter(|remark| remark.level == Level::Note) {
        effects.add(Kind::Unchecked, note.place(), &note.message);
    }
    pruned::add_removed(&manifests, &earlier, &mut effects);
    if arguments.prune {
        pruned::add_lacking(&site, &manifests, (&namespaces, arguments.selector.as_deref()), &mut effects);
    }
    if !before.is_empty() && earlier.count() + earlier.objects.len() + earlier.cluster_wide.len() == 0 {
        effects.add(Kind::Unchecked, "--before", "its files have no resource, so no deletion can be noticed");
    }
    for kafka in commit.clusters() {
        effects.0.append(&mut runtime.block_on(cluster::predict(&site, &commit, &kafka))?.0);
    }
    Ok(effects)
}

/// Reads the present resources, and applies the manifests to them in memory. Also returns the namespaces of `--prune`.
fn read_commit(
    site: &Site<'_>,
    arguments: &Arguments,
    manifests: &Manifests,
    earlier: &Manifests,
) -> Result<(Commit, BTreeSet<String>)> {
    let (mut applied, earlier_resources) = (resources(manifests), resources(earlier));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let all = || applied.iter().chain(&earlier_resources);
    let own = BTreeSet::from_iter(all().map(|resource| text(&resource["metadata"]["namespace"])));
    let homes = all().filter_map(|resource| Meta::of(resource).label(names::CLUSTER_NAMESPACE).map(str::to_owned));
    let of_objects = manifests.objects.iter().chain(&earlier.objects).map(|(namespace, _)| namespace.clone());
    let namespaces: BTreeSet<String> =
        own.iter().cloned().chain(homes).chain(of_objects).chain(site.namespace()).collect();
    let kinds = all().map(|resource| text(&resource["kind"])).collect();
    let mut present = site.resources(&namespaces, &kinds, None)?;
    // A Kafka may serve the topics and users of a namespace that the files do not use.
    let watched = watched_namespaces(present.iter().chain(&applied));
    let known = BTreeSet::from_iter(present.iter().map(title_of));
    let further = site.resources(&(&watched - &namespaces), &kinds, None)?;
    present.extend(further.into_iter().filter(|resource| !known.contains(&title_of(resource))));
    // In the wrong namespace or context, everything would be new, and nothing would be deleted.
    if let Some(first) = earlier_resources.first() {
        ensure!(
            earlier_resources.iter().any(|resource| known.contains(&title_of(resource))),
            "--before: none of its resources exists, such as {}; check --namespace and kubectl's context",
            title_of(first)
        );
    }
    ensure!(
        !arguments.prune || arguments.selector.is_some() || !own.is_empty(),
        "--prune: the files have no resource of Strimzi or Ottla, so no namespace is compared; use --before or --selector"
    );
    let pruned = match (arguments.prune, &arguments.selector) {
        (false, _) => earlier_resources.clone(),
        (true, Some(selector)) => site.resources(&namespaces, &kinds, Some(selector))?,
        (true, None) => {
            present.iter().filter(|one| own.contains(&text(&one["metadata"]["namespace"]))).cloned().collect()
        }
    };
    let pruned = BTreeSet::from_iter(pruned.iter().map(title_of));
    if let Some(chosen) = site.chosen() {
        let is_chosen = |resource: &Value| match resource["kind"] == "Kafka" {
            true => resource["metadata"]["name"] == chosen,
            false => Meta::of(resource).label(names::CLUSTER) == Some(chosen),
        };
        let titles = BTreeSet::from_iter(present.iter().chain(&applied).filter(|one| is_chosen(one)).map(title_of));
        ensure!(!titles.is_empty(), "neither the files nor their namespaces have a Kafka {chosen}");
        present.retain(|resource| titles.contains(&title_of(resource)));
        applied.retain(|resource| titles.contains(&title_of(resource)));
    }
    let objects = changed_objects(manifests, earlier);
    let commit = Commit::new(present, applied, |title| pruned.contains(title), ottla_local::now());
    Ok((Commit { objects, ..commit }, if arguments.selector.is_some() { namespaces } else { own }))
}

fn watched_namespaces<'a>(resources: impl Iterator<Item = &'a Value>) -> BTreeSet<String> {
    let kafkas = resources.filter(|one| one["kind"] == "Kafka").filter_map(|one| Kafka::deserialize(one).ok());
    let watched = |kafka: Kafka| {
        [Entities::Topics, Entities::Users]
            .map(|of| kafka.spec.watched_namespace(of, kafka.namespace()).map(str::to_owned))
    };
    kafkas.flat_map(watched).flatten().collect()
}

/// Returns the Secrets and ConfigMaps that differ between two sets of manifests, as the later set has them.
fn changed_objects(manifests: &Manifests, earlier: &Manifests) -> BTreeMap<(String, ObjectKey), Option<Value>> {
    let [after, before] = [manifests, earlier].map(|manifests| {
        let objects = manifests.objects.iter();
        let objects =
            objects.filter(|(_, object)| [ObjectKind::Secret, ObjectKind::ConfigMap].contains(&object.key.kind));
        BTreeMap::from_iter(objects.map(|(home, object)| ((home.clone(), object.key.clone()), &object.body)))
    });
    let changed = after.keys().chain(before.keys()).filter(|key| after.get(*key) != before.get(*key));
    changed.map(|key| (key.clone(), after.get(key).copied().cloned())).collect()
}

fn resources(manifests: &Manifests) -> Vec<Value> {
    let Manifests { kafkas, pools, topics, users, accesses, rebalances, workers, connectors, servers, schemas, .. } =
        manifests;
    let lists = json!([kafkas, pools, topics, users, accesses, rebalances, workers, connectors, servers, schemas]);
    serde_json::from_value::<Vec<Vec<Value>>>(lists).expect("they are lists").concat()
}
