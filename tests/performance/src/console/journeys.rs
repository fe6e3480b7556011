//! Times the console's journeys. They are those of the tests, which limit only their clicks.
//!
//! A time includes Playwright's typing and polling, so it is an upper bound for the console's share.

use std::path::Path;

use anyhow::{Context, Result};
use ottla_harness::process;

use super::browser;
use crate::report::{Figure, Report};
use crate::server::Whose;

/// The key that a journey passes to `journey.time`, with the name of its figure and its limit.
const JOURNEYS: [(&str, &str, &str); 12] = [
    ("key", "console, journey: find one key among a million messages", "≤ 2000 ms"),
    ("leave", "console, journey: leave a search, and the server stops reading", "≤ 200 ms"),
    ("killed", "console, journey: a killed broker is named", "≤ 5000 ms"),
    ("calm", "console, journey: it returns, and the page is calm", "≤ 5000 ms"),
    ("poison", "console, journey: see a poison message and step past it", "≤ 3000 ms"),
    ("move", "console, journey: move a group and put it back", "≤ 3000 ms"),
    ("send", "console, journey: send 100 messages to another topic", "≤ 3000 ms"),
    ("manifest", "console, journey: copy the YAML for a topic from a manifest", "≤ 1000 ms"),
    ("tabs", "console, journey: seven tabs recover from a restart", "≤ 3000 ms"),
    ("password", "console, journey: log in with a password, and out", "≤ 2000 ms"),
    ("certificate", "console, journey: log in with a certificate, and out", "≤ 2000 ms"),
    ("provider", "console, journey: log in by single sign-on, and out", "≤ 2000 ms"),
];

/// Runs the timed journeys.
pub(super) fn measure(folder: &Path, report: &mut Report) -> Result<()> {
    let mut command = browser::playwright(folder, &["--grep", "@timed"]);
    command.env("OTTLA_TEST_CLI", process::built("ottla")?);
    let times = browser::figures(command.env("OTTLA_TEST_CONSOLE", super::program()?))?;
    for (key, name, goal) in JOURNEYS {
        let millis = times.get(key).with_context(|| format!("no journey has reported the time `{key}`"))?;
        report.push(Figure { name, unit: "ms", goal }, Whose::Ottla, *millis);
    }
    Ok(())
}
