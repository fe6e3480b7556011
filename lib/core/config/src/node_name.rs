//! The DNS name that identifies a node in its certificate: `node-5.ottla-id.<any domain>`. The operator writes it, and
//! nodes read it. It is never resolved. See docs/internals/design/security.md#node-ids-in-certificates.

use ottla_vocabulary::NodeId;

/// Returns the name of a node within a domain.
pub fn of(node: NodeId, domain: &str) -> String {
    format!("node-{node}.ottla-id.{domain}")
}

/// Returns the node that a DNS name stands for, if it has this form.
pub fn parse(name: &str) -> Option<NodeId> {
    let name = name.to_ascii_lowercase();
    let (id, _domain) = name.strip_prefix("node-")?.split_once(".ottla-id.")?;
    id.parse().ok().filter(|_| id.bytes().all(|byte| byte.is_ascii_digit())).map(NodeId)
}
