//! DeleteAcls: removes the access rules that match filters.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_authorization::{Filter, Operation, PatternType, Permission, ResourceType, Rule};
use ottla_wire::{ErrorCode, RemoveAccessControlEntryRecord};

use super::{Context, Outcome, RECORDS_MAX, Record, Refusal, outcome};

/// The maximum number of rules in the reply. Many filters can match the same rules.
const REPORTED_MAX: usize = 10 * RECORDS_MAX;
/// The maximum number of rules that the filters of a request examine together, which takes a fraction of a second. A
/// controller that is busy for two seconds loses its leadership, and brokers then send the request to its successor.
const EXAMINED_MAX: usize = 10_000_000;

/// The rules that a filter matched, or why the filter is invalid.
pub type Selected = Result<Vec<Arc<Rule>>, Refusal>;

/// Deletes access rules. The reply lists the matches of each filter.
pub fn decide_delete_acls(context: Context<'_>, filters: &[Filter]) -> Outcome<Vec<Selected>> {
    let examined: usize = filters.iter().map(|filter| context.image.access_rules.cost_of(filter)).sum();
    if EXAMINED_MAX < examined {
        let message = format!(
            "The filters of a request may examine at most {EXAMINED_MAX} ACLs (got {examined}); send fewer filters, or \
             name the principal in each."
        );
        return outcome(Err(Refusal::new(ErrorCode::PolicyViolation, message)));
    }
    let (mut deleted, mut results, mut reported) = (BTreeSet::new(), Vec::with_capacity(filters.len()), 0);
    for filter in filters {
        results.push(check(filter).map(|()| {
            let selected = context.image.access_rules.matching(filter);
            deleted.extend(selected.iter().map(|(id, _)| *id));
            reported += selected.len();
            selected.into_iter().map(|(_, rule)| Arc::clone(rule)).collect()
        }));
        if RECORDS_MAX < deleted.len() || REPORTED_MAX < reported {
            let message = format!("Cannot remove more than {RECORDS_MAX} acls in a single delete operation.");
            return outcome(Err(Refusal::new(ErrorCode::InvalidRequest, message)));
        }
    }
    let records = deleted.into_iter().map(|id| Record::from(RemoveAccessControlEntryRecord { id }));
    outcome(Ok((records.collect(), results)))
}

fn check(filter: &Filter) -> Result<(), Refusal> {
    if filter.resource_type == ResourceType::Unknown || filter.pattern_type == PatternType::Unknown {
        return Err(Refusal::new(ErrorCode::InvalidRequest, "Unknown patternFilter."));
    }
    if filter.operation == Operation::Unknown || filter.permission == Permission::Unknown {
        return Err(Refusal::new(ErrorCode::InvalidRequest, "Unknown entryFilter."));
    }
    Ok(())
}
