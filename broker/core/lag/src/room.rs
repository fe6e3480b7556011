//! Chooses the groups that are reported when not all fit into the limit.
//!
//! A broker does not know who owns a group, but rights confine a tenant to the names with some prefix. So wherever names
//! branch, each branch gets an equal share of the room, and passes on what it does not need.

/// The number of leading bytes of a name that can tell tenants apart. It bounds the recursion.
const PREFIX_BYTES_MAX: usize = 128;

/// A group that wants to be reported.
pub(crate) struct Applicant<'a> {
    pub(crate) name: &'a [u8],
    pub(crate) cost: usize,
    pub(crate) is_admitted: bool,
}

/// Admits some of these groups, which are sorted by name, and returns the room that is left.
pub(crate) fn divide(groups: &mut [Applicant<'_>], room: usize) -> usize {
    let used = share(groups, 0, room);
    // Shares that are too small for any group of their branch add up.
    room - used - fill(groups, room - used)
}

/// Divides the room among groups whose names have `depth` bytes in common, and returns how much they use.
fn share(groups: &mut [Applicant<'_>], depth: usize, room: usize) -> usize {
    if groups.len() <= 1 || cost(groups) <= room || depth == PREFIX_BYTES_MAX {
        return fill(groups, room);
    }
    let mut branches: Vec<_> = groups.chunk_by_mut(|one, next| one.name.get(depth) == next.name.get(depth)).collect();
    branches.sort_by_cached_key(|branch| cost(branch));
    let (count, mut used) = (branches.len(), 0);
    for (served, branch) in branches.into_iter().enumerate() {
        used += share(branch, depth + 1, (room - used) / (count - served));
    }
    used
}

/// Admits further groups in the order of their names, and returns how much room they use.
fn fill(groups: &mut [Applicant<'_>], room: usize) -> usize {
    let mut used = 0;
    for group in groups.iter_mut().filter(|group| !group.is_admitted) {
        if used + group.cost <= room {
            (group.is_admitted, used) = (true, used + group.cost);
        }
    }
    used
}

fn cost(groups: &[Applicant<'_>]) -> usize {
    groups.iter().map(|group| group.cost).sum()
}
