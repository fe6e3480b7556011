//! Turns changes to a user's rules and quotas into changes of its KafkaUser, since the operator reverts all others.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client::admin::quotas::{QuotaChanges, QuotaEntity, USER};
use ottla_client::authorization::{PatternType, Permission, ResourceType, Rule};
use ottla_console_cluster::kubernetes::{Change, Kind, Resource};
use ottla_console_cluster::{Call, Preview, Severity};
use ottla_crds::Part;
use ottla_crds::kafka::{KafkaSpec, QuotasType};
use ottla_crds::user::{self, AclResourceType, AclRule, AclType};
use ottla_model::users::{IGNORED_USERS, manages_acls};
use serde_json::{Map, Value, json};

use crate::through_resource;

/// The report of a change that the brokers do not have yet.
pub(super) const PENDING: &str = "Changed the KafkaUser. The operator has not applied it yet; Users shows its state.";

/// The keys of quotas, each with its field.
const QUOTA_FIELDS: [(&str, &str); 4] = [
    ("producer_byte_rate", "producerByteRate"),
    ("consumer_byte_rate", "consumerByteRate"),
    ("request_percentage", "requestPercentage"),
    ("controller_mutation_rate", "controllerMutationRate"),
];

/// Returns the KafkaUsers by principal.
pub(super) fn all(call: &Call) -> BTreeMap<String, Arc<Resource>> {
    let Some(facts) = call.cluster.platform().map(|platform| platform.facts()) else { return BTreeMap::new() };
    facts.users.iter().map(|(name, user)| (format!("User:{name}"), Arc::clone(user))).collect()
}

/// Returns the change of the principal's KafkaUser, if the rules belong there. The rules have one principal.
pub(super) fn plan_rules(
    call: &Call,
    preview: Preview,
    created: &[Rule],
    deleted: &[Rule],
) -> (Preview, Option<Change>) {
    let Some(principal) = created.iter().chain(deleted).map(|rule| &rule.principal).next() else {
        return (preview, None);
    };
    if kafka_spec(call).is_some_and(|spec| !manages_acls(spec.cluster())) {
        return (preview, None);
    }
    let Some(user) = enforced(call, principal) else {
        let patch = with_rules(&Value::Null, created, &[]).filter(|_| !created.is_empty());
        return (warn_of_removal(call, preview, principal, patch), None);
    };
    let spec = user.spec();
    match with_rules(&spec, created, deleted) {
        // The rules to delete are not the resource's, and the operator is about to delete them too.
        Some(patch) if created.is_empty() && entries(&patch) == entries(&spec) => (preview, None),
        Some(patch) => (preview, Some(user.change_spec(patch))),
        None => {
            let reason = format!("The KafkaUser {} owns these rules, and cannot hold one for tokens.", user.name);
            (preview.refused(reason, "Use a user without a KafkaUser."), None)
        }
    }
}

/// Returns the change of the entity's KafkaUser, if the quotas belong there.
pub(super) fn plan_quotas(
    call: &Call,
    preview: Preview,
    entity: &QuotaEntity,
    changes: &QuotaChanges,
) -> (Preview, Option<Change>) {
    let Some(name) = entity.get(USER).filter(|_| entity.len() == 1) else { return (preview, None) };
    let number = |value: f64| if value.fract() == 0.0 { json!(value as i64) } else { json!(value) };
    let fields = QUOTA_FIELDS
        .iter()
        .filter_map(|(key, field)| Some(((*field).to_owned(), changes.get(*key)?.map(number).into())));
    let patch = json!({"quotas": fields.collect::<Map<String, Value>>()});
    let Some(name) = name else {
        if kafka_spec(call).and_then(|spec| spec.cluster().quotas.as_ref()?.type_) == Some(QuotasType::Kafka) {
            let reason = "The operator sets these quotas, and would revert the change.";
            return (preview.refused(reason, "Change spec.kafka.quotas of the Kafka resource."), None);
        }
        return (preview, None);
    };
    let principal = format!("User:{name}");
    match enforced(call, &principal) {
        Some(user) => (preview, Some(user.change_spec(patch))),
        None => {
            let patch = Some(patch).filter(|_| changes.values().all(Option::is_some));
            (warn_of_removal(call, preview, &principal, patch), None)
        }
    }
}

pub(super) fn kafka_spec(call: &Call) -> Option<KafkaSpec> {
    Some(KafkaSpec::decode(&call.cluster.platform()?.facts().kafka.as_ref()?.spec()))
}

