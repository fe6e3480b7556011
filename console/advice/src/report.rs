//! Findings and the facts that they stand on, as values, as text and as JSON.

use std::fmt::{self, Write};

use ottla_vocabulary::{Offset, Timestamp};
use serde::{Serialize, Serializer};
use ts_rs::TS;

use crate::{PartitionName, words};

/// The facts that one finding lists. The rest are counted.
const FACTS_MAX: usize = 6;

/// A value, and when it was read.
#[derive(Clone, Debug, PartialEq)]
pub struct Seen<T> {
    /// When it was read.
    pub as_of: Timestamp,
    /// The value.
    pub value: T,
}

/// A fact, as far as it could be read. A good verdict needs all of its facts to be known.
#[derive(Clone, Debug, PartialEq)]
pub enum Observed<T> {
    /// The last attempt has read it.
    Known(Seen<T>),
    /// An earlier attempt has read it, and the last one has failed.
    Stale(Seen<T>, Gap),
    /// It was never read. Without a gap, nobody has asked for it.
    Missing(Option<Gap>),
}

/// Something that could not be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// What is missing, such as "the metadata quorum".
    pub what: String,
    /// The error.
    pub error: String,
    /// When the attempt failed.
    pub as_of: Timestamp,
}

/// How a cluster or a group is doing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The answer in one sentence.
    pub summary: String,
    /// When the report was made.
    #[serde(serialize_with = "as_text")]
    #[ts(type = "string")]
    pub as_of: Timestamp,
    /// The findings, worst first.
    pub findings: Vec<Finding>,
}

/// One thing that deserves attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// Its kind, for programs.
    #[ts(type = "string")]
    pub kind: Kind,
    /// How urgent it is.
    pub severity: Severity,
    /// What is the matter, in one sentence.
    pub what: String,
    /// Since when; `None` if the facts do not show it.
    pub since: Option<Since>,
    /// Why it is so, or why it matters.
    pub why: String,
    /// What to do.
    pub remedy: String,
    /// The facts that it stands on.
    pub facts: Vec<Fact>,
    /// The number of further facts that are not listed.
    pub more_facts: usize,
    /// The thing that the remedy is about.
    #[serde(skip)]
    pub lead: Option<Lead>,
}

/// The thing that a finding's remedy is about, so that the console can offer the remedy as a button.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lead {
    /// The record at which a group stands.
    Record(PartitionName, Offset),
    /// The transaction that blocks a partition at an offset.
    Transaction(PartitionName, Offset),
    /// A topic, with the key and the value of the retention setting that is too short.
    Retention(String, &'static str, u128),
    /// The user and the client id of a quota. `Some(None)` is the default entity.
    Quota(Option<Option<String>>, Option<Option<String>>),
}

/// The kinds of findings. Those of a cluster are listed worst first, and those of a group in the order in which they
/// explain its lag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Partitions have no leader.
    NoLeader,
    /// Partitions refuse writes with `acks=all`.
    BelowMinIsr,
    /// The metadata quorum cannot lose another voter.
    QuorumAtRisk,
    /// A log directory has failed.
    DirectoryOffline,
    /// A volume is nearly full, or will be full within 14 days.
    DiskFull,
    /// A certificate expires within 14 days.
    CertificateExpiry,
    /// Replicas are out of sync.
    ReplicasMissing,
    /// A node is away, and no worse finding follows from that.
    NodeAway,
    /// Connectors have failed, or have no worker.
    ConnectorDown,
    /// Connect's workers or the schema registry do not answer, or answer with an error.
    ServiceAway,
    /// The operator waits or has refused something.
    OperatorWaits,
    /// Requests take long.
    SlowRequests,
    /// The load is uneven.
    Skew,
    /// Settings promise less than they seem to.
    WeakSettings,
    /// Applications are moving in from another cluster.
    Migration,
    /// Records were or will be deleted before the group reads them.
    DeletedUnread,
    /// No member reads.
    NobodyReads,
    /// Members come and go.
    MembersChurn,
    /// An offset does not move although its partition has a reader.
    PartitionStuck,
    /// An open transaction holds the group back.
    OpenTransaction,
    /// The group reads as fast as a quota allows.
    Quota,
    /// The group has too few members, or more than it can use.
    MemberCount,
    /// The group reads no faster than records arrive.
    TooSlow,
    /// The group is behind, but reads faster than records arrive.
    CatchingUp,
    /// Something could not be checked.
    Unchecked,
}

/// How urgent a finding is, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Clients fail or data is lost, now or soon.
    ActNow,
    /// Somebody should look at it.
    Look,
    /// The facts are missing.
    Unknown,
    /// It needs no action now.
    Note,
}

/// When a finding began, as far as the facts show.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Since {
    /// The time.
    #[serde(serialize_with = "as_text")]
    #[ts(type = "string")]
    pub at: Timestamp,
    /// What happened then, such as "when broker 2 last fetched metadata".
    pub event: String,
}

