//! Frames of every size, from peers that are honest, slow or hostile.

use ottla_config::memory::Part;
use tokio::io::AsyncWriteExt;

use super::*;
use crate::memory::TransientBudget;

const BUDGET_BYTES: usize = 256 << 20;

fn frames(length_max: usize) -> Frames {
    Frames::new(Pool::new(TransientBudget::new(BUDGET_BYTES)), Caller::default(), length_max, Duration::from_secs(600))
}

async fn read_all(mut input: &[u8], length_max: usize) -> (Vec<Vec<u8>>, Ended) {
    let mut frames = frames(length_max);
    let mut found = Vec::new();
    loop {
        match frames.next(&mut input).await {
            Ok(frame) => {
                found.push(frames.bytes(&frame).to_vec());
                frames.done(frame);
            }
            Err(ended) => return (found, ended),
        }
    }
}

fn encode(lengths: &[usize]) -> (Vec<u8>, Vec<Vec<u8>>) {
    let mut bytes = Vec::new();
    let mut bodies = Vec::new();
    for (turn, length) in lengths.iter().enumerate() {
        let body: Vec<u8> = (0..*length).map(|place| (place * 7 + turn) as u8).collect();
        bytes.extend_from_slice(&u32::try_from(*length).unwrap().to_be_bytes());
        bytes.extend_from_slice(&body);
        bodies.push(body);
    }
    (bytes, bodies)
}

#[tokio::test]
async fn frames_of_all_sizes_come_whole_and_in_order() {
    let lengths = [0, 1, 2044, 2045, 5, 100_000, 100_000, 3, 3, 2_500_000, 7];
    let (bytes, bodies) = encode(&lengths);
    let (found, ended) = read_all(&bytes, 3_000_000).await;
    assert!(found == bodies);
    assert!(matches!(ended, Ended::Closed));
}

#[tokio::test]
async fn a_truncated_frame_is_not_returned() {
    let (bytes, _) = encode(&[10]);
    for cut in [2, 4, 13] {
        let (found, ended) = read_all(&bytes[..cut], 100).await;
        assert!(found.is_empty() && matches!(ended, Ended::Broken(_)), "{cut}");
    }
}

#[tokio::test]
async fn a_length_above_the_limit_or_below_zero_is_refused() {
    for first in [[0, 0, 0, 101], [0xff; 4], *b"GET ", [0x16, 3, 1, 2]] {
        let (found, ended) = read_all(&first, 100).await;
        assert!(found.is_empty() && matches!(ended, Ended::Length(bytes) if bytes == first));
    }
    assert_eq!(Ended::foreign(*b"GET "), Some("HTTP"));
    assert_eq!(Ended::foreign([0x16, 3, 1, 2]), Some("TLS"));
    assert_eq!(Ended::foreign([0; 4]), None);
}

