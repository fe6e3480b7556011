//! Validates storage and changes to it. Existing nodes keep their storage unless the change is supported: growing a
//! claim, adding or removing a volume, or changing `deleteClaim`.

use std::collections::BTreeSet;

use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, Meta};
use ottla_model::{names, quantity};

use super::ids;
use crate::model::{Node, Pool, Storage, Volume, VolumeSource};
use crate::rules::{remove_volume, resizing};
use crate::world::World;

/// Returns the storage of a pool and the volumes that are being removed, or `None` if the storage is refused.
pub(super) fn read(
    place: &Place<'_>,
    subject: &Subject,
    world: &World,
    cluster: &str,
    pool: &str,
    findings: &mut Findings,
) -> Option<(Storage, BTreeSet<Option<i64>>)> {
    let wanted = read_wanted(place, subject, findings)?;
    warn_of_loss(&wanted, place, subject, findings);
    let Some(present) = remembered(world, cluster, pool) else {
        refuse_forgotten(&wanted, place, subject, world, &names::pool(cluster, pool), findings);
        return Some((wanted, BTreeSet::new()));
    };
    Some(match why_refused(&as_claimed(&present, world, cluster, pool), &wanted) {
        None => merge(&present, wanted, &remove_volume::volumes_in_use(cluster, pool, world)),
        Some(why) => {
            let message = format!(
                "{} {why}, which cannot be done to nodes that exist: their storage stays as it is",
                place.path()
            );
            findings.warn(subject, Reason::KafkaStorage, message);
            (present, BTreeSet::new())
        }
    })
}

/// Returns the storage that a pool's nodes were created with, from their StatefulSet. While that is being replaced or
/// was deleted, the pool's ConfigMap is used, which is written earlier and never replaced.
fn remembered(world: &World, cluster: &str, pool: &str) -> Option<Storage> {
    let stateful_set = world.stateful_set(&names::pool(cluster, pool));
    let config = world.pool_config(cluster, pool);
    let read = |object: Meta<'_>| Storage::from_value(&serde_json::from_str(object.annotation(names::STORAGE)?).ok()?);
    let objects = [stateful_set.as_deref(), config.as_deref()].into_iter().flatten().copied();
    objects.filter(|object| object.has_our_labels(cluster)).find_map(read)
}

/// Returns the remembered storage with each size lowered to that of the volume's largest claim. A size that no claim
/// has reached, because the expansion was rejected or has failed, can then be taken back.
fn as_claimed(remembered: &Storage, world: &World, cluster: &str, pool: &str) -> Storage {
    let nodes = ids::started(cluster, pool, world);
    let mut storage = remembered.clone();
    for volume in &mut storage.volumes {
        let name = names::volume(volume.id);
        let VolumeSource::Claim { size, .. } = &mut volume.source else { continue };
        let claims = nodes.iter().filter_map(|node| world.claim(&names::claim(&name, &node.pod)));
        if let Some(largest) = claims.filter_map(resizing::reached).reduce(quantity::larger)
            && quantity::parse(largest) < quantity::parse(size)
        {
            largest.clone_into(size);
        }
    }
    storage
}

/// Refuses storage that omits a volume with data, for a recreated or adopted cluster. A node without that volume would
/// recreate its replicas empty.
fn refuse_forgotten(
    wanted: &Storage,
    place: &Place<'_>,
    subject: &Subject,
    world: &World,
    set: &str,
    findings: &mut Findings,
) {
    let claims = world.claims().filter(|(_, claim)| claim.is_bound());
    let of_node = |(name, claim): (&'_ str, Claim<'_>)| {
        let (volume, ordinal) = name.split_once(&format!("-{set}-"))?;
        let ordinal: u32 = ordinal.parse().ok()?;
        let is_empty = claim.annotation(names::EMPTIED) == Some("true");
        (!is_empty).then(|| (ordinal, volume.to_owned(), name.to_owned()))
    };
    let claims: Vec<(u32, String, String)> = claims.filter_map(of_node).collect();
    let is_wanted = |volume: &str| wanted.ids().into_iter().any(|id| names::volume(id) == volume);
    // A node that reuses none of its claims starts a new cluster.
    let has_wanted = |node: u32| claims.iter().any(|(ordinal, volume, _)| *ordinal == node && is_wanted(volume));
    if let Some((_, volume, claim)) = claims.iter().find(|(node, volume, _)| !is_wanted(volume) && has_wanted(*node)) {
        let message =
            format!("leaves out the volume {volume}, and the claim {claim} holds data: list it, or delete the claim");
        findings.refuse(subject, place.path(), message);
    }
}

