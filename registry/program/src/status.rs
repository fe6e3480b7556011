//! What a replica says about itself: readiness, metrics, and `/_health` with Karapace's fields.
//!
//! A replica is ready once it has read the log. It stays ready without brokers or a leader, because it can still serve
//! every schema that it knows. It is not ready if the topic has given one of its ids to another schema.

use std::sync::atomic::Ordering::Relaxed;

use ottla_http::management::Probes;
use ottla_http::{Response, StatusCode};
use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};
use serde_json::json;

use crate::respond::Front;

impl Front {
    /// Responds to `/_health`.
    pub(crate) fn health(&self) -> Response {
        let replica = self.replica.get();
        let leader = replica.and_then(|replica| replica.leader.borrow().clone());
        let body = json!({
            "status": if replica.is_some() { "ready" } else { "starting" },
            "schema_registry_ready": replica.is_some(),
            "schema_registry_is_primary": leader.as_ref().is_some_and(|leader| leader.is_self),
            "schema_registry_primary_url": leader.map(|leader| leader.origin.to_string()),
            "schemas": replica.map_or(0, |replica| replica.log.borrow().state.index().id_count()),
        });
        let status = if replica.is_some() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        ottla_http::response(status, "application/json", body.to_string())
    }
}

impl Probes for Front {
    fn readiness(&self) -> Result<(), String> {
        let replica = self.replica.get().ok_or_else(|| self.waiting_for.lock().clone())?;
        replica.conflict.get().cloned().map_or(Ok(()), Err)
    }

    fn metrics(&self) -> Option<String> {
        let mut page = Page::new(Process::Registry, Spelling::Default);
        if let Some(replica) = self.replica.get() {
            let (snapshot, leader) = (replica.log.snapshot(), replica.leader.borrow().clone());
            page.add("ottla_registry_schemas", &[], snapshot.state.index().id_count());
            page.add("ottla_registry_subjects", &[], snapshot.state.index().subject_count());
            page.add("ottla_registry_log_offset", &[], snapshot.position);
            page.add("ottla_registry_skipped_records_total", &[], snapshot.skipped);
            page.add("ottla_registry_has_leader", &[], leader.is_some());
            page.add("ottla_registry_is_leader", &[], leader.is_some_and(|leader| leader.is_self));
            page.add("ottla_registry_changes_total", &["success"], replica.changes.load(Relaxed));
            page.add("ottla_registry_changes_total", &["failure"], replica.failed_changes.load(Relaxed));
        }
        page.add("ottla_registry_forwarded_requests_total", &[], self.forwarded.load(Relaxed));
        page.add("ottla_registry_sessions", &[], self.logins.sessions().len());
        self.counters.add_to(&mut page, "ottla_registry_http_server");
        page.add_process();
        Some(page.finish())
    }
}
