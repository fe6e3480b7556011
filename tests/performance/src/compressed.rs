//! Large compressed batches on one node. A broker must decompress them to check their records.

use std::path::Path;

use anyhow::Result;
use ottla_records::Codec;

use crate::report::{Figure, Report};
use crate::scenario::{Extent, produced};
use crate::server::{Server, Whose};
use crate::{batch, load};

const COST: Figure = Figure { name: "server CPU a compressed MB", unit: "ms", goal: "≤ 0.40 ×" };
const RATE: Figure = Figure { name: "produced, 2 connections", unit: "MB/s", goal: "" };

/// Measures lz4 and zstd on one server or the floor.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let server =
        if whose == Whose::Floor { Server::floor(folder, None)? } else { Server::start(whose, folder, &[])?.0 };
    let codecs = [Codec::Lz4, Codec::Zstd];
    if whose != Whose::Floor {
        for topic in codecs.map(Codec::name).into_iter().chain(["warm-up"]) {
            load::create_topic(&mut server.connect()?, topic, 2)?;
        }
    }
    for codec in codecs {
        let batch = batch::of_events(256, codec)?;
        let detail = format!("256 KiB as {} KiB of {}", batch.len() >> 10, codec.name());
        produced(whose, &server, codec.name(), &batch, extent, (COST.with(&detail), RATE.with(&detail)), report)?;
    }
    Ok(())
}
