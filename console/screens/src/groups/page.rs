//! The page of one group: the report of `ottla why`, the things that its remedies are about, members and partitions.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::group::{Member, Progress};
use ottla_advice::{GroupFacts, Kind, Lead, PartitionName};
use ottla_console_cluster::{
    Call, Exact, Operation, Page, Problem, Refusal, Reply, Report, Series, Time, WatchedGroup, Window, command,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::members::{MemberRow, locate};

/// One group.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct GroupPage {
    advice: Report,
    /// True if further causes may show in a few seconds.
    is_still_watching: bool,
    /// The command that prints the same advice.
    command: String,
    offers: Vec<Offer>,
    /// The first unread message of the partition that is stuck, or that has waited longest without a reader.
    next_message: Option<MessagePlace>,
    /// `classic`, `consumer`, `share` or `streams`.
    kind: Option<String>,
    /// Kafka's name of its state.
    state: String,
    lag: Option<Exact>,
    seconds_behind: Option<f64>,
    read_per_second: Option<f64>,
    written_per_second: Option<f64>,
    /// The seconds behind in the last hour.
    history: Option<Series>,
    /// The last time at which the console saw it with members, if it has none now.
    had_members_at: Option<Time>,
    /// The time of the latest rebalance, and its cause as a clause; `null` if the coordinator does not tell this visitor.
    last_rebalance: Option<(Time, String)>,
    member_count: usize,
    members: Vec<MemberRow>,
    /// The members that have left in the last half minute.
    former_members: Vec<MemberRow>,
    topics: BTreeSet<String>,
    /// The longest wait first.
    partitions: Page<PartitionRow>,
}

/// A remedy that the page offers as a button, by the kind of its finding.
#[derive(Debug, Serialize, TS)]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "camelCase")]
enum Offer {
    /// `value` is twice the present limit.
    DeletedUnread {
        topic: String,
        key: String,
        value: String,
    },
    OpenTransaction {
        place: MessagePlace,
    },
    /// The user or the client id that the rule names; `null` for a default.
    Quota {
        name: Option<String>,
    },
}

/// The place of a message.
#[derive(Clone, Debug, Deserialize, Serialize, TS)]
pub(super) struct MessagePlace {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) offset: Exact,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct PartitionRow {
    topic: String,
    partition: i32,
    committed: Option<Exact>,
    /// The offset of the first unread message.
    next: Option<Exact>,
    end: Option<Exact>,
    lag: Option<Exact>,
    seconds_behind: Option<f64>,
    is_behind: bool,
    /// The client ids of the members that it is assigned to. Only a share group has several.
    readers: Vec<String>,
}

/// The reasons why the visitor cannot use the page's buttons.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct GroupRights {
    move_refusal: Option<Refusal>,
    delete_refusal: Option<Refusal>,
}

