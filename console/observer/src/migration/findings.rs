//! Words the status of a migration: its progress, the clients of the old cluster, and the reasons for waiting.

use ottla_advice::{Fact, Finding, Kind, Report, Severity, count, duration};
use ottla_mirroring::migration::{GroupStatus, Stage, Status, TopicStatus};
use ottla_vocabulary::Timestamp;

use super::Migration;

/// The mirror reads the source every 5 s, so a silence of this length is no accident.
const SOURCE_SILENCE_MS_MAX: i64 = 30_000;

const ALARMS: [&str; 3] = [
    "Applications use both clusters.",
    "Records that reach the old cluster after a cut-over are not copied, and a group in both clusters reads records twice.",
    "Stop these clients of the old cluster. `ottla migrate verify` names the offsets of the late records.",
];
const PROBLEMS: [&str; 3] = [
    "The migration has problems.",
    "The topics, groups or rights that they concern do not move.",
    "Correct the causes. The mirror then continues, but a refused release must be repeated.",
];
const WAITS: [&str; 3] = [
    "Topics or groups wait to move.",
    "Their clients on this cluster retry until the old clients have stopped and the copy is complete.",
    "Finish the deployment, and release them, before these clients time out.",
];
const USES: [&str; 3] = [
    "Topics or groups are still on the old cluster.",
    "With the fence, groups move when their members do. All else moves on request, because a quiet client looks like a stopped one.",
    "Once a topic's producers have the new address, run `ottla migrate release --topic NAME`.",
];
const NOTES: [&str; 3] = [
    "The mirror has notes about the migration.",
    "It does not copy or delete everything by itself.",
    "Read them before you shut down the old cluster.",
];

/// Returns the report about a migration, with at most `facts_max` facts in each finding.
pub fn inspect(migration: &Migration, now: Timestamp, facts_max: usize) -> Report {
    let Status { summary, topics, groups, .. } = &migration.status;
    let finding = |severity, texts: [&str; 3], lines: Vec<String>| {
        let [what, why, remedy] = texts.map(str::to_owned);
        let more_facts = lines.len().saturating_sub(facts_max);
        let facts =
            lines.into_iter().take(facts_max).map(|text| Fact { text, as_of: Timestamp(summary.at_ms) }).collect();
        Finding { kind: Kind::Migration, severity, what, since: None, why, remedy, facts, more_facts, lead: None }
    };
    let lines = |of_topic: &dyn Fn(&TopicStatus) -> Option<String>,
                 of_group: &dyn Fn(&GroupStatus) -> Option<String>| {
        let topics = topics.iter().filter_map(|(name, topic)| Some(format!("topic {name}: {}", of_topic(topic)?)));
        let groups = groups.iter().filter_map(|(id, group)| Some(format!("group {id}: {}", of_group(group)?)));
        topics.chain(groups).collect::<Vec<_>>()
    };
    let lists = [
        (Severity::ActNow, ALARMS, lines(&late_writes, &members_in_both)),
        (Severity::Look, PROBLEMS, [summary.problems.clone(), lines(&refusal, &|_| None)].concat()),
        (
            Severity::Note,
            WAITS,
            lines(&|topic| topic.delay.clone().filter(|_| topic.stage == Stage::Held), &group_wait),
        ),
        (Severity::Note, USES, lines(&|topic| topic_use(topic, now), &|group| group_use(group, now))),
        (Severity::Note, NOTES, summary.notes.clone()),
    ];
    let (severity, state, remedy) = decide_state(&migration.status, now);
    let progress = format!(
        "{} of {} and {} of {} have moved.",
        topics.values().filter(|topic| topic.stage == Stage::Moved).count(),
        count(topics.len(), "topic"),
        groups.values().filter(|group| group.stage == Stage::Moved).count(),
        count(groups.len(), "group"),
    );
    let sentence = format!("The migration from {} is {state}.", migration.alias);
    let why = format!("{progress} Readers without a group cannot be seen on the old cluster.");
    let mut findings = vec![finding(severity, [sentence.as_str(), why.as_str(), remedy], Vec::new())];
    let lists = lists.into_iter().filter(|(_, _, lines)| !lines.is_empty());
    findings.extend(lists.map(|(severity, texts, lines)| finding(severity, texts, lines)));
    findings.sort_by_key(|finding| finding.severity);
    Report { summary: format!("{sentence} {progress}"), as_of: now, findings }
}

/// Returns the severity, the state and the next step.
fn decide_state(status: &Status, now: Timestamp) -> (Severity, &'static str, &'static str) {
    let Status { summary, topics, groups, .. } = status;
    let mut stages = topics.values().map(|topic| topic.stage).chain(groups.values().map(|group| group.stage));
    if summary.is_stale(now.0) {
        let remedy = "Start the mirror. If you have deleted it after the move, run `ottla migrate release --finish`.";
        (Severity::Look, "stale: its mirror does not report", remedy)
    } else if SOURCE_SILENCE_MS_MAX < summary.at_ms.saturating_sub(summary.source_seen_ms) {
        let remedy = "Restore the connection. If the old cluster is lost, use `ottla migrate release --force`.";
        (Severity::Look, "stale: the old cluster does not answer", remedy)
    } else if !summary.is_ready {
        (Severity::Look, "not ready", "Give no application the new address yet.")
    } else if stages.all(|stage| stage == Stage::Moved) {
        (
            Severity::Note,
            "ready",
            "Run `ottla migrate verify`, delete the mirror, and run `ottla migrate release --finish`.",
        )
    } else {
        (Severity::Note, "ready", "Once an application's topics are copied, deploy it with the new address.")
    }
}

fn late_writes(topic: &TopicStatus) -> Option<String> {
    (0 < topic.late)
        .then(|| format!("the old cluster has {} beyond the cut-over", count(topic.late as usize, "offset")))
}

fn members_in_both(group: &GroupStatus) -> Option<String> {
    match group.stage {
        Stage::Conflict => Some("had members on this cluster before it could be held".to_owned()),
        Stage::Moved if !group.members.is_empty() => {
            Some(format!("has moved, but has members on the old cluster: {}", group.members.join(", ")))
        }
        Stage::Held | Stage::Moved => None,
    }
}

fn refusal(topic: &TopicStatus) -> Option<String> {
    topic.refusal.as_ref().filter(|_| topic.stage == Stage::Held).map(|why| format!("its release was refused: {why}"))
}

fn group_wait(group: &GroupStatus) -> Option<String> {
    let member = group.is_waiting.then_some("a member waits on this cluster");
    let reasons: Vec<&str> = member.into_iter().chain(group.delay.as_deref()).collect();
    (group.stage == Stage::Held && !reasons.is_empty()).then(|| reasons.join("; "))
}

fn topic_use(topic: &TopicStatus, now: Timestamp) -> Option<String> {
    let fence = if topic.is_fenced { ", fenced" } else { "" };
    (topic.stage == Stage::Held).then(|| format!("{}, lag {}{fence}", last("write", topic.written_ms, now), topic.lag))
}

fn group_use(group: &GroupStatus, now: Timestamp) -> Option<String> {
    let members = if group.members.is_empty() { "none".to_owned() } else { group.members.join(", ") };
    (group.stage == Stage::Held).then(|| format!("{}, members: {members}", last("commit", group.committed_ms, now)))
}

fn last(event: &str, at_ms: Option<i64>, now: Timestamp) -> String {
    match at_ms {
        Some(at_ms) => format!("last {event} {} ago", duration(now.0.saturating_sub(at_ms) as f64 / 1000.0)),
        None => format!("no {event} seen"),
    }
}
