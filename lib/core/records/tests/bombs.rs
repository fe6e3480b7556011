//! Decompression bombs for each codec must be rejected quickly, without allocating the memory that they claim.
//!
//! Peak memory is the kernel's figure for the whole process (VmHWM, reset before each case), so all cases run
//! sequentially in one test.

// This test is a shell: it measures time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Instant as Clock;

use ottla_records::compression::memory::{reserved_bytes, set_budget};
use ottla_records::validate::Problem;
use ottla_records::varint::write_varint;
use ottla_records::{
    BatchBuilder, BatchError, BatchHeader, BatchOptions, BatchView, Codec, Compression, Cost, DecompressError,
    Decompressor, HEADER_BYTES, Header, ProduceRules, Rejection, validate_produce,
};
use ottla_vocabulary::{Offset, Timestamp};

const MIB: usize = 1 << 20;
/// The memory that one validation may use in addition to the batch. The largest legitimate need is a Zstandard window
/// at level 19 (8 MiB) or an unframed snappy block (22 times its size).
const GROWTH_BYTES_MAX: usize = 24 * MIB;

/// Builds a one-record batch with this compressed payload.
fn batch_of(codec: Codec, records: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(0), None, None, &[]);
    let mut header = BatchHeader::parse(&builder.finish().expect("a batch")).expect("its header");
    header.attributes = header.attributes.with_codec(codec);
    header.batch_length = (HEADER_BYTES - 12 + records.len()) as i32;
    header.seal(records);
    [&header.to_bytes(), records].concat()
}

/// Returns the start of a record with a value of 2^31 − 100 bytes, for the caller to fill with zeros.
fn endless_record() -> Vec<u8> {
    let mut record = Vec::new();
    write_varint(&mut record, i32::MAX - 50);
    record.extend([0, 0, 0, 1]); // attributes, both deltas, no key
    write_varint(&mut record, i32::MAX - 100);
    record
}

fn zstd_raw_block(bytes: &[u8], is_last: bool) -> Vec<u8> {
    let header = ((bytes.len() as u32) << 3) | u32::from(is_last);
    [&header.to_le_bytes()[..3], bytes].concat()
}

/// Builds a frame with this window that repeats zeros in blocks of 128 KiB, four bytes each: a ratio of 32,768.
fn zstd_bomb(window_log: u8, bytes: usize) -> Vec<u8> {
    let run_block = ((128 * 1024) << 3 | 1_u32 << 1).to_le_bytes();
    let mut out = vec![0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3];
    out.extend(zstd_raw_block(&endless_record(), false));
    while out.len() < bytes {
        out.extend([run_block[0], run_block[1], run_block[2], 0]);
    }
    out.extend(zstd_raw_block(b"", true));
    out
}

/// Compresses the endless record, padded with zeros to `plain_bytes`.
fn bomb(codec: Codec, plain_bytes: usize) -> Vec<u8> {
    let mut plain = endless_record();
    plain.resize(plain_bytes, 0);
    let mut out = Vec::new();
    Compression::new(codec).compress(&plain, &mut out).expect("compress");
    out
}

/// Returns the peak and current resident memory of this process, in bytes.
fn memory() -> (usize, usize) {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux");
    let line = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).expect("a line for memory");
        line.trim().trim_end_matches(" kB").parse::<usize>().expect("kilobytes") * 1024
    };
    (line("VmHWM:"), line("VmRSS:"))
}

fn growth_of(run: impl FnOnce()) -> usize {
    std::fs::write("/proc/self/clear_refs", "5").expect("reset the peak");
    let (_, before) = memory();
    run();
    memory().0.saturating_sub(before)
}

