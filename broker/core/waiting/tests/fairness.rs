//! Random floods against the rule by which users share a budget.

use std::sync::Arc;

use ottla_vocabulary::Principal;
use ottla_waiting::{Budget, Entropy, Lease, Need, Tally, Usage};

const CAPACITY: usize = 100_000;
/// User 0 is heavy. Each of the others stays below a two-hundredth of the capacity.
const USERS: usize = 5;
const LIGHT_MAX: usize = CAPACITY / 200;

/// The same entries in a budget that refuses, and in one that evicts.
struct Budgets {
    refusing: Budget,
    leases: [Vec<Lease>; USERS],
    evicting: Tally<usize>,
    entries: [Vec<usize>; USERS],
}

impl Budgets {
    fn lease(&mut self, user: usize, bytes: usize, need: Need) -> bool {
        let mut lease = self.refusing.lease(Some(&Principal::new("User", &user.to_string())));
        let is_granted =
            lease.try_grow(bytes, need, |_| (CAPACITY as u64).saturating_sub(self.refusing.leased_bytes()));
        if is_granted {
            self.leases[user].push(lease);
        }
        is_granted
    }

    fn insert(&mut self, user: usize, bytes: usize) -> bool {
        while let missing @ 1.. = (self.evicting.total() + bytes).saturating_sub(CAPACITY) {
            let Some(&donor) = self.evicting.donor(&user, bytes, missing) else { return false };
            assert_eq!(donor, 0, "a light user is evicted");
            self.remove(donor);
        }
        self.evicting.add(user, bytes);
        self.entries[user].push(bytes);
        true
    }

    fn remove(&mut self, user: usize) {
        self.evicting.replace(user, self.entries[user].pop().unwrap_or(0), 0);
    }
}

#[test]
fn a_heavy_user_never_excludes_a_light_one() {
    for seed in 0..100 {
        let (entropy, part) = (Entropy::new(seed), Arc::new(Usage::default()));
        let below = |bound: usize| entropy.draw() as usize % bound;
        let mut budgets = Budgets {
            refusing: Budget::new(&part),
            leases: Default::default(),
            evicting: Tally::default(),
            entries: Default::default(),
        };
        let mut refusals = [0, 0];
        for _ in 0..1000 {
            let user = below(2) * below(USERS);
            let need = [Need::Creation, Need::Growth, Need::Upkeep][below(3)];
            if below(10) == 0 {
                budgets.leases[user].pop();
                budgets.remove(user);
            } else if user == 0 {
                let bytes = 1 + below(CAPACITY >> below(12));
                refusals[0] += usize::from(!budgets.lease(user, bytes, need));
                refusals[1] += usize::from(!budgets.insert(user, bytes));
            } else if let room @ 1.. = LIGHT_MAX - budgets.evicting.of(&user) {
                let bytes = 1 + below(room);
                assert!(budgets.lease(user, bytes, need), "seed {seed}: a light user is refused");
                assert!(budgets.insert(user, bytes), "seed {seed}: nobody yields to a light user");
            }
            assert!(part.bytes() <= CAPACITY as u64, "seed {seed}");
        }
        assert!(!refusals.contains(&0), "seed {seed}: the flood is too weak");
        drop(budgets);
        assert_eq!(part.bytes(), 0);
    }
}
