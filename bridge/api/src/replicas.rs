//! The order in which replicas are asked for a consumer (rendezvous hashing).
//!
//! A consumer is created on the first replica of its order and stays there. A replica that is added later may come before it, and
//! then costs one more question.

use std::net::SocketAddr;

use twox_hash::XxHash3_64;

use crate::call::ConsumerId;

/// Sorts replicas for a consumer. All replicas, of any version, must compute the same order.
pub fn rank(consumer: &ConsumerId, replicas: &mut [SocketAddr]) {
    let weight = |replica: &SocketAddr| format!("{}/{}/{replica}", consumer.group, consumer.name);
    replicas.sort_by_cached_key(|replica| XxHash3_64::oneshot(weight(replica).as_bytes()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consumers_are_spread_and_a_new_replica_keeps_the_order_of_the_others() {
        let all = [1, 2, 3, 4].map(|host| SocketAddr::from(([10, 0, 0, host], 8080)));
        let mut firsts = [0; 4];
        for number in 0..400 {
            let consumer = ConsumerId { group: "g".to_owned(), name: format!("c{number}") };
            let (mut before, mut after) = (vec![all[2], all[0], all[1]], all.to_vec());
            rank(&consumer, &mut before);
            rank(&consumer, &mut after);
            firsts[all.iter().position(|one| *one == after[0]).unwrap()] += 1;
            after.retain(|one| *one != all[3]);
            assert_eq!(before, after);
        }
        assert!(firsts.iter().all(|count| (70..130).contains(count)), "{firsts:?}");
    }
}
