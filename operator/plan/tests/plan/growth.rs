//! Volumes that grow by themselves.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::view::Claim;
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_plan::Plan;
use serde_json::json;

use crate::support::{Namespace, annotate, built, built_of, pool, reasons, restarted, smallest};

const MAX: &str = "ottla.io/storage-max";
const GIB: u64 = 1 << 30;
const HALF_AN_HOUR_MS: i64 = 1_800_000;

/// A cluster whose first pool has brokers with 100Gi, which may grow to 200Gi.
struct Site {
    namespace: Namespace,
    kafka: Kafka,
    pools: [KafkaNodePool; 2],
}

fn claim(node: i64) -> ObjectKey {
    ObjectKind::PersistentVolumeClaim.named(format!("data-my-cluster-a-{node}"))
}

impl Site {
    fn new(brokers: i64) -> Site {
        let mut pools = [pool("a", brokers, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
        pools[0].spec.json_mut()["storage"]["size"] = json!("100Gi");
        pools[0].metadata.annotations = Some(names::keys([(MAX, "200Gi")]));
        let (namespace, kafka) = built_of(&mut pools);
        let mut site = Site { namespace, kafka, pools };
        (0..brokers).for_each(|node| site.expand(node));
        site
    }

    fn request(&self, node: i64) -> &str {
        Claim::of(self.namespace.world.get(&claim(node)).unwrap()).request().unwrap()
    }

    /// Meets the request of a claim, as its driver would.
    fn expand(&mut self, node: i64) {
        let status = json!({"capacity": {"storage": self.request(node)}});
        self.namespace.set_status(claim(node), status);
    }

    /// Sets the figures of the first broker's file system.
    fn report(&mut self, used_gib: u64, total_gib: u64) {
        self.namespace.space.insert("my-cluster-a-0".to_owned(), (total_gib * GIB, (total_gib - used_gib) * GIB));
    }

    /// Reconciles with these figures, and returns the request of the first claim.
    fn fill(&mut self, used_gib: u64, total_gib: u64) -> &str {
        self.report(used_gib, total_gib);
        assert_eq!(restarted(&self.converge()), [""; 0]);
        self.request(0)
    }

    fn converge(&mut self) -> Vec<Plan> {
        self.namespace.converge(&mut self.kafka, &mut self.pools)
    }

    fn warnings(&self) -> String {
        [self.kafka.status.json(), self.pools[0].status.json()]
            .map(|status| reasons(status, "Warning").concat())
            .concat()
    }
}

#[test]
fn a_volume_grows_one_step_at_a_time_up_to_its_maximum() {
    let mut site = Site::new(1);
    let set = ObjectKind::StatefulSet.named("my-cluster-a");
    let before = site.namespace.world.get(&set).cloned();
    assert_eq!(site.fill(74, 100), "100Gi");
    assert_eq!(site.fill(75, 100), "150Gi");
    assert_eq!(site.fill(99, 100), "150Gi", "the driver is still at work");
    site.expand(0);
    assert_eq!(site.fill(99, 100), "150Gi", "the file system has not followed");
    assert_eq!(site.fill(99, 150), "150Gi");
    assert!(!site.warnings().contains("claim"), "{}", site.warnings());
    assert_eq!(site.fill(113, 150), "200Gi");
    site.expand(0);
    assert_eq!(site.fill(150, 200), "200Gi");
    assert!(site.warnings().contains("cannot grow beyond ottla.io/storage-max (200Gi)"), "{}", site.warnings());
    assert_eq!(site.namespace.world.get(&set), before.as_ref());
}

#[test]
fn one_step_ends_at_4_tib_which_attached_disks_of_azure_cannot_cross() {
    let mut site = Site::new(1);
    site.pools[0].metadata.annotations = Some(names::keys([(MAX, "8Ti")]));
    site.namespace.set_status(claim(0), json!({"capacity": {"storage": "3Ti"}}));
    assert_eq!(site.fill(3000, 3072), "4096Gi");
    site.expand(0);
    assert_eq!(site.fill(4000, 4096), "6144Gi");
}

#[test]
fn a_half_full_volume_grows_if_its_trend_fills_it_within_six_hours() {
    for (first, second, expected) in [(50, 54, "150Gi"), (50, 53, "100Gi"), (70, 60, "100Gi"), (10, 49, "100Gi")] {
        let mut site = Site::new(1);
        site.fill(first, 100);
        site.namespace.clock = HALF_AN_HOUR_MS - 1;
        assert_eq!(site.fill(second, 100), "100Gi");
        site.namespace.clock = HALF_AN_HOUR_MS;
        assert_eq!(site.fill(second, 100), expected, "from {first} to {second}");
    }
}

#[test]
fn the_files_of_others_on_a_shared_file_system_make_no_claim_grow() {
    assert_eq!(Site::new(1).fill(990, 1000), "100Gi");
}

#[test]
fn the_other_claims_of_a_pool_follow_a_size_that_was_reached() {
    let mut site = Site::new(2);
    site.fill(80, 100);
    assert_eq!(site.request(1), "100Gi");
    site.expand(0);
    site.fill(80, 150);
    assert_eq!(site.request(1), "150Gi");
}

#[test]
fn the_replacement_of_the_only_claim_gets_its_size() {
    let mut site = Site::new(1);
    site.fill(80, 100);
    site.expand(0);
    site.fill(80, 150);
    site.namespace.world.remove(&claim(0));
    site.namespace.settle();
    assert_eq!(site.fill(0, 100), "100Gi", "Kubernetes changes no claim before it has a volume");
    site.expand(0);
    assert_eq!(site.fill(0, 100), "150Gi");
}

#[test]
fn a_class_that_cannot_expand_gets_a_warning_and_holds_nothing_up() {
    let mut site = Site::new(1);
    site.namespace.refused.insert(claim(0), "the storageclass must support resize".to_owned());
    site.report(80, 100);
    let plan = site.namespace.reconcile(&mut site.kafka, &mut site.pools);
    assert!(plan.are_brokers_at_rest() && plan.upkeep.is_some(), "{plan}");
    assert_eq!(site.kafka.status.json()["phase"], "Ready");
    assert!(site.warnings().contains("must support resize"), "{}", site.warnings());
}

#[test]
fn a_cluster_without_pools_grows_only_with_a_valid_annotation() {
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    for (max, expected, is_invalid) in [
        (None, "10Gi", false),
        (Some("1Ti"), "15Gi", false),
        (Some("1e30"), "15Gi", false),
        (Some("12G"), "12000000000", false),
        (Some("1Gi"), "10Gi", false),
        (Some("2TB"), "10Gi", true),
        (Some("-1Ti"), "10Gi", true),
    ] {
        let (mut namespace, mut kafka) = built(&smallest());
        max.into_iter().for_each(|max| annotate(&mut kafka, MAX, max));
        namespace.set_status(key.clone(), json!({"capacity": {"storage": "10Gi"}}));
        namespace.space.insert("my-cluster-kafka-0".to_owned(), (10 * GIB, GIB));
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(Claim::of(namespace.world.get(&key).unwrap()).request(), Some(expected), "{max:?}");
        let said = reasons(kafka.status.json(), "Warning").concat();
        assert_eq!(said.contains("must be a quantity such as 2Ti"), is_invalid, "{max:?}: {said}");
    }
}

#[test]
fn a_volume_grows_while_its_cluster_is_rejected_but_not_during_a_pause() {
    for (pause, expected) in [("false", "120Gi"), ("true", "100Gi")] {
        let mut site = Site::new(1);
        annotate(&mut site.kafka, names::PAUSE, pause);
        site.pools[0].metadata.annotations = Some(names::keys([(MAX, "120Gi")]));
        site.pools[0].spec.json_mut()["storage"]["size"] = json!("500Gi");
        site.kafka.spec.json_mut()["kafka"]["listeners"] = json!("a mistake");
        assert_eq!(site.fill(80, 100), expected);
        site.expand(0);
        assert_eq!(site.fill(110, 120), expected);
        assert_eq!(site.warnings().contains("cannot grow beyond"), pause == "false", "{}", site.warnings());
    }
}
