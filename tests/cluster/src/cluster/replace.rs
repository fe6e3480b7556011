//! Replaces the program or the disk of a node, which keeps its configuration and addresses.

use std::net::TcpStream;
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use ottla_test_clients::place::said;

use super::{Cluster, Program};
use crate::questions;

/// How long several JVMs may take to start on a busy machine.
const START_MAX: Duration = Duration::from_secs(400);

impl Cluster {
    /// Starts a stopped node with a program. For Apache Kafka in a static quorum, it first formats again and deletes the
    /// election state, as Strimzi's start script does. The previous log is kept under another name.
    ///
    /// # Errors
    /// When the storage tool rejects the directory, or the program cannot be started.
    pub fn start_as(&mut self, id: i32, program: Program) -> Result<()> {
        self.node(id)?.program = program;
        let node = &self.nodes[&id];
        let earlier = node.folder.join(format!("log-until-{}", UNIX_EPOCH.elapsed()?.as_millis()));
        std::fs::rename(node.folder.join("log"), earlier).context("rename the previous log")?;
        if self.is_static && program != Program::Ottla {
            said(node.format_command(&self.id)?.arg("--ignore-formatted"))?;
            let state = node.folder.join("data/__cluster_metadata-0/quorum-state");
            if state.exists() {
                std::fs::remove_file(state).context("delete quorum-state")?;
            }
        }
        self.start_node(id)
    }

    /// Gives a stopped broker an empty, formatted directory.
    ///
    /// # Errors
    /// When the old one cannot be removed, or the node is a voter of a dynamic quorum.
    pub fn replace_disk(&self, id: i32) -> Result<()> {
        let node = &self.nodes[&id];
        std::fs::remove_dir_all(node.folder.join("data")).context("remove the log directory")?;
        said(&mut node.format_command(&self.id)?).map(drop)
    }

    /// Returns the program of a node.
    pub fn program(&self, id: i32) -> Program {
        self.nodes[&id].program
    }

    /// Waits until every voter has caught up with the metadata log since this call.
    ///
    /// # Errors
    /// When that does not happen in time.
    pub fn wait_for_voters(&mut self) -> Result<()> {
        self.wait_until_all_listen()?;
        let since = i64::try_from(UNIX_EPOCH.elapsed()?.as_millis())?;
        self.ask("all voters have caught up", |peer| {
            Ok(questions::caught_up(peer)?.filter(|(_, voters)| voters.values().all(|at| since < *at)).map(drop))
        })
    }

    fn wait_until_all_listen(&mut self) -> Result<()> {
        let (began, brokers) = (Instant::now(), self.brokers());
        for id in self.ids() {
            while TcpStream::connect(brokers.get(&id).unwrap_or(&self.nodes[&id].addresses.controllers)).is_err() {
                self.all_run()?;
                ensure!(began.elapsed() < START_MAX, "node {id} does not listen after {START_MAX:?}");
                std::thread::sleep(Duration::from_millis(50));
            }
        }
        Ok(())
    }

    /// Returns a node's properties with static voters and Strimzi's listener names, and without keys of our own.
    pub(super) fn as_with_strimzi(&self, mut lines: Vec<String>) -> Vec<String> {
        lines.retain(|line| !line.starts_with("ottla.") && !line.starts_with("controller.quorum.bootstrap.servers"));
        let controllers = self.nodes.iter().filter(|(_, node)| node.roles.controller);
        let voters: Vec<String> =
            controllers.map(|(id, node)| format!("{id}@{}", node.addresses.controllers)).collect();
        lines.push(format!("controller.quorum.voters={}", voters.join(",")));
        let rename =
            |line: &String| line.replace("CONTROLLERS", "CONTROLPLANE-9090").replace("BROKERS", "REPLICATION-9091");
        lines.iter().map(rename).collect()
    }
}