#[test]
fn bombs_are_refused_within_bounds() {
    let zstd_window = |log| zstd_bomb(log, MIB);
    let cases = [
        ("gzip", Codec::Gzip, bomb(Codec::Gzip, 120 * MIB)),
        ("lz4", Codec::Lz4, bomb(Codec::Lz4, 120 * MIB)),
        ("snappy", Codec::Snappy, bomb(Codec::Snappy, 20 * MIB)),
        ("zstd, window of 1 MiB", Codec::Zstd, zstd_window(20)),
        ("zstd, window of 8 MiB", Codec::Zstd, zstd_window(23)),
        ("zstd, window of 2 GiB", Codec::Zstd, zstd_window(31)),
        ("snappy, claims 4 GiB", Codec::Snappy, vec![0xff, 0xff, 0xff, 0xff, 0x0f, 0]),
        ("lz4, claims 2^64 bytes in blocks of 4 MiB", Codec::Lz4, lz4_claim()),
    ];
    // The default limit, which all bombs but snappy's exceed, and a limit that every bomb exceeds.
    let small = ProduceRules { decompressed_batch_bytes_max: 4 * MIB as u64, ..ProduceRules::default() };
    for (case, codec, records) in cases {
        let bytes = batch_of(codec, &records);
        for rules in [ProduceRules::default(), small] {
            let rules = ProduceRules { max_message_bytes: 2 * MIB as i32, ..rules };
            let start = Clock::now();
            let mut refusal = None;
            let growth = growth_of(|| {
                let answer = validate_produce(&bytes, &rules, Timestamp(0), &mut Decompressor::new());
                refusal = answer.err();
            });
            let refusal = refusal.unwrap_or_else(|| panic!("{case}: taken"));
            assert_eq!(refusal.rejection(), Rejection::InvalidRecord, "{case}: {refusal}");
            assert!(growth < GROWTH_BYTES_MAX, "{case}: grew by {} MiB, {refusal}", growth / MIB);
            // Generous: the machine is shared, and tests are not optimized.
            assert!(start.elapsed().as_secs() < 20, "{case}: took {:?}", start.elapsed());
        }
    }
    a_window_of_128_mib_is_given_back();
    a_large_record_changes_its_codec_without_being_held();
    large_windows_take_turns_and_a_quick_batch_passes_them();
    a_high_level_stays_within_the_budget();
    retained_records_equal_a_batch_built_from_them();
    the_window_of_an_earlier_frame_is_not_filled_uncounted();
    an_lz4_frame_with_large_blocks_reserves_only_what_it_needs();
}

fn the_window_of_an_earlier_frame_is_not_filled_uncounted() {
    let wide = zstd_bomb(27, 0);
    let narrow = zstd_bomb(17, 2000);
    let both = [&wide[..], &narrow].concat();
    // This frame declares a content of 200,000 bytes.
    let lying = [&narrow[..4], &[0x80, narrow[5]], &200_000_u32.to_le_bytes(), &narrow[6..]].concat();
    let uncounted = [narrow, both, lying].map(|frames| {
        let mut decompressor = Decompressor::new();
        decompressor.decompress(Codec::Zstd, &wide, MIB).expect("a few bytes");
        let growth = growth_of(|| {
            let mut pieces = decompressor.pieces(Codec::Zstd, &frames, u64::MAX);
            while pieces.advance() == Ok(true) {}
        });
        growth.saturating_sub(Cost::of(Codec::Zstd, &frames).memory_bytes as usize) / MIB
    });
    assert!(uncounted.iter().all(|mebibytes| *mebibytes < 8), "{uncounted:?} MiB");
}

fn an_lz4_frame_with_large_blocks_reserves_only_what_it_needs() {
    for (plain_bytes, reserved) in [(40_000, 64 << 10), (3 * MIB, 4 << 20)] {
        let mut plain: Vec<u8> = (0..20_000_u16).flat_map(u16::to_le_bytes).collect();
        plain.resize(plain_bytes, 0);
        let block = lz4_flex::block::compress(&plain);
        let header = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x70, 0x73]; // blocks of up to 4 MiB
        let frame = [&header[..], &(block.len() as u32).to_le_bytes(), &block, &[0; 4]].concat();
        let mut decompressor = Decompressor::new();
        let mut pieces = decompressor.pieces(Codec::Lz4, &frame, u64::MAX);
        assert_eq!(pieces.advance(), Ok(true));
        assert!(pieces.piece() == plain);
        assert_eq!(reserved_bytes(), reserved);
    }
}

fn large_windows_take_turns_and_a_quick_batch_passes_them() {
    set_budget(2 * MIB as u64, 4);
    let bomb = zstd_bomb(23, 1000);
    assert_eq!(Cost::of(Codec::Zstd, &bomb).memory_bytes, 8 * MIB as u64);
    let mut decompressors = [(); 16].map(|()| Decompressor::new());
    std::thread::scope(|scope| {
        for decompressor in &mut decompressors {
            scope.spawn(|| {
                let mut pieces = decompressor.pieces(Codec::Zstd, &bomb, u64::MAX);
                while pieces.advance().expect("a piece") {
                    assert_eq!(reserved_bytes(), 8 * MIB as u64);
                }
                assert!(Decompressor::new().decompress(Codec::Zstd, &zstd_bomb(23, 50), MIB).is_ok());
            });
        }
    });
    assert_eq!(reserved_bytes(), 0);
}

fn a_high_level_stays_within_the_budget() {
    let plain = vec![1; 4 * MIB];
    let growth =
        growth_of(|| Compression::with_level(Codec::Zstd, 22).compress(&plain, &mut Vec::new()).expect("compress"));
    assert!(growth < 12 * MIB, "grew by {} MiB", growth / MIB);
}

