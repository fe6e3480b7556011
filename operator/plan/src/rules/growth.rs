//! Asks for larger volumes before brokers fill them, up to the maximum in the annotation `ottla.io/storage-max`.
//!
//! Only claims are patched, so that GitOps tools see no drift. `resizing` keeps the larger request, and reports on it. The
//! claims of a pool follow the largest, because any node may have to take over another's replicas.

use std::collections::BTreeMap;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, Pod};
use ottla_model::{ObjectKind, names, quantity};
use ottla_vocabulary::Timestamp;
use serde_json::json;

use crate::access;
use crate::model::{Node, Nodes, Pool, Spec, Volume, VolumeSource};
use crate::plan::Action;
use crate::question::ObservedDirectory;
use crate::rules::{Pass, Steps, founding, resizing};

/// Annotation that users set on a pool, or on a Kafka for all its pools: the size up to which each claim may grow.
pub(crate) const STORAGE_MAX: &str = "ottla.io/storage-max";
/// Annotation of a pool's ConfigMap: the bytes of each volume that has grown. The size must outlive a pool's only claim.
pub(crate) const GROWN: &str = "ottla.io/grown-volumes";
/// Annotation of a claim: a time in milliseconds, and the bytes that were used then.
const SAMPLE: &str = "ottla.io/used-bytes";

/// A volume grows at this use. It is below the 80% at which healing moves replicas and brokers empty their trash.
const FULL_PERCENT: u64 = 75;
/// A trend counts from this use. Below it, new topics that fill up to their retention would waste space for good.
const TREND_PERCENT: u64 = 50;
/// A volume also grows if its trend fills it within this time, for which clouds may refuse the next change.
const HORIZON_MS: u64 = 6 * 3_600_000;
/// The time over which a trend is measured. It spans several runs of retention, which frees whole segments.
const TREND_MS: u64 = 30 * 60_000;
/// The interval at which brokers are asked.
const INTERVAL_MS: i64 = 30_000;
const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
/// Azure's Standard and Premium disks cannot grow past this size while they are attached, so one step ends at it.
const AZURE_ATTACHED_BYTES_MAX: u64 = 4096 * GIB;

/// The bytes of each volume that is larger than its spec, by its name.
type Grown = BTreeMap<String, u64>;

/// The sizes between which the claims of one volume stay.
#[derive(Clone, Copy)]
struct Bounds {
    bytes_min: u64,
    bytes_max: u64,
}

/// The use of a volume, without its trash.
#[derive(Clone, Copy)]
struct Usage {
    used_bytes: u64,
    total_bytes: u64,
}

/// Returns whether an action asks for a larger volume.
pub fn is_request(action: &Action) -> bool {
    matches!(action, Action::Patch { key, patch, .. }
        if key.kind == ObjectKind::PersistentVolumeClaim && patch["spec"]["resources"].is_object())
}

/// Returns whether an action comes from this rule.
pub(crate) fn is_own(action: &Action) -> bool {
    is_request(action) || matches!(action, Action::Annotate { annotation: SAMPLE, .. })
}

/// Returns the maximum of a pool in bytes, if its claims can grow.
pub(crate) fn read_max(pass: &Pass<'_>, pool: &Pool, findings: &mut Findings) -> Option<u64> {
    let resource = pass.pools.iter().find(|resource| resource.name() == pool.name);
    let own = resource.and_then(|resource| resource.annotation(STORAGE_MAX));
    let text = own.or_else(|| pass.kafka.annotation(STORAGE_MAX).filter(|_| pool.is_broker))?;
    let why = match bytes(text) {
        None => format!("it must be a quantity such as 2Ti (got {text:?})"),
        Some(_) if pass.world.platform.machine().is_some() => "the nodes share the disk of this machine".to_owned(),
        Some(_) if !pool.is_broker || !founding::has_disk(pool) => "only the claims of brokers grow".to_owned(),
        max => return max,
    };
    let subject = if own.is_some() { Subject::Pool(pool.name.clone()) } else { Subject::Kafka };
    let message = format!("the annotation {STORAGE_MAX} has no effect on the pool {}: {why}", pool.name);
    findings.warn(&subject, Reason::InvalidAnnotation, message);
    None
}

