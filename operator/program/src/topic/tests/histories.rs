//! Random GitOps histories of KafkaTopics, checked after every step against the promises of docs/run/topics.md.

use std::ops::Range;
use std::panic::AssertUnwindSafe;

use futures::FutureExt;
use ottla_config::catalogue::DELETION_PROTECTION_KEY;
use ottla_plan::prune::Answers;

use super::prune::{Site, name};
use super::*;

/// Enough topics for prunes on both sides of the brake's threshold of 20.
const TOPICS: usize = 28;
const PROTECTED: [usize; 2] = [3, 17];

#[derive(Debug)]
enum Step {
    Apply(Range<usize>),
    Prune(Range<usize>),
    /// Adds a second KafkaTopic for each topic, as a rename does that applies before it prunes.
    Duplicate(Range<usize>),
    Rename(Range<usize>),
    Revert,
    Write(Range<usize>),
    Approve(String),
    Cancel(String),
}

#[derive(Default)]
struct History {
    random: u64,
    log: Vec<String>,
    /// The KafkaTopics in Git, each as the number of its topic and the suffix of its name.
    head: BTreeSet<(usize, &'static str)>,
    parent: BTreeSet<(usize, &'static str)>,
    /// The annotations of the Kafka. Old answers stay, as they do in Git.
    answers: Answers,
    /// The topics that had a KafkaTopic at the last check, and the ids of all topics.
    claimed: BTreeSet<usize>,
    ids: BTreeMap<usize, String>,
    /// The unprotected topics that wait for an approval.
    waiting: BTreeSet<usize>,
    /// The number of topics with records in earlier prunes that did not wait.
    pruned_before: usize,
}

#[tokio::test]
async fn no_random_history_deletes_a_topic_that_must_stay_or_keeps_one_that_must_go() {
    for seed in 0..8 {
        let mut history = History { random: seed, ..History::default() };
        let played = AssertUnwindSafe(Box::pin(history.play())).catch_unwind().await;
        assert!(played.is_ok(), "seed {seed} fails after these steps:\n{}", history.log.join("\n"));
    }
}

impl History {
    /// Runs five operators in turn. One step happens before each starts, and up to two while it runs.
    async fn play(&mut self) {
        let site = Site::with(0).await;
        site.broker.state().empty = (TOPICS - 2..TOPICS).map(name).collect();
        for run in 0..5 {
            let step = match (site.waiting(), self.below(3)) {
                _ if run == 0 => Step::Apply(0..TOPICS),
                (Some((prune, _)), 0) => Step::Approve(prune),
                (Some((prune, _)), 1) => Step::Cancel(prune),
                _ => self.draw(),
            };
            self.apply(&site, &step);
            self.log.push("the operator starts".to_owned());
            site.operate(self.answers.clone(), async {
                self.check(&site, &step).await;
                for _ in 0..self.below(3) {
                    let step = self.draw();
                    self.apply(&site, &step);
                    self.check(&site, &step).await;
                }
            })
            .await;
            self.log.push("the operator is killed".to_owned());
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.random >> 33).unwrap() % bound
    }

    fn draw(&mut self) -> Step {
        let (start, margin) = (self.below(TOPICS), self.below(4));
        let numbers = if self.below(2) == 0 { start..TOPICS.min(start + 1 + 2 * margin) } else { margin..TOPICS };
        match self.below(14) {
            0..=1 => Step::Apply(numbers),
            2..=6 => Step::Prune(numbers),
            7 => Step::Duplicate(numbers),
            8..=9 => Step::Rename(numbers),
            10 => Step::Write(numbers),
            _ => Step::Revert,
        }
    }

    fn apply(&mut self, site: &Site, step: &Step) {
        self.log.push(format!("{step:?}"));
        let mut next = self.head.clone();
        match step {
            Step::Apply(numbers) => next.extend(numbers.clone().map(|number| (number, ""))),
            Step::Prune(numbers) => next.retain(|(number, _)| !numbers.contains(number)),
            Step::Duplicate(numbers) => next.extend(numbers.clone().map(|number| (number, "-b"))),
            Step::Rename(numbers) => {
                next.retain(|(number, _)| !numbers.contains(number));
                let suffix = |number: usize| if self.head.contains(&(number, "")) { "-b" } else { "" };
                next.extend(self.claimed.range(numbers.clone()).map(|&number| (number, suffix(number))));
            }
            Step::Revert => next.clone_from(&self.parent),
            Step::Write(numbers) => {
                let written = Vec::from_iter(self.ids.range(numbers.clone()).map(|(&number, _)| name(number)));
                site.broker.state().empty.retain(|topic| !written.contains(topic));
            }
            Step::Approve(prune) => self.answers.approved.extend([prune.clone()]),
            Step::Cancel(prune) => self.answers.cancelled.extend([prune.clone()]),
        }
        for &(number, suffix) in next.difference(&self.head) {
            let config = json!({DELETION_PROTECTION_KEY: PROTECTED.contains(&number)});
            let resource = json!({"spec": {"topicName": name(number), "config": config}});
            site.server.state().apply(&(name(number) + suffix), &resource);
        }
        for &(number, suffix) in self.head.difference(&next) {
            site.server.state().delete(&(name(number) + suffix));
        }
        if next != self.head {
            self.parent = std::mem::replace(&mut self.head, next);
        }
    }

    /// Lets the operator handle a step, and checks the result.
    async fn check(&mut self, site: &Site, step: &Step) {
        let was_waiting = site.waiting().is_some();
        site.catch_up().await;
        wait_for_grace().await;
        site.catch_up().await;
        let id = |number: usize| site.broker.state().topics.get(&name(number)).map(|one| (number, one.id.to_string()));
        let ids = BTreeMap::from_iter((0..TOPICS).filter_map(id));
        let claimed = BTreeSet::from_iter(self.head.iter().map(|&(number, _)| number));
        let (pruned, protected) = (&self.claimed - &claimed, BTreeSet::from(PROTECTED));
        let (leaving, empty) = (&pruned - &protected, site.broker.state().empty.clone());
        let filled = |all: &BTreeSet<usize>| all.iter().filter(|&&number| !empty.contains(&name(number))).count();
        let is_large = |count: usize| 20 <= count && filled(&claimed) < count;
        // A small prune may join an earlier one. That depends on the wall clock, so both outcomes pass.
        let must_wait = is_large(filled(&leaving));
        let may_wait = was_waiting || is_large(self.pruned_before + filled(&pruned));
        for (&number, old) in &self.ids {
            let (topic, new) = (name(number), ids.get(&number));
            let is_approved = matches!(step, Step::Approve(_)) && self.waiting.contains(&number);
            if is_approved || (leaving.contains(&number) && !may_wait) {
                assert_eq!(new, None, "{topic} is in a small or approved prune, and must go");
            } else if must_wait || !leaving.contains(&number) {
                assert_eq!(new, Some(old), "{topic} is claimed, protected, released or in a large prune");
            }
        }
        let is_answered = matches!(step, Step::Approve(_) | Step::Cancel(_));
        self.waiting.extend(leaving);
        self.waiting.retain(|number| !is_answered && ids.contains_key(number) && !claimed.contains(number));
        self.pruned_before += filled(&(&pruned - &self.waiting));
        // A protected topic waits too if no operator saw the final state of its KafkaTopic.
        let expected = self.waiting.len()..=self.waiting.len() + protected.difference(&claimed).count();
        let count = site.waiting().map_or(0, |(_, count)| count);
        assert!(expected.contains(&count), "{count} topics wait, not {expected:?}");
        let server = site.server.state();
        for &number in &claimed {
            let names = ["", "-b"].map(|suffix| name(number) + suffix);
            let ready = names.iter().filter(|&one| server.resources.contains_key(one) && is_ready(&server, one));
            let reported = Vec::from_iter(ready.filter_map(|one| server.resources[one]["status"]["topicId"].as_str()));
            let id = ids.get(&number).map_or("no topic", String::as_str);
            assert_eq!(reported, [id], "exactly one of {names:?} must be ready, and have its topic");
        }
        site.broker.state().empty.extend((0..TOPICS).filter(|number| !ids.contains_key(number)).map(name));
        (self.claimed, self.ids) = (claimed, ids);
    }
}