#[cfg(test)]
fn retained_records_equal_a_batch_built_from_them() {
    for (codec, bytes) in Codec::ALL.into_iter().flat_map(|codec| [(codec, 10), (codec, 200_000)]) {
        let build = |offsets: &[i64], delete_horizon| {
            let compression = Compression::new(codec);
            let mut builder =
                BatchBuilder::new(BatchOptions { compression, delete_horizon, ..BatchOptions::default() });
            for offset in offsets {
                let field = vec![*offset as u8; bytes];
                let headers = [Header { key: b"h", value: Some(&field) }];
                builder.push_at(Offset(*offset), Timestamp(900 - offset), Some(&field), None, &headers).unwrap();
            }
            builder.finish_at(4).unwrap()
        };
        let whole = build(&[0, 1, 2, 3, 4], None);
        let whole = BatchView::parse(&whole).unwrap();
        assert!(codec == Codec::None || 10 * bytes as u64 <= whole.cost().output_bytes, "{codec:?}");
        for horizon in [None, Some(Timestamp(1 << 40))] {
            let retained = whole.retain(&mut Decompressor::new(), &[false, true, false, true, false], horizon).unwrap();
            let [found, expected] = [retained, build(&[1, 3], horizon)].map(|bytes| {
                let batch = BatchView::parse(&bytes).unwrap();
                batch.check_crc().unwrap();
                let records = Decompressor::new().decompress(codec, batch.records_bytes(), MIB).unwrap().to_vec();
                (BatchHeader { crc: 0, batch_length: 0, ..*batch.header() }, records)
            });
            assert!(found == expected, "{codec:?}, {bytes} bytes");
        }
    }
}

fn a_large_record_changes_its_codec_without_being_held() {
    let compression = Compression::new(Codec::Zstd);
    let mut builder = BatchBuilder::new(BatchOptions { compression, ..BatchOptions::default() });
    builder.push(Timestamp(0), None, Some(&vec![0; 64 * MIB]), &[]);
    let bytes = builder.finish().expect("a batch");
    let too_large = Some(Rejection::MessageTooLarge);
    for (codec, expected) in
        [(Codec::None, too_large), (Codec::Snappy, too_large), (Codec::Lz4, None), (Codec::Gzip, None)]
    {
        let rules = ProduceRules { compression: Some(Compression::new(codec)), ..ProduceRules::default() };
        let mut refusal = None;
        let growth =
            growth_of(|| refusal = validate_produce(&bytes, &rules, Timestamp(0), &mut Decompressor::new()).err());
        assert_eq!(refusal.map(|refusal| refusal.rejection()), expected, "{codec:?}");
        assert!(growth < GROWTH_BYTES_MAX, "{codec:?}: grew by {} MiB", growth / MIB);
    }
}

/// The largest window of Java's writers is allowed. Its memory is bounded by the output limit, and is released
/// afterwards.
fn a_window_of_128_mib_is_given_back() {
    let bytes = batch_of(Codec::Zstd, &zstd_bomb(27, MIB / 2));
    let rules = ProduceRules::default();
    let mut decompressor = Decompressor::new();
    let (_, before) = memory();
    let mut refusal = None;
    let growth = growth_of(|| refusal = validate_produce(&bytes, &rules, Timestamp(0), &mut decompressor).err());
    let too_large = BatchError::Decompress(DecompressError::TooLarge {
        codec: Codec::Zstd,
        bytes_max: rules.decompressed_batch_bytes_max,
    });
    assert_eq!(refusal.map(|refusal| refusal.problem), Some(Problem::Unreadable(too_large)));
    assert!(growth < rules.decompressed_batch_bytes_max as usize + GROWTH_BYTES_MAX, "grew by {} MiB", growth / MIB);
    let (_, after) = memory();
    assert!(after < before + GROWTH_BYTES_MAX, "kept {} MiB", (after - before) / MIB);

    let validate = || validate_produce(&bytes, &rules, Timestamp(0), &mut Decompressor::new()).is_err();
    let growth = growth_of(|| {
        let all = std::thread::scope(|scope| [(); 4].map(|()| scope.spawn(validate)).map(|one| one.join().ok()));
        assert_eq!(all, [Some(true); 4]);
    });
    let one = rules.decompressed_batch_bytes_max as usize + GROWTH_BYTES_MAX;
    assert!(growth < one, "four at once took {} MiB", growth / MIB);
}

fn lz4_claim() -> Vec<u8> {
    use twox_hash::XxHash32;
    let descriptor = [&[0b0110_1000, 0x70][..], &u64::MAX.to_le_bytes()].concat();
    let sum = (XxHash32::oneshot(0, &descriptor) >> 8) as u8;
    [&0x184d_2204_u32.to_le_bytes()[..], &descriptor, &[sum], &4_u32.to_le_bytes(), &[0x1f, 1, 0, 0xff]].concat()
}
