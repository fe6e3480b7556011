//! The readings of the last minute, from which rates, ratios and quantiles are computed.
//!
//! A timer takes them, and scrapes only read them, so no value depends on how often or by how many it is scraped.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_controller::LogCounts;
use ottla_replicas::counts::CodecCosts;
use ottla_wire::ApiKey;
use tokio::runtime::Handle;

use super::Page;
use super::requests::{Totals, add_histogram};
use crate::shell::Shell;

/// The time between two readings.
pub(super) const INTERVAL: Duration = Duration::from_secs(10);
/// The oldest of this many readings is 50 to 60 seconds old.
const READINGS_MAX: usize = 6;

/// The counters at one time.
#[derive(Clone, Debug)]
pub(super) struct Reading {
    at: Instant,
    /// How long the threads that serve connections were busy, on average.
    busy: Duration,
    log: LogCounts,
    /// The microseconds that the controller has worked.
    controller_micros: u64,
    codecs: Box<CodecCosts>,
    pub(super) requests: Arc<Totals>,
}

#[derive(Debug)]
pub(super) struct History {
    readings: VecDeque<Reading>,
    /// The time and the busy time of the first reading.
    start: (Instant, Duration),
    /// The largest idle time that was reported.
    idle: Duration,
}

impl Reading {
    pub(super) fn take(runtime: &Handle, shell: &Shell) -> Reading {
        Reading {
            at: Instant::now(),
            busy: shell.busy_time.mean(runtime),
            log: shell.node.controller.metrics().counts,
            controller_micros: shell.node.controller.meters.processing.read(shell.clocks.now().instant).sum,
            codecs: Box::new(shell.node.replicas.counts.codec_costs()),
            requests: Arc::new(shell.traffic.requests.totals()),
        }
    }
}

impl History {
    pub(super) fn new(first: Reading) -> History {
        History { start: (first.at, first.busy), readings: VecDeque::from([first]), idle: Duration::ZERO }
    }

    pub(super) fn push(&mut self, reading: Reading) {
        if READINGS_MAX <= self.readings.len() {
            self.readings.pop_front();
        }
        self.readings.push_back(reading);
    }

    pub(super) fn oldest(&self) -> &Reading {
        &self.readings[0]
    }

    /// Adds the idle time of the handlers of one role, or of all if `role` is empty. The same threads serve every role.
    pub(super) fn render_handlers(&self, page: &mut Page, now: &Reading, role: &str) {
        let name = format!("kafka_server_kafkarequesthandlerpool_{role}requesthandleravgidle");
        page.add(&format!("{name}percent_count_total"), &[], self.idle.as_nanos());
        page.add(&format!("{name}_percent"), &[], self.idle_fraction(now));
    }

    /// Adds the idle time of the coordinators, which run on the same threads, and the cost of codecs.
    pub(super) fn render_broker(&self, page: &mut Page, now: &Reading) {
        page.add("kafka_server_group_coordinator_metrics_thread_idle_ratio_avg", &[], self.idle_fraction(now));
        page.add("kafka_server_share_coordinator_metrics_thread_idle_ratio_avg", &[], self.idle_fraction(now));
        let then = self.oldest();
        let none = CodecCosts::default();
        for (api, costs, earlier) in [(ApiKey::Produce, &*now.codecs, &*then.codecs), (ApiKey::Fetch, &none, &none)] {
            let count = now.requests.count(api);
            for (name, unit, all, earlier) in [
                ("temporarymemorybytes", 1.0, &costs.bytes, &earlier.bytes),
                ("messageconversionstimems", 1e3, &costs.conversion_micros, &earlier.conversion_micros),
            ] {
                // The requests that needed no codec are added only here, so that they cost nothing.
                let mut recent = all.since(earlier);
                recent.pad(count.saturating_sub(then.requests.count(api)));
                add_histogram(page, (name, unit), api.name(), (count, all.sum), &recent);
            }
        }
    }

    fn idle_fraction(&self, now: &Reading) -> f64 {
        let then = self.oldest();
        let seconds = (now.at - then.at).as_secs_f64().max(1e-3);
        (1.0 - now.busy.saturating_sub(then.busy).as_secs_f64() / seconds).max(0.0)
    }

    /// Adds the rates and ratios between the oldest reading and `now`.
    pub(super) fn render(&mut self, page: &mut Page, now: &Reading) {
        // A thread publishes its busy time only now and then, so the difference can fall. A counter must not.
        let idle = (now.at - self.start.0).saturating_sub(now.busy.saturating_sub(self.start.1));
        self.idle = self.idle.max(idle);
        self.render_handlers(page, now, "");
        page.add("kafka_network_socketserver_networkprocessoravgidle_percent", &[], self.idle_fraction(now));

        let then = self.oldest();
        let seconds = (now.at - then.at).as_secs_f64().max(1e-3);
        let controller_seconds = now.controller_micros.saturating_sub(then.controller_micros) as f64 / 1e6;
        page.add("kafka_server_raftmetrics_poll_idle_ratio_avg", &[], (1.0 - controller_seconds / seconds).max(0.0));
        let growth = |count: fn(&LogCounts) -> u64| count(&now.log).saturating_sub(count(&then.log)) as f64;
        page.add("kafka_server_raftmetrics_append_records_rate", &[], growth(|log| log.appended_records) / seconds);
        page.add("kafka_server_raftmetrics_fetch_records_rate", &[], growth(|log| log.fetched_records) / seconds);
        let commit_ms = growth(|log| log.commit_time.as_micros() as u64) / 1e3;
        page.add("kafka_server_raftmetrics_commit_latency_avg", &[], commit_ms / growth(|log| log.commits));
    }
}

#[cfg(test)]
mod tests {
    use ottla_metrics::Spelling;
    use ottla_metrics::table::Process;

    use super::*;

    #[test]
    fn rates_cover_the_last_minute_however_often_they_are_scraped() {
        let start = Instant::now();
        // The node is idle for the first 100 seconds.
        let reading = |second: u64| {
            let active = second.saturating_sub(100);
            let commit_time = Duration::from_millis(3 * active);
            let log =
                LogCounts { appended_records: 5 * active, fetched_records: active, commits: 2 * active, commit_time };
            let busy = Duration::from_millis(250 * active);
            Reading {
                at: start + Duration::from_secs(second),
                busy,
                log,
                controller_micros: 500_000 * active,
                codecs: Box::default(),
                requests: Arc::default(),
            }
        };
        let (mut history, mut page) = (History::new(reading(0)), Page::new(Process::Node, Spelling::Default));
        history.render(&mut page, &reading(5));
        assert!(page.finish().contains("commit_latency_avg NaN\n"));
        (1..=15).for_each(|tick| history.push(reading(10 * tick)));
        for _ in 0..2 {
            history.render(&mut page, &reading(156));
            let text = page.finish();
            for sample in [
                "networkprocessoravgidle_percent 0.75\n",
                "requesthandleravgidle_percent 0.75\n",
                "requesthandleravgidlepercent_count_total 142000000000\n",
                "poll_idle_ratio_avg 0.5\n",
                "append_records_rate 5\n",
                "fetch_records_rate 1\n",
                "commit_latency_avg 1.5\n",
            ] {
                assert!(text.contains(sample), "{sample} is missing in {text}");
            }
        }
    }
}
