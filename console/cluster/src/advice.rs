//! A report of `ottla-advice` as the page receives it: the same words, with the page's type for times.

use ottla_advice::Report;
use serde::Serialize;
use ts_rs::TS;

use crate::Time;

/// The sentence that opens a screen, and the findings behind it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Advice {
    /// The sentence.
    pub summary: String,
    /// The worst severity; `null` if all is well or there are only notes.
    pub severity: Option<Severity>,
    /// The time of the report.
    pub as_of: Time,
    /// The findings, worst first.
    pub findings: Vec<Finding>,
}

/// One thing that deserves attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// Its kind, such as `no-leader`.
    #[ts(type = "string")]
    pub kind: ottla_advice::Kind,
    /// Its urgency.
    pub severity: Severity,
    /// The matter, in one sentence.
    pub what: String,
    /// Its beginning, if the facts show it.
    pub since: Option<Since>,
    /// The cause, or why it matters.
    pub why: String,
    /// The next step. Commands stand between backticks.
    pub remedy: String,
    /// The facts that it stands on.
    pub facts: Vec<Fact>,
    /// The number of further facts.
    pub more_facts: usize,
}

/// Urgency, most urgent first.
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

/// The beginning of a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Since {
    /// The time.
    pub at: Time,
    /// The event, such as "when node 2 last fetched metadata".
    pub event: String,
}

/// A statement that was read from the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Fact {
    /// The statement.
    pub text: String,
    /// The time at which it was read.
    pub as_of: Time,
}

impl From<Report> for Advice {
    fn from(Report { summary, as_of, findings }: Report) -> Advice {
        let findings: Vec<Finding> = findings.into_iter().map(Finding::from).collect();
        let severity = findings.iter().map(|finding| finding.severity).min().filter(|worst| *worst < Severity::Note);
        Advice { summary, severity, as_of: as_of.into(), findings }
    }
}

impl From<ottla_advice::Finding> for Finding {
    fn from(finding: ottla_advice::Finding) -> Finding {
        let ottla_advice::Finding { kind, severity, what, since, why, remedy, facts, more_facts, .. } = finding;
        let since = since.map(|since| Since { at: since.at.into(), event: since.event });
        let facts = facts.into_iter().map(|fact| Fact { text: fact.text, as_of: fact.as_of.into() }).collect();
        Finding { kind, severity: severity.into(), what, since, why, remedy, facts, more_facts }
    }
}

impl From<ottla_advice::Severity> for Severity {
    fn from(severity: ottla_advice::Severity) -> Severity {
        match severity {
            ottla_advice::Severity::ActNow => Severity::ActNow,
            ottla_advice::Severity::Look => Severity::Look,
            ottla_advice::Severity::Unknown => Severity::Unknown,
            ottla_advice::Severity::Note => Severity::Note,
        }
    }
}