/// Returns a placeholder for refused storage. It is never applied.
pub(super) fn none() -> Storage {
    Storage { volumes: vec![Volume { id: None, source: VolumeSource::Ephemeral { size_limit: None } }], metadata: 0 }
}

fn read_wanted(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<Storage> {
    let kind = place.field("type");
    warn_of_unused(place, subject, findings);
    if kind.text()? != "jbod" {
        // The only volume holds the metadata log anyway.
        place.field("kraftMetadata").take();
        let source = read_source(place, subject, findings)?;
        return Some(Storage { volumes: vec![Volume { id: None, source }], metadata: 0 });
    }
    let elements = place.field("volumes").elements();
    if elements.is_empty() {
        findings.refuse(subject, place.field("volumes").path(), "names no volume");
        return None;
    }
    let mut volumes = Vec::new();
    let mut marked = Vec::new();
    for element in &elements {
        let id = element.field("id");
        let Some(number) = id.whole() else {
            findings.refuse(subject, id.path(), "is missing: each volume of jbod needs an id of its own");
            return None;
        };
        if volumes.iter().any(|volume: &Volume| volume.id == Some(number)) {
            findings.refuse(subject, id.path(), format!("must be unique (got {number} twice)"));
        }
        if element.field("type").peek().is_some_and(|kind| kind == "jbod") {
            findings.refuse(subject, element.field("type").path(), "must be ephemeral or persistent-claim within jbod");
            return None;
        }
        warn_of_unused(element, subject, findings);
        if element.field("kraftMetadata").text().is_some() {
            marked.push(number);
        }
        volumes.push(Volume { id: Some(number), source: read_source(element, subject, findings)? });
    }
    if 1 < marked.len() {
        findings.refuse(
            subject,
            place.field("volumes").path(),
            "marks several volumes with kraftMetadata: mark at most one",
        );
    }
    volumes.sort_by_key(|volume| volume.id);
    let metadata = volumes.iter().position(|volume| marked.first().copied() == volume.id).unwrap_or(0);
    Some(Storage { volumes, metadata })
}

/// Warns about the fields that the type of a volume does not use.
fn warn_of_unused(place: &Place<'_>, subject: &Subject, findings: &mut Findings) {
    const OF_CLAIMS: [&str; 6] = ["size", "class", "volumeAttributesClass", "selector", "deleteClaim", "overrides"];
    let Some(kind) = place.field("type").text() else { return };
    for (name, field) in place.fields() {
        let is_used = match name {
            "sizeLimit" => kind == "ephemeral",
            "volumes" => kind == "jbod",
            "kraftMetadata" => kind != "jbod",
            _ => kind == "persistent-claim" || !OF_CLAIMS.contains(&name),
        };
        if !is_used {
            field.take();
            let message = format!("{} has no effect: storage of type {kind} does not use it", field.path());
            findings.warn(subject, Reason::UnsupportedFields, message);
        }
    }
}

/// Returns the entries of `overrides` for a volume.
fn overrides<'a>(storage: &Place<'a>, volume: &Volume) -> Vec<Place<'a>> {
    let place = match volume.id {
        None => Some(storage.clone()),
        id => storage.field("volumes").elements().into_iter().find(|element| element.field("id").whole() == id),
    };
    place.map(|place| place.field("overrides").enter().elements()).unwrap_or_default()
}

