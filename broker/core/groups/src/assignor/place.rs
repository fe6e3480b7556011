//! Chooses the partitions of each member, given how many each one gets.
//!
//! As many partitions as possible go to a member in a rack with one of their replicas: that is a maximum matching between partitions and
//! racks, found by augmenting paths. Within that, partitions stay with their previous owners. Without racks only the second rule applies.

use std::collections::{BTreeMap, VecDeque};

/// A partition, or several that must stay together.
pub(super) struct Unit<'i, 'a> {
    /// The partition's index. Owners keep low indexes first, and thereby some partitions of each topic.
    pub(super) index: usize,
    pub(super) racks: &'i [&'a str],
    /// The seat of its previous owner.
    pub(super) previous: Option<usize>,
}

/// A member, and the number of units that it gets. The counts of all seats add up to the number of units.
pub(super) struct Seat<'a> {
    pub(super) rack: Option<&'a str>,
    pub(super) count: usize,
}

/// Returns the seat of each unit.
pub(super) fn place(units: &[Unit<'_, '_>], seats: &[Seat<'_>]) -> Vec<usize> {
    let mut by_index: Vec<usize> = (0..units.len()).collect();
    by_index.sort_by_key(|unit| units[*unit].index);
    let racks = Racks::matched(units, seats, &by_index);

    let mut room: Vec<usize> = seats.iter().map(|seat| seat.count).collect();
    let mut chosen = vec![None; units.len()];
    // Units with a rack come first, because the others fit anywhere.
    for has_rack in [true, false] {
        let is_due = |unit: &usize| racks.of_unit[*unit].is_some() == has_rack;
        for unit in by_index.iter().copied().filter(is_due) {
            let fits = |seat: &usize| 0 < room[*seat] && (!has_rack || racks.of_seat[*seat] == racks.of_unit[unit]);
            chosen[unit] = units[unit].previous.filter(fits);
            chosen[unit].into_iter().for_each(|seat| room[seat] -= 1);
        }
        // Assign the rest round-robin, which spreads each topic over the members.
        let mut queues: BTreeMap<Option<usize>, VecDeque<usize>> = BTreeMap::new();
        for seat in (0..seats.len()).filter(|seat| 0 < room[*seat]) {
            queues.entry(racks.of_seat[seat].filter(|_| has_rack)).or_default().push_back(seat);
        }
        for unit in (0..units.len()).filter(is_due) {
            let queue = queues.entry(racks.of_unit[unit]).or_default();
            if chosen[unit].is_none()
                && let Some(seat) = queue.pop_front()
            {
                chosen[unit] = Some(seat);
                room[seat] -= 1;
                queue.extend((0 < room[seat]).then_some(seat));
            }
        }
    }
    chosen.into_iter().map(|seat| seat.expect("the seats have room for all units")).collect()
}

/// A matching of units to the racks of the members. Racks are numbered.
struct Racks {
    of_seat: Vec<Option<usize>>,
    of_unit: Vec<Option<usize>>,
    /// For each unit, the racks that have both a replica and a member.
    options: Vec<Vec<usize>>,
    /// For each rack, the number of units that its members can still take.
    room: Vec<usize>,
    /// For each rack, its units by their options. The last ones were added last, and are moved first.
    units: Vec<BTreeMap<Vec<usize>, Vec<usize>>>,
    /// The racks from which no path leads to free capacity. A saturated rack stays saturated.
    is_saturated: Vec<bool>,
}

impl Racks {
    fn matched(units: &[Unit<'_, '_>], seats: &[Seat<'_>], by_index: &[usize]) -> Racks {
        let mut numbers: BTreeMap<&str, usize> = BTreeMap::new();
        let mut number = |rack| {
            let next = numbers.len();
            *numbers.entry(rack).or_insert(next)
        };
        let of_seat: Vec<Option<usize>> = seats.iter().map(|seat| seat.rack.map(&mut number)).collect();
        let options = |unit: &Unit<'_, '_>| unit.racks.iter().filter_map(|rack| numbers.get(rack).copied()).collect();
        let mut racks = Racks {
            of_unit: vec![None; units.len()],
            options: units.iter().map(options).collect(),
            room: vec![0; numbers.len()],
            units: vec![BTreeMap::new(); numbers.len()],
            is_saturated: vec![false; numbers.len()],
            of_seat,
        };
        for (seat, rack) in seats.iter().zip(&racks.of_seat) {
            rack.iter().for_each(|rack| racks.room[*rack] += seat.count);
        }
        let mut room: Vec<usize> = seats.iter().map(|seat| seat.count).collect();
        for unit in by_index.iter().copied() {
            let Some(seat) = units[unit].previous.filter(|seat| 0 < room[*seat]) else { continue };
            if let Some(rack) = racks.of_seat[seat].filter(|rack| racks.options[unit].contains(rack)) {
                room[seat] -= 1;
                racks.add(unit, rack);
            }
        }
        for unit in 0..units.len() {
            if racks.of_unit[unit].is_none() {
                racks.augment(unit);
            }
        }
        racks
    }

    fn add(&mut self, unit: usize, rack: usize) {
        self.of_unit[unit] = Some(rack);
        self.room[rack] -= 1;
        self.units[rack].entry(self.options[unit].clone()).or_default().push(unit);
    }

    /// Finds a rack for a unit, if necessary by moving a chain of other units to racks that suit them too.
    fn augment(&mut self, unit: usize) {
        let mut starts = self.options[unit].clone();
        starts.retain(|rack| !self.is_saturated[*rack]);
        starts.sort_by_key(|rack| std::cmp::Reverse(self.room[*rack]));
        // For each rack that was reached: the rack from which a unit would move there, and that unit.
        let mut reached: BTreeMap<usize, Option<(usize, usize)>> = starts.iter().map(|rack| (*rack, None)).collect();
        let mut queue = VecDeque::from(starts);
        while let Some(mut rack) = queue.pop_front() {
            if 0 < self.room[rack] {
                while let Some((from, moved)) = reached[&rack] {
                    self.units[from].entry(self.options[moved].clone()).or_default().pop();
                    self.room[from] += 1;
                    self.add(moved, rack);
                    rack = from;
                }
                return self.add(unit, rack);
            }
            for (options, moved) in
                self.units[rack].iter().filter_map(|(options, units)| Some((options, *units.last()?)))
            {
                for next in options.iter().copied().filter(|next| !self.is_saturated[*next]) {
                    reached.entry(next).or_insert_with(|| {
                        queue.push_back(next);
                        Some((rack, moved))
                    });
                }
            }
        }
        reached.into_keys().for_each(|rack| self.is_saturated[rack] = true);
    }
}
