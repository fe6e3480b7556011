//! Reads the node ids in a peer's certificate. `ottla_api` decides what they allow.

use std::sync::Arc;

use ottla_config::node_name;
use ottla_vocabulary::NodeId;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;

use crate::stream::Stream;

/// Returns the node ids among the alternative names of the peer's certificate, if it presented one.
///
/// # Errors
/// If the names cannot be read. Treating them as absent would let the peer act as any node.
pub(crate) fn node_ids(stream: &Stream) -> Result<Arc<[NodeId]>, String> {
    let Stream::Tls(stream) = stream else { return Ok(Arc::default()) };
    let Some([certificate, ..]) = stream.get_ref().1.peer_certificates() else { return Ok(Arc::default()) };
    let parsed = X509Certificate::from_der(certificate);
    let (_, certificate) = parsed.map_err(|error| format!("the peer's certificate cannot be read: {error}"))?;
    let names = certificate.subject_alternative_name();
    let names = names.map_err(|error| format!("the names in the peer's certificate cannot be read: {error}"))?;
    let id = |name: &GeneralName<'_>| if let GeneralName::DNSName(name) = name { node_name::parse(name) } else { None };
    Ok(names.iter().flat_map(|names| &names.value.general_names).filter_map(id).collect())
}
