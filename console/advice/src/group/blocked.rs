//! The reasons why a group does not read at all, or not on some partitions.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Offset;

use super::measure::{Group, Partition, waiting_since};
use super::{Member, OpenTransaction, pace};
use crate::report::{Finding, Kind, Lead, Severity, Since};
use crate::words::{self, count, duration, list, named, quoted};

pub(super) fn inspect(group: &Group<'_>) -> Vec<Finding> {
    let churn = members_churn(group);
    // While members come and go, partitions are unassigned or at rest for that reason.
    let others = if churn.is_some() { [None, None] } else { [nobody_reads(group), stuck(group)] };
    others.into_iter().chain([churn, open_transaction(group)]).flatten().collect()
}

fn nobody_reads(group: &Group<'_>) -> Option<Finding> {
    let has_members = !group.facts.latest.value.members.is_empty();
    let was_assigned = |one: &Partition<'_>| {
        group
            .facts
            .samples()
            .flat_map(|sample| sample.value.members.values())
            .any(|member| member.partitions.contains(one.name))
    };
    // A consumer that assigns partitions to itself commits without being a member.
    let unread = group.select(|one| {
        one.is_behind && one.reader.is_none() && !one.advances() && !(has_members && was_assigned(one))
    })?;
    let topics = named("topic", unread.iter().map(|one| &one.name.0).collect::<BTreeSet<_>>());
    let texts = if has_members {
        [
            format!("No member reads {} of {topics}.", count(unread.len(), "partition")),
            format!("None of the group's members is assigned these partitions.{}", caveat(&unread)),
            format!(
                "Subscribe to the topic again. If the group no longer needs it: `ottla groups delete-offsets {} --topic {}`.",
                quoted(&group.facts.id),
                unread[0].name.0
            ),
        ]
    } else {
        [
            format!("Nobody reads {topics}."),
            format!("The group has no members.{}", caveat(&unread)),
            format!(
                "Start its consumers. If the group is no longer needed: `ottla groups delete {}`.",
                quoted(&group.facts.id)
            ),
        ]
    };
    let last_members = group.facts.earlier.iter().rev().find(|sample| !has_members && !sample.value.members.is_empty());
    let last_members = last_members.map(|sample| {
        sample.fact(format!("its last members: {}", list(sample.value.members.values().map(Member::name))))
    });
    let finding = Finding::new(Kind::NobodyReads, Severity::Look, texts).since(waiting_since(&unread));
    Some(finding.with([group.state()]).with(last_members).with(group.describe(&unread)))
}

