//! Runs the phases that a mode asks for, and turns the changed model into moves with reasons.
//!
//! The phases are, in order: evacuations and replication factors, full directories, racks, and balance. A later phase
//! never undoes an earlier one.

use std::collections::BTreeSet;

use ottla_vocabulary::TopicPartition;

use crate::model::{Model, Slot, Vector, WEIGHTS};
use crate::repair::{self, Pauses};
use crate::{
    BrokerReport, Destination, Dimension, DirectoryState, Goal, Mode, Move, MoveKind, Obstacle, Plan, Reason, Report,
    Request, RequestError, Skew, Strategy, World, report, search,
};

/// The most further plans that a proposal looks ahead. Each takes as long as the first.
const LATER_PLANS_MAX: usize = 4;

/// Which moves of a partition must wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pause {
    /// Optional copies, because it has just moved.
    Optional,
    /// All, because a move has just failed.
    All,
    /// All, for the rest of the job.
    Failing,
}

/// The imbalances at the start of the balancing phase. They are the reasons for its moves.
#[derive(Default)]
struct Findings {
    /// For each broker, its excess and its skew in each dimension.
    nodes: Vec<(Vector, [Skew; Dimension::ALL.len()])>,
    /// The partitions and brokers of the replicas whose topic crowds the broker.
    crowded: BTreeSet<(usize, usize)>,
}

/// Plans a request.
///
/// # Errors
/// If the request is not valid for this cluster. Whatever else cannot be done is an obstacle in the plan.
pub fn plan(world: &World, request: &Request) -> Result<Plan, RequestError> {
    propose(world, request, Pauses::new(), &BTreeSet::new())
}

/// Plans a request, and estimates the bytes that later plans move into the space that this one frees.
pub(crate) fn propose(
    world: &World,
    request: &Request,
    mut pauses: Pauses,
    fixed_leaders: &BTreeSet<TopicPartition>,
) -> Result<Plan, RequestError> {
    request.validate(world)?;
    let (mut first, mut frees_space) = plan_with(world, request, request.bytes_max, &pauses, fixed_leaders);
    if !frees_space || !matches!(request.mode, Mode::Full | Mode::Disks | Mode::FullDirectories) {
        return Ok(first);
    }
    let (mut world, mut last) = (world.clone(), first.clone());
    for _ in 0..LATER_PLANS_MAX {
        let copied = last.moves.iter().filter(|one| 0 < one.total_bytes());
        pauses.extend(copied.map(|one| (one.partition.clone(), Pause::Optional)));
        world.complete(&last.moves);
        let spent = first.report.bytes + first.report.directory_bytes + first.report.later_bytes;
        let bytes_max = request.bytes_max.map(|max| max.saturating_sub(spent));
        (last, frees_space) = plan_with(&world, request, bytes_max, &pauses, fixed_leaders);
        first.report.later_bytes += last.report.bytes + last.report.directory_bytes;
        if !frees_space || last.moves.is_empty() {
            break;
        }
    }
    Ok(first)
}

/// Plans a valid request, with a budget, paused partitions, and partitions that keep their preferred leader. Also returns
/// whether the plan frees space that it may have lacked.
pub(crate) fn plan_with(
    world: &World,
    request: &Request,
    bytes_max: Option<u64>,
    pauses: &Pauses,
    fixed_leaders: &BTreeSet<TopicPartition>,
) -> (Plan, bool) {
    let mut model = Model::new(world, request);
    for part in &mut model.parts {
        let pause = pauses.get(&part.source.name);
        part.is_free &= pause.is_none();
        part.may_lead &= pause.is_none_or(|pause| *pause == Pause::Optional);
        part.has_fixed_leader = fixed_leaders.contains(&part.source.name);
    }
    let (score_before, before) = (model.score(), report::loads(&model));
    let mut obstacles = Vec::new();
    let findings = run_phases(&mut model, pauses, &mut obstacles);
    let mut moves: Vec<(usize, Move)> =
        (0..model.parts.len()).filter_map(|part| Some((part, describe(&model, part, &findings)?))).collect();
    moves.sort_by_cached_key(|(part, one)| rank(&model, *part, one));
    if let Some(bytes_max) = bytes_max {
        obstacles.extend(cut(&mut model, &mut moves, bytes_max));
    }
    let moves: Vec<Move> = moves.into_iter().map(|(_, one)| one).collect();
    let count = |kind| moves.iter().filter(|one| one.kind() == kind).count();
    let loads = model.nodes.iter().zip(before).zip(report::loads(&model));
    let report = Report {
        score_before,
        score_after: model.score(),
        replica_moves: count(MoveKind::Replicas),
        bytes: moves.iter().map(|one| one.bytes).sum(),
        directory_moves: moves.iter().map(|one| one.relocated().count()).sum(),
        directory_bytes: moves.iter().map(|one| one.directory_bytes).sum(),
        later_bytes: 0,
        leader_moves: count(MoveKind::Leader),
        brokers: loads.map(|((node, before), after)| BrokerReport { id: node.id, before, after }).collect(),
        provision: report::provision(&model),
    };
    (Plan { moves, obstacles, report }, model.frees_scarce_space())
}

