//! Decodes one LZ4 block: a series of sequences, each with literals and a match that repeats earlier output.
//!
//! Records compress into short sequences. The fast path copies a fixed number of bytes for each, which compiles to a few
//! vector moves, and lets the next sequence overwrite the excess. Selecting the length without a branch is slower on
//! records, whose lengths repeat.
//!
//! The safe decoder of `lz4_flex` accepts the same blocks, but is slower. The C library is faster, but accepts a match at
//! distance zero, which the format forbids and other decoders reject.

use super::BLOCK_BYTES;

/// The length of a match whose length code is zero.
const MATCH_BYTES_MIN: usize = 4;
/// The length code that announces more length bytes.
const EXTENDED: usize = 15;
/// The number of bytes that the fast path copies for literals whose length is not extended: one vector.
const SHORT_LITERALS_BYTES: usize = 16;
/// The longest match whose length is not extended.
const SHORT_MATCH_BYTES: usize = MATCH_BYTES_MIN + EXTENDED - 1;
/// The number of bytes that the fast path copies for most extended matches.
const MEDIUM_BYTES: usize = 32;
/// The number of bytes that the fast path copies for long literals or a long match.
const LONG_BYTES: usize = 64;
/// An upper bound on the bytes that the fast path reads or writes for one sequence.
const MARGIN_BYTES: usize = 2 * LONG_BYTES;

/// Decodes `input` into `out` from `at`, and returns the end of the output, or `None` if the block is invalid or does
/// not fit. Matches may refer to `out[..at]`. Bytes after the returned end are unspecified.
pub(super) fn decode(input: &[u8], out: &mut [u8], at: usize) -> Option<usize> {
    // The usual block size gets its own copy of the loop, from which the compiler removes most bounds checks.
    match out.as_mut_array::<BLOCK_BYTES>() {
        Some(out) => sequences(input, out, at),
        None => sequences(input, out, at),
    }
}

#[inline(never)]
fn sequences(mut input: &[u8], out: &mut (impl AsMut<[u8]> + ?Sized), mut at: usize) -> Option<usize> {
    let out = out.as_mut();
    loop {
        while let Some(fast_end) = out.len().checked_sub(MARGIN_BYTES)
            && at <= fast_end
            && let Some(head) = input.first_chunk()
            && let Some((read, end)) = short_sequence(head, out, at)
        {
            (input, at) = (&input[read..], end);
        }
        let token = usize::from(*input.split_off_first()?);
        let literals_bytes = length(token >> 4, &mut input)?;
        let literals = input.split_off(..literals_bytes)?;
        out.get_mut(at..at + literals_bytes)?.copy_from_slice(literals);
        at += literals_bytes;
        // The last sequence has no match.
        if input.is_empty() {
            return Some(at);
        }
        let (distance, rest) = input.split_first_chunk()?;
        input = rest;
        let match_bytes = length(token & EXTENDED, &mut input)?.checked_add(MATCH_BYTES_MIN)?;
        at = copy_match(out, at, usize::from(u16::from_le_bytes(*distance)), match_bytes)?;
    }
}

/// Decodes the sequence at the start of `head`. Returns its encoded size and the end of the output, or `None` if the
/// general path must decide.
#[inline(always)]
fn short_sequence(head: &[u8; MARGIN_BYTES], out: &mut [u8], at: usize) -> Option<(usize, usize)> {
    let bytes = usize::from(head[0]) >> 4;
    if bytes < EXTENDED {
        out[at..at + SHORT_LITERALS_BYTES].copy_from_slice(&head[1..1 + SHORT_LITERALS_BYTES]);
        return short_match(head, 1 + bytes, out, at + bytes);
    }
    let bytes = EXTENDED + usize::from(head[1]);
    if LONG_BYTES < bytes {
        return None;
    }
    out[at..at + LONG_BYTES].copy_from_slice(&head[2..2 + LONG_BYTES]);
    short_match(head, 2 + bytes, out, at + bytes)
}

/// Completes [`short_sequence`] with the match, whose distance is at `read`.
#[inline(always)]
fn short_match(head: &[u8; MARGIN_BYTES], read: usize, out: &mut [u8], at: usize) -> Option<(usize, usize)> {
    let distance = usize::from(u16::from_le_bytes([head[read], head[read + 1]]));
    let from = at.wrapping_sub(distance);
    // This holds only if the subtraction wrapped. In this form, it also serves as the bounds check of the copy.
    if out.len() - LONG_BYTES < from {
        return None;
    }
    let code = usize::from(head[0]) & EXTENDED;
    let bytes = MATCH_BYTES_MIN + code;
    if code < EXTENDED {
        if distance < bytes {
            return None;
        }
        out.copy_within(from..from + SHORT_MATCH_BYTES, at);
        return Some((read + 2, at + bytes));
    }
    let bytes = bytes + usize::from(head[read + 2]);
    if bytes <= MEDIUM_BYTES && bytes <= distance {
        out.copy_within(from..from + MEDIUM_BYTES, at);
    } else if bytes <= LONG_BYTES && bytes <= distance {
        out.copy_within(from..from + LONG_BYTES, at);
    } else if head[read + 2] < u8::MAX {
        copy_match(out, at, distance, bytes)?;
    } else {
        return None;
    }
    Some((read + 3, at + bytes))
}

/// Returns the length that starts with this code, and consumes its additional bytes.
#[inline]
fn length(code: usize, input: &mut &[u8]) -> Option<usize> {
    let (mut length, mut has_more) = (code, code == EXTENDED);
    while has_more {
        let byte = *input.split_off_first()?;
        length = length.checked_add(usize::from(byte))?;
        has_more = byte == u8::MAX;
    }
    Some(length)
}

/// Copies a match to `at`, and returns its end. A match that overlaps itself repeats, so each copy can be twice as long
/// as the one before.
#[inline]
fn copy_match(out: &mut [u8], mut at: usize, distance: usize, bytes: usize) -> Option<usize> {
    let (from, end) = (at.checked_sub(distance)?, at.checked_add(bytes)?);
    if distance == 0 || out.len() < end {
        return None;
    }
    while at < end {
        let step = (at - from).min(end - at);
        out.copy_within(from..from + step, at);
        at += step;
    }
    Some(end)
}

#[cfg(test)]
mod tests;