#[tokio::test(start_paused = true)]
async fn a_frame_that_does_not_end_is_given_up() {
    let (mut near, mut far) = tokio::io::duplex(64);
    near.write_all(&[0, 0, 0, 50, 1, 2, 3]).await.unwrap();
    let ended = frames(100).next(&mut far).await.unwrap_err();
    assert!(matches!(ended, Ended::Slow { length: 50, received: 3 }), "{ended:?}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_connection_ends_as_idle() {
    let (_near, mut far) = tokio::io::duplex(64);
    assert!(matches!(frames(100).next(&mut far).await, Err(Ended::Idle)));
}

#[tokio::test(start_paused = true)]
async fn a_claimed_length_takes_no_memory() {
    let (mut near, mut far) = tokio::io::duplex(64);
    near.write_all(&claim(100 << 20)).await.unwrap();
    let mut frames = frames(100 << 20);
    timeout(STALL_MAX / 2, frames.next(&mut far)).await.unwrap_err();
    assert!(frames.partial.is_none() && frames.pool.budget.used() == 0);
}

/// Sends a frame of 900 kB at this rate, after its first bytes. Returns the outcome, and the seconds until then.
async fn trickle(pool: &Arc<Pool>, bytes_per_second: usize) -> (Result<(), Ended>, u64) {
    let (bytes, _) = encode(&[900_000]);
    let (mut near, mut far) = tokio::io::duplex(1 << 20);
    tokio::spawn(async move {
        near.write_all(&bytes[..SMALL_BYTES]).await?;
        for piece in bytes[SMALL_BYTES..].chunks(bytes_per_second) {
            near.write_all(piece).await?;
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        io::Result::Ok(())
    });
    let start = Instant::now();
    let outcome = frames_of(pool).next(&mut far).await.map(drop);
    (outcome, start.elapsed().as_secs())
}

#[tokio::test(start_paused = true)]
async fn a_slow_link_is_served_even_while_others_wait_for_its_memory() {
    let pool = Pool::new(TransientBudget::new(0));
    let outcomes = tokio::join!(biased; trickle(&pool, 10_000), trickle(&pool, 10_000));
    assert!(matches!(outcomes, ((Ok(()), 89), (Err(Ended::Starved { .. }), 30))), "{outcomes:?}");
}

#[tokio::test(start_paused = true)]
async fn a_frame_without_progress_is_given_up_sooner_while_others_wait() {
    let pool = Pool::new(TransientBudget::new(0));
    assert!(matches!(trickle(&pool, 1).await, (Err(Ended::Slow { .. }), 30)));
    let outcomes = tokio::join!(biased; trickle(&pool, 1), trickle(&pool, 900_000));
    assert!(matches!(outcomes, ((Err(Ended::Slow { .. }), 10), (Ok(()), 10))), "{outcomes:?}");
}

#[test]
fn a_reused_buffer_counts_with_its_capacity() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    pool.give(Vec::with_capacity(1 << 20));
    let (buffer, _share) = pool.take_spare(Caller::default(), 300_000).unwrap();
    assert_eq!([buffer.capacity(), pool.budget.used()], [1 << 20; 2]);
}

fn frames_of(pool: &Arc<Pool>) -> Frames {
    Frames::new(Arc::clone(pool), Caller::default(), 100 << 20, Duration::from_secs(600))
}

fn claim(length: u32) -> [u8; 4] {
    length.to_be_bytes()
}

#[tokio::test(start_paused = true)]
async fn lengths_that_are_claimed_and_not_sent_keep_nobody_waiting() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    let silent = async {
        let (mut near, mut far) = tokio::io::duplex(64);
        near.write_all(&claim(3 << 20)).await.unwrap();
        let ended = frames_of(&pool).next(&mut far).await;
        assert!(matches!(ended, Err(Ended::Slow { received: 0, .. })), "{ended:?}");
    };
    let honest = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let (bytes, _) = encode(&[3 << 20]);
        let mut frames = frames_of(&pool);
        let mut input = bytes.as_slice();
        let frame = timeout(Duration::from_secs(1), frames.next(&mut input)).await;
        assert!(matches!(frame, Ok(Ok(_))), "{frame:?}");
    };
    tokio::join!(silent, honest);
    assert_eq!(pool.budget.used(), 0, "all is given back");
}

#[tokio::test(start_paused = true)]
async fn partly_received_frames_do_not_deadlock() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    let whole = |place: u64| {
        let pool = Arc::clone(&pool);
        async move {
            let (bytes, _) = encode(&[3 << 20]);
            let (mut near, mut far) = tokio::io::duplex(1 << 20);
            let send = async {
                let (first, rest) = bytes.split_at(2 << 20);
                near.write_all(first).await.unwrap();
                tokio::time::sleep(Duration::from_secs(1 + place)).await;
                near.write_all(rest).await.unwrap();
            };
            let mut frames = frames_of(&pool);
            let (frame, ()) = tokio::join!(frames.next(&mut far), send);
            assert!(frame.is_ok(), "{frame:?}");
        }
    };
    tokio::join!(whole(0), whole(1), whole(2));
    assert_eq!(pool.budget.used(), 0);
}

