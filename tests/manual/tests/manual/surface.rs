//! Holds the product to its public surface. Each module lists what the product offers today, and compares that with a
//! file in `tests/manual/surface`. The lists have names and types; other tests check what is behind them.

mod list;

mod client;
mod commands;
mod json;
mod names;
mod routes;
mod schemas;

/// Returns the part of the product that a file belongs to, such as `bridge` or `cli/topics`. It is coarse, so that code
/// can move.
fn owner(file: &str) -> String {
    match file.split(['/', '.']).collect::<Vec<_>>()[..] {
        ["cli", "src", command, ..] => format!("cli/{command}"),
        ["lib", library, ..] => format!("lib/{library}"),
        ref parts => parts[0].to_owned(),
    }
}

/// Returns the string literals of a line that has no escaped quotes.
fn literals(line: &str) -> impl Iterator<Item = &str> {
    line.split('"').skip(1).step_by(2)
}
