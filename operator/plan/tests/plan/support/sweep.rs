//! Runs many variations of one scenario. Most variations soon reach a state that an earlier one has passed through, and
//! stop there.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::*;

/// The states from which a variation has already converged.
#[derive(Default)]
pub struct Sweep {
    finished: BTreeSet<u64>,
}

impl Sweep {
    /// Converges a copy of the given state, and returns the end for the caller to check. Returns `None` on reaching a
    /// state of an earlier call, whose end was checked then.
    pub fn finish(&mut self, start: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) -> Option<(Namespace, Kafka)> {
        let (mut namespace, mut kafka, mut pools) = (start.clone(), kafka.clone(), pools.to_vec());
        // These count only afterwards, so that a cycle is not mistaken for a finished state.
        let mut visited = Vec::new();
        let end = loop {
            let state = fingerprint(&namespace, &kafka, &pools);
            if self.finished.contains(&state) {
                break None;
            }
            visited.push(state);
            let plan = namespace.reconcile(&mut kafka, &mut pools);
            let restarts = plan.actions.iter().filter(|action| matches!(action, Action::RestartPod { .. }));
            assert!(restarts.count() <= 1, "several pods restart at once:\n{plan}");
            if plan.is_settled() {
                break Some((namespace, kafka));
            }
            assert!(visited.len() < 60, "it never ends:\n{plan}");
        };
        self.finished.extend(visited);
        end
    }
}

/// Hashes everything that reconciling changes, except random keys and certificates, and the numbering of uids.
fn fingerprint(namespace: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) -> u64 {
    let Namespace { files, dynamic, default_quotas, partitions, lying, relocating, moving, .. } = namespace;
    let members = (&namespace.brokers, &namespace.voters, &namespace.retired);
    let mut text = json!([kafka, pools]).to_string();
    for (key, body) in namespace.world.iter() {
        text += &match key.kind {
            ObjectKind::Secret => {
                let shown = Object { key: key.clone(), body: body.clone() }.shown();
                format!("{key} {shown} {} {}", body["data"]["accepted.json"], body["data"]["recovery.json"])
            }
            _ => format!("{key} {body}"),
        };
    }
    text += &format!("{:?}", (files, dynamic, default_quotas, partitions, lying, relocating, moving, members));
    text += &format!("{:?}", namespace.console_user);
    let (mut hasher, mut uids) = (DefaultHasher::new(), BTreeMap::new());
    for piece in text.split("uid-") {
        let rest = piece.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let unused = uids.len();
        let number = *uids.entry(&piece[..piece.len() - rest.len()]).or_insert(unused);
        (number, rest).hash(&mut hasher);
    }
    hasher.finish()
}

/// Asserts that the cluster becomes ready, and that a crash of the operator after any action leads to the same end.
pub fn crash_after_any_action(name: &str, start: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) {
    assert_eq!(state(converge_with_crashes(name, start, kafka, pools).status.json()), "Ready", "{name}");
}

/// Asserts that a crash of the operator after any action of any plan leads to the same end. Returns the final resource.
pub fn converge_with_crashes(name: &str, start: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) -> Kafka {
    let (mut whole, mut reported) = (start.clone(), kafka.clone());
    let plans = whole.converge(&mut reported, &mut pools.to_vec());
    let expected = shown(&whole.world);
    let (mut namespace, mut sweep) = (start.clone(), Sweep::default());
    // The operator restarts with no memory, and has written no status since the start.
    let mut crash = |namespace: &Namespace, stop: usize, done: usize| {
        if let Some((end, _)) = sweep.finish(namespace, kafka, pools) {
            assert_same(&shown(&end.world), &expected, &format!("{name}: crash in plan {stop} after {done} actions"));
        }
    };
    for (stop, plan) in plans.iter().enumerate() {
        crash(&namespace, stop, 0);
        for (index, action) in plan.actions.iter().enumerate() {
            namespace.act(action);
            crash(&namespace, stop, index + 1);
        }
        namespace.settle();
    }
    reported
}
