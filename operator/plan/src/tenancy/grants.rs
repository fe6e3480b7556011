//! Reads and validates `spec.tenants`, or the annotation that stands in for it. Every mistake refuses the resource, so
//! that the last accepted grants stay in force.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use ottla_config::broker::policy::OPA;
use ottla_config::{catalogue, key};
use ottla_crds::kafka::Entities;
use ottla_crds::raw::Kafka;
use ottla_crds::{Kind, Path};
use ottla_model::document::{Document, Place, plain_text};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::tenancy::TENANTS;
use ottla_model::users::manages_acls;
use ottla_model::{names, quantity};
use ottla_vocabulary::TopicName;
use serde_json::json;

use super::Grant;
use crate::settings::Settings;
use crate::{quotas, validate};

/// The default caps. Without any, one tenant could grow the metadata until the operator can serve no other.
const PARTITIONS_MAX: u64 = 1000;
const USERS_MAX: u64 = 100;
/// The broker setting that opens every resource without an ACL to all users.
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// Reports the mistakes in the grants, and the tenants that the operator cannot see.
pub(crate) fn inspect(kafka: &Kafka, spec: &Place<'_>, settings: &Settings, findings: &mut Findings) {
    spec.field("tenants").take();
    let grants = read(kafka, findings);
    let unseen: Vec<&str> =
        grants.iter().map(|one| one.namespace.as_str()).filter(|one| !settings.serves(one)).collect();
    if !unseen.is_empty() {
        let message = format!(
            "spec.tenants must name namespaces that the operator watches (got {}); their topics and users are not \
             served until you add them to the chart's watchNamespaces",
            unseen.join(", ")
        );
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
    }
}

/// Reads the grants. The result is usable only if nothing was refused.
pub(super) fn read(kafka: &Kafka, findings: &mut Findings) -> Vec<Grant> {
    let field = Document::new("spec", kafka.spec.json()).place().field("tenants");
    let Some(text) = kafka.annotation(TENANTS) else { return read_list(kafka, &field, findings) };
    let why = match ottla_yaml::java_configuration(text) {
        _ if field.is_present() => "cannot be combined with spec.tenants: remove one of them".to_owned(),
        Err(error) => format!("must be a list in YAML: {error}"),
        Ok(list) => {
            let metadata = json!({"annotations": {TENANTS: list}});
            let list = Document::new("metadata", &metadata).place().field("annotations").field(TENANTS);
            return read_list(kafka, &list, findings);
        }
    };
    findings.refuse(&Subject::Kafka, &validate::field(&["metadata", "annotations", TENANTS]), why);
    Vec::new()
}

fn read_list(kafka: &Kafka, list: &Place<'_>, findings: &mut Findings) -> Vec<Grant> {
    let Some(value) = list.peek() else { return Vec::new() };
    let schema = Kind::Kafka.schema().field("spec").and_then(|spec| spec.field("tenants"));
    let problems = schema.expect("the schema has this field").check(value);
    for problem in &problems {
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, format!("{}{problem}", list.path()));
    }
    if !problems.is_empty() {
        return Vec::new();
    }
    let grants: Vec<Grant> = list.elements().iter().map(|place| read_grant(kafka, place, findings)).collect();
    if !grants.is_empty() {
        check_cluster(kafka, list.path(), findings);
    }
    check_disjoint(&grants, list.path(), findings);
    grants
}

fn read_grant(kafka: &Kafka, place: &Place<'_>, findings: &mut Findings) -> Grant {
    let mut refuse = |field: &str, why: String| findings.refuse(&Subject::Kafka, place.field(field).path(), why);
    let namespace = place.field("namespace").text().unwrap_or_default();
    let prefix = place.field("prefix").text().map_or_else(|| format!("{namespace}."), str::to_owned);
    if !names::is_namespace(namespace) || namespace == kafka.namespace() {
        refuse("namespace", format!("must be the name of one namespace other than the cluster's (got {namespace:?})"));
    } else if !is_prefix(&prefix) {
        let rule = "must be a topic name that starts with a letter or a digit and ends with '.', '-' or '_'";
        refuse("prefix", format!("{rule} (got {prefix:?})"));
    }
    let storage = place.field("maxStorage").take();
    let bytes = storage.and_then(|value| quantity::parse(&quantity::text(value)?)).filter(|bytes| 0.0 <= *bytes);
    if let (Some(value), None) = (storage, bytes) {
        refuse("maxStorage", format!("must be a quantity such as 100Gi (got {value})"));
    }
    let allows_topic_admin = place.field("allowTopicAdmin").flag().unwrap_or(false);
    for cap in ["maxPartitions", "maxStorage", "topicConfig"] {
        if allows_topic_admin && place.field(cap).is_present() {
            refuse(cap, "cannot be enforced while allowTopicAdmin is true: remove one of them".to_owned());
        }
    }
    let count = |field: &str| place.field(field).take().and_then(serde_json::Value::as_f64).map(|count| count as u64);
    Grant {
        namespace: namespace.to_owned(),
        prefix,
        partitions_max: count("maxPartitions").unwrap_or(if allows_topic_admin { u64::MAX } else { PARTITIONS_MAX }),
        storage_bytes_max: bytes.map(|bytes| bytes as u64),
        users_max: count("maxUsers").unwrap_or(USERS_MAX),
        quotas: quotas::read(&place.field("quotas"), &Subject::Kafka, findings),
        settings: place.field("topicConfig").elements().iter().map(|one| read_setting(one, findings)).collect(),
        allows_topic_admin,
    }
}

