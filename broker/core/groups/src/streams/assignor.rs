//! The sticky assignor: computes each member's target from the previous one.
//!
//! It first chooses an owner for each task, so that the members' counts differ by at most one and few tasks move. A task
//! whose new owner lacks its state stays with a member that has it, while the owner warms up. Standby tasks come last.
//! Members, processes and tasks are indexes here.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::change::{Role, TaskId, Tasks};
use super::request::TaskOffsets;

pub(super) struct Input<'a> {
    /// The sorted tasks, and whether each has state.
    pub(super) tasks: Vec<(TaskId, bool)>,
    pub(super) members: Vec<Member<'a>>,
    /// The number of standby tasks for each stateful task.
    pub(super) standbys: usize,
    /// The maximum number of warm-up tasks in the group.
    pub(super) warmups: usize,
    /// Whether a member needs no warm-up for a task.
    pub(super) can_take_over: &'a dyn Fn(usize, &TaskId) -> bool,
}

pub(super) struct Member<'a> {
    pub(super) process: &'a str,
    /// Its value for each tag over which copies are spread.
    pub(super) location: Vec<Option<&'a str>>,
    /// Its previous target.
    pub(super) previous: &'a Tasks,
    /// Its current tasks; `None` for a static member that is away.
    pub(super) running: Option<&'a Tasks>,
    /// The state on its disk.
    pub(super) offsets: Option<&'a TaskOffsets>,
}

/// The members that have had a task.
#[derive(Clone, Default)]
struct History {
    active: Option<usize>,
    warmup: Option<usize>,
    standbys: Vec<usize>,
    /// The members with state on disk, the most recent state first.
    stored: Vec<(Reverse<i64>, usize)>,
}

/// The number of tasks of each member and process.
#[derive(Clone)]
struct Loads {
    process_of: Vec<usize>,
    threads: Vec<Vec<usize>>,
    of_member: Vec<usize>,
    of_process: Vec<usize>,
}

/// The members that get a task, with their roles.
type Placement = Vec<(usize, Role)>;

/// Returns the target of each member.
pub(super) fn assign(input: &Input<'_>) -> Vec<Tasks> {
    let mut targets = vec![Tasks::new(); input.members.len()];
    if targets.is_empty() {
        return targets;
    }
    let (histories, mut loads) = (histories(input), Loads::new(&input.members));
    let owners = choose_owners(input, &histories, &mut loads);
    let mut placements = defer_moves(input, &histories, &owners);
    // The loads remain those of the owners, so that standby tasks need not move again after a warm-up.
    place_standbys(input, &histories, &mut placements, &mut loads);
    for ((task, _), placement) in input.tasks.iter().zip(placements) {
        for (member, role) in placement {
            targets[member].insert(task.clone(), role);
        }
    }
    targets
}

fn histories(input: &Input<'_>) -> Vec<History> {
    let mut histories = vec![History::default(); input.tasks.len()];
    let find = |task: &TaskId| input.tasks.binary_search_by(|(one, _)| one.cmp(task)).ok();
    for (member, one) in input.members.iter().enumerate() {
        for (task, role) in one.previous.iter().filter_map(|(task, role)| Some((find(task)?, role))) {
            match role {
                Role::Active => histories[task].active = Some(member),
                Role::Warmup => histories[task].warmup = Some(member),
                Role::Standby => histories[task].standbys.push(member),
            }
        }
        for (task, offset) in one.offsets.into_iter().flatten().filter_map(|(task, sum)| Some((find(task)?, sum))) {
            histories[task].stored.push((Reverse(*offset), member));
        }
    }
    histories.iter_mut().for_each(|history| history.stored.sort_unstable());
    histories
}

/// Returns the member that should eventually run each task.
fn choose_owners(input: &Input<'_>, histories: &[History], loads: &mut Loads) -> Vec<usize> {
    let (count, members) = (input.tasks.len(), input.members.len());
    // `spare` members get one task more than `share`.
    let (share, mut spare) = (count / members, count % members);
    let mut owners = vec![None; count];
    let mut pass = |order: &[usize], choose: &dyn Fn(&History, &Loads, usize) -> Option<usize>| {
        for task in order.iter().copied() {
            let limit = share + usize::from(0 < spare);
            if owners[task].is_none()
                && let Some(member) = choose(&histories[task], loads, limit).filter(|one| loads.of_member[*one] < limit)
            {
                spare -= usize::from(loads.of_member[member] == share);
                loads.add(member);
                owners[task] = Some(member);
            }
        }
    };
    // A member keeps its lowest partitions, and so gives up a part of every subtopology.
    let by_subtopology: Vec<usize> = (0..count).collect();
    let mut by_partition = by_subtopology.clone();
    by_partition.sort_by_key(|task| input.tasks[*task].0.1);
    pass(&by_partition, &|history, _, _| history.warmup);
    pass(&by_partition, &|history, _, _| history.active);
    pass(&by_partition, &|history, loads, limit| {
        let and_sibling = |member| [member, loads.idlest_thread(loads.process_of[member])];
        history.with_state().flat_map(and_sibling).find(|member| loads.of_member[*member] < limit)
    });
    pass(&by_subtopology, &|_, loads, limit| {
        let with_room = (0..members).filter(|member| loads.of_member[*member] < limit);
        with_room.min_by_key(|member| loads.rank(*member))
    });
    owners.into_iter().map(|owner| owner.expect("the shares add up to the number of tasks")).collect()
}

