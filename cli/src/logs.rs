//! `ottla logs`: prints the log output of a local node.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use crate::clusters;
use crate::print::{print_line, try_print_line};
use crate::status::table;

/// How often the file is polled for new lines.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Options of `ottla logs`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The node's name, a suffix of it such as `0`, or the name of its resource. Without it, the log files of all nodes are listed.
    node: Option<String>,
    /// Keep printing new lines as they are written.
    #[arg(long, short)]
    follow: bool,
    /// The number of most recent lines to print; -1 prints all.
    #[arg(
        long,
        short = 'n',
        visible_alias = "tail",
        default_value_t = 100,
        value_name = "COUNT",
        allow_negative_numbers = true
    )]
    lines: isize,
}

/// Prints the last lines of a node's log.
///
/// # Errors
/// When there is no such node, or its log cannot be read.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let view = clusters::view(state)?;
    let Some(name) = &arguments.node else {
        print_line(&table(["NODE", "LOG"], view.nodes.iter().map(|node| [node.name.clone(), node.log.clone()])));
        return Ok(());
    };
    let path = &clusters::node(&view, name)?.log;
    let mut file = File::open(path).with_context(|| format!("read {path}"))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).with_context(|| format!("read {path}"))?;
    let (text, count) = (String::from_utf8_lossy(&bytes), usize::try_from(arguments.lines).unwrap_or(usize::MAX));
    let lines: Vec<&str> = text.lines().collect();
    let mut goes_on = try_print_line(&lines[lines.len().saturating_sub(count)..].join("\n"));
    while arguments.follow && goes_on {
        std::thread::sleep(POLL_INTERVAL);
        let position = file.stream_position()?;
        let length = std::fs::metadata(path).map_or(position, |file_info| file_info.len());
        if length < position {
            // The log was rotated.
            file = File::open(path).with_context(|| format!("read {path}"))?;
        }
        let mut more = Vec::new();
        file.read_to_end(&mut more)?;
        let whole = more.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        file.seek(SeekFrom::Current(whole as i64 - more.len() as i64))?;
        if 0 < whole {
            goes_on = try_print_line(String::from_utf8_lossy(&more[..whole]).trim_end());
        }
    }
    Ok(())
}