/// Internal topics start with an underscore. Without a separator at its end, `shop` would also grant `shopping`.
fn is_prefix(text: &str) -> bool {
    TopicName::new(text).is_ok()
        && text.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && text.ends_with(['.', '-', '_'])
}

fn read_setting(place: &Place<'_>, findings: &mut Findings) -> (String, RangeInclusive<f64>) {
    let key = place.field("name").text().unwrap_or_default();
    let [min, max] = ["min", "max"].map(|bound| place.field(bound).take().and_then(serde_json::Value::as_f64));
    let bounds = min.unwrap_or(f64::NEG_INFINITY)..=max.unwrap_or(f64::INFINITY);
    let why = match catalogue::topic_key(key) {
        None => Some(format!("must name a setting of topics (got {key:?})")),
        Some(row)
            if min.or(max).is_some() && !matches!(row.kind, key::Kind::Int | key::Kind::Long | key::Kind::Double) =>
        {
            Some(format!("cannot have min or max, because {key} is no number"))
        }
        Some(_) => {
            bounds.is_empty().then(|| format!("must have a min of at most {} (got {})", bounds.end(), bounds.start()))
        }
    };
    why.into_iter().for_each(|why| findings.refuse(&Subject::Kafka, place.path(), why));
    (key.to_owned(), bounds)
}

/// Refuses a cluster that cannot keep tenants apart.
fn check_cluster(kafka: &Kafka, path: &Path, findings: &mut Findings) {
    let mut need = |is_met: bool, what: &str| {
        if !is_met {
            findings.refuse(&Subject::Kafka, path, format!("needs {what}"));
        }
    };
    let cluster = kafka.spec.cluster();
    let authorization = cluster.authorization.as_ref();
    need(
        manages_acls(cluster) && authorization.and_then(|section| section.authorizer_class.as_deref()) != Some(OPA),
        "brokers that enforce ACLs: add `authorization: {type: simple}` to spec.kafka",
    );
    // A placeholder may stand for `true`.
    let open = cluster.config.as_ref().and_then(|config| plain_text(config.get(ALLOW_EVERYONE)?));
    need(
        open.is_none_or(|text| names::is_false(Some(text.trim()))),
        &format!("brokers that deny by default: remove {ALLOW_EVERYONE} from spec.kafka.config"),
    );
    let mut super_users = authorization.and_then(|section| section.super_users.as_ref()).into_iter().flatten();
    need(
        super_users.all(|user| user != "ANONYMOUS" && user != "User:ANONYMOUS"),
        "super users that log in: remove ANONYMOUS from spec.kafka.authorization.superUsers",
    );
    // The passes for the cluster's own namespace clean up after a withdrawn grant.
    let own = kafka.namespace();
    let has_topic_operator = kafka.spec.entity_operator.as_ref().is_some_and(|both| both.topic_operator.is_some());
    for entities in [Entities::Topics, Entities::Users] {
        let is_standalone = matches!(entities, Entities::Topics) && !has_topic_operator;
        need(
            !is_standalone && kafka.spec.watched_namespace(entities, own) == Some(own),
            &format!("spec.entityOperator.{}, without another watchedNamespace", entities.section()),
        );
    }
}

/// Refuses two grants for one namespace, and prefixes under which one tenant could take or block a name of another.
fn check_disjoint(grants: &[Grant], path: &Path, findings: &mut Findings) {
    let (mut namespaces, mut prefixes) = (BTreeSet::new(), Vec::new());
    for (index, Grant { namespace, prefix, .. }) in grants.iter().enumerate() {
        if namespaces.insert(namespace) {
            prefixes.push((prefix.replace('.', "_"), index));
        } else {
            let why = format!("must be unique (got {namespace:?} again): merge the two grants");
            findings.refuse(&Subject::Kafka, &path.element(index).field("namespace"), why);
        }
    }
    // In this order, a prefix of any other is also one of its successor.
    prefixes.sort();
    for ((short, first), (long, second)) in prefixes.iter().zip(prefixes.iter().skip(1)) {
        if long.starts_with(short) {
            let (Grant { namespace, prefix, .. }, own) = (&grants[*first], &grants[*second].prefix);
            let why = format!(
                "must not overlap {prefix:?} of the namespace {namespace}, where Kafka treats '.' and '_' alike (got {own:?})"
            );
            findings.refuse(&Subject::Kafka, &path.element(*second).field("prefix"), why);
        }
    }
}
