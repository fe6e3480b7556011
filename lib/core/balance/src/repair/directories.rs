//! Relieves full directories, and balances the directories within each broker.

use super::{Pauses, choose, impediment, settle};
use crate::model::{Model, Slot};
use crate::{Dimension, DirectoryState, Mode, Obstacle, Reason};

/// The least distance from a directory's share to the edge of its band.
const SLACK_BYTES_MIN: f64 = (1 << 20) as f64;
/// The most passes over a broker's replicas. The second rarely finds anything.
const PASSES_MAX: usize = 4;

/// The share of a directory in its broker's bytes, and the distance from it that costs nothing.
#[derive(Clone, Copy)]
struct Band {
    disk: usize,
    share: f64,
    slack: f64,
}

/// Brings the directories above `trigger_percent` down to the relieved usage, the fullest first.
pub(crate) fn relieve(model: &mut Model<'_>, trigger_percent: u32, pauses: &Pauses, obstacles: &mut Vec<Obstacle>) {
    let limits = model.request.limits;
    let mut full: Vec<_> = model.full_disks(trigger_percent).map(|disk| (model.usage(disk), disk)).collect();
    full.sort_by_key(|(usage, _)| std::cmp::Reverse(usage.percent));
    for (usage, disk) in full {
        let reason = Reason::DirectoryFull(usage);
        model.disks[disk].is_closed = true;
        // A target is never filled beyond the source's goal, or the next plan would move the replica back.
        shed(model, disk, limits.disk_relieved_percent, &reason, pauses);
        shed(model, disk, limits.disk_full_percent, &reason, pauses);
        if 0 < model.disks[disk].bytes_above(limits.disk_full_percent) {
            obstacles.push(Obstacle::StillFull(model.usage(disk)));
        }
    }
}

/// Moves replicas between the directories of each broker, until their usage is within the band.
pub(crate) fn balance_directories(model: &mut Model<'_>) {
    for node in 0..model.nodes.len() {
        let bands = bands(model, node, model.request.limits.balanced_percent);
        let is_free = |part: &usize| model.parts[*part].is_free;
        let mut parts: Vec<usize> = model.nodes[node].held.iter().map(|part| *part as usize).filter(is_free).collect();
        parts.sort_by_key(|part| (model.parts[*part].bytes(), *part));
        for _ in 0..PASSES_MAX {
            // Large replicas go first, as long as all of their bytes help. Small ones then close the remaining gap.
            let large = parts.iter().rev().filter(|part| shift(model, **part, &bands, 0.999)).count();
            let small = parts.iter().filter(|part| shift(model, **part, &bands, 0.001)).count();
            if large + small == 0 {
                break;
            }
        }
    }
}

/// Returns the sum over all brokers of the bytes outside their directories' bands, relative to the broker's bytes.
pub(crate) fn directory_imbalance(model: &Model<'_>) -> f64 {
    let of_node = |node: usize| {
        let bands = bands(model, node, model.request.limits.balanced_percent);
        let outside: f64 = bands.iter().map(|band| band.outside(model, 0.0)).sum();
        outside / bands.iter().map(|band| band.share).sum::<f64>().max(1.0)
    };
    (0..model.nodes.len()).map(of_node).sum()
}

/// Returns how far a broker's directories are beyond the bands of a skew, in percent of its bytes. Nearly empty ones do
/// not count.
pub(crate) fn directory_skew(model: &Model<'_>, node: usize) -> u64 {
    let bands = bands(model, node, model.request.limits.skewed_percent);
    let is_used = |band: &Band| {
        let disk = &model.disks[band.disk];
        disk.total.is_some_and(|total| total / 10 <= disk.held)
    };
    let outside: f64 = bands.iter().map(|band| band.outside(model, 0.0)).sum();
    let percent = 100.0 * outside / bands.iter().map(|band| band.share).sum::<f64>().max(1.0);
    if bands.iter().any(is_used) { percent.ceil() as u64 } else { 0 }
}

