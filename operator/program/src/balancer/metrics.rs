//! The metrics of the balancers. A cluster that has nothing to balance has none.

use std::sync::{Arc, Weak};

use ottla_administration::balancer::Figures;
use ottla_balancing::automatic::Purpose;
use ottla_metrics::Page;

use super::lock;
use crate::context::Context;

/// Adds the metrics of all balancers to every scrape.
pub(crate) fn register(context: &Arc<Context>) {
    let weak: Weak<Context> = Arc::downgrade(context);
    context.metrics.collect(move |page| {
        for slot in weak.upgrade().iter().flat_map(|context| context.balancers.slots(|_| true)) {
            if let Some(cluster) = slot.cluster().filter(|cluster| cluster.needs_watching()) {
                render(page, [&cluster.name, &cluster.namespace], &lock(&slot.figures));
            }
        }
    });
}

fn render(page: &mut Page, labels: [&str; 2], figures: &Figures) {
    let ([cluster, namespace], gauges) = (labels, &figures.gauges);
    if let Some(balance) = &gauges.balance {
        page.add("ottla_balance_score", &labels, balance.score);
        page.add("kafka_cruisecontrol_anomalydetector_balancedness_score_value", &labels, balance.score);
        page.add("ottla_balance_skewed", &labels, balance.is_skewed);
        for (dimension, ratio) in &balance.ratios {
            page.add("ottla_balance_load_ratio", &[cluster, namespace, dimension], *ratio);
        }
    }
    if let Some(time) = figures.plan_time {
        page.add("ottla_balance_plan_seconds", &labels, time.as_secs_f64());
    }
    page.add("ottla_rebalance_running", &labels, gauges.is_running);
    page.add("kafka_cruisecontrol_executor_ongoing_execution_non_kafka_assigner_value", &labels, gauges.is_running);
    page.add("ottla_rebalance_remaining_bytes", &labels, gauges.remaining_bytes);
    page.add("ottla_rebalance_moves_in_flight", &labels, gauges.moves_in_flight);
    page.add("ottla_rebalance_proposals", &labels, gauges.proposals);
    page.add("ottla_rebalance_moves_total", &labels, gauges.finished_moves);
    if let Some(reason) = gauges.waiting {
        page.add("ottla_rebalance_waiting", &[cluster, namespace, reason], true);
    }

    page.add("ottla_healing_suspended", &[cluster, namespace, "outage"], figures.is_outage);
    page.add("ottla_healing_suspended", &[cluster, namespace, "no_progress"], figures.has_given_up);
    // All counters exist from the start, so that an alert sees their first increase.
    let count = |purpose: Purpose, is_fixable: bool| figures.detected.get(&(purpose, is_fixable)).copied().unwrap_or(0);
    let mut anomalies = std::collections::BTreeMap::<_, u64>::new();
    for (purpose, anomaly) in Purpose::ALL.into_iter().filter_map(|purpose| Some((purpose, purpose.anomaly()?))) {
        page.add("ottla_healing_actions_total", &[cluster, namespace, purpose.trigger()], count(purpose, true));
        *anomalies.entry((anomaly, "fixable")).or_default() += count(purpose, true);
        *anomalies.entry((anomaly, "unfixable")).or_default() += count(purpose, false);
    }
    for ((anomaly, fixability), count) in anomalies {
        page.add("strimzi_auto_rebalance_anomalies_detected_total", &[cluster, namespace, anomaly, fixability], count);
    }
}
