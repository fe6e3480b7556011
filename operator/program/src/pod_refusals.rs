//! Finds out why a StatefulSet cannot create pods. Unlike a Deployment, it reports that only in events.

use std::collections::BTreeMap;

use k8s_openapi::api::events::v1::Event;
use kube::Client;
use kube::api::{Api, ListParams};
use ottla_vocabulary::Timestamp;

const FAILED: &str = "FailedCreate";
const SUCCEEDED: &str = "SuccessfulCreate";

/// The time and the message of a failed attempt, by pod.
type Refusals = BTreeMap<String, (Timestamp, String)>;

/// Returns the pods that the StatefulSet with this uid has failed to create in its latest attempt.
pub(crate) async fn find(client: &Client, namespace: &str, uid: &str) -> Refusals {
    let of_set = ListParams::default().fields(&format!("regarding.uid={uid}"));
    let listed = Api::<Event>::namespaced(client.clone(), namespace).list(&of_set).await;
    // A missing explanation must not stop the pass, which may be what repairs the cluster.
    let listed = listed.inspect_err(|error| tracing::warn!(%error, "failed to find out why a pod is missing"));
    listed.map(|events| latest_refusals(events.items)).unwrap_or_default()
}

fn latest_refusals(events: Vec<Event>) -> Refusals {
    let mut attempts = Vec::from_iter(events.into_iter().filter_map(|event| {
        let reason = event.reason.filter(|reason| [FAILED, SUCCEEDED].contains(&reason.as_str()))?;
        Some((Timestamp(event.deprecated_last_timestamp?.0.as_millisecond()), reason == SUCCEEDED, event.note?))
    }));
    // Times are whole seconds. In a tie the success comes last, because a failure that lasts is repeated.
    attempts.sort();
    let mut refusals = Refusals::new();
    for (time, has_succeeded, note) in attempts {
        let Some(pod) = note.split(' ').skip_while(|word| *word != "Pod").nth(1) else { continue };
        match has_succeeded {
            true => refusals.remove(pod),
            false => refusals.insert(pod.to_owned(), (time, note)),
        };
    }
    refusals
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(second: u8, reason: &str, note: &str) -> Event {
        let time = format!("1970-01-01T00:00:{second:02}Z");
        let event = json!({"metadata": {}, "reason": reason, "note": note, "deprecatedLastTimestamp": time});
        serde_json::from_value(event).unwrap()
    }

    #[test]
    fn only_the_latest_attempt_to_create_a_pod_counts() {
        let note = "create Pod a-1 in StatefulSet a failed error: exceeded quota";
        let beside_success = |second, pod: &str| {
            let success = event(second, SUCCEEDED, &format!("create Pod {pod} in StatefulSet a successful"));
            latest_refusals(vec![success, event(5, FAILED, note)])
        };
        let refused = Refusals::from([("a-1".to_owned(), (Timestamp(5_000), note.to_owned()))]);
        assert_eq!(beside_success(4, "a-1"), refused);
        assert_eq!(beside_success(6, "a-10"), refused);
        assert_eq!(beside_success(5, "a-1"), Refusals::new());
        assert_eq!(beside_success(6, "a-1"), Refusals::new());
    }
}
