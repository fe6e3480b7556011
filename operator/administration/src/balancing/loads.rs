//! Estimates the load of a topic's partitions from what their replicas have measured.
//!
//! A partition that is new, or has lost its history in a crash, knows only the last pause or burst. So each average comes
//! with the time that it covers, and the topic's other partitions stand in for the time that it has missed.

use ottla_balance::Load;
use ottla_client::admin::directories::{self, ReplicaLoad};

/// What one replica reports.
#[derive(Clone, Copy, Debug)]
pub(super) struct Report {
    pub(super) is_leader: bool,
    pub(super) is_in_sync: bool,
    pub(super) load: ReplicaLoad,
}

/// A partition's size, and the reports of its replicas.
#[derive(Clone, Debug)]
pub(super) struct Measured {
    pub(super) bytes: u64,
    pub(super) reports: Vec<Report>,
}

/// A rate, and the seconds over which it was measured.
#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    value: f64,
    seconds: f64,
}

/// Returns the load of each partition of one topic. It is the mean of the short and the long average, so that a plan
/// follows a lasting change within minutes and does not chase a burst.
pub(super) fn estimate(partitions: &[Measured]) -> Vec<Load> {
    let windows: [fn(&ReplicaLoad) -> directories::Load; 2] = [|load| load.recent, |load| load.hourly];
    let [recent, hourly] = windows.map(|window| {
        let rates: Vec<[Rate; 4]> = partitions.iter().map(|one| rates(&one.reports, window)).collect();
        [0, 1, 2, 3].map(|kind| complete(partitions, &rates.iter().map(|all| all[kind]).collect::<Vec<_>>()))
    });
    let load = |index: usize| {
        let [bytes_in, bytes_out, leader, follower] =
            [0, 1, 2, 3].map(|kind| f64::midpoint(recent[kind][index], hourly[kind][index]).round() as u64);
        // A leader does at least the work of a follower.
        Load { bytes_in, bytes_out, leader_cpu_micros: leader.max(follower), follower_cpu_micros: follower }
    };
    (0..partitions.len()).map(load).collect()
}

/// Returns a partition's bytes in, bytes out, and the CPU of its leader and of a follower.
fn rates(reports: &[Report], window: fn(&ReplicaLoad) -> directories::Load) -> [Rate; 4] {
    // A replica that is out of sync knows only the past.
    let oldest = |wanted: fn(&Report) -> bool, rate: fn(directories::Load) -> Rate| {
        let found = reports.iter().filter(|one| wanted(one)).map(|one| (one.is_in_sync, rate(window(&one.load))));
        found.max_by(|a, b| a.0.cmp(&b.0).then(a.1.seconds.total_cmp(&b.1.seconds))).unwrap_or_default().1
    };
    let cpu = |load: directories::Load| Rate { value: load.cpu_cores() * 1e6, seconds: load.role_seconds };
    let leader = oldest(|one| one.is_leader, cpu);
    // Consumers may also read from followers.
    let bytes_out = reports.iter().map(|one| window(&one.load).bytes_out).sum();
    [
        oldest(|_| true, |load| Rate { value: load.bytes_in, seconds: load.seconds }),
        Rate { value: bytes_out, seconds: leader.seconds },
        leader,
        oldest(|one| !one.is_leader, cpu),
    ]
}

/// Extends all rates to the longest time that any of them covers. In the time that a partition has missed, it is
/// assumed to have had the topic's traffic in proportion to its size, because the size moves with a replica.
fn complete(partitions: &[Measured], rates: &[Rate]) -> Vec<f64> {
    let longest = rates.iter().map(|rate| rate.seconds).fold(0.0, f64::max);
    let traffic: f64 = rates.iter().map(|rate| rate.value * rate.seconds).sum();
    let size: f64 = rates.iter().zip(partitions).map(|(rate, one)| one.bytes as f64 * rate.seconds).sum();
    let complete = |(rate, partition): (&Rate, &Measured)| {
        if size == 0.0 {
            return rate.value;
        }
        let known = rate.seconds / longest;
        known * rate.value + (1.0 - known) * partition.bytes as f64 * traffic / size
    };
    rates.iter().zip(partitions).map(complete).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a partition from the (bytes in, seconds, bytes out, seconds in its role) of its replicas. The first leads.
    fn partition(bytes: u64, replicas: &[(f64, f64, f64, f64)]) -> Measured {
        let report = |(index, &(bytes_in, seconds, bytes_out, role_seconds))| {
            let load = directories::Load { bytes_in, bytes_out, requests: 0.0, seconds, role_seconds };
            Report { is_leader: index == 0, is_in_sync: true, load: ReplicaLoad { recent: load, hourly: load } }
        };
        Measured { bytes, reports: replicas.iter().enumerate().map(report).collect() }
    }

    fn traffic(partitions: &[Measured]) -> Vec<(u64, u64)> {
        estimate(partitions).iter().map(|load| (load.bytes_in, load.bytes_out)).collect()
    }

    #[test]
    fn measurements_of_equal_age_count_as_they_are_however_young() {
        let partitions = [partition(1, &[(900.0, 5.0, 10.0, 5.0)]), partition(1000, &[(0.0, 5.0, 70.0, 5.0)])];
        assert_eq!(traffic(&partitions), [(900, 10), (0, 70)]);
    }

    #[test]
    fn the_oldest_replica_in_sync_knows_the_bytes_in() {
        let young = (9000.0, 5.0, 0.0, 5.0);
        let mut one = partition(1, &[young, young, (200.0, 290.0, 0.0, 290.0), (7.0, 300.0, 0.0, 300.0)]);
        one.reports[3].is_in_sync = false;
        assert_eq!(traffic(&[one]), [(200, 0)]);
    }

    #[test]
    fn a_partition_that_has_just_moved_does_not_look_idle() {
        let settled = partition(1000, &[(100.0, 300.0, 300.0, 300.0)]);
        let found = traffic(&[settled, partition(2000, &[(0.0, 3.0, 0.0, 3.0)]), partition(500, &[])]);
        assert_eq!(found, [(100, 300), (194, 582), (49, 147)]);
    }

    #[test]
    fn the_first_burst_of_a_new_leader_counts_for_the_time_that_it_lasted() {
        let settled = partition(1000, &[(100.0, 300.0, 100.0, 300.0)]);
        let found = traffic(&[settled, partition(1000, &[(100.0, 300.0, 10_000.0, 3.0)])]);
        assert_eq!(found[1], (100, 296));
    }
}