/// Returns a further sentence if the group lacks a commit in some of these partitions.
fn caveat(partitions: &[&Partition<'_>]) -> String {
    let names =
        Vec::from_iter(partitions.iter().filter(|one| one.is_uncertain()).map(|one| words::partition(one.name)));
    let text =
        format!(" It has no valid commit in {}, so auto.offset.reset=latest skips the records there.", list(&names));
    if names.is_empty() { String::new() } else { text }
}

fn members_churn(group: &Group<'_>) -> Option<Finding> {
    let samples = group.facts.samples();
    let (mut changes, mut joins, mut departures) = (Vec::new(), 0, BTreeMap::<String, usize>::new());
    for (before, after) in samples.clone().zip(samples.clone().skip(1)) {
        let (old, new) = (&before.value.members, &after.value.members);
        let only_in = |one: &BTreeMap<String, Member>, other: &BTreeMap<String, Member>| -> Vec<String> {
            one.iter().filter(|(id, _)| !other.contains_key(*id)).map(|(_, member)| member.name()).collect()
        };
        let (left, joined) = (only_in(old, new), only_in(new, old));
        if !left.is_empty() || !joined.is_empty() {
            changes.push(after.fact(format!("left: {}; joined: {}", list(&left), list(&joined))));
        }
        joins += joined.len();
        left.into_iter().for_each(|name| *departures.entry(name).or_default() += 1);
    }
    let (leaves, watched) = (departures.values().sum::<usize>(), duration(group.watched));
    let is_rebalancing = 0.0 < group.watched && samples.clone().all(|one| !one.value.is_settled());
    let behind = group.select(|one| one.is_behind);
    // One restart, or members that only join, are a deployment.
    let [what, why] = match departures.iter().max_by_key(|(_, times)| **times) {
        Some((name, times)) if 3 <= changes.len() && 2 <= leaves && 0 < joins => [
            format!("Members come and go: {leaves} left and {joins} joined in {watched}."),
            format!(
                "Each change rebalances the group, which interrupts reading. {name} left {}.",
                count(*times, "time")
            ),
        ],
        _ if is_rebalancing && behind.as_ref().is_some_and(|behind| !behind.iter().any(|one| one.advances())) => [
            format!("The group has been rebalancing for at least {watched}."),
            "A rebalance waits until every member has returned from processing, or has timed out.".to_owned(),
        ],
        _ => return None,
    };
    let remedy = "Look for consumers that crash, or that take longer than max.poll.interval.ms between two polls. With \
                  group.instance.id, a restart causes no rebalance.";
    let finding = Finding::new(Kind::MembersChurn, Severity::Look, [what, why, remedy.to_owned()]);
    Some(finding.since(behind.and_then(|behind| waiting_since(&behind))).with([group.state()]).with(changes))
}

fn stuck(group: &Group<'_>) -> Option<Finding> {
    let is_stuck = |one: &Partition<'_>| {
        one.is_behind && one.reader.is_some() && one.rates.is_some() && !one.advances() && !one.is_at_open_transaction()
    };
    let stuck = group.select(is_stuck)?;
    let (first, watched) = (stuck[0], duration(group.watched));
    let ((id, member), (topic, number)) = (first.reader?, first.name);
    let offset = first.unread.map_or(first.committed, |unread| unread.offset).0;
    let is_working =
        group.partitions.iter().any(|one| one.advances() && one.reader.is_some_and(|(other, _)| other == id));
    let habit = match is_working {
        true => "commits on other partitions, so it may be failing on this record or a later one",
        false => {
            "is still a member but commits nothing. It may be failing on a record, be blocked, or commit less often"
        }
    };
    let others = match stuck.len() - 1 {
        0 => String::new(),
        1 => ", nor has 1 other".to_owned(),
        more => format!(", nor have {more} others"),
    };
    let texts = [
        format!("Partition {} has not moved from offset {offset} in {watched}{others}.", words::partition(first.name)),
        format!("Its reader, {}, {habit}.{}", member.name(), caveat(&stuck)),
        format!(
            "Read that consumer's log, and the record: `ottla consume {topic} --partition {number} --offset {offset} --max-messages 1`. \
             To skip it, stop the consumers and run `ottla groups reset-offsets {} --topic {topic}:{number} --to-offset {} --execute`.",
            quoted(&group.facts.id),
            offset + 1
        ),
    ];
    // A client that is far over its quota is paused for a long time.
    let quotas = group.facts.quotas.known().into_iter().flat_map(|seen| {
        let matching = seen.value.iter().filter(|quota| quota.may_apply_to(&member.client_id));
        matching.map(|quota| seen.fact(format!("it may be throttled by {}", pace::describe(quota))))
    });
    let finding = Finding::new(Kind::PartitionStuck, Severity::Look, texts).since(waiting_since(&stuck));
    let record = Lead::Record(first.name.clone(), Offset(offset));
    Some(finding.about(record).with(group.describe(&stuck)).with(quotas))
}

fn open_transaction(group: &Group<'_>) -> Option<Finding> {
    let has_stood = |one: &Partition<'_>| {
        let mut positions = group.facts.samples().filter_map(|sample| sample.value.partitions.get(one.name));
        positions.all(|position| position.stable == one.position.stable)
    };
    let held = group.select(|one| one.is_behind && one.is_at_open_transaction() && has_stood(one))?;
    let (first, name) = (held[0], words::partition(held[0].name));
    let seen = group.facts.transactions.get(first.name);
    let (owner, remedy) = match seen.map(|seen| &seen.value) {
        Some(OpenTransaction { transactional_id: Some(id), .. }) => (
            format!(" of {id}"),
            format!(
                "Let its producer commit, wait for the transaction's timeout, or abort it: `ottla transactions force-terminate {}`.",
                quoted(id)
            ),
        ),
        other => (
            other.map(|one| format!(" of producer {}", one.producer.0)).unwrap_or_default(),
            "`ottla transactions find-hanging` shows whether it can still end by itself.".to_owned(),
        ),
    };
    let texts = [
        format!("An open transaction{owner} blocks partition {name} at offset {}.", first.position.stable.0),
        "The group has stopped exactly there, as consumers with isolation.level=read_committed do until the transaction ends.".to_owned(),
        remedy,
    ];
    let started =
        seen.and_then(|seen| seen.value.started).map(|at| Since { at, event: "when the transaction began".to_owned() });
    let producer = seen
        .map(|seen| seen.fact(format!("{name}: producer {} has the oldest open transaction", seen.value.producer.0)));
    let facts = held.iter().map(|one| {
        let (name, position) = (words::partition(one.name), one.position);
        let text = format!(
            "{name}: committed {}, last stable offset {}, end {}",
            one.committed.0, position.stable.0, position.end.0
        );
        group.facts.latest.fact(text)
    });
    let lead = Lead::Transaction(first.name.clone(), first.position.stable);
    let finding = Finding::new(Kind::OpenTransaction, Severity::Look, texts).about(lead);
    Some(finding.since(started.or_else(|| waiting_since(&held))).with(producer).with(facts))
}
