//! Presents a plan: the cluster's skew, each broker's load before and after, and the moves with their reasons.

use std::collections::BTreeSet;

use anyhow::Result;
use ottla_administration::balancing::Observation;
use ottla_balance::{
    Assessment, BrokerLoad, BrokerReport, Bytes, Move, MoveKind, Plan, Provision, Request, assess, plan,
};
use serde_json::{Value, json};

use super::Options;
use crate::output::{Table, cell, count, nodes};
use crate::print::{print_error, print_line};

/// The most moves and obstacles that are printed without `--verbose`.
const LINES_MAX: usize = 20;
/// The most findings that are printed without `--verbose`. The worst come first.
const FINDINGS_MAX: usize = 5;

/// A plan, with what a person should know before approving it.
pub(super) struct Proposal {
    pub(super) plan: Plan,
    assessment: Assessment,
    warnings: Vec<String>,
}

impl Proposal {
    /// Plans a request.
    pub(super) fn new(observation: &Observation, request: &Request, options: &Options) -> Result<Proposal> {
        let world = &observation.world;
        let (plan, assessment) = (plan(world, request)?, assess(world, request.goals, &request.limits));
        let mut warnings = Vec::new();
        let down = world.brokers.iter().filter(|broker| broker.is_fenced);
        warnings.extend(down.map(|broker| format!("broker {} is down, and takes no replicas", broker.id)));
        for (id, error) in &observation.silent {
            warnings
                .push(format!("broker {id} did not report its replicas, and no move starts until it does: {error}"));
        }
        let moving = world.partitions.iter().filter(|partition| partition.is_moving()).count();
        if 0 < moving {
            let moves = count(moving, "partition");
            warnings.push(format!("someone else is moving {moves}; those moves continue, and count as finished here"));
        }
        if observation.has_apache_brokers {
            warnings.push("Apache Kafka's brokers report no traffic, so only sizes and counts are balanced".to_owned());
            if options.throttle.is_none() && 0 < plan.report.bytes {
                warnings.push("Apache Kafka's brokers copy as fast as they can; --throttle sets a limit".to_owned());
            }
        }
        if observation.has_leftover_throttle() {
            warnings
                .push("an interrupted rebalance has left its throttle; carrying out a proposal removes it".to_owned());
        }
        if options.excluded_topics.is_some() && request.excluded_topics.is_empty() {
            warnings
                .push("--excluded-topics matches no topic; it must match a whole name, such as 'logs-.*'".to_owned());
        }
        if let Provision::UnderProvisioned { dimension, brokers } = plan.report.provision {
            warnings.push(format!("the cluster needs {} for its {dimension}", count(brokers, "more broker")));
        }
        Ok(Proposal { plan, assessment, warnings })
    }

    /// Prints the proposal as text. Warnings go to standard error.
    pub(super) fn print(&self, is_verbose: bool) {
        let (Plan { moves, obstacles, report }, findings) = (&self.plan, self.findings(is_verbose));
        let (lines_max, findings_max) = if is_verbose { (usize::MAX, usize::MAX) } else { (LINES_MAX, FINDINGS_MAX) };
        let print_rest = |all: usize, shown: usize| {
            if shown < all {
                print_line(&format!("… and {} more; --verbose lists all", all - shown));
            }
        };
        findings.iter().take(findings_max).for_each(|finding| print_line(&cell(&json!(finding))));
        print_rest(findings.len(), findings_max);
        if findings.is_empty() {
            print_line("no broker is far from its share");
        }
        let columns = "broker replicas leaders disk in/s out/s";
        print_line(&format!("\n{}\n", Table::new(columns, report.brokers.iter().map(load_row)).text()));
        if !moves.is_empty() {
            let rows = moves.iter().take(lines_max).map(move_row);
            print_line(&Table::new("partition from to size reason", rows).text());
            print_rest(moves.len(), lines_max);
            print_line("");
        }
        obstacles.iter().take(lines_max).for_each(|obstacle| print_line(&cell(&json!(obstacle.to_string()))));
        print_rest(obstacles.len(), lines_max);
        print_line(&self.summary());
        self.warnings.iter().for_each(|warning| print_error(&format!("warning: {warning}")));
    }