fn enforced(call: &Call, principal: &str) -> Option<Arc<Resource>> {
    let facts = call.cluster.platform()?.facts();
    facts.users.get(principal.strip_prefix("User:")?).filter(|user| user.is_reconciled).cloned()
}

/// Warns that the operator removes what a user without a KafkaUser is given, and offers one with this spec.
fn warn_of_removal(call: &Call, preview: Preview, principal: &str, spec: Option<Value>) -> Preview {
    let preview = through_resource::doubt(call, preview, Kind::KafkaUser);
    let facts = call.cluster.platform().map(|platform| platform.facts());
    let (Some(facts), Some(name), Some(mut spec)) = (facts, ottla_model::users::name_of(principal), spec) else {
        return preview;
    };
    // One KafkaUser stands for both `alice` and `CN=alice`, and the YAML would replace it.
    match facts.users.values().find(|user| ottla_model::users::name_of(&user.kafka_name) == Some(name)) {
        Some(user) if user.is_reconciled => {
            let reason = format!("The KafkaUser {name} logs in under another name, so the operator would remove this.");
            return preview.refused(reason, format!("Use the name {}.", user.kafka_name));
        }
        None if !["ANONYMOUS", ottla_model::console::USER].contains(&name) => {}
        Some(_) | None => return preview,
    }
    if principal.starts_with("User:CN=") {
        spec["authentication"] = json!({"type": "tls-external"});
    }
    let Some(creation) = facts.create_user(name, &spec) else { return preview };
    if !ottla_model::names::is_valid(&creation.name) {
        let text = format!(
            "No KafkaUser can be named {name}, so the operator removes this again within minutes, unless that is a \
             super user or matches {IGNORED_USERS}."
        );
        return preview.consequence(Severity::Look, text);
    }
    let text = format!(
        "{name} has no KafkaUser, so the operator removes this again within minutes, unless it is set to ignore that \
         user. To make it last, apply the YAML instead."
    );
    preview.yaml(creation.yaml()).consequence(Severity::Look, text)
}

fn entries(spec: &Value) -> &[Value] {
    spec["authorization"]["acls"].as_array().map_or(&[], Vec::as_slice)
}

/// Returns the merge patch that changes the rules in a spec, and leaves all other entries as their author wrote them.
/// Returns `None` if a KafkaUser cannot express a new rule.
fn with_rules(spec: &Value, created: &[Rule], deleted: &[Rule]) -> Option<Value> {
    let mut entries = entries(spec).to_vec();
    for rule in deleted {
        let operation = json!(format!("{:?}", rule.operation));
        entries.retain_mut(|entry| {
            if !is_about(entry, rule) {
                return true;
            }
            let is_single = entry["operation"] == operation;
            match entry.get_mut("operations").and_then(Value::as_array_mut) {
                Some(operations) => {
                    operations.retain(|one| *one != operation);
                    !operations.is_empty()
                }
                None => !is_single,
            }
        });
    }
    for rule in created {
        let operation = json!(format!("{:?}", rule.operation));
        let alike = entries.iter_mut().filter(|entry| is_about(entry, rule));
        match alike.filter_map(|entry| entry.get_mut("operations")?.as_array_mut()).next() {
            Some(operations) if operations.contains(&operation) => {}
            Some(operations) => operations.push(operation),
            None => entries.push(new_entry(rule, &operation)?),
        }
    }
    // The schema of a KafkaUser requires the list, but allows it to be empty.
    Some(json!({"authorization": {"type": "simple", "acls": entries}}))
}

/// Returns whether an entry equals a rule in all but the operation.
fn is_about(entry: &Value, rule: &Rule) -> bool {
    let Ok(AclRule { resource: Some(resource), host, type_, .. }) = serde_json::from_value(entry.clone()) else {
        return false;
    };
    let pattern = &rule.pattern;
    let is_named = resource.name.as_deref() == Some(&*pattern.name)
        && (resource.pattern_type == Some(user::PatternType::Prefix))
            == (pattern.pattern_type == PatternType::Prefixed);
    resource_type(pattern.resource_type) == resource.type_.or(Some(AclResourceType::Topic))
        && (is_named || pattern.resource_type == ResourceType::Cluster)
        && host.as_deref().unwrap_or("*") == rule.host
        && (type_ == Some(AclType::Deny)) == (rule.permission == Permission::Deny)
}

fn new_entry(rule: &Rule, operation: &Value) -> Option<Value> {
    let mut entry =
        json!({"resource": {"type": resource_type(rule.pattern.resource_type)?}, "operations": [operation]});
    if rule.pattern.resource_type != ResourceType::Cluster {
        entry["resource"]["name"] = json!(rule.pattern.name);
    }
    if rule.pattern.pattern_type == PatternType::Prefixed {
        entry["resource"]["patternType"] = json!("prefix");
    }
    if rule.host != "*" {
        entry["host"] = json!(rule.host);
    }
    if rule.permission == Permission::Deny {
        entry["type"] = json!("deny");
    }
    Some(entry)
}

