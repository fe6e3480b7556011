//! The question between a preview and its change. It is asked only on a terminal, and never with `--output json`, so that no
//! script waits for an answer.

use std::io::IsTerminal;

use anyhow::Result;

use crate::output::Output;
use crate::print::confirm;

/// Returns true if there is a person to ask. The image's `kafka-*` scripts never ask, as Kafka's own do not.
pub(crate) fn is_possible(output: Output) -> bool {
    let is_terminal = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    is_terminal && !output.is_json() && !crate::scripts::is_running()
}

/// Returns true if a person answers yes. This is for commands that only show their preview when there is nobody to ask.
pub(crate) fn is_approved(question: &str, output: Output) -> Result<bool> {
    Ok(is_possible(output) && confirm(question)? == Some(true))
}
