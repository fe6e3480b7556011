//! Pauses the connectors that were deleted, paused or stopped while no worker could be told, before a worker starts them.
//!
//! The operator names the other connectors in the *start list*. That file may be out of date, so nothing is deleted: the
//! operator finishes the change, or undoes it, through the REST API. Any worker may write a pause, not only the leader.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use ottla_coordination::configs::{Configs, TargetState, write_target_state};
use ottla_mirroring::worker::START_LIST_FILE;

use crate::internal_topic::Log;

/// Pauses the running connectors that the start list beside a properties file does not name, if there is a list.
pub(crate) async fn pause_unlisted(file: &Path, configs: &Log<Configs>) -> Result<()> {
    let path = file.with_file_name(START_LIST_FILE);
    let bytes = match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        read => read.with_context(|| format!("read {}", path.display()))?,
    };
    let listed: BTreeSet<String> =
        serde_json::from_slice(&bytes).with_context(|| format!("{}: must be an array of names", path.display()))?;
    let pauses = {
        let state = configs.state.borrow();
        let running = state.connectors.keys().filter(|name| state.target_state(name) == TargetState::Started);
        running
            .filter(|name| !listed.contains(*name))
            .map(|name| write_target_state(name, TargetState::Paused))
            .collect()
    };
    configs.apply(pauses).await
}
