//! The commits and steps of a history, and how a seed chooses them.

use std::collections::BTreeMap;
use std::fmt;

/// The pools by their roles, which their names begin with. Those that end in `temporary` have `deleteClaim: true`.
const POOLS: [[&str; 3]; 3] = [
    ["dual-old", "dual-new", "dual-temporary"],
    ["controllers-old", "controllers-new", "controllers-temporary"],
    ["brokers-old", "brokers-new", "brokers-temporary"],
];

/// The manifests in a repository.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Commit {
    /// The name of the Kafka, which the pools have in their label.
    pub(super) name: &'static str,
    pub(super) has_kafka: bool,
    /// The replicas of each pool.
    pub(super) pools: BTreeMap<&'static str, i64>,
    pub(super) is_ephemeral: bool,
}

/// One event. A number chooses among the objects that exist then.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// Adds a pool with this many replicas, or scales it.
    Apply(&'static str, i64),
    Prune(&'static str),
    Rename(&'static str, &'static str),
    ApplyKafka,
    PruneKafka,
    RenameKafka,
    /// Reverts the last commit.
    Revert,
    DeletePod(usize),
    DeleteAllPods,
    /// Deletes a claim, and the pod that protects it.
    DeleteClaim(usize),
    DeleteSecret(usize),
    /// The operator reconciles once.
    Pass,
    /// The operator is killed after this many actions of a pass.
    Kill(usize),
    /// Kubernetes, the nodes and their clients each take one step.
    Tick,
    /// Passes and ticks alternate until nothing changes.
    Run,
}

#[derive(Clone, Debug)]
pub(super) struct History {
    pub(super) first: Commit,
    pub(super) steps: Vec<Step>,
    /// A planted bug: the operator takes the claims of pools that no manifest lists for empty.
    pub(super) overlooks_claims: bool,
}

impl Commit {
    pub(super) fn of(pools: &[(&'static str, i64)]) -> Commit {
        Commit { name: "my-cluster", has_kafka: true, pools: pools.iter().copied().collect(), is_ephemeral: false }
    }

    /// Returns the commit after an edit. Other steps change nothing.
    pub(super) fn after(&self, step: &Step) -> Commit {
        let mut next = self.clone();
        match *step {
            Step::Apply(pool, replicas) => drop(next.pools.insert(pool, replicas)),
            Step::Prune(pool) => drop(next.pools.remove(pool)),
            Step::Rename(from, to) => {
                if let Some(replicas) = next.pools.remove(from) {
                    next.pools.insert(to, replicas);
                }
            }
            Step::ApplyKafka => next.has_kafka = true,
            Step::PruneKafka => next.has_kafka = false,
            Step::RenameKafka => next.name = if self.name == "renamed" { "my-cluster" } else { "renamed" },
            _ => {}
        }
        next
    }
}

impl fmt::Display for Commit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kafka = if self.has_kafka { "Kafka" } else { "no Kafka" };
        let storage = if self.is_ephemeral { "ephemeral " } else { "" };
        write!(f, "{kafka} {}, {storage}pools {:?}", self.name, self.pools)
    }
}

impl History {
    pub(super) fn draw(seed: u64) -> History {
        let mut dice = Dice(seed);
        let [dual, controllers, brokers] = POOLS.map(|names| dice.pick(&names));
        let (voters, others) = (dice.pick(&[1, 3, 3]), dice.pick(&[1, 2]));
        let mut first = match dice.below(4) {
            0 => Commit::of(&[(controllers, voters), (brokers, others)]),
            1 => Commit::of(&[(dual, voters), (brokers, others)]),
            _ => Commit::of(&[(dual, voters)]),
        };
        first.is_ephemeral = dice.below(6) == 0;
        let mut steps = if dice.below(5) == 0 { dice.pause() } else { vec![Step::Run] };
        let (mut commit, mut previous) = (first.clone(), first.clone());
        for _ in 0..3 + dice.below(5) {
            let (step, had_kafka) = (dice.event(&commit), commit.has_kafka);
            let next = if matches!(step, Step::Revert) { previous.clone() } else { commit.after(&step) };
            if next != commit {
                previous = std::mem::replace(&mut commit, next);
            }
            steps.push(step);
            steps.extend(dice.pause());
            // A Kafka returns after something else has changed, or by a revert.
            if !had_kafka && !commit.has_kafka && dice.below(2) == 0 {
                previous = commit.clone();
                commit.has_kafka = true;
                steps.push(Step::ApplyKafka);
                steps.extend(dice.pause());
            }
        }
        if !commit.has_kafka {
            steps.extend([Step::ApplyKafka, Step::Run]);
        }
        History { first, steps, overlooks_claims: false }
    }
}

/// SplitMix64, so that a seed means the same history with any version of any library.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) >> 33).unwrap() % bound
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    /// Draws a commit or an accident.
    fn event(&mut self, commit: &Commit) -> Step {
        let family = self.pick(&POOLS);
        let any = self.pick(&family);
        let present = Vec::from_iter(commit.pools.keys().copied());
        let pool = if present.is_empty() { any } else { self.pick(&present) };
        let siblings = POOLS.iter().filter(|names| names.contains(&pool)).flatten();
        let siblings = Vec::from_iter(siblings.copied().filter(|name| *name != pool));
        match self.below(20) {
            0..4 if commit.has_kafka => Step::PruneKafka,
            0..8 => Step::Rename(pool, self.pick(&siblings)),
            8..10 => Step::Apply(pool, self.pick(&[1, 2, 3, 1, 2, 3, 1, 2, 0])),
            10 => Step::Apply(any, self.pick(&[1, 2, 3])),
            11 => Step::Prune(pool),
            12 => Step::RenameKafka,
            13..15 => Step::Revert,
            15 => Step::DeletePod(self.below(60)),
            16 => Step::DeleteAllPods,
            17..19 => Step::DeleteClaim(self.below(60)),
            _ => Step::DeleteSecret(self.below(60)),
        }
    }

    /// Draws what happens before the next event: everything, or a few steps in any order.
    fn pause(&mut self) -> Vec<Step> {
        if self.below(3) == 0 {
            return vec![Step::Run];
        }
        let step = |dice: &mut Dice| match dice.below(7) {
            0 => Step::Kill(dice.below(16)),
            1..4 => Step::Pass,
            _ => Step::Tick,
        };
        (0..self.below(10)).map(|_| step(self)).collect()
    }
}
