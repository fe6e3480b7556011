//! CreateAcls: adds access rules. Needs Alter on the cluster.

use ottla_authorization::{Code, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::create_acls::decide_create_acls;
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::create_acls_response::AclCreationResult;
use ottla_wire::{CreateAclsRequest, CreateAclsResponse};

use super::refusal;
use crate::call::{Context, Decided, Encoded, Failure, Head, refusal_at};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &CreateAclsRequest<'_>,
) -> Result<Decided, Failure> {
    let (head, count) = (context.head, request.creations.len());
    if let Some(refusal) = refusal(context, Operation::Alter) {
        return encode(head, count, &Err(refusal)).map(Decided::from);
    }
    let rules: Vec<Rule> = request.creations.iter().map(rule).collect();
    let decision =
        controller.decide(context.view.config, |cluster, random| decide_create_acls(cluster, &rules, random));
    let timeout = context.view.config.network.request_timeout;
    Decided::commit(controller, context, decision, timeout, move |decided| encode(head, count, &decided))
}

fn rule(creation: AclCreation<'_>) -> Rule {
    Rule {
        pattern: Pattern {
            resource_type: ResourceType::of_code(creation.resource_type),
            pattern_type: PatternType::of_code(creation.resource_pattern_type),
            name: creation.resource_name.into_owned(),
        },
        principal: creation.principal.into_owned(),
        host: creation.host.into_owned(),
        operation: Operation::of_code(creation.operation),
        permission: Permission::of_code(creation.permission_type),
    }
}

/// Encodes the response. `decided` holds the result for each rule, or the refusal of the whole request.
fn encode(head: Head, count: usize, decided: &Result<Vec<Result<(), Refusal>>, Refusal>) -> Result<Encoded, Failure> {
    let results = (0..count).map(|place| {
        refusal_at(decided, place).map_or_else(AclCreationResult::default, |refusal| AclCreationResult {
            error_code: refusal.code.code(),
            error_message: refusal.message.clone(),
        })
    });
    head.encode(&CreateAclsResponse { throttle_time_ms: head.throttle(), results: results.collect() })
}
