//! Frames of every size, from peers that are honest, slow or hostile.

use tokio::io::AsyncWriteExt;

use super::*;

fn frames(length_max: usize) -> Frames {
    Frames::new(Pool::new(BUDGET_BYTES), length_max, Duration::from_secs(600))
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

#[tokio::test]
async fn a_claimed_length_takes_no_memory() {
    let pool = Pool::new(BUDGET_BYTES);
    assert!(pool.take(100 << 20).capacity() <= pool::FIRST_BYTES_MAX);
}

fn frames_of(pool: &Arc<Pool>) -> Frames {
    Frames::new(Arc::clone(pool), 100 << 20, Duration::from_secs(600))
}

fn claim(length: u32) -> [u8; 4] {
    length.to_be_bytes()
}

#[tokio::test(start_paused = true)]
async fn lengths_that_are_claimed_and_not_sent_keep_nobody_waiting() {
    let pool = Pool::new(4 << 20);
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
        let frame = tokio::time::timeout(Duration::from_secs(1), frames.next(&mut input)).await;
        assert!(matches!(frame, Ok(Ok(_))), "{frame:?}");
    };
    tokio::join!(silent, honest);
    assert_eq!(pool.available(), 4 << 10, "all is given back");
}

#[tokio::test(start_paused = true)]
async fn partly_received_frames_do_not_deadlock() {
    let pool = Pool::new(4 << 20);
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
    assert_eq!((pool.available(), pool.overdraft.available_permits()), (4 << 10, 1));
}

#[tokio::test(start_paused = true)]
async fn time_spent_waiting_for_memory_does_not_count_against_the_peer() {
    let pool = Pool::new(0);
    let overdraft = pool.overdraft.try_acquire().unwrap();
    let (mut near, mut far) = tokio::io::duplex(8192);
    let send = async {
        near.write_all(&claim(4096)).await.unwrap();
        tokio::time::sleep(FRAME_TIME_MAX * 2 / 3).await;
        drop(overdraft);
        tokio::time::sleep(FRAME_TIME_MAX * 2 / 3).await;
        near.write_all(&[0; 4096]).await.unwrap();
    };
    let mut frames = frames_of(&pool);
    let (frame, ()) = tokio::join!(frames.next(&mut far), send);
    assert!(frame.is_ok(), "{frame:?}");
}

#[tokio::test]
async fn every_large_frame_counts_while_it_is_in_work() {
    let pool = Pool::new(4 << 20);
    let (bytes, _) = encode(&[100_000, 3]);
    let (mut frames, mut input) = (frames_of(&pool), bytes.as_slice());
    let frame = frames.next(&mut input).await.unwrap();
    assert_eq!(pool.available(), (4 << 10) - 98);
    frames.done(frame);
    assert_eq!(pool.available(), 4 << 10);
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_read_continues_its_frame() {
    for budget in [BUDGET_BYTES, 0] {
        let (bytes, bodies) = encode(&[5, 40_000, 40_000, 2000, 3]);
        let (mut near, mut far) = tokio::io::duplex(1 << 20);
        let (mut frames, mut found) = (frames_of(&Pool::new(budget)), Vec::new());
        for piece in bytes.chunks(1001).flat_map(|piece| [&piece[..1], &piece[1..]]) {
            near.write_all(piece).await.unwrap();
            while let Ok(frame) = tokio::time::timeout(Duration::from_millis(1), frames.next(&mut far)).await {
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
    let pool = Pool::new(4 << 20);
    let shares: Vec<Share> = std::iter::from_fn(|| pool.admit_whole(1 << 20)).collect();
    assert_eq!((shares.len(), pool.available()), (2, 2 << 10));
}

#[tokio::test]
async fn an_early_frame_takes_no_scarce_memory() {
    let pool = Pool::new(4 << 20);
    let (bytes, bodies) = encode(&[100_000, 5 << 20]);
    let (mut frames, mut input) = (frames_of(&pool), bytes.as_slice());
    let first = frames.read(&mut input, true).await.unwrap().unwrap();
    frames.done(first);
    assert!(frames.read(&mut input, true).await.unwrap().is_none());
    assert_eq!((pool.available(), pool.overdraft.available_permits()), (4 << 10, 1));
    let second = frames.next(&mut input).await.unwrap();
    assert!(frames.bytes(&second) == bodies[1]);
}
