//! The commands and the output of scripts about streams groups.
//!
//! `0_1` is task 1 of subtopology 0; `0_1s` is its standby, and `0_1w` its warm-up. A topology lists its subtopologies,
//! separated by `;`. Each is `INPUTS[>SINK][+CHANGELOG]`, with `,` between inputs, or `&` if they are joined. Inputs that
//! start with `r` are repartition topics, and `r:4` has a fixed size.

mod random;

use std::sync::Arc;

use ottla_groups::Request;
use ottla_groups::streams::change::{Change, Endpoint, Role, TaskId, Tasks};
use ottla_groups::streams::describe::Description;
use ottla_groups::streams::request::{Accepted, Heartbeat, JOIN};
use ottla_groups::streams::topology::{Copartition, InternalTopic, Subtopology, Topology};
use ottla_vocabulary::{GroupId, MemberId};

use crate::consumer::Words;
use crate::list;

const SUFFIXES: [&str; 3] = ["", "s", "w"];

pub(crate) fn request(words: &Words<'_>) -> Request {
    Request::StreamsHeartbeat(Box::new(heartbeat(words)))
}

fn heartbeat(words: &Words<'_>) -> Heartbeat {
    let (epoch, member) = (words.number("epoch").unwrap(), words.get("member").unwrap());
    let joins = epoch == JOIN;
    let offset = |text: &String| text.split_once(':').map(|(id, sum)| (task(id).0, sum.parse().unwrap())).unwrap();
    let offsets = |name| words.names(name).map(|all| all.iter().map(offset).collect());
    let topology = words.get("topology").map(|text| Topology {
        epoch: words.number("topology-epoch").unwrap_or(0),
        subtopologies: text.split(';').enumerate().map(|(id, one)| (id.to_string().into(), subtopology(one))).collect(),
    });
    Heartbeat {
        group: GroupId::new(&words.group()),
        member: MemberId::new(&member),
        epoch,
        is_first_version: words.number("version") == Some(0),
        endpoints_epoch: 0,
        instance: words.get("instance"),
        rack: None,
        client_id: "c".to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        rebalance_timeout_ms: words.number("rebalance").or(joins.then_some(300_000)),
        topology: topology.map(Arc::new),
        owned: words.names("owned").map(|all| all.iter().map(|one| task(one)).collect()).or(joins.then(Tasks::new)),
        process: words.get("process").or(joins.then_some(member)),
        endpoint: words.get("host").map(|host| Endpoint { host, port: 80 }),
        tags: words.get("zone").map(|zone| [("zone".to_owned(), zone)].into()),
        offsets: offsets("offsets"),
        end_offsets: offsets("ends"),
        requests_shutdown: words.0.contains(&"shutdown"),
    }
}

fn task(text: &str) -> (TaskId, Role) {
    let role = Role::ALL.into_iter().rfind(|role| text.ends_with(SUFFIXES[*role as usize])).unwrap();
    let (subtopology, index) = text.trim_end_matches(['s', 'w']).split_once('_').unwrap();
    ((subtopology.into(), index.parse().unwrap()), role)
}

fn subtopology(text: &str) -> Subtopology {
    let internal = |text: &str| {
        let (name, partitions) = text.split_once(':').unwrap_or((text, "0"));
        let configs = vec![("segment.ms".to_owned(), "1".to_owned())];
        InternalTopic { name: name.to_owned(), partitions: partitions.parse().unwrap(), replication_factor: 3, configs }
    };
    let mut changelogs = text.split('+');
    let mut sinks = changelogs.next().unwrap().split('>');
    let (read, sources): (Vec<_>, Vec<_>) =
        sinks.next().unwrap().split([',', '&']).partition(|one| one.starts_with('r'));
    let all = |names: &[&str]| (0..names.len() as i16).collect();
    let joined = text.contains('&').then(|| Copartition { sources: all(&sources), repartition_sources: all(&read) });
    Subtopology {
        sources: sources.into_iter().map(str::to_owned).collect(),
        repartition_sources: read.into_iter().map(internal).collect(),
        repartition_sinks: sinks.map(str::to_owned).collect(),
        changelogs: changelogs.map(internal).collect(),
        copartitions: joined.into_iter().collect(),
    }
}

fn show_tasks(tasks: &Tasks) -> String {
    let tasks = tasks.iter().map(|((id, index), role)| format!("{id}_{index}{}", SUFFIXES[*role as usize]));
    format!("[{}]", tasks.collect::<Vec<_>>().join(","))
}

pub(crate) fn show_answer(answer: &Accepted) -> String {
    let mut parts = vec![format!("epoch={} interval={}", answer.epoch, answer.interval.as_millis())];
    parts.extend(answer.assignment.iter().map(|tasks| format!("tasks={}", show_tasks(tasks))));
    parts.extend(answer.missing_topics.iter().map(|topic| format!("create={}:{}", topic.name, topic.partitions)));
    let endpoints = answer.endpoints.iter().flatten();
    parts.extend(endpoints.map(|one| format!("{}={:?}/{:?}", one.endpoint.host, one.active, one.standby)));
    parts.extend(answer.statuses.iter().map(|(status, detail)| format!("{status:?}({detail})")));
    parts.join(" ")
}

pub(crate) fn show_description(group: &Description) -> String {
    let members = list(&group.members, |one| {
        format!("{}@{} {}->{}", one.member, one.epoch, show_tasks(&one.assignment), show_tasks(&one.target))
    });
    format!("{:?} epoch={} target-epoch={} {members}", group.state, group.epoch, group.target_epoch)
}

pub(crate) fn show_change(change: &Change) -> String {
    let (key, value) = match change {
        Change::Epoch(one) => ("epoch".to_owned(), one.as_ref().map(|one| one.epoch.to_string())),
        Change::Topology(one) => ("topology".to_owned(), one.as_ref().map(|one| one.epoch.to_string())),
        Change::TargetEpoch(one) => ("target-epoch".to_owned(), one.map(|one| one.epoch.to_string())),
        Change::Member(id, one) => (format!("member {id}"), one.as_ref().map(|one| format!("process={}", one.process))),
        Change::Target(id, one) => (format!("target {id}"), one.as_ref().map(show_tasks)),
        Change::Current(id, one) => {
            let shown = one.as_ref().map(|one| {
                let (assigned, revoking) = (show_tasks(&one.assigned), show_tasks(&one.revoking));
                format!("epoch={} {:?} {assigned} revoking={revoking}", one.epoch, one.state)
            });
            (format!("current {id}"), shown)
        }
    };
    format!("{key} {}", value.as_deref().unwrap_or("forgotten"))
}

#[test]
fn a_topic_has_one_reader() {
    let inspect = |topology| heartbeat(&Words(&["member=a", "epoch=0", topology])).topology.unwrap().inspect();
    assert!(inspect("topology=t;u").is_ok() && inspect("topology=t;u,t").is_err());
}