fn is_for(entry: &Place<'_>, node: &Node) -> bool {
    entry.field("broker").whole() == Some(node.id.0.into())
}

/// Checks the storage classes that older manifests give to single nodes. A StatefulSet creates all claims with one class,
/// so a new node with another is refused. A node that exists never is: its cluster must remain manageable.
pub(super) fn check_overrides(
    cluster: &str,
    pool: &Pool,
    place: &Place<'_>,
    subject: &Subject,
    world: &World,
    findings: &mut Findings,
) {
    let started = ids::started(cluster, &pool.name, world);
    for volume in &pool.storage.volumes {
        let VolumeSource::Claim { class, .. } = &volume.source else { continue };
        for entry in overrides(place, volume) {
            entry.take();
            let path = entry.path();
            let Some(node) = pool.nodes.iter().find(|node| is_for(&entry, node)) else {
                let message = format!("{path} has no effect: its field broker names no node of the pool");
                findings.warn(subject, Reason::UnsupportedFields, message);
                continue;
            };
            let Some(other) = entry.field("class").text().filter(|other| Some(*other) != class.as_deref()) else {
                findings.note(subject, format!("{path} is not needed: it names no other class than its volume"));
                continue;
            };
            let claim = world.claim(&names::claim(&names::volume(volume.id), &node.pod));
            let is_met = claim.is_some_and(|claim| claim.body()["spec"]["storageClassName"] == other);
            if is_met || world.platform.machine().is_some() {
                continue;
            }
            let why = format!(
                "must name the class of its volume, because all new claims of a pool get that one (got {other:?} for node {}); \
                 use a KafkaNodePool for each class",
                node.id
            );
            match claim.is_some() || started.contains(node) {
                true => findings.warn(subject, Reason::KafkaStorage, format!("{path} has no effect: it {why}")),
                false => findings.refuse(subject, path, why),
            }
        }
    }
}

