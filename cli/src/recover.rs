//! `ottla recover`: brings a deleted cluster on Kubernetes back from its PersistentVolumes.
//!
//! `ottla_plan::recovery` makes the decisions. Everything is temporary until they have succeeded, so the command can be
//! interrupted and repeated.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Condition, Part, Status};
use ottla_model::names;
use ottla_model::view::{Meta, Pod};
use ottla_plan::recovery::{self, Candidate, Contents, READER_PATH, RECOVERING, ReaderSettings, Recovery};
use serde_json::{Value, json};

use crate::help::Examples;
use crate::kubectl::Kubectl;
use crate::print::{print_error, print_line};
use crate::status::table;

pub(crate) const EXAMPLES: Examples = &[
    ("List the volumes that a deleted cluster has left", "ottla recover my-cluster --namespace kafka --dry-run"),
    ("Bring it back", "ottla recover my-cluster --namespace kafka"),
];

const KAFKAS: &str = "kafkas.kafka.strimzi.io";
/// The interval between two calls of kubectl during a wait.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between progress messages during a wait.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// The limit of each wait. Kubernetes takes six minutes to detach a volume from a machine that has failed.
const WAIT_MAX: Duration = Duration::from_secs(600);

/// Options of `ottla recover`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The name of the deleted Kafka resource.
    cluster: String,
    /// The namespace that it was in, which is created if it is gone.
    #[arg(long, short)]
    namespace: String,
    /// List the volumes, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Restore only the claims, so that you or your GitOps tool can apply the manifests.
    #[arg(long)]
    claims_only: bool,
    /// Leave out this PersistentVolume. May be repeated.
    #[arg(long, value_name = "VOLUME")]
    skip: Vec<String>,
    /// Start the cluster without the nodes that lack a volume.
    #[arg(long)]
    allow_missing: bool,
    /// The broker image that reads the volumes. Defaults to that of the installed operator.
    #[arg(long)]
    image: Option<String>,
    /// The user that reads the volumes, if the cluster's pod template had its own `runAsUser`.
    #[arg(long, value_name = "ID")]
    user: Option<u32>,
}

/// Recovers a cluster, and waits until it is ready.
///
/// # Errors
/// If the cluster exists, its volumes do not suffice, or kubectl fails.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let Arguments { cluster, namespace, .. } = arguments;
    ensure!(names::is_valid(cluster), "the cluster must be the name of a Kafka resource (got {cluster:?})");
    let kubectl = &Kubectl { namespace };
    ensure!(
        kubectl.get(&[KAFKAS, cluster]).context("look for the cluster; the operator must be installed")?.is_null(),
        "Kafka {namespace}/{cluster} exists; only a deleted cluster can be recovered"
    );
    if !arguments.dry_run {
        clean_up(kubectl, cluster)?;
    }
    let mut volumes = kubectl.list(&["pv"])?;
    for skipped in &arguments.skip {
        let place = volumes.iter().position(|volume| volume["metadata"]["name"] == **skipped);
        volumes.remove(place.with_context(|| format!("--skip: there is no PersistentVolume {skipped}"))?);
    }
    let candidates =
        recovery::find(cluster, namespace, &volumes, &kubectl.list(&["pvc"])?).map_err(|why| anyhow!(why))?;
    if arguments.dry_run {
        let row = |one: &Candidate<'_>| {
            let [size, phase] = [&one.volume["spec"]["capacity"]["storage"], &one.volume["status"]["phase"]].map(text);
            [one.claim, one.name, size, phase].map(str::to_owned)
        };
        print_line(&table(["CLAIM", "VOLUME", "SIZE", "STATUS"], candidates.iter().map(row)));
        return Ok(());
    }
    let restored = read(kubectl, arguments, &candidates).and_then(|found| {
        let recovery = recovery::plan(cluster, namespace, &found).map_err(|why| anyhow!(why))?;
        check(kubectl, arguments, &recovery)?;
        restore_claims(kubectl, cluster, &recovery, &found).map(|()| recovery)
    });
    // The next run cleans up first, so a failure here must not hide the cause.
    let recovery = restored.inspect_err(|_| drop(clean_up(kubectl, cluster)))?;
    for pod in &recovery.missing {
        print_error(&format!(
            "note: pod {pod} lacks a volume and will not start; to give it new disks once the other nodes have its data: kubectl \
             annotate pod {pod} --namespace {namespace} {}=true",
            names::DELETE_POD_AND_CLAIMS
        ));
    }
    if !arguments.claims_only {
        return start(kubectl, cluster, &recovery);
    }
    let claims: Vec<&str> = recovery.claims.iter().map(|claim| claim.key.name.as_str()).collect();
    print_line(&format!(
        "These claims are restored:\n  {}\nApply the KafkaUsers and the pools, and then the Kafka resource. The pools must have a \
         node for each claim; scale down afterwards.",
        claims.join("\n  ")
    ));
    Ok(())
}

