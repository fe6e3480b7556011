//! Merges state batches. Where they overlap, the higher delivery count wins, and then the higher state.
//!
//! The result does not depend on the order of the batches, so writes may be repeated or overtake each other. The rule
//! is Kafka's, and part of the on-disk format, because it gives update records their meaning.

use std::collections::BTreeSet;

use ottla_vocabulary::Offset;

use crate::state::StateBatch;

/// Returns the fewest sorted batches that describe the offsets from `start` on.
pub(crate) fn merge(old: &[StateBatch], new: &[StateBatch], start: Offset) -> Vec<StateBatch> {
    let mut edges = Vec::new();
    for (number, batch) in old.iter().chain(new).enumerate() {
        let (first, end) = (batch.first.max(start).0, batch.last.0.saturating_add(1));
        if first < end {
            edges.extend([first, end].map(|edge| (edge, (batch.delivery_count, batch.state, number))));
        }
    }
    // The old batches are sorted already, which the stable sort exploits.
    edges.sort_by_key(|(edge, _)| *edge);
    let (mut merged, mut open, mut from) = (Vec::<StateBatch>::new(), BTreeSet::new(), 0);
    for (edge, rank) in edges {
        if let Some(&(delivery_count, state, _)) = open.last().filter(|_| from < edge) {
            let (first, last) = (Offset(from), Offset(edge - 1));
            match merged.last_mut() {
                Some(tail) if (tail.last.next(), tail.state, tail.delivery_count) == (first, state, delivery_count) => {
                    tail.last = last;
                }
                _ => merged.push(StateBatch { first, last, state, delivery_count }),
            }
        }
        if !open.remove(&rank) {
            open.insert(rank);
        }
        from = edge;
    }
    merged
}
