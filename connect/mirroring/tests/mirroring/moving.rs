//! The decisions of a migration, alone and in random orders of requests, writes, joins and kills.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_authorization::{PatternType, ResourceType};
use ottla_mirroring::PartitionName;
use ottla_mirroring::filter::Patterns;
use ottla_mirroring::migration::fencing::{limit_tag, read_limit_tag};
use ottla_mirroring::migration::groups::{
    Commits, Confirmation, Delay, Limit, Occasion, Span, decide_hand_over, decide_hold, plan_commits, release_command,
};
use ottla_mirroring::migration::topics::{Verdict, decide_request, decide_status};
use ottla_mirroring::migration::{
    GroupStatus, Hold, Stage, Status, TopicStatus, can_fence, fence, fences, without_fences,
};
use ottla_vocabulary::Offset;
use proptest::prelude::*;

fn only<T>(value: T) -> BTreeMap<PartitionName, T> {
    BTreeMap::from([(("orders".to_owned(), 0), value)])
}

fn at(offset: i64) -> Commits {
    only((Offset(offset), String::new()))
}

/// One partition and one fenced group in both clusters. A kill loses `status` and `earlier`.
#[derive(Default)]
struct World {
    source_end: i64,
    copied: i64,
    produced: i64,
    topic_mark: Option<Hold>,
    is_fenced: bool,
    was_requested: bool,
    late: i64,
    source_commit: i64,
    target_commits: Commits,
    is_group_marked: bool,
    is_waiting: bool,
    has_group_moved: bool,
    stored: Status,
    status: Status,
    earlier: Option<i64>,
}

impl World {
    fn step(&mut self, step: u8) {
        match step {
            0 if !self.is_fenced => {
                self.source_end += 1;
                self.late += i64::from(self.topic_mark.is_none());
            }
            1 if self.topic_mark.is_some() => self.copied = self.source_end,
            1 => self.produced += 1,
            2 | 3 if self.topic_mark.is_some() => {
                self.topic_mark = Some(if step == 2 { Hold::Fence } else { Hold::Confirm });
                self.was_requested = true;
                self.earlier = None;
            }
            4 if !self.has_group_moved => self.source_commit = self.source_end,
            5 => self.is_waiting = true,
            6 => {
                self.status = self.stored.clone();
                self.earlier = None;
            }
            7 => self.save(),
            8..=12 => self.round(step == 8),
            _ => {}
        }
    }

    fn save(&mut self) {
        for (key, value) in self.status.changes_since(&self.stored) {
            self.stored.replay(&key, &value);
        }
        assert_eq!(self.stored, self.status);
    }

    /// Runs the mirror once. A round that `fails` stores its status, but deletes no mark.
    fn round(&mut self, fails: bool) {
        let source = &[Offset(self.source_end)][..];
        let target = &[Offset(self.copied + self.produced)][..];
        let topic =
            decide_status(self.status.topics.get("orders"), self.topic_mark.is_some(), Some(source), Some(target));
        assert_ne!(topic.stage, Stage::Conflict);
        assert_eq!((topic.ends[0], topic.late), (self.copied, self.late));
        self.hand_over(Limit { end: Offset(topic.ends[0]), is_final: topic.stage == Stage::Moved }, fails);
        self.status.topics.insert("orders".to_owned(), topic);
        let Some(hold) = self.topic_mark else { return };
        self.is_fenced |= hold == Hold::Fence;
        let Some(earlier) = self.earlier.replace(self.source_end) else { return };
        match decide_request(hold, (&[Offset(earlier)][..], Duration::from_secs(5)), source, target) {
            Verdict::Open => {
                assert!(self.was_requested && self.copied == self.source_end);
                self.save();
                self.topic_mark = fails.then_some(hold);
            }
            Verdict::Lapse => {
                self.topic_mark = Some(Hold::Wait);
                self.was_requested = false;
            }
            Verdict::Wait(_) => {}
        }
    }

    fn hand_over(&mut self, limit: Limit, fails: bool) {
        let known = self.status.groups.get("readers").map(|group| group.stage);
        let (stage, needs_mark) = decide_hold(known, self.is_group_marked, false);
        assert_eq!(needs_mark, !self.has_group_moved);
        self.is_group_marked = needs_mark;
        self.status
            .groups
            .extend(stage.map(|stage| ("readers".to_owned(), GroupStatus { stage, ..Default::default() })));
        let spans = only(Span { start: Offset(0), end: Offset(self.source_end) });
        if stage == Some(Stage::Held)
            && self.is_waiting
            && let Ok(last) = decide_hand_over(&at(self.source_commit), &spans, &only(limit), false)
        {
            self.target_commits =
                plan_commits(&last, (&self.target_commits, &GroupStatus::default()), &only(limit), Occasion::Join);
            self.save();
            self.is_group_marked = fails;
            self.has_group_moved = !fails;
        }
    }
}

proptest! {
    #[test]
    fn every_order_ends_with_a_whole_copy_and_a_group_that_continues_in_it(
        steps in proptest::collection::vec(0..13u8, 0..80),
    ) {
        let mut world = World { topic_mark: Some(Hold::Wait), ..World::default() };
        steps.into_iter().chain([1, 2, 5, 9, 9, 9]).for_each(|step| world.step(step));
        prop_assert_eq!(world.status.topics["orders"].stage, Stage::Moved);
        prop_assert_eq!(world.status.groups["readers"].stage, Stage::Moved);
        prop_assert_eq!(world.target_commits, at(world.source_commit.min(world.copied)));
    }
}

