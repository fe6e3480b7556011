//! Compares the decoder with that of `lz4_flex`, on seeded valid and damaged blocks.

use super::*;

/// Checks that both decoders agree, and returns whether they accept the block.
fn check(block: &[u8], history: &[u8], room: usize) -> bool {
    let mut theirs = vec![0; room];
    let expected = lz4_flex::block::decompress_into_with_dict(block, &mut theirs, history).ok();
    // A different filler shows whether stale bytes reach the output.
    let mut ours = [history, &vec![0xee; room]].concat();
    let end = decode(block, &mut ours, history.len());
    assert!(end.map(|end| &ours[history.len()..end]) == expected.map(|end| &theirs[..end]), "room {room}: {block:?}");
    assert!(ours.starts_with(history));
    end.is_some()
}

fn push_sequence(block: &mut Vec<u8>, literals: &[u8], repeat: Option<(usize, usize)>) {
    let extend = |block: &mut Vec<u8>, code: usize| {
        if let Some(more) = code.checked_sub(EXTENDED) {
            block.extend(core::iter::repeat_n(u8::MAX, more / 255).chain([(more % 255) as u8]));
        }
    };
    let code = repeat.map_or(0, |(_, bytes)| bytes - MATCH_BYTES_MIN);
    block.push((literals.len().min(EXTENDED) << 4 | code.min(EXTENDED)) as u8);
    extend(block, literals.len());
    block.extend(literals);
    if let Some((distance, _)) = repeat {
        block.extend((distance as u16).to_le_bytes());
        extend(block, code);
    }
}

#[test]
fn every_short_sequence_decodes_as_in_the_library() {
    let text: Vec<u8> = (0..220).collect();
    for literals in [0, 1, 14, 15, 16, 17, 63, 64, 65] {
        for bytes in (4..70).chain(272..276) {
            for distance in 0..=72 + literals {
                let mut block = Vec::new();
                push_sequence(&mut block, &text[70..70 + literals], Some((distance, bytes)));
                push_sequence(&mut block, &text, None);
                assert_eq!(check(&block, &text[..70], 600), (1..=70 + literals).contains(&distance));
            }
        }
    }
}

#[test]
fn random_and_damaged_blocks_decode_as_in_the_library() {
    let mut state = 1_u64;
    let mut below = |end: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % end
    };
    let noise: Vec<u8> = (0..2000).map(|_| below(256) as u8).collect();
    for round in 0..2000 {
        let history = &noise[..1 + below(100)];
        let target = if round % 20 == 0 { BLOCK_BYTES - 400 + below(500) } else { below(3000) };
        let (mut block, mut written, scale) = (Vec::new(), 0, [16, 70, 600][round % 3]);
        while written < target {
            let (literals, bytes) = (&noise[below(1000)..][..below(scale)], MATCH_BYTES_MIN + below(scale));
            let reach = (history.len() + written + literals.len()).min([70, 65_535][below(2)]);
            push_sequence(&mut block, literals, Some((1 + below(reach), bytes)));
            written += literals.len() + bytes;
        }
        let literals = &noise[..below(200)];
        push_sequence(&mut block, literals, None);
        written += literals.len();
        for room in [written, written.saturating_sub(1), below(written + 200), BLOCK_BYTES - history.len()] {
            assert_eq!(check(&block, history, room), written <= room);
            check(&block[..below(block.len())], history, room);
            let mut damaged = block.clone();
            damaged[below(block.len())] = [0, 0xff, below(256) as u8][below(3)];
            check(&damaged, history, room);
        }
    }
}
