//! Routes the traffic between brokers through [`Link`]s. Clients and controllers still connect directly.

use std::fs::File;
use std::io::Write;

use anyhow::{Context, Result};

use super::Cluster;
use super::node::Addresses;
use crate::link::Link;

impl Cluster {
    /// Starts a stopped broker that other brokers reach through the returned link. They must use plaintext, because no
    /// certificate names the link's address.
    ///
    /// # Errors
    /// When the configuration cannot be written, or the binary is missing.
    pub fn start_node_behind_link(&mut self, id: i32) -> Result<Link> {
        let node = self.node(id)?;
        let Addresses { clients, brokers, .. } = &node.addresses;
        let link = Link::to(brokers.parse()?).context("start a link")?;
        let mut file = File::options().append(true).open(node.configuration()).context("open the configuration")?;
        writeln!(file, "advertised.listeners=CLIENTS://{clients},BROKERS://127.0.0.1:{}", link.port)?;
        self.start_node(id)?;
        Ok(link)
    }
}
