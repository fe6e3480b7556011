//! How the verdicts of authorization are logged.

use std::net::IpAddr;

use ottla_api::audit::{AuditEvent, Purpose};
use ottla_api::authorizer::{Operation, Requester, Resource, Verdict};
use ottla_authorization::{Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_vocabulary::Principal;

#[test]
fn a_line_reads_as_in_kafkas_audit_log() {
    let rule = Rule {
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Prefixed,
            name: "pay".to_owned(),
        },
        principal: "User:*".to_owned(),
        host: "10.0.0.0/8".to_owned(),
        operation: Operation::All,
        permission: Permission::Deny,
    };
    let principal = Principal::new("User", "CN=shop,O=Acme");
    let requester =
        Requester { principal: &principal, host: IpAddr::from([10, 1, 2, 3]), listener: "TLS", request: "Produce" };
    let judged = |operation, resource, verdict| {
        AuditEvent { requester, operation, resource, verdict, purpose: Purpose::Access }.to_string()
    };
    let denied = judged(Operation::Write, Resource::Topic("payments"), Verdict::Denied(&rule));
    assert_eq!(
        denied,
        "Principal = User:CN=shop,O=Acme is Denied operation = WRITE from host = 10.1.2.3 on resource = \
         Topic:LITERAL:payments for request = Produce with resourceRefCount = 1 based on rule \
         MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=pay, patternType=PREFIXED, principal=User:*, \
         host=10.0.0.0/8, operation=ALL, permissionType=DENY])"
    );
    let allowed = judged(Operation::ClusterAction, Resource::Cluster, Verdict::SuperUser);
    assert!(allowed.contains(
        " is Allowed operation = CLUSTER_ACTION from host = 10.1.2.3 on resource = Cluster:LITERAL:kafka-cluster "
    ));
    assert!(allowed.ends_with(" based on rule SuperUser"));
}
