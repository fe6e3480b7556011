//! Pairs the members of two lists one to one: a maximum matching in a bipartite graph, by augmenting paths.
//!
//! Edges are costly, so they are asked for only when needed. Lists in the same order take one question per member.

use std::collections::{BTreeMap, VecDeque};

use crate::error::Error;

/// Returns the first member of the shorter list that is left without a partner, if any must be.
pub(super) fn first_unmatched(
    short_count: usize,
    long_count: usize,
    mut fits: impl FnMut(usize, usize) -> Result<bool, Error>,
) -> Result<Option<usize>, Error> {
    let (mut of_short, mut of_long) = (BTreeMap::new(), BTreeMap::new());
    let mut likely = 0;
    for start in 0..short_count {
        // Searches for a free partner, through members that could give up theirs.
        let (mut queue, mut reached_from) = (VecDeque::from([start]), BTreeMap::new());
        let free = 'search: loop {
            let Some(short) = queue.pop_front() else { return Ok(Some(start)) };
            for long in (likely..long_count).chain(0..likely) {
                // `fits` comes first, because it charges for the work of this loop.
                if !fits(short, long)? || reached_from.contains_key(&long) {
                    continue;
                }
                reached_from.insert(long, short);
                match of_long.get(&long) {
                    Some(owner) => queue.push_back(*owner),
                    None => break 'search long,
                }
            }
        };
        likely = free + 1;
        let mut next = Some(free);
        while let Some(long) = next {
            of_long.insert(long, reached_from[&long]);
            next = of_short.insert(reached_from[&long], long);
        }
    }
    Ok(None)
}
