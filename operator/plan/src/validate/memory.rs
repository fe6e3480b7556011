//! Warns of memory limits that do not suit their pools. The controller itself refuses partitions that do not fit.

use ottla_config::memory::LIMIT;
use ottla_crds::raw::KafkaNodePool;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::quantity;

use crate::model::{Pool, Spec};

/// The keys that override a share of the limit, each with the number of budgets that it sets.
const BUDGETS: [(&str, u64); 2] = [("queued.max.request.bytes", 3), ("log.cleaner.dedupe.buffer.size", 1)];

/// A memory limit, and where it is set.
struct Limit {
    bytes: u64,
    field: String,
    text: String,
}

/// Adds the warnings to the Kafka resource, because most depend on its settings.
pub(super) fn warn(spec: &Spec, resources: &[&KafkaNodePool], findings: &mut Findings) {
    let mut of_brokers = Vec::new();
    for pool in spec.draft.pools.iter().filter(|pool| 0 < pool.wanted) {
        let mut warn = |message| findings.warn(&Subject::Kafka, Reason::MemoryLimitTooLow, message);
        let container = container_limit(pool, resources);
        let setting = number(spec, LIMIT).map(|bytes| Limit {
            bytes,
            field: format!("spec.kafka.config: {LIMIT}"),
            text: bytes.to_string(),
        });
        if let (Some(container), Some(setting)) = (&container, &setting)
            && container.bytes < setting.bytes
        {
            warn(container.explain(
                setting.bytes,
                &format!("for {LIMIT}={}", setting.text),
                "raise it, or remove the setting",
            ));
        }
        let limit = container.into_iter().chain(setting).min_by_key(|limit| limit.bytes);
        if let Some(limit) = &limit {
            check_roles(spec, pool, limit).into_iter().chain(check_budgets(spec, pool, limit)).for_each(warn);
        }
        if pool.is_broker {
            of_brokers.push((pool, limit));
        }
    }
    warn_of_uneven(&of_brokers, findings);
}

fn container_limit(pool: &Pool, resources: &[&KafkaNodePool]) -> Option<Limit> {
    let text = pool.resources.as_ref()?.limits.as_ref()?.get("memory")?.0.clone();
    let is_own = resources.iter().any(|one| one.name() == pool.name && !one.spec.json()["resources"].is_null());
    let field = match is_own {
        true => format!("spec.resources.limits.memory of the pool {}", pool.name),
        false => "spec.kafka.resources.limits.memory".to_owned(),
    };
    // To Kubernetes, a limit of 0 is no limit.
    Some(Limit { bytes: quantity::parse(&text).filter(|bytes| 0.0 < *bytes)? as u64, field, text })
}

fn number(spec: &Spec, key: &str) -> Option<u64> {
    spec.draft.config.get(key)?.trim().parse().ok()
}

fn check_roles(spec: &Spec, pool: &Pool, limit: &Limit) -> Option<String> {
    let has_store = spec.draft.config.get("remote.log.storage.system.enable").is_some_and(|value| value == "true");
    let (needed, purpose) = match (pool.is_broker, has_store) {
        (false, _) => (128 << 20, "for controllers"),
        (true, false) => (256 << 20, "for brokers"),
        // With less, the store's share holds only a few chunks.
        (true, true) => (512 << 20, "for brokers with tiered storage"),
    };
    (limit.bytes < needed).then(|| limit.explain(needed, purpose, "raise it"))
}

/// Checks that the budgets that are set take at most a quarter of the limit, since the others do not shrink for them.
fn check_budgets(spec: &Spec, pool: &Pool, limit: &Limit) -> Option<String> {
    let mut needed = 0_u64;
    let mut settings = Vec::new();
    for (key, count) in BUDGETS {
        let Some(bytes) = number(spec, key) else { continue };
        needed = needed.saturating_add(bytes.saturating_mul(4 * count));
        settings.push(format!("{key}={bytes}"));
    }
    let purpose = format!("so that the budgets from {} take at most a quarter", settings.join(" and "));
    (pool.is_broker && limit.bytes < needed)
        .then(|| limit.explain(needed, &purpose, "raise it, or lower them in spec.kafka.config"))
}

fn warn_of_uneven(brokers: &[(&Pool, Option<Limit>)], findings: &mut Findings) {
    let bytes = |limit: &Option<Limit>| limit.as_ref().map_or(u64::MAX, |limit| limit.bytes);
    let Some((pool, largest)) = brokers.iter().max_by_key(|(_, limit)| bytes(limit)) else { return };
    for small in brokers.iter().filter_map(|(_, limit)| limit.as_ref()).filter(|one| one.bytes < bytes(largest) / 2) {
        let message = format!(
            "{} should be at least half of the limit of the pool {}, because brokers take over each other's groups (got {} \
             and {}); give them similar limits",
            small.field,
            pool.name,
            small.text,
            largest.as_ref().map_or("no limit", |limit| &limit.text)
        );
        findings.warn(&Subject::Kafka, Reason::UnevenMemoryLimits, message);
    }
}

impl Limit {
    fn explain(&self, needed: u64, purpose: &str, remedy: &str) -> String {
        format!(
            "{} should be at least {}Mi {purpose} (got {}); {remedy}",
            self.field,
            needed.div_ceil(1 << 20),
            self.text
        )
    }
}
