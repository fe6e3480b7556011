//! The sentences that open the list of topics and the page of one topic.
//!
//! The findings about a topic are those of [`inspect_cluster`], limited to its partitions and settings. The
//! consequences of changing a topic are in [`change`].

pub mod change;

use ottla_vocabulary::{NodeId, Timestamp};
use serde::Serialize;
use ts_rs::TS;

use crate::cluster::{ClusterFacts, TopicSettings, inspect_cluster};
use crate::report::{Kind, Report, Severity};
use crate::words::{self, agreeing, bytes, count, duration, list, named, subject};

/// The opening of a screen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Headline {
    /// The answer in one sentence.
    pub summary: String,
    /// One or two sentences that add to it.
    pub detail: String,
    /// The urgency; `None` if all is well.
    pub severity: Option<Severity>,
}

/// The sums over a list of topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Totals<'a> {
    /// The number of topics.
    pub topics: usize,
    /// The number of their partitions.
    pub partitions: usize,
    /// Their size, counting each partition once; `None` if it is not known.
    pub bytes: Option<u64>,
    /// The messages that arrive per second.
    pub messages_per_second: f64,
    /// The topic that receives most.
    pub busiest: Option<&'a str>,
    /// The topics that lack leaders or replicas, each with its worst finding.
    pub troubled: Vec<(Kind, &'a str)>,
    /// The brokers that are fenced.
    pub away: Vec<NodeId>,
    /// True if the state of the replicas may be outdated, because the cluster or a broker does not answer.
    pub is_stale: bool,
}

/// The use that is made of one topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Usage {
    /// The offsets between the starts and the ends of its logs; `None` if they are not known.
    pub messages: Option<u64>,
    /// True if it is compacted, so that it holds fewer messages than offsets.
    pub is_compacted: bool,
    /// Its size, counting each partition once; `None` if it is not known.
    pub bytes: Option<u64>,
    /// The messages that arrive per second.
    pub messages_per_second: f64,
    /// The time of its oldest message.
    pub oldest: Option<Timestamp>,
    /// The time of its newest message.
    pub newest: Option<Timestamp>,
    /// The groups that read it.
    pub readers: Vec<Reader>,
    /// True if some groups could not be read, so that it may have more readers.
    pub lacks_groups: bool,
}

/// A group that has committed offsets for a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reader {
    /// Its id.
    pub group: String,
    /// True if it has members now.
    pub is_active: bool,
    /// True if a message of the topic has waited long for it; `None` if that is not known.
    pub is_behind: Option<bool>,
}

/// Returns the opening of the list of topics.
pub fn summarize_topics(totals: &Totals<'_>) -> Headline {
    if totals.topics == 0 {
        let detail = "Create the first one, or try a sample. Only topics that you may describe are listed.".to_owned();
        return Headline { summary: "No topics yet.".to_owned(), detail, severity: None };
    }
    let (topics, partitions) = (count(totals.topics, "topic"), count(totals.partitions, "partition"));
    let holding = match totals.bytes {
        Some(size) => {
            format!("{topics} {} {} in {partitions}.", agreeing(totals.topics, ["holds", "hold"]), bytes(size as f64))
        }
        None => format!("{topics} {} {partitions}.", agreeing(totals.topics, ["has", "have"])),
    };
    if totals.is_stale && totals.troubled.is_empty() {
        let detail = "The replicas could not be checked, because a broker does not answer.".to_owned();
        return Headline { summary: holding, detail, severity: Some(Severity::Unknown) };
    }
    let Some(worst) = totals.troubled.iter().map(|(kind, _)| *kind).min() else {
        let rate = words::number(totals.messages_per_second);
        let traffic = match totals.busiest.filter(|_| rate != "0") {
            Some(_) if totals.topics == 1 => format!(" Messages arrive at {rate}/s."),
            Some(topic) => format!(" Messages arrive at {rate}/s, most of all in {topic}."),
            None => String::new(),
        };
        return Headline { summary: holding, detail: format!("All replicas are in sync.{traffic}"), severity: None };
    };
    let names: Vec<&str> = totals.troubled.iter().filter(|one| one.0 == worst).map(|one| one.1).collect();
    let (severity, verbs, what) = match worst {
        Kind::NoLeader => (Severity::ActNow, ["has", "have"], "partitions without a leader"),
        Kind::BelowMinIsr => (Severity::ActNow, ["refuses", "refuse"], "writes with acks=all"),
        _ => (Severity::Look, ["has", "have"], "replicas out of sync"),
    };
    let summary = match names.as_slice() {
        [name] => format!("Topic {name} {} {what}.", verbs[0]),
        _ => format!("{} {what}.", subject(names.len(), "topic", verbs)),
    };
    let cause = match totals.away.len() {
        0 => String::new(),
        away => format!("{} {} away. ", named("Broker", &totals.away), agreeing(away, ["is", "are"])),
    };
    let detail = format!("{cause}Troubled topics are listed first, and their pages say what to do.");
    Headline { summary, detail, severity: Some(severity) }
}

