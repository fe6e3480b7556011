//! Finds out why a StatefulSet cannot create a pod. Unlike a Deployment, it reports that only in events.

use k8s_openapi::api::events::v1::Event;
use kube::Client;
use kube::api::{Api, ListParams};

const FAILED: &str = "FailedCreate";
const SUCCEEDED: &str = "SuccessfulCreate";

/// Returns Kubernetes' message if the StatefulSet with the uid `set` has failed in its latest attempt to create the pod.
pub(crate) async fn find(client: &Client, namespace: &str, set: &str, pod: &str) -> Option<String> {
    let of_set = ListParams::default().fields(&format!("regarding.uid={set}"));
    let listed = Api::<Event>::namespaced(client.clone(), namespace).list(&of_set).await;
    // A missing explanation must not stop the pass, which may be what repairs the cluster.
    let listed = listed.inspect_err(|error| tracing::warn!(%error, "failed to find out why pod {pod} is missing"));
    latest_refusal(listed.ok()?.items, pod)
}

fn latest_refusal(events: Vec<Event>, pod: &str) -> Option<String> {
    let words = format!(" Pod {pod} in ");
    let attempts = events.into_iter().filter_map(|event| {
        let has_succeeded =
            [FAILED, SUCCEEDED].into_iter().find(|it| event.reason.as_deref() == Some(it))? == SUCCEEDED;
        Some((event.deprecated_last_timestamp?, has_succeeded, event.note.filter(|note| note.contains(&words))?))
    });
    // Times are whole seconds. In a tie the success wins, because a failure that lasts is repeated.
    let (_, has_succeeded, note) = attempts.max()?;
    (!has_succeeded).then_some(note)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(second: u8, reason: &str, note: &str) -> Event {
        let time = format!("2026-01-01T00:00:{second:02}Z");
        let event = json!({"metadata": {}, "reason": reason, "note": note, "deprecatedLastTimestamp": time});
        serde_json::from_value(event).unwrap()
    }

    #[test]
    fn only_the_latest_attempt_to_create_the_pod_counts() {
        let note = "create Pod a-1 in StatefulSet a failed error: exceeded quota";
        let created =
            |second, pod: &str| event(second, SUCCEEDED, &format!("create Pod {pod} in StatefulSet a successful"));
        let with = |other| latest_refusal(vec![other, event(5, FAILED, note)], "a-1");
        assert_eq!(with(created(4, "a-1")).as_deref(), Some(note));
        assert_eq!(with(created(6, "a-10")).as_deref(), Some(note));
        assert_eq!([with(created(5, "a-1")), with(created(6, "a-1"))], [None, None]);
    }
}