/// Decides which claims grow. Also returns the value of [`GROWN`] for each pool that needs one.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    findings: &mut Findings,
) -> (BTreeMap<String, String>, Steps) {
    let mut records = BTreeMap::new();
    let mut steps = Steps::default();
    for pool in &nodes.pools {
        let Some(bytes_max) = pool.storage_bytes_max else { continue };
        let grown = grown(pass, pool, bytes_max);
        for volume in pool.storage.volumes.iter().filter(|volume| !pool.leaving.contains(&volume.id)) {
            let volume_name = names::volume(volume.id);
            let bounds = Bounds { bytes_min: grown.get(&volume_name).copied().unwrap_or(0), bytes_max };
            for node in &pool.nodes {
                let directory = observe(pass, spec, node, volume);
                let name = names::claim(&volume_name, &node.pod);
                steps.actions.extend(decide_for(pass, &name, directory, bounds, findings));
            }
        }
        records.extend((!grown.is_empty()).then(|| (pool.name.clone(), json!(grown).to_string())));
        steps.look_at(Some(Timestamp(pass.now.0 + INTERVAL_MS)));
    }
    (records, steps)
}

/// Returns the largest sizes that the claims of a pool have reached. A request that fails does not spread.
fn grown(pass: &Pass<'_>, pool: &Pool, bytes_max: u64) -> Grown {
    let record = pass.world.pool_config(pass.kafka.name(), &pool.name).and_then(|config| config.annotation(GROWN));
    let recorded: Grown = record.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let of_volume = |volume: &Volume| {
        let VolumeSource::Claim { size, .. } = &volume.source else { return None };
        let name = names::volume(volume.id);
        let claims = pool.nodes.iter().filter_map(|node| pass.world.claim(&names::claim(&name, &node.pod)));
        let sizes = claims.filter_map(resizing::reached).filter_map(bytes);
        let largest = sizes.chain(recorded.get(&name).copied()).max()?.min(bytes_max);
        (bytes(size)? < largest).then_some((name, largest))
    };
    pool.storage.volumes.iter().filter_map(of_volume).collect()
}

/// Returns the log directory on a claim, if its broker answers.
fn observe<'a>(pass: &Pass<'a>, spec: &Spec, node: &Node, volume: &Volume) -> Option<&'a ObservedDirectory> {
    if !matches!(volume.source, VolumeSource::Claim { .. }) || !pass.world.pod(&node.pod).is_some_and(Pod::is_up) {
        return None;
    }
    let access = access::to_node(&spec.name, &spec.namespace, &node.pod, pass.inquiry);
    let path = spec.platform.log_directory(&node.pod, volume.id, &node.id.to_string());
    pass.inquiry.directories(access)?.ok()?.iter().find(|directory| directory.path == path)
}

/// Returns the next step for one claim.
fn decide_for(
    pass: &Pass<'_>,
    name: &str,
    directory: Option<&ObservedDirectory>,
    bounds: Bounds,
    findings: &mut Findings,
) -> Option<Action> {
    let claim = pass.world.claim(name).filter(|claim| !claim.is_terminating())?;
    let capacity = bytes(claim.capacity()?)?;
    if capacity < bytes(claim.request()?)? {
        return None;
    }
    let usage = directory.and_then(|directory| measure(directory, capacity));
    let need = usage.and_then(|usage| why_too_small(claim, usage, pass.now));
    let key = ObjectKind::PersistentVolumeClaim.named(name);
    let (size, why) = match need {
        Some(why) if capacity < bounds.bytes_max => {
            (next_size(capacity).clamp(bounds.bytes_min, bounds.bytes_max), why)
        }
        Some(why) => {
            let message = format!(
                "the claim {name} cannot grow beyond {STORAGE_MAX} ({}), and {why}: raise the annotation, add brokers, or \
                 shorten the retention of topics",
                size_text(bounds.bytes_max)
            );
            findings.warn(&Subject::Kafka, Reason::Resizing, message);
            return None;
        }
        None if capacity < bounds.bytes_min => (bounds.bytes_min, "its pool has grown".to_owned()),
        None => {
            let usage = usage?;
            let value = usage.reaches(TREND_PERCENT).then(|| format!("{} {}", pass.now.0, usage.used_bytes));
            let is_due = sample(claim, pass.now).map_or(value.is_some(), |(age_ms, _)| TREND_MS <= age_ms);
            return is_due.then_some(Action::Annotate { key, annotation: SAMPLE, value });
        }
    };
    let size = size_text(size);
    // Without its sample, one trend cannot cause a second step.
    let patch =
        json!({"metadata": {"annotations": {SAMPLE: null}}, "spec": {"resources": {"requests": {"storage": size}}}});
    Some(Action::Patch { key, patch, because: format!("grows to {size}, because {why}") })
}

