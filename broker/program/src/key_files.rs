//! Finds key stores and keytabs that every user of the machine can read.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use ottla_config::BrokerConfig;
use ottla_config::broker::tls::Store;

use crate::kerberos;

/// Returns the configured key files that are world-readable.
pub(crate) fn world_readable(config: &BrokerConfig) -> BTreeSet<&Path> {
    let keystores = config.tls.values().filter_map(|tls| match tls.keystore.as_ref()? {
        Store::File(path) | Store::Binary { path, .. } => Some(Path::new(path)),
        Store::Text(_) => None,
    });
    let keytabs = kerberos::listeners(config).map(|listener| listener.keytab.as_path());
    let is_exposed = |path: &&Path| path.metadata().is_ok_and(|file| file.permissions().mode() & 0o004 != 0);
    keystores.chain(keytabs).filter(is_exposed).collect()
}
