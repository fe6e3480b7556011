//! DescribeAcls: lists the access rules that match a filter. Needs Describe on the cluster.

use ottla_authorization::{Code, Filter, Operation, PatternType, Permission, ResourceType};
use ottla_metadata::decide::Refusal;
use ottla_wire::describe_acls_response::{AclDescription, DescribeAclsResource};
use ottla_wire::{DescribeAclsRequest, DescribeAclsResponse, ErrorCode};

use super::refusal;
use crate::call::{Context, Encoded, Failure};

pub(crate) fn handle<'a>(context: &Context<'a>, request: &DescribeAclsRequest<'a>) -> Result<Encoded, Failure> {
    let text = |part: &Option<std::borrow::Cow<'_, str>>| part.as_deref().map(str::to_owned);
    let filter = Filter {
        resource_type: ResourceType::of_code(request.resource_type_filter),
        name: text(&request.resource_name_filter),
        pattern_type: PatternType::of_code(request.pattern_type_filter),
        principal: text(&request.principal_filter),
        host: text(&request.host_filter),
        operation: Operation::of_code(request.operation),
        permission: Permission::of_code(request.permission_type),
    };
    let refusal = refusal(context, Operation::Describe).or_else(|| {
        let message = "The filter contains UNKNOWN elements.";
        filter.is_unknown().then(|| Refusal::new(ErrorCode::InvalidRequest, message))
    });
    let mut response = DescribeAclsResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    match refusal {
        Some(refusal) => (response.error_code, response.error_message) = (refusal.code.code(), refusal.message),
        None => response.resources = select(context, &filter).into(),
    }
    context.head.encode(&response)
}

/// Returns the matching rules, grouped by resource pattern.
fn select<'a>(context: &Context<'a>, filter: &Filter) -> Vec<DescribeAclsResource<'a>> {
    let selected = context.view.image.access_rules.matching(filter);
    let by_pattern = selected.chunk_by(|(_, one), (_, other)| one.pattern == other.pattern);
    let resources = by_pattern.map(|rules| {
        let pattern = &rules[0].1.pattern;
        let acls = rules.iter().map(|(_, rule)| AclDescription {
            principal: rule.principal.as_str().into(),
            host: rule.host.as_str().into(),
            operation: rule.operation.code(),
            permission_type: rule.permission.code(),
        });
        DescribeAclsResource {
            resource_type: pattern.resource_type.code(),
            resource_name: pattern.name.as_str().into(),
            pattern_type: pattern.pattern_type.code(),
            acls: acls.collect(),
        }
    });
    resources.collect()
}
