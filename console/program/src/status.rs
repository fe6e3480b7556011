//! The console's readiness and metrics.
//!
//! It is ready whatever its clusters do, because it is needed most when they are down.

use std::sync::atomic::Ordering::Relaxed;

use ottla_http::management::Probes;
use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};

use crate::Console;

impl Probes for Console {
    fn readiness(&self) -> Result<(), String> {
        Ok(())
    }

    fn metrics(&self) -> Option<String> {
        let mut page = Page::new(Process::Console, Spelling::Default);
        page.add("ottla_console_clusters", &[], self.clusters.all().len());
        page.add("ottla_console_sessions", &[], self.sessions.count());
        for (labels, count) in self.logins.lock().clone() {
            page.add("ottla_console_logins_total", &labels, count);
        }
        page.add("ottla_console_unrevoked_tokens_total", &[], self.sessions.unrevoked.load(Relaxed));
        page.add("ottla_console_policy_violations_total", &[], self.violations.load(Relaxed));
        self.counters.add_to(&mut page, "ottla_console_http_server");
        page.add_process();
        Some(page.finish())
    }
}
