//! A broker whose metadata may be outdated removes no records, unless its disk is nearly full.

use super::*;

const CONTROLLER: usize = 0;
/// Settings that remove `a=1` half a minute after it was replaced.
const POLICIES: [(&str, &str); 2] = [("delete", "retention.ms"), ("compact", "min.compaction.lag.ms")];

fn expiring((policy, delay): (&str, &str), used_percent: u64) -> Cluster {
    let mut started = started();
    let cluster = &mut started;
    kill(cluster, ABSENT);
    cluster.configure(ABSENT, "log.retention.check.interval.ms=1000\nlog.initial.task.delay.ms=0");
    cluster.set_used_percents(ABSENT, [used_percent; 2]);
    start(cluster, ABSENT);
    for (key, value) in [("max.compaction.lag.ms", "30000"), ("cleanup.policy", policy), (delay, "30000")] {
        set(cluster, (configs::TOPIC, TOPIC, key, value));
    }
    write(cluster, "a=2");
    cluster.pass(1000).unwrap();
    started
}

fn has_first_record(cluster: &Cluster) -> bool {
    cluster.stored(ABSENT, "table-0").iter().any(|record| record.offset == 0)
}

#[test]
fn a_broker_that_misses_a_change_does_not_apply_the_old_settings() {
    for policy in POLICIES {
        for is_cut in [true, false] {
            let cluster = &mut expiring(policy, 50);
            cluster.cut(ABSENT, CONTROLLER, is_cut);
            cluster.cut(CONTROLLER, ABSENT, is_cut);
            cluster.hang_replay(ABSENT, !is_cut);
            set(cluster, (configs::TOPIC, TOPIC, "retention.ms", "-1"));
            set(cluster, (configs::TOPIC, TOPIC, "cleanup.policy", "delete"));
            cluster.pass(40_000).unwrap();
            cluster.heal();
            cluster.pass(5000).unwrap();
            assert!(has_first_record(cluster), "{policy:?} {is_cut}");
        }
    }
}

#[test]
fn removals_wait_for_the_controllers_only_while_the_disk_has_room() {
    for policy in POLICIES {
        for used_percent in [94, 95] {
            let cluster = &mut expiring(policy, used_percent);
            kill(cluster, CONTROLLER);
            cluster.pass(40_000).unwrap();
            assert_eq!(has_first_record(cluster), used_percent == 94, "{policy:?}");
            start(cluster, CONTROLLER);
            assert!(cluster.until(20_000, |cluster| !has_first_record(cluster)).unwrap());
        }
    }
}

#[test]
fn a_controller_that_was_paused_does_not_take_waiting_fetches_for_a_majority() {
    for seed in 0..10 {
        let cluster = &mut crate::quorum::started(THREE, seed);
        let paused = cluster.active()[0];
        let other = (paused + 1) % 3;
        cluster.freeze(paused, true);
        cluster.pass(20_000).unwrap();
        assert_eq!(configs::set(cluster, other, &[(configs::BROKER, "", "log.retention.ms", "-1")]), [ErrorCode::None]);
        let end = cluster.newest_image().unwrap().end;
        cluster.freeze(paused, false);
        let has_caught_up = |cluster: &Cluster| {
            let view = cluster.node(paused).unwrap().view();
            assert!(end <= view.image().end || !view.is_current(cluster.now().instant), "seed {seed}");
            end <= view.image().end
        };
        assert!(cluster.until(20_000, has_caught_up).unwrap());
    }
}
