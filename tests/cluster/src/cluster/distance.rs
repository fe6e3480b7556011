//! Routes the traffic between brokers through [`Link`]s. Clients and controllers still connect directly.

use std::fs::File;
use std::io::Write;

use anyhow::{Context, Result};

use super::Cluster;
use super::node::{Addresses, host};
use crate::link::Link;

impl Cluster {
    /// Starts a stopped broker that other brokers reach through the returned link.
    ///
    /// # Errors
    /// When the configuration cannot be written, or the binary is missing.
    pub fn start_node_behind_link(&mut self, id: i32) -> Result<Link> {
        self.start_node_advertising(id, &[])
    }

    /// Like [`Cluster::start_node_behind_link`], and advertises `added` listeners too.
    ///
    /// # Errors
    /// As [`Cluster::start_node_behind_link`].
    pub fn start_node_advertising(&mut self, id: i32, added: &[String]) -> Result<Link> {
        let link = self.link_node(id, added)?;
        self.start_node(id)?;
        Ok(link)
    }

    /// Like [`Cluster::start_node_advertising`], but leaves the broker stopped.
    ///
    /// # Errors
    /// When the configuration cannot be written.
    pub fn link_node(&mut self, id: i32, added: &[String]) -> Result<Link> {
        let node = self.node(id)?;
        let Addresses { clients, brokers, .. } = &node.addresses;
        // The node's certificate names only this host.
        let link = Link::from_host(&host(id), brokers.parse()?).context("start a link")?;
        let mut file = File::options().append(true).open(node.configuration()).context("open the configuration")?;
        let own = [format!("CLIENTS://{clients}"), format!("BROKERS://{}:{}", host(id), link.port)];
        writeln!(file, "advertised.listeners={}", [&own, added].concat().join(","))?;
        Ok(link)
    }
}
