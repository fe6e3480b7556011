//! The text of waits, actions and whole plans, for statuses, logs and `ottla-operator plan`.

use core::fmt;
use std::collections::BTreeSet;

use ottla_crds::{CommonStatus, Part, Status};
use ottla_model::names;
use ottla_model::time::text_of;

use super::{Action, Plan, Scope, Wait};
use crate::hibernation::Scaling;

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::StatefulSetObserved(name) => {
                write!(f, "waiting for Kubernetes to take up the change of StatefulSet {name}")
            }
            Wait::Gone(key) => write!(f, "waiting for the deletion of {key}, which will be created anew"),
            Wait::PodCreated(pod) => write!(f, "waiting for Kubernetes to create pod {pod}"),
            Wait::Address(pod, source) => {
                write!(f, "pod {pod} is created once {source} has an address for clients, or has long had none")
            }
            Wait::PodGone(pod) => write!(f, "waiting for pod {pod} to stop"),
            Wait::PodReady(pod, why) if why.is_empty() => write!(f, "waiting for pod {pod} to become ready"),
            Wait::PodReady(pod, why) => write!(f, "waiting for pod {pod} to become ready: {why}"),
            Wait::Removal(pod, what) => write!(f, "pod {pod} is removed once {what}"),
            Wait::BrokerRole(pod, what) => write!(f, "pod {pod} stops being a broker once {what}"),
            Wait::Volume(pod, what) => write!(f, "a volume of pod {pod} is removed once {what}"),
            Wait::InSync(pod, partition) => {
                write!(f, "pod {pod} is restarted once partition {partition} has enough other replicas in sync")
            }
            Wait::Quorum(pod, behind) => {
                write!(f, "pod {pod} is restarted once controller {behind} has the latest metadata")
            }
            Wait::Settling(pod, other, end) => write!(
                f,
                "pod {pod} is restarted at {}, when DNS caches and load balancers have had time to find pod {other}",
                text_of(*end)
            ),
            Wait::Disks(pod, what) => write!(f, "pod {pod} gets new disks once {what}"),
            Wait::Loaded(pod, None) => write!(f, "waiting for pod {pod} to load its new certificates"),
            Wait::Loaded(pod, Some(why)) => write!(f, "waiting for pod {pod} to report its certificates: {why}"),
            Wait::Issued(name, why) => write!(f, "waiting for cert-manager to issue Certificate {name}: {why}"),
            Wait::Upgrade(why) => f.write_str(why),
            Wait::Build(job, why) if why.is_empty() => write!(f, "waiting for Job {job} to build the image"),
            Wait::Build(job, why) => write!(f, "waiting for Job {job} to build the image: {why}"),
            Wait::WorkersStopped(why) => {
                write!(f, "waiting for all workers to stop before new ones start, because {why}")
            }
            Wait::Brokers(pod, why) => {
                write!(f, "pod {pod} is restarted once the brokers say which replicas are in sync: {why}")
            }
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Apply(object) => write!(f, "apply    {}", object.key),
            Action::Create(object) => write!(f, "create   {}", object.key),
            Action::Delete { key, .. } => write!(f, "delete   {key}: no longer wanted"),
            Action::Replace { key, because, .. } => write!(f, "replace  {key}, leaving its pods: {because}"),
            Action::Patch { key, because, .. } => write!(f, "patch    {key}: {because}"),
            Action::Scale { set, scaling } => match scaling {
                Scaling::Hibernate(_) => write!(f, "stop     StatefulSet {set}: the cluster hibernates"),
                Scaling::Wake(replicas) => write!(f, "wake     StatefulSet {set}: size {replicas}"),
            },
            Action::Annotate { key, annotation, value: Some(value) } => {
                write!(f, "annotate {key}: {annotation}={value}")
            }
            Action::Annotate { key, annotation, value: None } => write!(f, "annotate {key}: no {annotation}"),
            Action::Relabel { pod, labels, annotations } => {
                let own = names::GIVEN;
                let keys = labels.iter().chain(annotations).filter(|(key, _)| *key != own);
                write!(f, "label    Pod {pod}: {}", listed(keys))
            }
            Action::Resize { pod, resources } => write!(f, "resize   Pod {pod}: {resources}"),
            Action::Configure { scope: Scope::Topic(name), settings, .. } => {
                write!(f, "set      topic {name}: {}", listed(settings.iter()))
            }
            Action::Configure { pod, settings, .. } => write!(f, "set      Pod {pod}: {}", listed(settings.iter())),
            Action::SetDefaultQuotas { quotas, .. } => {
                write!(f, "limit    users by default: {}", listed(quotas.iter()))
            }
            Action::ChangeUser { name, .. } => write!(f, "change   user {name}"),
            Action::CreateTopic { name, replicas, .. } => {
                write!(f, "create   topic {name} with replication factor {replicas}")
            }
            Action::ConfigureTopics { key, value: Some(value), topics, .. } => {
                write!(f, "set      {key}={value} for {}", topics.join(", "))
            }
            Action::ConfigureTopics { key, topics, .. } => write!(f, "remove   {key} from {}", topics.join(", ")),
            Action::Replicate { partitions, .. } => {
                write!(f, "resize   {} partitions of internal topics to the size of the cluster", partitions.len())
            }
            Action::Relocate { pod, partitions, .. } => {
                let count: usize = partitions.values().map(BTreeSet::len).sum();
                write!(f, "relocate Pod {pod}: {count} partitions to other volumes")
            }
            Action::RemoveVoter { pod, node, .. } => {
                write!(f, "retire   Pod {pod}: controller {node} leaves the quorum")
            }
            Action::Unregister { pod, node, stays_controller: true, .. } => {
                write!(f, "forget   Pod {pod}: node {node} is no longer a broker")
            }
            Action::Unregister { pod, node, .. } => write!(f, "forget   Pod {pod}: node {node} has left the cluster"),
            Action::RestartPod { pod, reasons, .. } => {
                let reasons: Vec<String> = reasons.iter().map(ToString::to_string).collect();
                write!(f, "restart  Pod {pod}: {}", reasons.join("; "))
            }
        }
    }
}

