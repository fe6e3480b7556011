//! Estimates the heap memory of values.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{GroupId, MemberId};

/// The allocator's header and rounding.
const ALLOCATION_BYTES: usize = 24;

/// An entry in a map by member, with a third of the member's session and timer.
const ENTRY_BYTES: usize = 250;

/// A value that a group stores.
pub(crate) trait Heap {
    /// Returns the memory that it owns, including its entries in the group's indexes.
    fn heap_bytes(&self) -> usize;
}

impl Heap for String {
    fn heap_bytes(&self) -> usize {
        if self.is_empty() { 0 } else { ALLOCATION_BYTES + self.len() }
    }
}

impl Heap for BTreeSet<String> {
    fn heap_bytes(&self) -> usize {
        tree::<String>(self.len()) + sum(self)
    }
}

impl Heap for BTreeMap<String, String> {
    fn heap_bytes(&self) -> usize {
        tree::<[String; 2]>(self.len()) + sum(self.keys()) + sum(self.values())
    }
}

/// Returns the memory of a B-tree's nodes. Each has room for 11 entries, and is about half full.
pub(crate) fn tree<Entry>(count: usize) -> usize {
    if count == 0 { 0 } else { (2 * count).max(11) * (size_of::<Entry>() + 3) }
}

pub(crate) fn sum<'a, T: Heap + 'a>(values: impl IntoIterator<Item = &'a T>) -> usize {
    values.into_iter().map(T::heap_bytes).sum()
}

/// Returns the memory of one of a member's values, with the copies of the ids in its key and its timer.
pub(crate) fn entry<T: Heap>(group: &GroupId, member: &MemberId, value: Option<&T>) -> usize {
    value.map_or(0, |value| ENTRY_BYTES + group.as_str().len() + 2 * member.as_str().len() + value.heap_bytes())
}

/// Returns the memory of a map by member.
pub(crate) fn entries<T: Heap>(group: &GroupId, map: &BTreeMap<MemberId, T>) -> usize {
    map.iter().map(|(member, value)| entry(group, member, Some(value))).sum()
}

/// Returns the memory of a member's entry before and after it is replaced.
pub(crate) fn replaced<T: Heap>(
    group: &GroupId,
    map: &BTreeMap<MemberId, T>,
    member: &MemberId,
    new: Option<&T>,
) -> [usize; 2] {
    [map.get(member), new].map(|value| entry(group, member, value))
}

/// Frees the node that a map keeps after its last entry is removed.
pub(crate) fn trim<K, V>(map: &mut BTreeMap<K, V>) {
    if map.is_empty() {
        map.clear();
    }
}