fn read_source(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<VolumeSource> {
    if place.field("type").text()? == "ephemeral" {
        let size_limit = place.field("sizeLimit").text().map(str::to_owned);
        return Some(VolumeSource::Ephemeral { size_limit });
    }
    let size = place.field("size");
    match size.text() {
        None => {
            findings.refuse(subject, size.path(), "is missing: a persistent claim needs a size");
            None
        }
        Some(text) if quantity::parse(text).is_none_or(|bytes| bytes <= 0.0) => {
            findings.refuse(subject, size.path(), format!("must be a quantity such as 100Gi, and is \"{text}\""));
            None
        }
        Some(text) => Some(VolumeSource::Claim {
            size: quantity::rounded("storage", text),
            class: place.field("class").text().map(str::to_owned),
            attributes_class: place.field("volumeAttributesClass").text().map(str::to_owned),
            selector: place.field("selector").keys(),
            delete_claim: place.field("deleteClaim").flag().unwrap_or(false),
        }),
    }
}

fn warn_of_loss(wanted: &Storage, place: &Place<'_>, subject: &Subject, findings: &mut Findings) {
    if wanted.volumes.iter().any(|volume| matches!(volume.source, VolumeSource::Ephemeral { .. })) {
        let message = format!(
            "{} is ephemeral: a node loses its records whenever its pod is restarted, and only their replicas on other nodes remain",
            place.path()
        );
        findings.warn(subject, Reason::KafkaStorage, message);
    }
}

/// Warns about claims that differ from the spec: larger than both their size and their maximum, or of
/// another class because they predate the volume.
pub(super) fn warn_of_others(
    pool: &Pool,
    place: &Place<'_>,
    subject: &Subject,
    world: &World,
    findings: &mut Findings,
) {
    for (node, volume) in
        pool.nodes.iter().flat_map(|node| pool.storage.volumes.iter().map(move |volume| (node, volume)))
    {
        let VolumeSource::Claim { size, class, .. } = &volume.source else { continue };
        let name = names::claim(&names::volume(volume.id), &node.pod);
        let claim = world.claim(&name);
        let present_class = claim.and_then(|claim| claim.body()["spec"]["storageClassName"].as_str());
        let asks_for_it = |entry: &Place<'_>| is_for(entry, node) && entry.field("class").text() == present_class;
        if let (Some(class), Some(present)) = (class, present_class)
            && class != present
            && !overrides(place, volume).iter().any(asks_for_it)
        {
            let message = format!(
                "{} asks for the class {class}, and the claim {name} has {present} from before: it stays. For another disk, \
                 remove the volume, delete the claim, and add the volume again",
                place.path()
            );
            findings.warn(subject, Reason::KafkaStorage, message);
        }
        let bytes_max = pool.storage_bytes_max.map(|bytes| bytes as f64);
        let present = claim.and_then(resizing::reached).filter(|present| bytes_max < quantity::parse(present));
        if let Some(present) = present.filter(|present| quantity::larger(size, present) != size) {
            let message = format!(
                "{} asks for {size}, and the claim {name} has {present} already: a claim cannot shrink, so it stays",
                place.path()
            );
            findings.warn(subject, Reason::KafkaStorage, message);
        }
    }
}

/// Returns why existing nodes cannot change to the wanted storage. A change is applied entirely or not at all.
fn why_refused(present: &Storage, wanted: &Storage) -> Option<String> {
    let metadata = present.metadata_volume();
    let refused =
        present.volumes.iter().find_map(|volume| match wanted.volumes.iter().find(|other| other.id == volume.id) {
            None if volume.id == metadata => {
                Some(format!("removes the volume {} with the metadata log", names::volume(volume.id)))
            }
            None => None,
            Some(other) => why_not(&volume.source, &other.source),
        });
    let is_moved = metadata != wanted.metadata_volume();
    refused.or_else(|| is_moved.then(|| "moves the metadata log to another volume".to_owned()))
}

/// Returns the wanted storage plus the removed volumes, which stay until they are empty (see [`remove_volume`]). A removed
/// volume that is wanted again is added back once no pod still has it.
fn merge(present: &Storage, wanted: Storage, in_use: &BTreeSet<Option<i64>>) -> (Storage, BTreeSet<Option<i64>>) {
    let metadata = wanted.metadata_volume();
    let [before, after] = [present, &wanted].map(|storage| storage.ids().into_iter().collect::<BTreeSet<_>>());
    let leaving: BTreeSet<Option<i64>> = before.difference(&after).copied().collect();
    let is_possible = |volume: &Volume| before.contains(&volume.id) || !in_use.contains(&volume.id);
    let old = present.volumes.iter().filter(|volume| leaving.contains(&volume.id)).cloned();
    let volumes = wanted.volumes.into_iter().filter(is_possible).chain(old);
    (Storage::new(volumes.collect(), metadata), leaving)
}

fn why_not(present: &VolumeSource, wanted: &VolumeSource) -> Option<String> {
    match (present, wanted) {
        (VolumeSource::Ephemeral { .. }, VolumeSource::Ephemeral { .. }) => None,
        (
            VolumeSource::Claim { size, class, selector, .. },
            VolumeSource::Claim { size: size_wanted, class: class_wanted, selector: selector_wanted, .. },
        ) => {
            if quantity::parse(size_wanted) < quantity::parse(size) {
                Some(format!("shrinks a claim from {size} to {size_wanted}"))
            } else if class != class_wanted {
                Some("changes the class of a claim".to_owned())
            } else if selector != selector_wanted {
                Some("changes the selector of a claim".to_owned())
            } else {
                None
            }
        }
        _ => Some("changes the type of a volume".to_owned()),
    }
}
