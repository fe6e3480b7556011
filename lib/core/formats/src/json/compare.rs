//! Finds out whether a new schema reads an old one, and remembers the verdict on each pair of nodes.
//!
//! A pair counts as compatible until a rule refuses it, which lets recursive schemas end. When a pair is refused, the
//! pairs that relied on it are checked again. A refusal is final, so this stops. "Old" is the writer and "new" the reader.

use std::collections::VecDeque;

use indexmap::IndexMap;

use super::model::{Graph, NodeId, ROOT};
use super::pattern::Patterns;
use crate::error::Error;
use crate::limits::Budget;
use crate::reason::{Policy, REASONS_MAX};

/// Pairs are checked by recursion up to this depth, and from a queue beyond it. Recursion spares most second checks.
const DEPTH_MAX: usize = 20;

/// The steps for remembering a pair or a finding. They bound the memory of a comparison.
const MEMORY_STEPS: usize = 4;

/// Why a pair is refused.
#[derive(Debug, Clone, Copy)]
pub(super) struct Finding<'s> {
    /// The path from the pair to the cause.
    pub(super) step: Step<'s>,
    pub(super) cause: Cause,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Cause {
    /// A rule, by Confluent's name.
    Rule(&'static str),
    /// The refused pair with this index.
    Pair(usize),
}

/// A part of a path.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step<'s> {
    Here,
    Keyword(&'static str),
    Name(&'static str, &'s str),
    Index(&'static str, usize),
}

/// Returns the findings of all pairs that were checked. The first pair is that of the roots.
pub(super) fn compare<'s>(
    old: &'s Graph,
    new: &'s Graph,
    policy: Policy,
    budget: &mut Budget,
) -> Result<Vec<Vec<Finding<'s>>>, Error> {
    let (verdicts, queue, patterns) = (IndexMap::new(), VecDeque::new(), Patterns::default());
    let mut comparison = Comparison { graphs: [old, new], policy, budget, verdicts, queue, patterns, depth: 0 };
    comparison.reach(Pair { old: old.resolve(ROOT), new: new.resolve(ROOT), is_swapped: false })?;
    while let Some(index) = comparison.queue.pop_front() {
        comparison.verdicts[index].is_queued = false;
        comparison.check(index)?;
    }
    Ok(comparison.verdicts.into_values().map(|verdict| verdict.findings).collect())
}

/// The check of one pair, on which the rules work.
pub(super) struct Check<'c, 's, 'b> {
    pub(super) old: &'s Graph,
    pub(super) new: &'s Graph,
    comparison: &'c mut Comparison<'s, 'b>,
    index: usize,
    is_swapped: bool,
    findings: Vec<Finding<'s>>,
}

impl<'s> Check<'_, 's, '_> {
    pub(super) fn is_lenient(&self) -> bool {
        self.comparison.policy == Policy::Lenient
    }

    pub(super) fn budget(&mut self) -> &mut Budget {
        self.comparison.budget
    }

    pub(super) fn matches(&mut self, pattern: &'s str, name: &str) -> Result<bool, Error> {
        self.comparison.patterns.matches(pattern, name, self.comparison.budget)
    }

    pub(super) fn refuse(&mut self, step: Step<'s>, rule: &'static str) {
        self.find(Finding { step, cause: Cause::Rule(rule) });
    }

    /// Returns whether a new node reads an old one, as far as is known.
    pub(super) fn fits(&mut self, old: NodeId, new: NodeId) -> Result<bool, Error> {
        Ok(self.refused(self.pair(old, new))?.is_none())
    }

    /// Returns whether an old node reads a new one, as far as is known.
    pub(super) fn fits_reversed(&mut self, old: NodeId, new: NodeId) -> Result<bool, Error> {
        let Pair { old, new, is_swapped } = self.pair(old, new);
        Ok(self.refused(Pair { old: new, new: old, is_swapped: !is_swapped })?.is_none())
    }

    /// Refuses this pair unless a new node reads an old one.
    pub(super) fn require(&mut self, step: Step<'s>, old: NodeId, new: NodeId) -> Result<(), Error> {
        if let Some(index) = self.refused(self.pair(old, new))? {
            self.find(Finding { step, cause: Cause::Pair(index) });
        }
        Ok(())
    }

    fn pair(&self, old: NodeId, new: NodeId) -> Pair {
        Pair { old: self.old.resolve(old), new: self.new.resolve(new), is_swapped: self.is_swapped }
    }

    /// Returns the index of a pair if it is refused. Otherwise notes that this check relies on it.
    fn refused(&mut self, pair: Pair) -> Result<Option<usize>, Error> {
        let index = self.comparison.reach(pair)?;
        let verdict = &mut self.comparison.verdicts[index];
        if !verdict.findings.is_empty() {
            return Ok(Some(index));
        }
        verdict.dependents.push(self.index);
        Ok(None)
    }

    fn find(&mut self, finding: Finding<'s>) {
        if self.findings.len() < REASONS_MAX {
            self.findings.push(finding);
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Pair {
    old: NodeId,
    new: NodeId,
    /// `old` belongs to the new schema and `new` to the old one, as under `not`.
    is_swapped: bool,
}

#[derive(Default)]
struct Verdict<'s> {
    /// Empty while the pair counts as compatible.
    findings: Vec<Finding<'s>>,
    /// The pairs whose checks relied on that.
    dependents: Vec<usize>,
    is_queued: bool,
}

struct Comparison<'s, 'b> {
    graphs: [&'s Graph; 2],
    policy: Policy,
    budget: &'b mut Budget,
    verdicts: IndexMap<Pair, Verdict<'s>>,
    queue: VecDeque<usize>,
    patterns: Patterns<'s>,
    depth: usize,
}

impl Comparison<'_, '_> {
    /// Returns the index of a pair, and has it checked if it is new.
    fn reach(&mut self, pair: Pair) -> Result<usize, Error> {
        self.budget.spend(1)?;
        if let Some(index) = self.verdicts.get_index_of(&pair) {
            return Ok(index);
        }
        self.budget.spend(MEMORY_STEPS)?;
        let (index, _) = self.verdicts.insert_full(pair, Verdict::default());
        if self.depth < DEPTH_MAX {
            self.check(index)?;
        } else {
            self.enqueue(index);
        }
        Ok(index)
    }

    fn check(&mut self, index: usize) -> Result<(), Error> {
        let (&pair, verdict) = self.verdicts.get_index(index).expect("pairs are never removed");
        if !verdict.findings.is_empty() {
            return Ok(());
        }
        let Pair { is_swapped, .. } = pair;
        let (old, new) = (self.graphs[usize::from(is_swapped)], self.graphs[usize::from(!is_swapped)]);
        self.depth += 1;
        let mut check = Check { old, new, comparison: self, index, is_swapped, findings: Vec::new() };
        check.nodes(pair.old, pair.new)?;
        let mut findings = check.findings;
        self.depth -= 1;
        if !findings.is_empty() {
            self.budget.spend(MEMORY_STEPS * findings.len())?;
            findings.shrink_to_fit();
            self.verdicts[index].findings = findings;
            for dependent in std::mem::take(&mut self.verdicts[index].dependents) {
                self.enqueue(dependent);
            }
        }
        Ok(())
    }

    fn enqueue(&mut self, index: usize) {
        if !std::mem::replace(&mut self.verdicts[index].is_queued, true) {
            self.queue.push_back(index);
        }
    }
}