/// Moves replicas off a directory until it is within `percent`, and tries to move few bytes more than that needs.
fn shed(model: &mut Model<'_>, disk: usize, percent: u32, reason: &Reason, pauses: &Pauses) {
    let node = model.disks[disk].node;
    let movable = |part: &u32| {
        let part = *part as usize;
        let slot = model.slots(part)[model.position(part, node)?];
        let is_excluded = model.request.excluded_topics.contains(&model.parts[part].source.name.topic);
        let may_move = !is_excluded && model.nodes[node].is_up && impediment(model, part, pauses).is_none();
        (slot.disk() == disk && 0 < slot.bytes && may_move).then_some((slot.bytes, part))
    };
    let mut replicas: Vec<(u64, usize)> = model.nodes[node].held.iter().filter_map(movable).collect();
    replicas.sort_unstable();
    let fits_somewhere = |bytes: u64| (0..model.disks.len()).any(|disk| model.has_room(disk, bytes, percent));
    replicas.truncate(replicas.partition_point(|(bytes, _)| fits_somewhere(*bytes)));
    while !replicas.is_empty() {
        let needed = model.disks[disk].bytes_above(percent);
        if needed == 0 {
            return;
        }
        // One replica that covers the need wins, unless smaller ones can cover it with less waste.
        let covering = replicas.partition_point(|(bytes, _)| *bytes < needed);
        let (mut left, mut pieces) = (needed, 0);
        for (bytes, _) in replicas[..covering].iter().rev() {
            if *bytes <= left {
                (left, pieces) = (left - bytes, pieces + bytes);
            }
        }
        let smaller: u64 = replicas[..covering].iter().map(|(bytes, _)| bytes).sum();
        let last = replicas.get(replicas.partition_point(|(bytes, _)| *bytes < left)).filter(|_| 0 < left);
        let in_pieces = if smaller < needed { u64::MAX } else { pieces + last.map_or(0, |(bytes, _)| *bytes) };
        let takes_one =
            replicas.get(covering).is_some_and(|(bytes, _)| *bytes <= in_pieces.saturating_add(needed / 20));
        let (_, part) = replicas.remove(if takes_one { covering } else { covering - 1 });
        let index = model.position(part, node).expect("the replica has not moved");
        if let Some(slot) = refuge(model, part, index, percent) {
            model.replace(part, index, slot);
            settle(model, part, reason.clone(), Ok(()), &mut Vec::new());
        }
    }
}

/// Returns a place for a replica of a full directory: on its own broker if possible, which needs no network.
fn refuge(model: &Model<'_>, part: usize, index: usize, percent: u32) -> Option<Slot> {
    let mut others = model.slots(part).to_vec();
    let is_barred = |slot: &Slot| model.nodes[slot.node()].is_barred;
    let from = others.remove(index);
    if let Some(disk) = model.choose_disk(from.node(), from.bytes, percent) {
        return Some(Slot::new(from.node(), disk, from.bytes));
    }
    if model.request.mode == Mode::Disks || others.iter().any(is_barred) {
        return None;
    }
    choose(model, part, &others, index == 0, model.count_in_rack(&others, from.node()), percent).ok()
}

/// Returns the bands of a broker's active directories, or none if it has nothing to balance.
fn bands(model: &Model<'_>, node: usize, percents: [u32; Dimension::ALL.len()]) -> Vec<Band> {
    let is_active = |disk: &usize| model.disks[*disk].state == DirectoryState::Active;
    let disks: Vec<usize> = model.nodes[node].disks.clone().filter(is_active).collect();
    if disks.len() < 2 || !model.nodes[node].is_up {
        return Vec::new();
    }
    let bytes: u64 = disks.iter().map(|disk| model.disks[*disk].held).sum();
    let capacity: Option<u64> = disks.iter().map(|disk| model.disks[*disk].total).sum();
    let band = |disk: &usize| {
        let fraction = model.disks[*disk].total.zip(capacity).map(|(own, all)| own as f64 / all as f64);
        let share = bytes as f64 * fraction.unwrap_or(1.0 / disks.len() as f64);
        let slack = (share * f64::from(percents[Dimension::Disk as usize]) / 100.0).max(SLACK_BYTES_MIN);
        Band { disk: *disk, share, slack }
    };
    disks.iter().map(band).collect()
}

/// Moves a replica to the directory where it helps most, if at least this part of its bytes helps. Returns whether it
/// moved.
fn shift(model: &mut Model<'_>, part: usize, bands: &[Band], useful_min: f64) -> bool {
    let Some(node) = bands.first().map(|band| model.disks[band.disk].node) else { return false };
    let Some(index) = model.position(part, node) else { return false };
    let slot = model.slots(part)[index];
    let Some(source) = bands.iter().find(|band| band.disk == slot.disk()) else { return false };
    let bytes = slot.bytes as f64;
    let gain = |band: &Band, change: f64| band.outside(model, 0.0) - band.outside(model, change);
    let percent = model.request.limits.disk_full_percent;
    let targets =
        bands.iter().filter(|band| band.disk != slot.disk() && model.has_room(band.disk, slot.bytes, percent));
    let gains = targets.map(|band| (gain(source, -bytes), gain(band, bytes), band.disk));
    // A large replica must not push either directory out of its band.
    let harmless = gains.filter(|(left, arrived, _)| useful_min < 0.5 || 0.0 <= left.min(*arrived));
    let best = harmless.map(|(left, arrived, disk)| (left + arrived, disk)).max_by(|a, b| a.0.total_cmp(&b.0));
    let Some((_, disk)) = best.filter(|(gain, _)| useful_min * bytes < *gain) else { return false };
    model.replace(part, index, Slot::new(node, disk, slot.bytes));
    let reason = Reason::UnevenDirectories(model.nodes[node].id);
    model.reasons.entry(part).or_insert(reason);
    true
}

impl Band {
    /// Returns the directory's distance from its band, after a change of its bytes.
    fn outside(&self, model: &Model<'_>, change: f64) -> f64 {
        ((model.disks[self.disk].held as f64 + change - self.share).abs() - self.slack).max(0.0)
    }
}
