//! Lists, creates and deletes access rules (ACLs).

use ottla_authorization::{Code, Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_wire::create_acls_request::{AclCreation, CreateAclsRequest};
use ottla_wire::delete_acls_request::{DeleteAclsFilter, DeleteAclsRequest};
use ottla_wire::{CreateAclsResponse, DeleteAclsResponse, DescribeAclsRequest, DescribeAclsResponse};

use super::{Admin, check, unanswered};
use crate::error::ClientError;

/// Selects every rule.
pub const ALL: Filter = Filter {
    resource_type: ResourceType::Any,
    name: None,
    pattern_type: PatternType::Any,
    principal: None,
    host: None,
    operation: Operation::Any,
    permission: Permission::Any,
};

/// Returns a filter that selects exactly this rule.
pub fn exactly(rule: &Rule) -> Filter {
    Filter {
        resource_type: rule.pattern.resource_type,
        name: Some(rule.pattern.name.clone()),
        pattern_type: rule.pattern.pattern_type,
        principal: Some(rule.principal.clone()),
        host: Some(rule.host.clone()),
        operation: rule.operation,
        permission: rule.permission,
    }
}

impl Admin {
    /// Returns the rules that a filter selects.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `SecurityDisabled` if the brokers have no authorizer.
    pub async fn acls(&mut self, filter: &Filter) -> Result<Vec<Rule>, ClientError> {
        let request = DescribeAclsRequest {
            resource_type_filter: filter.resource_type.code(),
            resource_name_filter: filter.name.as_deref().map(Into::into),
            pattern_type_filter: filter.pattern_type.code(),
            principal_filter: filter.principal.as_deref().map(Into::into),
            host_filter: filter.host.as_deref().map(Into::into),
            operation: filter.operation.code(),
            permission_type: filter.permission.code(),
        };
        let answer = self.connection.call(&request).await?;
        let response: DescribeAclsResponse<'_> = answer.read()?;
        check("DescribeAcls", response.error_code, response.error_message.as_deref())?;
        let mut rules = Vec::new();
        for resource in &response.resources {
            let pattern = Pattern {
                resource_type: ResourceType::of_code(resource.resource_type),
                pattern_type: PatternType::of_code(resource.pattern_type),
                name: resource.resource_name.into_owned(),
            };
            rules.extend(resource.acls.iter().map(|acl| Rule {
                pattern: pattern.clone(),
                principal: acl.principal.into_owned(),
                host: acl.host.into_owned(),
                operation: Operation::of_code(acl.operation),
                permission: Permission::of_code(acl.permission_type),
            }));
        }
        Ok(rules)
    }

    /// Creates rules in one request. Returns one result per rule, in order. An existing rule is not an error.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn create_acls(&mut self, rules: &[Rule]) -> Result<Vec<Result<(), ClientError>>, ClientError> {
        let creation = |rule: &Rule| AclCreation {
            resource_type: rule.pattern.resource_type.code(),
            resource_name: rule.pattern.name.clone().into(),
            resource_pattern_type: rule.pattern.pattern_type.code(),
            principal: rule.principal.clone().into(),
            host: rule.host.clone().into(),
            operation: rule.operation.code(),
            permission_type: rule.permission.code(),
        };
        let request = CreateAclsRequest { creations: rules.iter().map(creation).collect() };
        let answer = self.connection.call(&request).await?;
        let response: CreateAclsResponse<'_> = answer.read()?;
        let results = response.results.iter();
        let answers = results.map(|result| check("CreateAcls", result.error_code, result.error_message.as_deref()));
        Ok(complete(answers.collect(), rules.len(), "CreateAcls"))
    }

    /// Deletes the rules that these filters select, in one request. Returns one result per filter, in order. A filter
    /// that matches nothing is not an error.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn delete_acls(&mut self, filters: &[Filter]) -> Result<Vec<Result<(), ClientError>>, ClientError> {
        let selection = |filter: &Filter| DeleteAclsFilter {
            resource_type_filter: filter.resource_type.code(),
            resource_name_filter: filter.name.clone().map(Into::into),
            pattern_type_filter: filter.pattern_type.code(),
            principal_filter: filter.principal.clone().map(Into::into),
            host_filter: filter.host.clone().map(Into::into),
            operation: filter.operation.code(),
            permission_type: filter.permission.code(),
        };
        let request = DeleteAclsRequest { filters: filters.iter().map(selection).collect() };
        let answer = self.connection.call(&request).await?;
        let response: DeleteAclsResponse<'_> = answer.read()?;
        let answers = response.filter_results.iter().map(|result| {
            check("DeleteAcls", result.error_code, result.error_message.as_deref())?;
            let mut matching = result.matching_acls.iter();
            matching.try_for_each(|acl| check("DeleteAcls", acl.error_code, acl.error_message.as_deref()))
        });
        Ok(complete(answers.collect(), filters.len(), "DeleteAcls"))
    }
}

/// Pads `answers` with an error for each item missing from the response.
fn complete(
    mut answers: Vec<Result<(), ClientError>>,
    asked: usize,
    request: &'static str,
) -> Vec<Result<(), ClientError>> {
    answers.resize_with(asked, || Err(unanswered(request)));
    answers
}