fn run_phases(model: &mut Model<'_>, pauses: &Pauses, obstacles: &mut Vec<Obstacle>) -> Findings {
    let Request { mode, goals, limits, .. } = model.request;
    let pursues = |goal| *mode == Mode::Full && goals.contains(goal);
    repair::evacuate(model, pauses, obstacles);
    if *mode == Mode::FullDirectories {
        // A job plans many times. It must go on below the usage that triggered it.
        repair::relieve(model, limits.disk_relieved_percent, pauses, obstacles);
    } else if *mode == Mode::Disks || pursues(Goal::DiskCapacity) || pursues(Goal::IntraBrokerDiskCapacity) {
        repair::relieve(model, limits.disk_full_percent, pauses, obstacles);
    }
    if *mode == Mode::Racks || pursues(Goal::RackAware) || pursues(Goal::RackAwareDistribution) {
        repair::separate(model, pauses, obstacles);
    }
    if balances(mode) {
        model.separate_oversized();
    }
    if !model.reasons.is_empty() {
        model.set_bands(limits.balanced_percent);
    }
    let mut findings = Findings::default();
    if balances(mode) {
        findings = Findings::new(model);
        search::balance(model);
    }
    if *mode == Mode::Disks || pursues(Goal::IntraBrokerDiskUsageDistribution) {
        repair::balance_directories(model);
    }
    let is_unfinished = balances(mode) && 0 < model.imbalance().violations;
    for node in model.nodes.iter().filter(|node| !node.is_up) {
        let is_needed = match mode {
            Mode::RemoveDisks(listed) => listed.iter().any(|(id, _)| *id == node.id),
            _ => is_unfinished && node.is_member,
        };
        obstacles.extend(is_needed.then_some(Obstacle::BrokerDown(node.id)));
    }
    findings
}

fn balances(mode: &Mode) -> bool {
    matches!(mode, Mode::Full | Mode::AddBrokers(_) | Mode::Leaders)
}

/// Returns the move that takes a partition to its planned replicas, or `None` if it needs none.
fn describe(model: &Model<'_>, part: usize, findings: &Findings) -> Option<Move> {
    let (slots, homes, source) = (model.slots(part), model.homes(part), model.parts[part].source);
    let leader = model.nodes[slots.first()?.node()].id;
    let ids = |slots: &[Slot]| slots.iter().map(|slot| model.nodes[slot.node()].id).collect::<Vec<_>>();
    // A replica that is recreated on its broker counts as a new one.
    let is_recreated = |home: &Slot| {
        let is_lost = model.disks[home.disk()].state == DirectoryState::Lost;
        is_lost && slots.iter().any(|slot| slot.node() == home.node() && slot.disk() != home.disk())
    };
    let home_of = |slot: &Slot| model.home(part, slot.node()).filter(|home| !is_recreated(home));
    let is_reassigned = slots.len() != homes.len()
        || slots[0].node() != homes[0].node()
        || slots.iter().any(|slot| home_of(slot).is_none());
    let (mut bytes, mut directory_bytes, mut directories) = (0, 0, Vec::new());
    for slot in slots {
        let (node, home) = (&model.nodes[slot.node()], home_of(slot));
        match home {
            None => bytes += slot.bytes,
            Some(home) if home.disk() != slot.disk() => directory_bytes += slot.bytes,
            Some(_) => continue,
        }
        let has_choice = node.source.is_some_and(|broker| 1 < broker.directories.len());
        let path = model.disks[slot.disk()].path.filter(|_| has_choice);
        directories.extend(path.map(|path| Destination { broker: node.id, path: path.to_owned() }));
    }
    let reason = if is_reassigned || !directories.is_empty() {
        model.reasons.get(&part).cloned().unwrap_or_else(|| findings.explain(model, part))
    } else if source.leader != Some(leader) && model.parts[part].may_lead && elects(model.request) {
        Reason::PreferredLeader(leader)
    } else {
        return None;
    };
    let kept: Vec<Slot> = homes.iter().copied().filter(|home| !is_recreated(home)).collect();
    let (from, to) = (ids(&kept), ids(if is_reassigned { slots } else { homes }));
    Some(Move { partition: source.name.clone(), from, to, directories, bytes, directory_bytes, reason })
}

