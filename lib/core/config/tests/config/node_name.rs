//! The DNS names that identify a node.

use ottla_config::node_name::{of, parse};
use ottla_vocabulary::NodeId;

#[test]
fn only_the_exact_form_names_a_node() {
    assert_eq!(parse(&of(NodeId(12), "example.com")), Some(NodeId(12)));
    assert_eq!(parse("NODE-0.OTTLA-ID.example"), Some(NodeId(0)));
    for name in ["node-1.example", "*.ottla-id.a", "node--1.ottla-id.a", "node-1.b.ottla-id.a", "b.node-1.ottla-id.a"] {
        assert_eq!(parse(name), None, "{name}");
    }
}
