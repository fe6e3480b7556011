//! Downloads from `ftp://` URLs. As in Strimzi's image build, curl speaks the protocol.

use std::io::{self, Read, Write};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::http::{SILENCE_MAX, TRANSFER_MAX, Url};

/// Parses an `ftp://` URL, and returns it without its login. Returns `None` for other schemes.
pub(crate) fn shown(url: &str) -> Option<Result<String>> {
    url.starts_with("ftp://").then(|| Url::parse_any_scheme(url).map(|url| url.to_string()))
}

/// Writes the file to `sink`, unless it is larger than `bytes_max`.
pub(crate) fn copy(url: &str, sink: &mut impl Write, bytes_max: u64) -> Result<()> {
    let [silence, transfer] = [SILENCE_MAX, TRANSFER_MAX].map(|limit| limit.as_secs().to_string());
    let mut curl = Command::new("curl")
        .args(["--disable", "--silent", "--show-error", "--globoff", "--proto", "=ftp", "--config", "-"])
        .args(["--connect-timeout", &silence, "--speed-limit", "1", "--speed-time", &silence, "--max-time", &transfer])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("start curl, which downloads from ftp:// URLs. Install it, or use https://")?;
    // The URL may hold a password, so it is no argument, which other processes could read.
    let line = format!("url = \"{}\"\n", url.replace('\\', "\\\\").replace('"', "\\\""));
    let sent = curl.stdin.take().expect("it is piped").write_all(line.as_bytes());
    // Closing the pipe ends a transfer that exceeds the limit.
    let copied = io::copy(&mut curl.stdout.take().expect("it is piped").take(bytes_max + 1), sink);
    let ended = curl.wait_with_output().context("wait for curl")?;
    ensure!(copied.context("store the file")? <= bytes_max, "the file is larger than the limit of {bytes_max} bytes");
    ensure!(ended.status.success(), "{}. Check the URL", String::from_utf8_lossy(&ended.stderr).trim());
    sent.context("give curl the URL")
}