/// Returns whether a request returns leadership to preferred leaders. Balanced leaders depend on that.
fn elects(request: &Request) -> bool {
    let goals = [Goal::PreferredLeaderElection, Goal::LeaderReplicaDistribution, Goal::LeaderBytesInDistribution];
    matches!(request.mode, Mode::Full | Mode::Leaders) && goals.into_iter().any(|goal| request.goals.contains(goal))
}

/// Returns the sort key of a move: its urgency, then the strategies, then the order in which it was planned.
fn rank(model: &Model<'_>, part: usize, one: &Move) -> (u8, usize, bool, Vec<i64>, u32) {
    let source = model.parts[part].source;
    let lags = source.in_sync_count() < source.replicas.len();
    let by_strategy = |strategy: &Strategy| match strategy {
        Strategy::Base => 0,
        Strategy::PrioritizeSmall => one.total_bytes() as i64,
        Strategy::PrioritizeLarge => -(one.total_bytes() as i64),
        Strategy::PostponeUnderReplicated => i64::from(lags),
        Strategy::PrioritizeMinInSync if lags => (source.in_sync_count() as i64 - source.in_sync_min as i64).min(1),
        Strategy::PrioritizeMinInSync => 1,
    };
    let urgency = one.reason.urgency();
    let copies_left = if urgency == 0 { source.in_sync_count() } else { 0 };
    let strategies = model.request.strategies.iter().map(by_strategy).collect();
    (urgency, copies_left, one.kind() != MoveKind::Leader, strategies, model.parts[part].sequence)
}

/// Drops the moves that do not fit into the budget.
fn cut(model: &mut Model<'_>, moves: &mut Vec<(usize, Move)>, mut budget: u64) -> Option<Obstacle> {
    let (planned, mut bytes) = (moves.len(), 0);
    moves.retain(|(part, one)| {
        let fits = one.total_bytes() <= budget;
        if fits {
            budget -= one.total_bytes();
        } else {
            bytes += one.total_bytes();
            model.revert(*part);
        }
        fits
    });
    (moves.len() < planned).then(|| Obstacle::OverBudget { moves: planned - moves.len(), bytes })
}

impl Findings {
    fn new(model: &Model<'_>) -> Findings {
        let mut findings = Findings::default();
        for (index, node) in model.nodes.iter().enumerate() {
            findings.nodes.push((Dimension::ALL.map(|d| node.excess(d)), Dimension::ALL.map(|d| node.skew(d))));
            let parts = node.held.iter().map(|part| *part as usize);
            let crowding = parts.filter(|part| model.topic_room(*part, index).is_some_and(|room| room < 0));
            findings.crowded.extend(crowding.map(|part| (part, index)));
        }
        findings
    }

    /// Returns the finding that a partition's change does the most for.
    fn explain(&self, model: &Model<'_>, part: usize) -> Reason {
        let (slots, homes) = (model.slots(part), model.homes(part));
        let load = |slots: &[Slot], node: usize| {
            let index = slots.iter().position(|slot| slot.node() == node);
            index.map(|index| model.load_of(part, slots[index], index == 0)).unwrap_or_default()
        };
        let mut best = (0.0, Reason::Exchange);
        for node in homes.iter().chain(slots).map(|slot| slot.node()) {
            let Some((excess, skews)) = self.nodes.get(node) else { continue };
            let (before, after) = (load(homes, node), load(slots, node));
            for (index, skew) in skews.iter().enumerate() {
                let relief = ((before[index] - after[index]) * excess[index].signum()).min(excess[index].abs());
                let distance = excess[index].abs() * model.unit[index];
                let gain = WEIGHTS[index] * relief * model.unit[index] * (1.0 + distance);
                if best.0 < gain {
                    best = (gain, Reason::Uneven(*skew));
                }
            }
            let gain = model.topic_measure(1).penalty;
            if best.0 < gain && model.position(part, node).is_none() && self.crowded.contains(&(part, node)) {
                best = (gain, Reason::TopicCrowded(model.nodes[node].id));
            }
        }
        best.1
    }
}
