//! DeleteAcls: removes the access rules that match filters. Needs Alter on the cluster.

use ottla_authorization::{Code, Filter, Operation, PatternType, Permission, ResourceType, Rule};
use ottla_controller::Controller;
use ottla_metadata::decide::delete_acls::{Selected, decide_delete_acls};
use ottla_metadata::decide::{RECORDS_MAX, Refusal};
use ottla_wire::delete_acls_request::DeleteAclsFilter;
use ottla_wire::delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use ottla_wire::{DeleteAclsRequest, DeleteAclsResponse, ErrorCode};

use super::refusal;
use crate::call::{Context, Decided, Encoded, Failure, Head, error_fields};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &DeleteAclsRequest<'_>,
) -> Result<Decided, Failure> {
    let (head, count) = (context.head, request.filters.len());
    let refusal = refusal(context, Operation::Alter).or_else(|| {
        // Each filter can scan all rules, and blocks the controller while it does.
        let message = format!("A request can have at most {RECORDS_MAX} filters.");
        (RECORDS_MAX < count).then(|| Refusal::new(ErrorCode::PolicyViolation, message))
    });
    if let Some(refusal) = refusal {
        return encode(head, count, &Err(refusal)).map(Decided::from);
    }
    let filters: Vec<Filter> = request.filters.iter().map(filter).collect();
    let decision = controller.decide(context.view.config, |cluster, _| decide_delete_acls(cluster, &filters));
    let timeout = context.view.config.network.request_timeout;
    Decided::commit(controller, context, decision, timeout, move |decided| encode(head, count, &decided))
}

fn filter(filter: DeleteAclsFilter<'_>) -> Filter {
    Filter {
        resource_type: ResourceType::of_code(filter.resource_type_filter),
        name: filter.resource_name_filter.map(|name| name.into_owned()),
        pattern_type: PatternType::of_code(filter.pattern_type_filter),
        principal: filter.principal_filter.map(|principal| principal.into_owned()),
        host: filter.host_filter.map(|host| host.into_owned()),
        operation: Operation::of_code(filter.operation),
        permission: Permission::of_code(filter.permission_type),
    }
}

/// Encodes the response. `decided` holds the rules that each filter matched, or the refusal of the whole request.
fn encode(head: Head, count: usize, decided: &Result<Vec<Selected>, Refusal>) -> Result<Encoded, Failure> {
    let results = (0..count).map(|place| {
        let selected = match decided {
            Ok(results) => results.get(place).map_or(Ok(&[][..]), |result| result.as_deref()),
            Err(refusal) => Err(refusal),
        };
        let (error_code, error_message) = error_fields(selected.err());
        DeleteAclsFilterResult {
            error_code,
            error_message,
            matching_acls: selected.unwrap_or_default().iter().map(|rule| matching_acl(rule)).collect(),
        }
    });
    head.encode(&DeleteAclsResponse { throttle_time_ms: head.throttle(), filter_results: results.collect() })
}

fn matching_acl(rule: &Rule) -> DeleteAclsMatchingAcl<'_> {
    DeleteAclsMatchingAcl {
        error_code: ErrorCode::None.code(),
        error_message: None,
        resource_type: rule.pattern.resource_type.code(),
        resource_name: rule.pattern.name.as_str().into(),
        pattern_type: rule.pattern.pattern_type.code(),
        principal: rule.principal.as_str().into(),
        host: rule.host.as_str().into(),
        operation: rule.operation.code(),
        permission_type: rule.permission.code(),
    }
}