#[tokio::test(start_paused = true)]
async fn time_spent_waiting_for_memory_does_not_count_against_the_peer() {
    let pool = Pool::new(TransientBudget::new(0));
    let overdraft = pool.budget.reserve(Caller::default(), 1 << 20).await;
    let (mut near, mut far) = tokio::io::duplex(8192);
    let send = async {
        near.write_all(&claim(42_048)).await.unwrap();
        near.write_all(&[0; 2048]).await.unwrap();
        tokio::time::sleep(STALL_MAX * 2 / 3).await;
        drop(overdraft);
        tokio::time::sleep(STALL_MAX * 2 / 3).await;
        near.write_all(&vec![0; 40_000]).await.unwrap();
    };
    let mut frames = frames_of(&pool);
    let (frame, ()) = tokio::join!(frames.next(&mut far), send);
    assert!(frame.is_ok(), "{frame:?}");
}

#[tokio::test]
async fn every_large_frame_counts_while_it_is_in_work() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    let (bytes, _) = encode(&[100_000, 3]);
    let (mut frames, mut input) = (frames_of(&pool), bytes.as_slice());
    let frame = frames.next(&mut input).await.unwrap();
    assert_eq!(pool.budget.used(), 100_004);
    frames.done(frame);
    assert_eq!(pool.budget.used(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_read_continues_its_frame() {
    for budget in [BUDGET_BYTES, 0] {
        let (bytes, bodies) = encode(&[5, 40_000, 40_000, 2000, 3]);
        let (mut near, mut far) = tokio::io::duplex(1 << 20);
        let (mut frames, mut found) = (frames_of(&Pool::new(TransientBudget::new(budget))), Vec::new());
        for piece in bytes.chunks(1001).flat_map(|piece| [&piece[..1], &piece[1..]]) {
            near.write_all(piece).await.unwrap();
            while let Ok(frame) = timeout(Duration::from_millis(1), frames.next(&mut far)).await {
                let frame = frame.unwrap();
                found.push(frames.bytes(&frame).to_vec());
                frames.done(frame);
            }
        }
        assert!(found == bodies);
    }
}

#[test]
fn claimed_lengths_reserve_at_most_half_of_the_budget() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    let shares: Vec<_> = std::iter::from_fn(|| pool.take_spare(Caller::default(), 1 << 20)).collect();
    assert_eq!((shares.len(), pool.budget.used()), (2, 2 << 20));
}

#[tokio::test]
async fn an_early_frame_takes_no_scarce_memory() {
    let pool = Pool::new(TransientBudget::new(4 << 20));
    let (bytes, bodies) = encode(&[100_000, 5 << 20]);
    let (mut frames, mut input) = (frames_of(&pool), bytes.as_slice());
    let first = frames.read(&mut input, true).await.unwrap().unwrap();
    frames.done(first);
    assert!(frames.read(&mut input, true).await.unwrap().is_none());
    assert_eq!(pool.budget.used(), 0);
    let second = frames.next(&mut input).await.unwrap();
    assert!(frames.bytes(&second) == bodies[1]);
}

#[tokio::test(start_paused = true)]
async fn a_fast_connection_passes_the_slow_ones_of_its_user() {
    let pool = Pool::new(TransientBudget::new(32 << 20));
    let (bytes, _) = encode(&[900_000; 2]);
    let mut input = bytes.as_slice();
    let mut fast = frames_of(&pool);
    fast.next(&mut input).await.unwrap();
    for pool in std::iter::repeat_n(Arc::clone(&pool), 50) {
        tokio::spawn(async move { trickle(&pool, 10_000).await });
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(10 < pool.budget.waiting());
    timeout(Duration::from_secs(1), fast.next(&mut input)).await.unwrap().unwrap();
}

/// A link that passes some bytes at once, and then a piece in every tenth of a second.
#[derive(Clone, Copy)]
struct Link {
    first_bytes: usize,
    piece_bytes: usize,
}

const FAST: Link = Link { first_bytes: usize::MAX, piece_bytes: 1 };
const SLOW: Link = Link { first_bytes: SMALL_BYTES, piece_bytes: 10_000 };
const SLOW_AFTER_A_BURST: Link = Link { first_bytes: 100_000, ..SLOW };

/// Receives a frame as a connection does, through a socket buffer of 128 KiB. Returns the time that it took.
async fn receive(frames: &mut Frames, link: Link, length: usize) -> Result<Duration, Ended> {
    const SOCKET_BYTES: usize = 128 << 10;
    static ZEROS: [u8; 1 << 20] = [0; 1 << 20];
    let (mut near, mut far) = tokio::io::duplex(SOCKET_BYTES);
    let (first, rest) = ZEROS[..length].split_at(link.first_bytes.min(length));
    tokio::spawn(async move {
        near.write_all(&claim(length as u32)).await?;
        near.write_all(first).await?;
        for piece in rest.chunks(link.piece_bytes) {
            tokio::time::sleep(Duration::from_millis(100)).await;
            near.write_all(piece).await?;
        }
        io::Result::Ok(())
    });
    let start = Instant::now();
    let arrived = || first.len() + link.piece_bytes * (start.elapsed().as_millis() as usize / 100);
    while frames.read(&mut far, false).await?.is_none() {
        let lane = frames.choose_lane(|| arrived().min(length).min(SOCKET_BYTES) + 4 - SMALL_BYTES).await;
        frames.reserve(lane).await?;
    }
    Ok(start.elapsed())
}

/// Starts 150 connections that send large frames over such a link, and lets them take all the memory that they can get.
async fn crowd(pool: &Arc<Pool>, link: Link) {
    for mut frames in (0..150).map(|_| frames_of(pool)) {
        tokio::spawn(async move { while receive(&mut frames, link, 1_000_000).await.is_ok() {} });
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(50 < pool.budget.waiting());
}

#[tokio::test(start_paused = true)]
async fn a_new_fast_connection_passes_150_slow_ones_of_its_user() {
    for limit in [128 << 20, 256 << 20, 1 << 30] {
        let pool = Pool::new(TransientBudget::new(Part::Requests.share_of(limit) as usize));
        crowd(&pool, SLOW).await;
        let mut fast = frames_of(&pool);
        assert_eq!(receive(&mut fast, FAST, 1_000_000).await.unwrap(), Duration::ZERO, "with {limit} bytes");
        assert_eq!(fast.lane(), Lane::Fast);
    }
}

#[tokio::test(start_paused = true)]
async fn slow_connections_that_begin_with_a_burst_do_not_delay_a_fast_one() {
    let pool = Pool::new(TransientBudget::new(Part::Requests.share_of(256 << 20) as usize));
    let mut fast = frames_of(&pool);
    receive(&mut fast, FAST, 1_000_000).await.unwrap();
    crowd(&pool, SLOW_AFTER_A_BURST).await;
    crowd(&pool, SLOW).await;
    assert_eq!(receive(&mut fast, FAST, 1_000_000).await.unwrap(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_slow_frame_that_arrives_while_it_waits_does_not_count_as_fast() {
    let pool = Pool::new(TransientBudget::new(0));
    let overdraft = pool.budget.reserve(Caller::default(), 1 << 20).await;
    let mut slow = frames_of(&pool);
    let release = async {
        tokio::time::sleep(Duration::from_secs(5)).await;
        drop(overdraft);
    };
    tokio::join!(receive(&mut slow, SLOW, 100_000), release).0.unwrap();
    assert_eq!(slow.lane(), Lane::Slow);
}