    /// Returns the whole proposal as JSON.
    pub(super) fn json(&self) -> Value {
        let Plan { moves, obstacles, report } = &self.plan;
        let broker = |one: &BrokerReport| json!({"id": one.id.0, "before": load_json(&one.before), "after": load_json(&one.after)});
        json!({
            "isSkewed": self.assessment.is_skewed(),
            "findings": self.findings(true),
            "scoreBefore": report.score_before,
            "scoreAfter": report.score_after,
            "replicaMoves": report.replica_moves,
            "bytes": report.bytes,
            "directoryMoves": report.directory_moves,
            "directoryBytes": report.directory_bytes,
            "laterBytes": report.later_bytes,
            "leaderMoves": report.leader_moves,
            "brokers": report.brokers.iter().map(broker).collect::<Value>(),
            "moves": moves.iter().map(move_json).collect::<Value>(),
            "obstacles": obstacles.iter().map(ToString::to_string).collect::<Value>(),
            "warnings": self.warnings,
        })
    }

    /// Returns what is wrong with the cluster: all of it, or only the worst skew of each broker.
    fn findings(&self, is_complete: bool) -> Vec<String> {
        let Assessment { skews, full_directories, shared_racks, .. } = &self.assessment;
        let racks = shared_racks.first().map(|first| {
            format!(
                "one rack has more replicas than necessary of {}, such as {first}",
                count(shared_racks.len(), "partition")
            )
        });
        let full = full_directories.iter().map(ToString::to_string);
        let mut named = BTreeSet::new();
        let skews = skews.iter().filter(|skew| named.insert(skew.broker) || is_complete);
        full.chain(racks).chain(skews.map(ToString::to_string)).collect()
    }

    fn summary(&self) -> String {
        let report = &self.plan.report;
        if self.plan.moves.is_empty() {
            return format!("score {:.0} of 100; nothing to move", report.score_before);
        }
        let parts = [
            (report.replica_moves, "move", format!(" between brokers ({})", Bytes(report.bytes))),
            (report.directory_moves, "move", format!(" between directories ({})", Bytes(report.directory_bytes))),
            (report.leader_moves, "leader change", String::new()),
        ];
        let parts = parts.into_iter().filter(|(number, ..)| 0 < *number);
        let parts: Vec<String> = parts.map(|(number, noun, rest)| count(number, noun) + &rest).collect();
        let later = match report.later_bytes {
            0 => String::new(),
            bytes => format!("; later moves copy {} more, once these have freed space", Bytes(bytes)),
        };
        format!(
            "score {:.0} -> {:.0} of 100, with {}{later}",
            report.score_before,
            report.score_after,
            parts.join(", ")
        )
    }
}

fn load_row(broker: &BrokerReport) -> Value {
    let change = |show: fn(&BrokerLoad) -> String| match (show(&broker.before), show(&broker.after)) {
        (before, after) if before == after => before,
        (before, after) => format!("{before} -> {after}"),
    };
    json!([
        broker.id.0,
        change(|load| load.replicas.to_string()),
        change(|load| load.leaders.to_string()),
        change(|load| match load.disk_percent.filter(|percent| 1.0 <= *percent) {
            Some(percent) => format!("{} ({percent:.0}%)", Bytes(load.disk_bytes)),
            None => Bytes(load.disk_bytes).to_string(),
        }),
        change(|load| Bytes(load.leader_bytes_in + load.follower_bytes_in).to_string()),
        change(|load| Bytes(load.bytes_out).to_string()),
    ])
}

fn move_row(one: &Move) -> Value {
    // The directories of new replicas would make most lines too long. JSON has them.
    let place = |id| match one.relocated().find(|destination| destination.broker == id) {
        Some(destination) => json!(format!("{id}:{}", destination.path)),
        None => json!(id.0),
    };
    let size = (one.kind() != MoveKind::Leader).then(|| Bytes(one.total_bytes()).to_string());
    let to: Value = one.to.iter().copied().map(place).collect();
    json!([one.partition.to_string(), nodes(&one.from), to, size, one.reason.to_string()])
}

fn load_json(load: &BrokerLoad) -> Value {
    json!({
        "replicas": load.replicas,
        "leaders": load.leaders,
        "diskBytes": load.disk_bytes,
        "diskPercent": load.disk_percent,
        "leaderBytesIn": load.leader_bytes_in,
        "followerBytesIn": load.follower_bytes_in,
        "bytesOut": load.bytes_out,
        "cpuMicros": load.cpu_micros,
    })
}

fn move_json(one: &Move) -> Value {
    json!({
        "topic": one.partition.topic.as_str(),
        "partition": one.partition.partition.0,
        "from": nodes(&one.from),
        "to": nodes(&one.to),
        "directories": one.directories.iter().map(|to| json!({"broker": to.broker.0, "path": to.path})).collect::<Value>(),
        "bytes": one.total_bytes(),
        "reason": one.reason.to_string(),
    })
}
