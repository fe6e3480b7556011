//! The fuzz targets: one for each group of decoders that read bytes from the network.

mod certificates;
mod kerberos;
mod login;
mod messages;
mod oauth;
mod records;
mod requests;
mod sasl;
mod schemas;
mod settings;
mod telemetry;
mod wire;

/// Feeds one input to the decoders, and returns whether they accepted it. Panics when it finds a defect.
pub type Check = Box<dyn FnMut(&[u8]) -> bool>;

/// A fuzz target.
pub struct Target {
    /// The name of the target and of its corpus.
    pub name: &'static str,
    /// Returns well-formed inputs to start from.
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// Builds the state that all inputs share.
    pub prepare: fn() -> Check,
    /// How many mutated inputs the tests try: a few seconds' worth at most.
    pub short_runs: u64,
}

/// All targets; those reachable without credentials come first.
pub const TARGETS: &[Target] = &[
    certificates::TARGET,
    sasl::TARGET,
    oauth::TARGET,
    kerberos::TARGET,
    login::TARGET,
    wire::TARGET,
    records::TARGET,
    telemetry::TARGET,
    settings::TARGET,
    schemas::TARGET,
    messages::TARGET,
    requests::TARGET,
];

/// Separates the frames of one input. Unlike a length, it survives mutations that insert or remove bytes.
const SEPARATOR: &[u8] = b"<frame>";

fn frames(input: &[u8]) -> Vec<&[u8]> {
    let (mut frames, mut rest) = (Vec::new(), input);
    while let Some(end) = find(rest, SEPARATOR) {
        frames.push(&rest[..end]);
        rest = &rest[end + SEPARATOR.len()..];
    }
    frames.push(rest);
    frames
}

fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}