pub(super) async fn answer(call: &Call) -> Result<Reply, Problem> {
    let (id, view, window) = (call.required("id")?, call.view().await?, call.window(&["behind"])?);
    let watched = call.visitor.watch_group(&view, id).await?;
    let WatchedGroup { facts, mut report, is_still_watching } =
        watched.ok_or_else(|| Problem::not_found("group", id))?;
    let (listed, progress, latest) = (view.group(id).ok(), facts.progress(), &facts.latest.value);
    if listed.is_some_and(|one| one.group.is_for_coordination()) && progress.is_empty() && report.findings.is_empty() {
        report.summary = format!("Group {id} only coordinates its members. It reads no topics, so it has no lag.");
    }
    if view.hides_topics_of(id) {
        report.summary += " This leaves out topics that you may not see.";
    }
    let row = |(id, one): (&String, &Member)| MemberRow::new(id, &one.client_id, &one.host, one.partitions.len());
    let former = facts.earlier.iter().flat_map(|sample| &sample.value.members);
    let former: BTreeMap<_, _> = former.filter(|(id, _)| !latest.members.contains_key(*id)).collect();
    let (members, former_members) = (latest.members.iter().map(row).collect(), former.into_iter().map(row).collect());
    let leads = report.findings.iter().filter_map(|finding| finding.lead.as_ref());
    let stuck =
        leads.clone().find_map(|lead| if let Lead::Record(name, at) = lead { Some(place(name, at.0)) } else { None });
    // A consumer that crashes on a message leaves the group, so that no partition counts as stuck.
    let may_crash = report.findings.iter().any(|one| matches!(one.kind, Kind::NobodyReads | Kind::MembersChurn));
    let oldest = progress.iter().find(|one| may_crash && one.is_behind);
    let rates = listed.and_then(|one| one.lag?.rates);
    let lag = progress.iter().map(|one| one.lag).reduce(usize::saturating_add).filter(|_| latest.unmeasured.is_empty());
    let longest = progress.iter().filter_map(|one| one.age).max_by(f64::total_cmp);
    let page = GroupPage {
        is_still_watching,
        command: command(["ottla", "why"].into_iter().chain(id.starts_with('-').then_some("--")).chain([id])),
        offers: leads.filter_map(offer).collect(),
        next_message: stuck.or_else(|| Some(place(oldest?.name, facts.unread.get(oldest?.name)?.value?.offset.0))),
        kind: listed.map(|one| one.group.kind.to_string()),
        state: latest.state.clone(),
        lag: lag.map(Exact::from),
        seconds_behind: longest.filter(|_| lag.is_some()).or((lag == Some(0)).then_some(0.0)),
        read_per_second: rates.map(|rates| rates.read),
        written_per_second: rates.map(|rates| rates.written),
        history: listed.and_then(|one| one.history()),
        had_members_at: listed
            .and_then(|one| one.group.had_members_at)
            .filter(|_| latest.members.is_empty())
            .map(Time::from),
        last_rebalance: facts.last_rebalance.clone().map(|last| (last.at.into(), last.reason)),
        member_count: latest.members.len(),
        members: locate(call, members).await,
        former_members: locate(call, former_members).await,
        topics: latest.partitions.keys().chain(latest.unmeasured.keys()).map(|name| name.0.clone()).collect(),
        partitions: partitions(&facts, &progress, &window),
        advice: report,
    };
    Ok(Reply::json(&page))
}

pub(super) async fn rights(call: &Call) -> Result<Reply, Problem> {
    let id = call.required("id")?;
    let (allowed, resource) = (call.visitor.group_operations(id).await?, format!("group {id}"));
    let refusal = |needed| Refusal::of_read_only(call).or_else(|| Refusal::of_right(allowed, needed, &resource));
    Ok(Reply::json(&GroupRights { move_refusal: refusal(Operation::Read), delete_refusal: refusal(Operation::Delete) }))
}

fn place((topic, partition): &PartitionName, offset: i64) -> MessagePlace {
    MessagePlace { topic: topic.clone(), partition: *partition, offset: Exact(offset) }
}

fn offer(lead: &Lead) -> Option<Offer> {
    Some(match lead {
        Lead::Record(..) => return None,
        Lead::Transaction(name, offset) => Offer::OpenTransaction { place: place(name, offset.0) },
        Lead::Retention(topic, key, value) => {
            let value = (value * 2).min(i64::MAX as u128).to_string();
            Offer::DeletedUnread { topic: topic.clone(), key: (*key).to_owned(), value }
        }
        Lead::Quota(user, client_id) => Offer::Quota { name: user.clone().flatten().or(client_id.clone().flatten()) },
    })
}

fn partitions(facts: &GroupFacts, progress: &[Progress<'_>], window: &Window) -> Page<PartitionRow> {
    let unmeasured = facts.latest.value.unmeasured.iter().map(|(name, committed)| (name, *committed, None));
    let measured = progress.iter().map(|one| (one.name, one.position.committed, Some(one)));
    let mut all = Vec::from_iter(unmeasured.chain(measured));
    all.retain(|(name, ..)| window.admits(&format!("{}-{}", name.0, name.1)));
    // Those that may be behind keep their order, and the others follow by name.
    all.sort_by_key(|(name, _, one)| one.is_some_and(|one| !one.is_behind).then_some(*name));
    window.cut(all.into_iter()).map(|(name, committed, one)| {
        let readers = facts.latest.value.members.values().filter(|member| member.partitions.contains(name));
        PartitionRow {
            topic: name.0.clone(),
            partition: name.1,
            committed: committed.map(Exact::from),
            next: facts.unread.get(name).and_then(|seen| seen.value).map(|unread| unread.offset.into()),
            end: one.map(|one| one.position.end.into()),
            lag: one.map(|one| one.lag.into()),
            seconds_behind: one.and_then(|one| one.age),
            is_behind: one.is_some_and(|one| one.is_behind),
            readers: readers.map(|member| member.client_id.clone()).collect(),
        }
    })
}
