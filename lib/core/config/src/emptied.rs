//! The value of `ottla.emptied.log.dirs`: the brokers and log directories that new replicas avoid.
//!
//! Unlike a cordon, it makes the controller reject nothing. So healing, a later rebalance and a topic that needs every
//! broker can still use them.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use ottla_vocabulary::NodeId;

/// The key.
pub const KEY: &str = "ottla.emptied.log.dirs";

/// A set of brokers, each with one of its log directories, or with `None` for all of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Emptied(pub BTreeSet<(NodeId, Option<String>)>);

impl Emptied {
    /// Parses a list such as `3,1:/data/b`. Returns `None` if an entry does not begin with the id of a broker.
    pub fn parse(text: &str) -> Option<Emptied> {
        let entry = |entry: &str| {
            let (id, path) = entry.split_once(':').map_or((entry, None), |(id, path)| (id, Some(path.to_owned())));
            Some((NodeId(id.parse().ok().filter(|id| 0 <= *id)?), path))
        };
        text.split(',').map(str::trim).filter(|one| !one.is_empty()).map(entry).collect::<Option<_>>().map(Emptied)
    }

    /// Returns whether a whole broker is listed.
    pub fn has_broker(&self, broker: NodeId) -> bool {
        self.0.contains(&(broker, None))
    }

    /// Returns whether a log directory is listed by its path.
    pub fn has_directory(&self, broker: NodeId, directory: &Path) -> bool {
        self.0.iter().any(|(id, path)| *id == broker && path.as_ref().is_some_and(|path| Path::new(path) == directory))
    }
}

impl fmt::Display for Emptied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entry = |(id, path): &(NodeId, Option<String>)| match path {
            Some(path) => format!("{id}:{path}"),
            None => id.to_string(),
        };
        f.write_str(&self.0.iter().map(entry).collect::<Vec<_>>().join(","))
    }
}