/// Places the active and warm-up tasks. A move that gets no warm-up task is planned again when another has finished.
fn defer_moves(input: &Input<'_>, histories: &[History], owners: &[usize]) -> Vec<Placement> {
    let mut placements: Vec<Placement> = owners.iter().map(|owner| vec![(*owner, Role::Active)]).collect();
    let mut deferred = Vec::new();
    for (task, (id, _)) in input.tasks.iter().enumerate().filter(|(_, (_, is_stateful))| *is_stateful) {
        let (history, owner) = (&histories[task], owners[task]);
        let is_local = |member: usize| input.members[member].process == input.members[owner].process;
        // A standby steps in for a member that has gone.
        let candidates = if history.active.is_some() { history.active.as_slice() } else { &history.standbys };
        // A static member that restarts keeps its own tasks, but steps in for nobody.
        let has_task = |member: &usize| {
            input.members[*member].running.map_or(history.active.is_some(), |tasks| tasks.contains_key(id))
        };
        let keeper = candidates.iter().copied().filter(has_task).max_by_key(|member| is_local(*member));
        if let Some(keeper) = keeper.filter(|keeper| !is_local(*keeper) && !(input.can_take_over)(owner, id)) {
            placements[task] = vec![(keeper, Role::Active)];
            deferred.push(task);
        }
    }
    deferred.sort_by_key(|task| histories[*task].warmup != Some(owners[*task]));
    for task in deferred.into_iter().take(input.warmups) {
        placements[task].push((owners[task], Role::Warmup));
    }
    placements
}

/// Places the copies of a task in different processes, and as far as possible in different locations.
fn place_standbys(input: &Input<'_>, histories: &[History], placements: &mut [Placement], loads: &mut Loads) {
    let stateful = || (0..input.tasks.len()).filter(|task| input.tasks[*task].1);
    let standbys = input.standbys.min(loads.threads.len() - 1);
    let limit = (input.tasks.len() + stateful().count() * standbys).div_ceil(input.members.len());
    let copies = |placement: &Placement| placement.iter().filter(|(_, role)| *role == Role::Standby).count();
    for task in stateful() {
        let placement = &mut placements[task];
        while copies(placement) < standbys {
            let fits = fitting_processes(input, loads, placement);
            let can_keep = |member: &usize| fits[loads.process_of[*member]] && loads.of_member[*member] < limit;
            let Some(member) = histories[task].with_state().find(can_keep) else { break };
            loads.add(member);
            placement.push((member, Role::Standby));
        }
    }
    for task in stateful() {
        let placement = &mut placements[task];
        // A warm-up task counts here: once it is active, its predecessor can be the standby.
        while placement.len() <= standbys {
            let fits = fitting_processes(input, loads, placement);
            let fitting = (0..input.members.len()).filter(|member| fits[loads.process_of[*member]]);
            // If every candidate is full, moving the copy gains nothing.
            let stays = |member: &usize| histories[task].standbys.contains(member);
            let rank = |member: &usize| (limit <= loads.of_member[*member], !stays(member), loads.rank(*member));
            let Some(member) = fitting.min_by_key(rank) else { break };
            loads.add(member);
            placement.push((member, Role::Standby));
        }
    }
}

/// Returns for each process whether it lacks the task, and shares the fewest tag values with those that have it.
fn fitting_processes(input: &Input<'_>, loads: &Loads, placement: &Placement) -> Vec<bool> {
    let overlap = |(process, threads): (usize, &Vec<usize>)| {
        let location = &input.members[threads[0]].location;
        let shared = |other: usize| location.iter().zip(&input.members[other].location).filter(|(a, b)| a == b).count();
        placement.iter().map(|(other, _)| (loads.process_of[*other] != process).then(|| shared(*other))).sum()
    };
    let overlaps: Vec<Option<usize>> = loads.threads.iter().enumerate().map(overlap).collect();
    let least = overlaps.iter().flatten().min();
    overlaps.iter().map(|overlap| overlap.is_some() && overlap.as_ref() == least).collect()
}

impl History {
    /// Returns the members that have some of the task's state, the most promising first.
    fn with_state(&self) -> impl Iterator<Item = usize> {
        let stored = self.stored.iter().map(|(_, member)| member);
        self.active.iter().chain(&self.standbys).chain(&self.warmup).chain(stored).copied()
    }
}

impl Loads {
    fn new(members: &[Member<'_>]) -> Loads {
        let (mut known, mut threads, mut process_of) = (BTreeMap::new(), Vec::<Vec<usize>>::new(), Vec::new());
        for (index, member) in members.iter().enumerate() {
            let process = *known.entry(member.process).or_insert(threads.len());
            threads.resize(known.len(), Vec::new());
            threads[process].push(index);
            process_of.push(process);
        }
        Loads { of_member: vec![0; members.len()], of_process: vec![0; threads.len()], process_of, threads }
    }

    fn add(&mut self, member: usize) {
        self.of_member[member] += 1;
        self.of_process[self.process_of[member]] += 1;
    }

    /// Orders members by the tasks per thread of their process, in thousandths, and then by their own tasks.
    fn rank(&self, member: usize) -> (usize, usize) {
        let process = self.process_of[member];
        (self.of_process[process] * 1000 / self.threads[process].len(), self.of_member[member])
    }

    fn idlest_thread(&self, process: usize) -> usize {
        let threads = self.threads[process].iter().copied();
        threads.min_by_key(|member| self.of_member[*member]).expect("a process has a member")
    }
}
