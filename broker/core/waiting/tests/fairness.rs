//! Random floods against the rule by which users share a budget.

use std::sync::Arc;

use ottla_vocabulary::{Instant, Principal};
use ottla_waiting::{Budget, Entropy, Lease, Priority, Tally, Usage};

const CAPACITY: usize = 1_000_000;
/// All other users are heavy.
const LIGHT: usize = 0;

fn lease(budget: &Budget, user: usize) -> Lease {
    budget.lease(Some(&Principal::new("User", &user.to_string())))
}

/// Each flood leaves a fixed fraction of the free memory, and the light user claims all that this guarantees.
#[test]
fn heavy_users_are_refused_before_they_exclude_a_light_one() {
    for seed in 0..120 {
        let (entropy, total) = (Entropy::new(seed), Arc::new(Usage::default()));
        let below = |bound: usize| entropy.draw() as usize % bound;
        let (priority, heavy_users, divisor) = [
            (Priority::Reserve, 4, 16),
            (Priority::Creation, 3, 27),
            (Priority::Growth, 2, 49),
            (Priority::Upkeep, 1, 25),
        ][below(4)];
        let budget = Budget::counting_in(&[Arc::clone(&total)]);
        let free_bytes = |_: &Lease| (CAPACITY as u64).saturating_sub(total.bytes());
        let mut inherited = budget.lease(None);
        inherited.resize(below(CAPACITY / 10 * 9));
        let guaranteed = (CAPACITY - inherited.bytes()) / divisor * 2 / 3;
        let mut leases = Vec::from_iter((0..=heavy_users).map(|user| lease(&budget, user)));
        for _ in 0..50 {
            let flood = &mut leases[1 + below(heavy_users)];
            flood.resize(below(flood.bytes() + 1));
            for step in (0..20).rev() {
                while flood.try_grow(flood.bytes() + (1 << step), priority, free_bytes) {}
            }
            assert!(leases[LIGHT].try_grow(guaranteed, Priority::Creation, free_bytes), "seed {seed}");
            leases[LIGHT].resize(below(2) * below(guaranteed));
        }
        drop((leases, inherited));
        assert_eq!(total.bytes(), 0);
    }
}

#[test]
fn heavy_users_yield_to_a_light_one_and_never_evict_it() {
    for seed in 0..100 {
        let entropy = Entropy::new(seed);
        let below = |bound: usize| entropy.draw() as usize % bound;
        let heavy_users = 1 + below(4);
        let guaranteed = CAPACITY / (2 * heavy_users + 1);
        let (mut tally, mut entries) = (Tally::default(), vec![Vec::new(); 1 + heavy_users]);
        // Inherited state fills the budget.
        entries[1] = vec![CAPACITY / 100; 100];
        tally.add(1, CAPACITY);
        'requests: for _ in 0..1000 {
            let (user, bytes) = (below(1 + heavy_users), 1 + below(guaranteed >> below(8)));
            while user == LIGHT && guaranteed < tally.of(&LIGHT) + bytes {
                tally.replace(LIGHT, entries[LIGHT].pop().unwrap(), 0);
            }
            while let missing @ 1.. = (tally.total() + bytes).saturating_sub(CAPACITY) {
                let Some(&donor) = tally.donor(&user, bytes, missing) else {
                    assert_ne!(user, LIGHT, "seed {seed}: nobody yields");
                    continue 'requests;
                };
                assert!(donor != LIGHT && donor != user, "seed {seed}: {donor} yields to {user}");
                tally.replace(donor, entries[donor].pop().unwrap(), 0);
            }
            tally.add(user, bytes);
            entries[user].push(bytes);
        }
    }
}

#[test]
fn each_user_has_its_own_limit_on_warnings() {
    let (budget, mut warned) = (Budget::default(), Vec::new());
    for user in [1, 1, LIGHT, 1, LIGHT] {
        lease(&budget, user).warnings().write(Instant::default(), |_| warned.push(user));
    }
    assert_eq!(warned, [1, LIGHT]);
}
