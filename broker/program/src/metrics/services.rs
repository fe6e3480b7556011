//! The metrics of calls to identity providers and policy engines, also under the names of Strimzi's OAuth library.

use std::collections::BTreeMap;

use hyper::Uri;
use ottla_external::{Services, Timing};

use super::Page;

pub(super) fn render(page: &mut Page, services: &Services) {
    // Two settings may name the same endpoint.
    let mut requests = BTreeMap::<_, Timing>::new();
    for ((listener, setting), health) in services.health() {
        let labels = [listener.as_deref().unwrap_or_default(), &setting];
        page.add("ottla_service_calls_total", &labels, health.calls);
        page.add("ottla_service_failures_total", &labels, health.failures);
        // The only other service without a listener is Open Policy Agent.
        let Some(context) = listener.or(services.needs_tokens().then(|| "keycloak-authorizer".to_owned())) else {
            continue;
        };
        for (status, timing) in health.requests {
            requests.entry((context.clone(), host_and_path(&health.url), status)).or_default().add(timing);
        }
    }
    for ((context, (host, path), status), timing) in requests {
        let outcome = if (200..300).contains(&status) { "success" } else { "error" };
        let labels = [context.as_str(), &host, &path, outcome, &status.to_string()];
        page.add("strimzi_oauth_http_requests_count_total", &labels, timing.count);
        page.add("strimzi_oauth_http_requests_totaltimems_total", &labels, timing.total.as_secs_f64() * 1e3);
    }
    for validations in services.validations() {
        let ((host, _), mechanism) = (host_and_path(&validations.url), validations.mechanism.to_string());
        for (outcome, timing) in [("success", validations.accepted), ("error", validations.rejected)] {
            let labels = [validations.listener.as_str(), &host, &mechanism, outcome];
            page.add("strimzi_oauth_validation_requests_count_total", &labels, timing.count);
            page.add("strimzi_oauth_validation_requests_totaltimems_total", &labels, timing.total.as_secs_f64() * 1e3);
        }
    }
}

/// Leaves out the query, which can hold an API key.
fn host_and_path(url: &str) -> (String, String) {
    let url: Uri = url.parse().unwrap_or_default();
    (url.authority().map(ToString::to_string).unwrap_or_default(), url.path().to_owned())
}
