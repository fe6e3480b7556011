//! The members of a group, each with the pod that has its address.

use ottla_advice::{count, list};
use ottla_client::admin::groups::Group;
use ottla_console_cluster::kubernetes::address_of_host;
use ottla_console_cluster::{Call, Preview, Time, command};
use serde::Serialize;
use ts_rs::TS;

/// The members that a page lists.
const MEMBERS_MAX: usize = 100;

/// A member.
#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MemberRow {
    id: String,
    client_id: String,
    /// The address that it connects from.
    host: String,
    /// The number of partitions that it is assigned.
    partitions: usize,
    pod: Option<MemberPod>,
}

/// The pod that has a member's address now.
#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct MemberPod {
    namespace: String,
    name: String,
    /// The workload that replaces it, such as `deployment/billing`.
    workload: Option<String>,
    /// The reason why it is not ready.
    trouble: Option<String>,
    restarts: u32,
    /// The reason and the time of its last restart.
    last_exit: Option<(String, Time)>,
}

impl MemberRow {
    pub(super) fn new(id: &str, client_id: &str, host: &str, partitions: usize) -> MemberRow {
        let host = host.trim_start_matches('/').to_owned();
        MemberRow { id: id.to_owned(), client_id: client_id.to_owned(), host, partitions, pod: None }
    }

    fn name(&self) -> String {
        match &self.pod {
            Some(pod) => format!("pod {}/{}", pod.namespace, pod.name),
            None => format!("{} at {}", self.client_id, self.host),
        }
    }
}

/// Returns the first members, with their pods where the cluster runs on Kubernetes.
pub(super) async fn locate(call: &Call, mut members: Vec<MemberRow>) -> Vec<MemberRow> {
    members.sort_by(|one, other| (&one.client_id, &one.id).cmp(&(&other.client_id, &other.id)));
    members.truncate(MEMBERS_MAX);
    let Some(platform) = call.cluster.platform().filter(|_| !members.is_empty()) else { return members };
    let pods = platform.pods_at(members.iter().filter_map(|one| address_of_host(&one.host)).collect()).await;
    for member in &mut members {
        member.pod = address_of_host(&member.host).and_then(|address| pods.get(&address)).map(|pod| MemberPod {
            namespace: pod.namespace.clone(),
            name: pod.name.clone(),
            workload: pod.workload.clone(),
            trouble: pod.trouble.clone(),
            restarts: pod.restarts,
            last_exit: pod.last_exit.clone().map(|(reason, at)| (reason, at.into())),
        });
    }
    members
}

/// Refuses an action while the group has members, and names them.
pub(super) async fn require_still(call: &Call, preview: Preview, group: Option<&Group>) -> Preview {
    let Some(all) = group.map(|group| &group.members).filter(|members| !members.is_empty()) else { return preview };
    let rows = all.iter().map(|one| MemberRow::new(&one.id, &one.client_id, &one.host, one.partitions.len()));
    let (reason, remedy) = explain(all.len(), &locate(call, rows.collect()).await);
    preview.refused(reason, remedy)
}

fn explain(members: usize, listed: &[MemberRow]) -> (String, String) {
    let mut names: Vec<String> = listed.iter().map(MemberRow::name).collect();
    names.sort();
    names.dedup();
    let workloads = listed.iter().filter_map(|one| {
        let pod = one.pod.as_ref()?;
        let workload =
            pod.workload.as_ref().filter(|one| one.starts_with("deployment/") || one.starts_with("statefulset/"))?;
        Some(format!("`{}`", command(["kubectl", "scale", workload, "--namespace", &pod.namespace, "--replicas=0"])))
    });
    let workloads: std::collections::BTreeSet<String> = workloads.collect();
    let how = if workloads.is_empty() { String::new() } else { format!(", for example with {}", list(&workloads)) };
    (format!("The group must be still, but has {}.", count(members, "member")), format!("Stop {}{how}.", list(&names)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_refusal_names_each_pod_once_and_the_command_that_stops_them() {
        let plain = MemberRow::new("m1", "billing-1", "/10.0.0.7", 1);
        let (namespace, name, workload) =
            ("shop".to_owned(), "billing-x".to_owned(), Some("deployment/billing".to_owned()));
        let pod = MemberPod { namespace, name, workload, trouble: None, restarts: 0, last_exit: None };
        let placed = MemberRow { pod: Some(pod), ..plain.clone() };
        let (reason, remedy) = explain(3, &[placed.clone(), plain, placed]);
        assert_eq!(reason, "The group must be still, but has 3 members.");
        assert_eq!(
            remedy,
            "Stop billing-1 at 10.0.0.7 and pod shop/billing-x, for example with \
             `kubectl scale deployment/billing --namespace shop --replicas=0`."
        );
    }
}