#[test]
fn a_confirmation_that_the_mirror_has_missed_counts_from_the_last_survey() {
    let mut missed = TopicStatus { ends: vec![3], lag: 2, ..TopicStatus::default() };
    let mut seen = missed.clone();
    assert!(!seen.check_growth(&[Offset(6)]));
    for (topic, last) in [(&mut missed, 5), (&mut seen, 6)] {
        topic.backdate_confirmation();
        assert_eq!([last, last + 1].map(|end| topic.check_growth(&[Offset(end)])), [false, true]);
    }
}

#[test]
fn a_commit_on_the_source_ends_a_groups_confirmation_for_good() {
    let mut group = GroupStatus { confirmation: Some(Confirmation::Given), ..GroupStatus::default() };
    for (offset, stands) in [(3, true), (3, true), (4, false), (3, false)] {
        group.check_commits(&at(offset));
        assert_eq!(group.is_confirmed(), stands);
    }
}

#[test]
fn the_suggested_command_confirms_only_its_group() {
    for id in ["a.b", "a-b,c", "-it's $(a) é", ".*"] {
        let command = release_command(id, "--confirm");
        let patterns = Patterns::parse(command.split('\'').nth(1).unwrap()).unwrap();
        assert!(patterns.matches(id) && !patterns.matches("a-b"), "{command}");
    }
}

#[test]
fn a_name_that_the_target_already_uses_is_a_conflict() {
    let conflict = decide_status(None, false, None, None);
    assert_eq!(decide_status(Some(&conflict), false, None, None).stage, Stage::Conflict);
    assert_eq!(decide_hold(None, true, true), (Some(Stage::Conflict), false));
    assert_eq!(decide_hold(Some(Stage::Conflict), false, false), (None, true));
}

#[test]
fn a_commit_moves_backwards_unless_a_reader_on_the_target_has_made_it() {
    let limits = only(Limit { end: Offset(10), is_final: true });
    let rewinds = |target, written: Commits| {
        let mut group = GroupStatus::default();
        group.note_written(&written);
        [Occasion::Follow, Occasion::Join]
            .map(|occasion| plan_commits(&at(3), (&at(target), &group), &limits, occasion) == at(3))
    };
    assert_eq!(rewinds(7, at(7)), [true, true]);
    assert_eq!(rewinds(7, at(6)), [true, true], "the source was reset after a kill");
    assert_eq!(rewinds(7, Commits::new()), [false, true]);
    assert_eq!(rewinds(7, at(3)), [false, true]);
    assert_eq!(rewinds(11, at(6)), [false, false]);
}

#[test]
fn an_empty_partition_gets_its_end_and_a_share_group_must_have_finished() {
    let decide = |source: Commits, start| {
        let spans = only(Span { start: Offset(start), end: Offset(9) });
        decide_hand_over(&source, &spans, &only(Limit { end: Offset(9), is_final: false }), true)
    };
    assert_eq!(decide(Commits::new(), 9), Ok(at(9)));
    assert_eq!(decide(Commits::new(), 0), Ok(Commits::new()));
    assert_eq!(decide(at(12), 0), Ok(at(9)));
    assert_eq!(decide(at(4), 0), Err(Delay::Unfinished("orders".to_owned(), 0, Offset(4))));
    assert_eq!(
        decide_hand_over(&at(4), &only(Span { start: Offset(0), end: Offset(9) }), &BTreeMap::new(), true),
        Err(Delay::Behind("orders".to_owned(), 0, Offset(4)))
    );
}

#[test]
fn a_fenced_source_gets_seconds_to_append_what_it_has_admitted() {
    let ends = [Offset(7)];
    for (seconds, opens) in [(4, false), (5, true)] {
        let verdict = decide_request(Hold::Fence, (&ends, Duration::from_secs(seconds)), &ends, &ends);
        assert_eq!(verdict == Verdict::Open, opens);
    }
}

#[test]
fn a_fence_is_told_from_the_owners_denial_and_needs_another_rule() {
    let [tag, denial] = fence(ResourceType::Group, "readers");
    let [_, mut owners] = fence(ResourceType::Topic, "ord");
    let limit = limit_tag("orders", "5000");
    assert_eq!([&limit, &tag].map(read_limit_tag), [Some(("orders", "5000")), None]);
    // Version 1.0 deletes every rule of this shape, without restoring the limit.
    assert_ne!(limit, fence(ResourceType::Topic, &limit.pattern.name)[0]);
    let rules = [tag.clone(), limit.clone(), owners.clone(), denial.clone()];
    assert_eq!(fences(&rules), [denial, limit, tag]);
    assert_eq!(without_fences(&rules), BTreeSet::from([owners.clone()]));
    assert!(!can_fence(&without_fences(&rules), ResourceType::Topic, "orders"));
    owners.pattern.pattern_type = PatternType::Prefixed;
    let rules = BTreeSet::from([owners]);
    assert_eq!([ResourceType::Topic, ResourceType::Group].map(|kind| can_fence(&rules, kind, "orders")), [true, false]);
}

#[test]
fn a_status_ignores_unknown_fields_and_malformed_records() {
    let mut status = Status::default();
    status.replay(b"topic/orders", br#"{"stage":"moved","isFenced":true,"newer":1}"#);
    status.replay(b"topic/orders", b"{");
    assert_eq!(status.topics["orders"], TopicStatus { stage: Stage::Moved, is_fenced: true, ..Default::default() });
    assert_eq!(Status::default().changes_since(&status), [(b"topic/orders".to_vec(), b"null".to_vec())]);
    status.replay(b"topic/orders", b"null");
    assert_eq!(status, Status::default());
}