/// A statement that was read from the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Fact {
    /// The statement.
    pub text: String,
    /// When it was read.
    #[serde(serialize_with = "as_text")]
    #[ts(type = "string")]
    pub as_of: Timestamp,
}

impl<T> Default for Observed<T> {
    fn default() -> Observed<T> {
        Observed::Missing(None)
    }
}

impl<T> Observed<T> {
    /// Returns the fact, unless it is stale or missing.
    pub fn known(&self) -> Option<&Seen<T>> {
        if let Observed::Known(seen) = self { Some(seen) } else { None }
    }

    /// Returns the fact, even if it is stale.
    pub fn last(&self) -> Option<&Seen<T>> {
        if let Observed::Known(seen) | Observed::Stale(seen, _) = self { Some(seen) } else { None }
    }

    /// Returns why the last attempt has failed.
    pub fn gap(&self) -> Option<&Gap> {
        if let Observed::Stale(_, gap) | Observed::Missing(Some(gap)) = self { Some(gap) } else { None }
    }
}

impl<T> Seen<T> {
    pub(crate) fn fact(&self, text: String) -> Fact {
        Fact { text, as_of: self.as_of }
    }
}

impl Report {
    /// Adds the findings from another source, worst first. "The cluster is healthy" must not stand above an alarm.
    pub fn add(&mut self, findings: &[Finding]) {
        let known = self.findings.first().map_or(Severity::Note, |worst| worst.severity);
        if let Some(worst) = findings.first().filter(|worst| worst.severity < known) {
            self.summary.clone_from(&worst.what);
        }
        self.findings.extend_from_slice(findings);
        self.findings.sort_by_key(|finding| finding.severity);
    }
}

impl Finding {
    pub(crate) fn new(kind: Kind, severity: Severity, [what, why, remedy]: [String; 3]) -> Finding {
        Finding { kind, severity, what, since: None, why, remedy, facts: Vec::new(), more_facts: 0, lead: None }
    }

    pub(crate) fn since(self, since: Option<Since>) -> Finding {
        Finding { since, ..self }
    }

    pub(crate) fn about(self, lead: Lead) -> Finding {
        Finding { lead: Some(lead), ..self }
    }

    /// Adds facts, as far as there is room.
    pub(crate) fn with(mut self, facts: impl IntoIterator<Item = Fact>) -> Finding {
        let mut facts = facts.into_iter();
        self.facts.extend(facts.by_ref().take(FACTS_MAX - self.facts.len()));
        self.more_facts += facts.count();
        self
    }

    /// Returns the finding that names the gaps, if there are any.
    pub fn of_gaps<'a>(gaps: impl IntoIterator<Item = &'a Gap>) -> Option<Finding> {
        let gaps = Vec::from_iter(gaps);
        let texts = [
            format!("Could not check {}.", words::list(gaps.iter().map(|gap| &gap.what))),
            "The requests failed, so problems there would not be reported.".to_owned(),
            "Correct the errors below, and ask again.".to_owned(),
        ];
        let facts = gaps.iter().map(|gap| Fact { text: format!("{}: {}", gap.what, gap.error), as_of: gap.as_of });
        (!gaps.is_empty()).then(|| Finding::new(Kind::Unchecked, Severity::Unknown, texts).with(facts))
    }
}

impl Severity {
    /// Returns a shape and a word, so that no state depends on color.
    pub fn label(self) -> &'static str {
        match self {
            Severity::ActNow => "■ act now",
            Severity::Look => "▲ look",
            Severity::Unknown => "○ unknown",
            Severity::Note => "· note",
        }
    }
}

/// Writes the summary, and then a paragraph for each finding.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |at| words::time(at, self.as_of);
        write!(f, "{} (as of {})", Escaped(&self.summary), words::date_and_time(self.as_of))?;
        for finding in &self.findings {
            write!(f, "\n\n{}: {}", finding.severity.label(), Escaped(&finding.what))?;
            match &finding.since {
                Some(since) => write!(f, "\n  since  {}, {}", time(since.at), Escaped(&since.event))?,
                None if finding.severity <= Severity::Look => write!(f, "\n  since  not known")?,
                None => {}
            }
            write!(f, "\n  why    {}\n  do     {}", Escaped(&finding.why), Escaped(&finding.remedy))?;
            for (place, fact) in finding.facts.iter().enumerate() {
                let heading = if place == 0 { "facts" } else { "" };
                write!(f, "\n  {heading:5}  {} (as of {})", Escaped(&fact.text), time(fact.as_of))?;
            }
            if 0 < finding.more_facts {
                write!(f, "\n         and {} more", finding.more_facts)?;
            }
        }
        Ok(())
    }
}

/// Text without control characters. Clients choose their ids, and must not be able to send commands to a terminal.
pub(crate) struct Escaped<'a>(pub(crate) &'a str);

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|one| match one.is_control() {
            true => write!(f, "{}", one.escape_default()),
            false => f.write_char(one),
        })
    }
}

pub(crate) fn as_text<S: Serializer>(time: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&words::calendar(*time))
}