/// Formats the keys that are set or removed.
fn listed<'a, T: fmt::Display + 'a>(changes: impl Iterator<Item = (&'a String, &'a Option<T>)>) -> String {
    let change = |(key, value): (&String, &Option<T>)| match value {
        Some(value) => format!("{key}={value}"),
        None => format!("no {key}"),
    };
    changes.map(change).collect::<Vec<_>>().join(", ")
}

/// Prints a readable summary, followed by the objects as YAML.
impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# Conditions")?;
        for condition in CommonStatus::decode(&self.status).conditions() {
            let message = condition.message().unwrap_or_default();
            writeln!(f, "#   {}={} {} {message}", condition.kind(), condition.status(), condition.reason())?;
        }
        if !self.questions.is_empty() {
            writeln!(f, "# Questions")?;
        }
        for question in &self.questions {
            writeln!(f, "#   {question}")?;
        }
        if !self.notes.is_empty() {
            writeln!(f, "# Notes")?;
        }
        for note in &self.notes {
            writeln!(f, "#   {note}")?;
        }
        if !self.issued.is_empty() {
            writeln!(f, "# Certificates")?;
        }
        for certificate in &self.issued {
            writeln!(f, "#   {certificate}")?;
        }
        writeln!(f, "# Actions")?;
        for action in &self.actions {
            writeln!(f, "#   {action}")?;
        }
        if !self.waits.is_empty() {
            writeln!(f, "# Waits")?;
        }
        for wait in &self.waits {
            writeln!(f, "#   {wait}")?;
        }
        for object in &self.objects {
            write!(f, "---\n{}", ottla_yaml::write(&object.shown()))?;
        }
        Ok(())
    }
}

/// Lists at most `count_max` of the names, and counts the others.
pub(crate) fn first_of<'a>(mut names: impl Iterator<Item = &'a str>, count_max: usize) -> String {
    let listed = Vec::from_iter(names.by_ref().take(count_max)).join(", ");
    match names.count() {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
