//! Runs many variations of one scenario.

use super::*;

/// Lets the operator crash after each action of each plan that leads from `start` to what is asked for. The end must be the same.
pub fn crash_after_any_action(name: &str, start: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) {
    let (mut whole, mut reported) = (start.clone(), (kafka.clone(), pools.to_vec()));
    let plans = whole.converge(&mut reported.0, &mut reported.1);
    assert_eq!(state(&reported.0.status), "Ready", "{name}");
    let expected = shown(&whole.world);
    for stop in 0..plans.len() {
        for done in 0..=plans[stop].actions.len() {
            let (mut namespace, mut kafka, mut pools) = (start.clone(), kafka.clone(), pools.to_vec());
            for plan in &plans[..stop] {
                plan.actions.iter().for_each(|action| namespace.act(action));
                namespace.settle();
            }
            plans[stop].actions[..done].iter().for_each(|action| namespace.act(action));
            namespace.converge(&mut kafka, &mut pools);
            assert_same(&shown(&namespace.world), &expected, &format!("{name}: plan {stop}, {done} actions"));
        }
    }
}