fn measure(directory: &ObservedDirectory, capacity: u64) -> Option<Usage> {
    let (total_bytes, free_bytes) = directory.space?;
    let margin = capacity / 4;
    if capacity.saturating_add(margin) < total_bytes {
        // The claim is a folder of a larger file system, which others fill too.
        let sizes = directory.replicas.values().chain(directory.arriving.values());
        return Some(Usage { used_bytes: sizes.copied().fold(0, u64::saturating_add), total_bytes: capacity });
    }
    // A file system that has not followed the last step would not follow the next one.
    let has_followed = capacity - margin <= total_bytes;
    has_followed.then_some(Usage { used_bytes: total_bytes.saturating_sub(free_bytes), total_bytes })
}

/// Returns why a volume must grow. The text has no measured figure, which would rewrite the status in every pass.
fn why_too_small(claim: Claim<'_>, usage: Usage, now: Timestamp) -> Option<String> {
    if usage.reaches(FULL_PERCENT) {
        return Some(format!("it is at least {FULL_PERCENT}% full"));
    }
    let (age_ms, before) = sample(claim, now).filter(|(age_ms, _)| TREND_MS <= *age_ms)?;
    let expected = u128::from(usage.used_bytes.saturating_sub(before)) * u128::from(HORIZON_MS) / u128::from(age_ms);
    let fills = u128::from(usage.total_bytes.saturating_sub(usage.used_bytes)) <= expected;
    (fills && usage.reaches(TREND_PERCENT)).then(|| "it would be full within six hours".to_owned())
}

/// Returns the age of a claim's sample in milliseconds, and its bytes.
fn sample(claim: Claim<'_>, now: Timestamp) -> Option<(u64, u64)> {
    let (time, used) = claim.annotation(SAMPLE)?.split_once(' ')?;
    let age_ms = now.0.checked_sub(time.parse().ok()?)?;
    Some((u64::try_from(age_ms).ok()?, used.parse().ok()?))
}

/// Returns half as much again, in whole units. Steps are large, because clouds limit how often a volume may change.
fn next_size(capacity: u64) -> u64 {
    let unit = if capacity < GIB { MIB } else { GIB };
    let size = capacity.saturating_add(capacity / 2).div_ceil(unit).saturating_mul(unit);
    if capacity < AZURE_ATTACHED_BYTES_MAX { size.min(AZURE_ATTACHED_BYTES_MAX) } else { size }
}

fn bytes(text: &str) -> Option<u64> {
    quantity::parse(text).filter(|number| 1.0 <= *number).map(|number| number as u64)
}

fn size_text(size: u64) -> String {
    let unit = [(GIB, "Gi"), (MIB, "Mi")].into_iter().find(|(unit, _)| size.is_multiple_of(*unit));
    unit.map_or_else(|| size.to_string(), |(unit, suffix)| format!("{}{suffix}", size / unit))
}

impl Usage {
    fn reaches(self, percent: u64) -> bool {
        u128::from(self.total_bytes) * u128::from(percent) <= u128::from(self.used_bytes) * 100
    }
}