fn resource_type(kind: ResourceType) -> Option<AclResourceType> {
    match kind {
        ResourceType::Topic => Some(AclResourceType::Topic),
        ResourceType::Group => Some(AclResourceType::Group),
        ResourceType::Cluster => Some(AclResourceType::Cluster),
        ResourceType::TransactionalId => Some(AclResourceType::TransactionalId),
        ResourceType::DelegationToken | ResourceType::User | ResourceType::Unknown | ResourceType::Any => None,
    }
}

#[cfg(test)]
mod tests {
    use ottla_console_cluster::kubernetes::{Facts, Item, Scope};

    use super::*;
    use crate::access::rule::typed;

    #[test]
    fn a_change_touches_only_the_entries_of_its_rules() {
        let orders = json!({"type": "topic", "name": "orders"});
        let written = json!([
            {"resource": orders, "operations": ["Read", "Write"]},
            {"resource": orders, "operation": "Read", "host": "*"},
            {"resource": orders, "operations": ["Read"], "type": "deny", "host": "10.0.0.1"},
        ]);
        let spec = json!({"authorization": {"type": "simple", "acls": written}});
        let rules = |fields| typed(&fields).unwrap();
        let after = |created: &[Rule], deleted: &[Rule]| json!(entries(&with_rules(&spec, created, deleted).unwrap()));
        assert_eq!(after(&[], &rules(json!({}))), json!([{"resource": orders, "operations": ["Write"]}, written[2]]));
        assert_eq!(
            after(&rules(json!({"operations": ["Delete"]})), &[])[0]["operations"],
            json!(["Read", "Write", "Delete"])
        );
        assert_eq!(
            after(&rules(json!({"isPrefix": true})), &[])[3],
            json!({"resource": {"type": "topic", "name": "orders", "patternType": "prefix"}, "operations": ["Read"]})
        );
        assert_eq!(with_rules(&spec, &rules(json!({"kind": "user", "operations": ["CreateTokens"]})), &[]), None);
    }

    /// Plans a new rule in a cluster with the KafkaUsers `ada`, who has a certificate, and `bob`, who is paused.
    fn plan(authorization: &Value, principal: &str) -> (Preview, Option<Change>) {
        let object = |kind: &str, name: &str, spec: Value| {
            let mut metadata = json!({"name": name, "namespace": "a", "labels": {"strimzi.io/cluster": "shop"}});
            metadata["annotations"]["strimzi.io/pause-reconciliation"] = json!((name == "bob").to_string());
            Item::read(&json!({"kind": kind, "metadata": metadata, "spec": spec})).unwrap()
        };
        let items = [
            object("Kafka", "shop", json!({"kafka": {"authorization": authorization}})),
            object("KafkaUser", "ada", json!({"authentication": {"type": "tls"}})),
            object("KafkaUser", "bob", json!({})),
        ];
        let (namespace, name) = ("a".to_owned(), "shop".to_owned());
        let scope = Scope { users_namespace: Some(namespace.clone()), namespace, name, ..Scope::default() };
        let call = crate::topics::tests::call_with(Facts::gather(scope, items.iter()));
        plan_rules(&call, Preview::new(&call, "Add"), &typed(&json!({"principal": principal})).unwrap(), &[])
    }

    #[tokio::test]
    async fn a_new_kafka_user_is_offered_only_under_a_free_and_valid_name() {
        let preview = |principal| plan(&json!({"type": "simple"}), principal).0;
        assert!(preview("carl").yaml.is_some());
        for (principal, warnings) in
            [("ada", 0), ("bob", 0), ("ottla_console", 0), ("dora@example.com", 0), ("other/dora", 1)]
        {
            let Preview { yaml, consequences, .. } = preview(principal);
            assert_eq!((yaml, consequences.len()), (None, warnings), "{principal}");
        }
        assert_eq!(preview("ada").refusal.unwrap().remedy, "Use the name CN=ada.");
        assert!(preview("bob").refusal.is_none());
    }

    #[tokio::test]
    async fn a_rule_goes_to_the_brokers_if_the_operator_does_not_manage_rules() {
        for is_managed in [true, false] {
            let (_, change) = plan(&json!({"type": "custom", "supportsAdminApi": is_managed}), "CN=ada");
            assert_eq!(change.is_some(), is_managed);
        }
    }
}