/// Returns the opening of a topic's page, and the findings about the topic. `facts` holds no other topic.
pub fn inspect_topic(facts: &ClusterFacts, usage: &Usage, now: Timestamp) -> (Headline, Report) {
    let mut report = inspect_cluster(facts, now);
    let topic = facts.topics.known().and_then(|topics| topics.value.first_key_value());
    // Until the controller has fenced a dead broker, its replicas still count as in sync.
    let is_silent = |id| facts.brokers.known().and_then(|all| all.value.get(id)?.silence.as_ref()).is_some();
    let needs_silent =
        topic.iter().flat_map(|(_, topic)| &topic.partitions).flat_map(|one| &one.in_sync).any(is_silent);
    report.findings.retain(|finding| match finding.kind {
        Kind::NoLeader | Kind::BelowMinIsr | Kind::ReplicasMissing | Kind::WeakSettings => true,
        Kind::NodeAway => needs_silent && finding.severity == Severity::ActNow,
        Kind::QuorumAtRisk => facts.lacks_controller,
        _ => false,
    });
    let place = topic.map(|(name, _)| format!(" (topic {name})")).unwrap_or_default();
    for finding in &mut report.findings {
        // The page names the topic already.
        finding.what = finding.what.replace(&place, "").replacen("1 topic ", "This topic ", 1);
    }
    let kept = topic.and_then(|(_, topic)| topic.settings).map(describe_retention);
    let detail = [Some(describe_readers(usage)), kept].into_iter().flatten().collect::<Vec<_>>().join(" ");
    let worst = report.findings.first().filter(|worst| worst.severity < Severity::Note);
    let summary = worst.map_or_else(|| describe_traffic(usage, now), |worst| worst.what.clone());
    let severity = worst.map(|worst| worst.severity);
    report.summary.clone_from(&summary);
    (Headline { summary, detail, severity }, report)
}

fn describe_traffic(usage: &Usage, now: Timestamp) -> String {
    let rate = words::number(usage.messages_per_second);
    match (usage.messages, usage.newest) {
        (Some(0), _) => "This topic is empty.".to_owned(),
        _ if rate == "1" => "1 message arrives each second.".to_owned(),
        _ if rate != "0" => format!("{rate} messages arrive each second."),
        // Producers choose timestamps, so the newest may lie ahead.
        (_, Some(newest)) if newest <= now => {
            format!("The last message arrived {} ago.", duration(words::seconds_between(newest, now).max(1.0)))
        }
        _ => "The time of its last message is not known.".to_owned(),
    }
}

fn describe_readers(Usage { readers, lacks_groups, .. }: &Usage) -> String {
    let with = |state| Vec::from_iter(readers.iter().filter(|one| one.is_behind == state).map(|one| &one.group));
    let (behind, unknown) = (with(Some(true)), with(None));
    let reading = subject(readers.len(), "group", ["reads", "read"]);
    match (readers.len(), behind.len()) {
        (_, 0) if *lacks_groups => "Its readers could not be checked.".to_owned(),
        (0, _) => "No group that you may see reads it.".to_owned(),
        (_, 0) if !unknown.is_empty() => format!("{reading} it; the lag of {} is not known.", list(&unknown)),
        (all, 0) => format!("{reading} it and {} up.", agreeing(all, ["keeps", "keep"])),
        (_, some) => format!("{reading} it; {} {} behind.", list(&behind), agreeing(some, ["is", "are"])),
    }
}

fn describe_retention(settings: TopicSettings) -> String {
    let time = settings.retention.map(|time| format!("for {}", duration(time.as_secs_f64())));
    let size = settings.retention_bytes.map(|size| format!("up to {} in each partition", bytes(size as f64)));
    let limits: Vec<String> = [time, size].into_iter().flatten().collect();
    let what = if settings.is_compacted { "The latest message of each key is" } else { "Messages are" };
    format!("{what} kept {}.", if limits.is_empty() { "without a limit".to_owned() } else { limits.join(", ") })
}
