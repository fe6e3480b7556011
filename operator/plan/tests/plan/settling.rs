//! A roll waits until DNS caches and load balancers have found the last pod.

use ottla_plan::rules::settling::SECONDS;
use ottla_vocabulary::Timestamp;
use serde_json::json;

use crate::support::{NOW, built_of, pool, reasons, restarted, state, with};

#[test]
fn a_pod_is_restarted_only_when_all_others_have_been_ready_for_the_settling_time() {
    for (annotation, settling_ms) in [(None, 35_000), (Some("90"), 90_000), (Some("soon"), 35_000)] {
        let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
        let (mut namespace, kafka) = built_of(&mut pools);
        let mut kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 4}));
        kafka.metadata.annotations = annotation.map(|seconds| [(SECONDS.to_owned(), seconds.to_owned())].into());
        while restarted(&[namespace.reconcile(&mut kafka, &mut pools)]).is_empty() {}
        namespace.make_ready("my-cluster-a-1");

        namespace.clock = settling_ms - 1;
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert_eq!(plan.again_at, Some(Timestamp(NOW.0 + settling_ms)));
        assert!(plan.upkeep.as_ref().unwrap().is_rolling, "no rebalance starts between two restarts");
        assert_eq!(restarted(&[plan]), [""; 0]);
        let [pending] = &reasons(kafka.status.json(), "RestartPending")[..] else { panic!("{}", kafka.status.json()) };
        assert!(pending.starts_with("Settling: pod my-cluster-a-2 is restarted at 2026-01-01T00:0"), "{pending}");
        assert!(pending.ends_with("have had time to find pod my-cluster-a-1"), "{pending}");
        assert_eq!(state(kafka.status.json()), "Ready");
        let complaint = "must be a number of seconds from 0 to 3600 (got \"soon\"); 35 applies";
        assert_eq!(reasons(kafka.status.json(), "Warning").concat().contains(complaint), annotation == Some("soon"));

        namespace.clock += 1;
        assert_eq!(restarted(&[namespace.reconcile(&mut kafka, &mut pools)]), ["my-cluster-a-2"]);
    }
}

#[test]
fn a_pod_that_cannot_start_is_replaced_without_waiting_for_others() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    namespace.make_ready("my-cluster-a-0");
    namespace.unsettle_with("my-cluster-a-2", &json!([{"state": {"waiting": {"reason": "ErrImagePull"}}}]));
    let mut kafka = with(&kafka, "/kafka/image", json!("example.com/corrected:1"));
    let plans = [(); 2].map(|()| namespace.reconcile(&mut kafka, &mut pools));
    assert_eq!(restarted(&plans), ["my-cluster-a-2"]);
}

#[test]
fn a_pod_whose_readiness_flaps_does_not_hold_up_its_own_restart() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    namespace.make_ready("my-cluster-a-2");
    let mut kafka = with(&kafka, "/kafka/resources", json!({"limits": {"cpu": "4"}}));
    let plans = [(); 2].map(|()| namespace.reconcile(&mut kafka, &mut pools));
    assert_eq!(restarted(&plans), ["my-cluster-a-2"]);
}
