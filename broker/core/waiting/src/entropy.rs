//! Random numbers from a seed, which the server takes from the operating system and the simulator from a test.

use ottla_vocabulary::Uuid;
use parking_lot::Mutex;

/// A SplitMix64 generator behind a lock. It chooses ids, replicas and timeouts, and must not be used for secrets.
#[derive(Debug)]
pub struct Entropy(Mutex<u64>);

impl Entropy {
    /// Creates a generator.
    pub fn new(seed: u64) -> Entropy {
        Entropy(Mutex::new(seed))
    }

    /// Returns the next number.
    pub fn draw(&self) -> u64 {
        advance(&mut self.0.lock())
    }

    /// Returns an id that Kafka does not reserve.
    pub fn uuid(&self) -> Uuid {
        loop {
            let [high, low] = [self.draw(), self.draw()].map(u128::from);
            if let Some(id) = Uuid::from_random(((high << 64) | low).to_be_bytes()) {
                return id;
            }
        }
    }
}

/// Advances the state of a generator, and returns its next number.
pub(crate) fn advance(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
