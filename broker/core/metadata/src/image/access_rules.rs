//! Converts access rules to and from records. The crate `authorization` interprets them.

use ottla_authorization::{Code, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_vocabulary::Uuid;
use ottla_wire::AccessControlEntryRecord;

/// Converts a record into a rule.
pub(crate) fn from_record(record: &AccessControlEntryRecord<'_>) -> Rule {
    Rule {
        pattern: Pattern {
            resource_type: ResourceType::of_code(record.resource_type),
            pattern_type: PatternType::of_code(record.pattern_type),
            name: record.resource_name.to_string(),
        },
        principal: record.principal.to_string(),
        host: record.host.to_string(),
        operation: Operation::of_code(record.operation),
        permission: Permission::of_code(record.permission_type),
    }
}

/// Converts a rule into a record.
pub(crate) fn to_record(id: Uuid, rule: &Rule) -> AccessControlEntryRecord<'static> {
    AccessControlEntryRecord {
        id,
        resource_type: rule.pattern.resource_type.code(),
        resource_name: rule.pattern.name.clone().into(),
        pattern_type: rule.pattern.pattern_type.code(),
        principal: rule.principal.clone().into(),
        host: rule.host.clone().into(),
        operation: rule.operation.code(),
        permission_type: rule.permission.code(),
    }
}
