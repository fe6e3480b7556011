//! Random logs with gaps, searched with random limits by workers that finish in any order.

use fastrand::Rng;

use super::*;

/// A message by its time, partition and offset.
type Place = (i64, i32, i64);

/// Returns a log, and its messages with whether each matches.
fn generate(random: &mut Rng, is_in_order: bool) -> (Log, Ranges, Vec<(Place, bool)>) {
    let (mut log, mut ranges, mut messages) = (Log::new(), Ranges::new(), Vec::new());
    let rarity = random.u8(1..20);
    for partition in 0..random.i32(1..5) {
        let (mut offset, mut time, mut batches) = (random.i64(0..50), 1000, Vec::new());
        let start = offset;
        for _ in 0..random.usize(0..12) {
            offset += if random.u8(..8) == 0 { random.i64(0..100_000) } else { 0 };
            let mut builder =
                BatchBuilder::new(BatchOptions { base_offset: Offset(offset), ..BatchOptions::default() });
            for _ in 0..random.usize(1..30) {
                time += random.i64(if is_in_order { 0..9 } else { -8..9 });
                let is_match = random.u8(..rarity) == 0;
                builder
                    .push_at(Offset(offset), Timestamp(time), None, Some(if is_match { b"yes" } else { b"no" }), &[])
                    .unwrap();
                messages.push(((time, partition, offset), is_match));
                offset += random.i64(1..3);
            }
            batches.push(builder.finish().unwrap());
        }
        log.insert(partition, batches);
        ranges.insert(partition, start..offset);
    }
    (log, ranges, messages)
}

/// Runs a merge until it is over, or stops it at a random moment.
fn run(random: &mut Rng, log: &Log, filter: &Filter, merge: &mut Merge<Place>, hits: &mut Vec<Place>) {
    let keep = |found: &Match<'_>| Ok((found.record.timestamp.0, found.partition, found.record.offset.0));
    let mut reading = Vec::new();
    while !merge.is_over() && random.u8(..20) != 0 {
        while reading.len() < 3
            && let Some(window) = merge.next_window()
        {
            reading.push(window);
        }
        let window = reading.swap_remove(random.usize(..reading.len()));
        merge.on_scanned(read(log, window, filter, &mut decoder("", "hide"), &keep));
        hits.extend(std::iter::from_fn(|| merge.next_hit()));
    }
}

#[test]
fn going_on_finds_and_counts_every_message_once_and_in_order() {
    for seed in 0..300 {
        let random = &mut Rng::with_seed(seed);
        let (is_in_order, order) = (random.bool(), if random.bool() { Order::Newest } else { Order::Oldest });
        let (log, mut ranges, messages) = generate(random, is_in_order);
        let times = if random.bool() { ANY_TIME } else { 1020..1400 };
        let filter = Filter::new(&Line::parse("orders yes").unwrap(), times.clone()).unwrap();
        let (mut hits, mut tally) = (Vec::new(), Tally::default());
        while ranges.values().any(|range| !range.is_empty()) {
            let (hits_max, before) = (random.usize(1..40), hits.len());
            let mut merge = Merge::new(ranges, order, hits_max, None);
            run(random, &log, &filter, &mut merge, &mut hits);
            assert!(hits.len() - before <= hits_max, "seed {seed}");
            (ranges, tally) = (merge.remaining(), tally + merge.tally);
        }
        let in_time = Vec::from_iter(messages.iter().filter(|(place, _)| times.contains(&place.0)));
        assert_eq!(tally, Tally { read: in_time.len() as u64, unchecked: 0 }, "seed {seed}");
        if order == Order::Newest {
            hits.reverse();
        }
        assert!(!is_in_order || hits.is_sorted_by_key(|place| place.0), "seed {seed}");
        hits.sort_by_key(|place| place.1);
        let expected = in_time.iter().filter(|(_, is_match)| *is_match).map(|(place, _)| *place);
        assert_eq!(hits, Vec::from_iter(expected), "seed {seed}");
    }
}

#[test]
fn the_partition_of_the_key_comes_first_and_a_failed_one_stays_unread() {
    let mut merge = Merge::<()>::new(Ranges::from([(0, 0..9), (1, 0..9), (2, 0..9)]), Order::Newest, 5, Some(1));
    assert_eq!(
        [merge.next_window(), merge.next_window()].map(|window| window.map(|one| one.partition)),
        [Some(1), None]
    );
    merge.on_failed(1);
    while let Some(window) = merge.next_window() {
        let mut scan = Scan::new(window, |_| 0);
        scan.skip_to(Offset(9));
        merge.on_scanned(scan);
    }
    assert!(merge.is_over() && !merge.has_enough());
    assert_eq!(merge.remaining(), Ranges::from([(1, 0..9)]));
}