/// Deletes the readers, and the claims that did not become the cluster's. Their volumes are retained.
fn clean_up(kubectl: &Kubectl<'_>, cluster: &str) -> Result<()> {
    let timeout = format!("--timeout={}s", WAIT_MAX.as_secs());
    kubectl.run(&["delete", "pods,pvc", "--selector", &format!("{RECOVERING}={cluster}"), &timeout]).map(drop)
}

/// Mounts each volume in a pod, and returns the contents by claim.
fn read(
    kubectl: &Kubectl<'_>,
    arguments: &Arguments,
    candidates: &[Candidate<'_>],
) -> Result<BTreeMap<String, Contents>> {
    let (cluster, settings) = (&arguments.cluster, settings(kubectl, arguments)?);
    if kubectl.get(&["namespace", kubectl.namespace])?.is_null() {
        kubectl.run(&["create", "namespace", kubectl.namespace])?;
    }
    wait(|| Ok(kubectl.get(&["serviceaccount", "default"])?.is_null().then(|| "there is no ServiceAccount".into())))?;
    print_error("reading the volumes");
    let mut objects = Vec::new();
    for candidate in candidates {
        if !candidate.is_claimed {
            kubectl.patch("pv", candidate.name, &candidate.reservation())?;
            objects.push(candidate.render_claim(cluster));
        }
        objects.push(candidate.render_reader(cluster, &settings));
    }
    kubectl.write("create", &objects)?;
    let (mut found, mut rows) = (BTreeMap::new(), Vec::new());
    for candidate in candidates {
        let reader = candidate.reader();
        let started = wait(|| {
            let pod = kubectl.get(&["pod", &reader])?;
            let pod = Pod::of(&pod);
            Ok((!pod.is_ready()).then(|| format!("pod {reader} is not ready {}", pod.why_not_ready())))
        });
        let command = ["exec", &reader, "--container", names::CONTAINER, "--", "/ottla-broker", "volume", READER_PATH];
        let output = started.and_then(|()| kubectl.run(&command));
        let attempt = || format!("read the volume of {} (`--skip {}` leaves it out)", candidate.claim, candidate.name);
        let contents = Contents::parse(&output.with_context(attempt)?);
        let ids = contents.as_ref().map(|contents| (contents.cluster_id.clone(), contents.node_id.to_string()));
        let (cluster_id, node_id) = ids.unwrap_or_else(|| ("(empty)".to_owned(), String::new()));
        rows.push([candidate.claim.to_owned(), candidate.name.to_owned(), cluster_id, node_id]);
        found.extend(contents.map(|contents| (candidate.claim.to_owned(), contents)));
    }
    print_line(&table(["CLAIM", "VOLUME", "CLUSTER ID", "NODE"], rows.into_iter()));
    Ok(found)
}

/// Returns the operator's settings for pods, so that readers are admitted wherever brokers are.
fn settings(kubectl: &Kubectl<'_>, arguments: &Arguments) -> Result<ReaderSettings> {
    let mut operator = kubectl.operator_settings()?;
    operator.image = arguments.image.clone().unwrap_or(operator.image);
    ensure!(!operator.image.is_empty(), "no operator was found; install it, or add --image");
    Ok(ReaderSettings { operator, machines: kubectl.list(&["nodes"])?, user: arguments.user })
}

/// Checks that a recovery is complete, and takes nothing from another cluster.
fn check(kubectl: &Kubectl<'_>, arguments: &Arguments, recovery: &Recovery) -> Result<()> {
    ensure!(
        recovery.missing.is_empty() || arguments.allow_missing,
        "no data was found for a volume of {}; restore it, or add --allow-missing to start the other nodes",
        Vec::from_iter(recovery.missing.iter().cloned()).join(", ")
    );
    ensure!(
        !recovery.manifests.is_empty() || arguments.claims_only,
        "the manifests were too large to keep on the volumes; add --claims-only, and apply your own"
    );
    for pool in kubectl.list(&["kafkanodepools.kafka.strimzi.io"])? {
        let (name, owner) = (text(&pool["metadata"]["name"]), Meta::of(&pool).label(names::CLUSTER));
        let is_needed =
            recovery.manifests.iter().any(|one| one["kind"] == pool["kind"] && one["metadata"]["name"] == name);
        if let Some(owner) = owner.filter(|owner| is_needed && *owner != arguments.cluster) {
            bail!(
                "the cluster needs a KafkaNodePool {name}, and Kafka {owner} has one; replace that with a pool of another name"
            );
        }
    }
    Ok(())
}

/// Hands the claims with data to the cluster, removes all that is temporary, and creates the claims of missing volumes.
fn restore_claims(
    kubectl: &Kubectl<'_>,
    cluster: &str,
    recovery: &Recovery,
    found: &BTreeMap<String, Contents>,
) -> Result<()> {
    let (present, missing): (Vec<_>, Vec<_>) =
        recovery.claims.iter().partition(|claim| found.contains_key(&claim.key.name));
    for claim in present {
        let mut metadata = claim.body["metadata"].clone();
        metadata["labels"][RECOVERING] = Value::Null;
        kubectl.patch("pvc", &claim.key.name, &json!({"metadata": metadata}))?;
    }
    clean_up(kubectl, cluster)?;
    for claim in missing {
        let (name, existing) = (&claim.key.name, kubectl.get(&["pvc", &claim.key.name])?);
        if existing["spec"]["volumeName"] != claim.body["spec"]["volumeName"] {
            ensure!(
                existing.is_null(),
                "claim {name} exists, but its volume is empty, lost or skipped; delete the claim"
            );
            kubectl.write("create", std::slice::from_ref(&claim.body))?;
        }
    }
    Ok(())
}

/// Applies the manifests, and waits for the cluster.
fn start(kubectl: &Kubectl<'_>, cluster: &str, recovery: &Recovery) -> Result<()> {
    // The operator restores the CAs from their copy, which lives as long as the claims.
    let has_authority = !kubectl.get(&["secret", &format!("{cluster}-cluster-ca-cert")])?.is_null()
        || !kubectl.get(&["secret", &names::retained_authorities(cluster)])?.is_null();
    // kubectl goes on after an error, and the cluster must not start without one of its pools.
    for manifest in &recovery.manifests {
        kubectl.write("apply", std::slice::from_ref(manifest))?;
    }
    if !has_authority {
        print_error(&format!(
            "note: the cluster CA is gone; TLS clients need the new Secret {cluster}-cluster-ca-cert"
        ));
    }
    if recovery.omits_user_operator {
        print_error(
            "note: spec.entityOperator.userOperator is left out, because it removes users that have no KafkaUser; apply your \
             KafkaUsers, and then add it again",
        );
    }
    if !recovery.missing.is_empty() {
        print_line(&format!("{cluster} is starting without the nodes that lack a volume"));
        return Ok(());
    }
    print_error("starting the cluster");
    let started = wait(|| {
        let status = KafkaStatus::decode(&kubectl.get(&[KAFKAS, cluster])?["status"]);
        if status.phase() == "Rejected" {
            bail!("{}", status.conditions().first().and_then(Condition::message).unwrap_or_default());
        }
        let why =
            status.condition("NotReady").map_or("no operator has seen it", |found| found.message().unwrap_or_default());
        Ok((!status.holds("Ready")).then(|| why.to_owned()))
    });
    started.with_context(|| format!("Kafka {cluster} is restored, but not ready; the operator keeps trying"))?;
    print_line(&format!("{cluster} is ready"));
    Ok(())
}

/// Polls until `obstacle` returns none, and reports it meanwhile.
fn wait(obstacle: impl Fn() -> Result<Option<String>>) -> Result<()> {
    let (began, mut reported) = (Instant::now(), Instant::now());
    while let Some(why) = obstacle()? {
        ensure!(began.elapsed() < WAIT_MAX, "{why}");
        if REPORT_INTERVAL < reported.elapsed() {
            print_error(&format!("  … {why}"));
            reported = Instant::now();
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
