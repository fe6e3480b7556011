//! Routes a request: through the checks of `guard`, to the page's files, a login, or a screen.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
use ottla_console_cluster::{Call, Problem};
use ottla_http::{Body, Method, Request, Response, Route, StatusCode, Stop, empty, header, response};
use serde_json::Value;

use crate::{Console, guard};

/// Anybody can send reports, so only this many are logged. The metrics count all.
const REPORTS_LOGGED_MAX: u64 = 100;
/// The routes of the screens, for the metrics. A screen that is missing here is counted as `other`.
const SCREENS: [&str; 12] = [
    "/api/clusters/{cluster}/today",
    "/api/clusters/{cluster}/live",
    "/api/clusters/{cluster}/jump",
    "/api/clusters/{cluster}/messages",
    "/api/clusters/{cluster}/topics",
    "/api/clusters/{cluster}/trash",
    "/api/clusters/{cluster}/groups",
    "/api/clusters/{cluster}/brokers",
    "/api/clusters/{cluster}/schemas",
    "/api/clusters/{cluster}/access",
    "/api/clusters/{cluster}/changes",
    "/api/clusters/{cluster}/connectors",
];

/// The largest report that is parsed. A JSON tree can take thirty times the memory of its text.
const REPORT_BYTES_MAX: usize = 64 * 1024;

impl Console {
    pub(crate) async fn respond(self: Arc<Self>, request: Request) -> Response {
        let segments = segments(&request);
        let (route, mut response) = match segments.split_first() {
            _ if !guard::is_own_host(&self.config, &request) => {
                let text =
                    "This console does not answer to that host name. Use its address on loopback, or set public.url.\n";
                ("other", response(StatusCode::MISDIRECTED_REQUEST, "text/plain; charset=utf-8", text))
            }
            _ if request.method == Method::POST && request.uri.path() == guard::REPORT_PATH => {
                (guard::REPORT_PATH, self.on_report(&request))
            }
            Some((api, path)) if api == "api" => {
                let (route, result) = Box::pin(self.respond_in_api(&request, path)).await;
                (route, result.unwrap_or_else(Problem::into_response))
            }
            _ if request.method == Method::GET || request.method == Method::HEAD => {
                ("/", self.page.respond(&request).await)
            }
            _ => ("other", empty(StatusCode::METHOD_NOT_ALLOWED)),
        };
        if response.status() == StatusCode::TOO_MANY_REQUESTS {
            response.headers_mut().entry(header::RETRY_AFTER).or_insert(header::HeaderValue::from_static("2"));
        }
        guard::protect(&mut response);
        response.extensions_mut().insert(Route(route));
        response
    }

    async fn respond_in_api(
        self: &Arc<Self>,
        request: &Request,
        path: &[String],
    ) -> (&'static str, Result<Response, Problem>) {
        if let Err(rule) = guard::check_origin(request) {
            return (
                "other",
                Err(Problem::new(StatusCode::FORBIDDEN, "accept the request", rule, "Use the console's own page.")),
            );
        }
        let words: Vec<&str> = path.iter().map(String::as_str).collect();
        match (request.method == Method::GET, words.as_slice()) {
            (true, ["session"]) => ("/api/session", self.describe(request)),
            (true, ["login"]) => ("/api/login", Ok(self.offer(request))),
            (false, ["login", "oidc", "begin"]) => ("/api/login", Box::pin(self.begin_at_provider(request)).await),
            (false, ["login", method]) => ("/api/login", Box::pin(self.log_in(method, request)).await),
            (false, ["logout"]) => ("/api/logout", Ok(self.log_out(request).await)),
            (_, ["clusters", cluster, screen, ..]) => {
                let route = SCREENS.into_iter().find(|route| route.rsplit('/').next() == Some(screen));
                (route.unwrap_or("other"), Box::pin(self.call_screen(request, cluster, &path[2..])).await)
            }
            _ => {
                let remedy = "Reload the page: the console may have been upgraded.";
                ("other", Err(Problem::new(StatusCode::NOT_FOUND, "answer", "There is no such route.", remedy)))
            }
        }
    }

    async fn call_screen(
        self: &Arc<Self>,
        request: &Request,
        cluster: &str,
        path: &[String],
    ) -> Result<Response, Problem> {
        let session = self.session(request)?;
        let served = self.clusters.get(cluster).ok_or_else(|| {
            let (answer, remedy) = ("This console does not show a cluster of that name.", "Choose another cluster.");
            Problem::new(StatusCode::NOT_FOUND, format_args!("find cluster {cluster}"), answer, remedy)
        })?;
        let visitor = self.visitor(session.as_ref(), &served).await?;
        let call = Call::new(request, path, Arc::clone(&served.cluster), visitor)?;
        let response = Box::pin(ottla_console_screens::route(&call)).await?.into_response();
        let ended = session.as_ref().map(|session| session.ended.clone()).unwrap_or_default();
        let (console, cluster) = (Arc::clone(self), cluster.to_owned());
        let is_admitted = move || {
            let (console, session, served) = (Arc::clone(&console), session.clone(), console.clusters.get(&cluster));
            async move {
                let Some(served) = served else { return false };
                console.visitor(session.as_ref(), &served).await.is_ok()
            }
            .boxed()
        };
        Ok(cut_at(ended, self.stop.clone(), is_admitted, response))
    }

    /// Logs a browser's report without its addresses, which hold search terms.
    fn on_report(&self, request: &Request) -> Response {
        if self.violations.fetch_add(1, Relaxed) < REPORTS_LOGGED_MAX {
            let body = request.body.get(..REPORT_BYTES_MAX).unwrap_or(&request.body);
            let report: Value = serde_json::from_slice(body).unwrap_or_default();
            let directive = report["csp-report"]["effective-directive"].as_str().unwrap_or_default();
            let directive: String = directive.chars().filter(char::is_ascii_graphic).take(32).collect();
            tracing::warn!("a browser reports a violation of the content security policy: {directive}");
        }
        empty(StatusCode::NO_CONTENT)
    }
}

/// Returns the decoded segments of a path. The page writes the names `.` and `..` after an `@`, or browsers would resolve them.
fn segments(request: &Request) -> Vec<String> {
    let raw = request.uri.path().split('/').filter(|segment| !segment.is_empty());
    let unhide =
        |(raw, decoded): (&str, String)| if ["@.", "@.."].contains(&raw) { raw[1..].to_owned() } else { decoded };
    raw.zip(request.segments()).map(unhide).collect()
}

/// Ends a streamed response when its session ends or the server stops. Each chunk is sent only if the visitor `is_admitted`
/// as for a new request. Only a stream of events ends without an error: a download that is cut short must not look complete.
fn cut_at(
    ended: Stop,
    stop: Stop,
    is_admitted: impl Fn() -> BoxFuture<'static, bool> + Send + Sync + 'static,
    response: Response,
) -> Response {
    let is_events = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream");
    response.map(|body| {
        let Body::Stream(chunks) = body else { return body };
        let cut = async move {
            tokio::select! {
                () = ended.requested() => {}
                () = stop.requested() => {}
            }
        };
        let chunks = stream::unfold(Some((chunks, Box::pin(cut), is_admitted)), move |state| async move {
            let (mut chunks, mut cut, is_admitted) = state?;
            let admitted = tokio::select! {
                biased;
                () = &mut cut => None,
                admitted = async {
                    let chunk = chunks.next().await;
                    is_admitted().await.then_some(chunk)
                } => admitted,
            };
            match admitted {
                Some(chunk) => chunk.map(|chunk| (chunk, Some((chunks, cut, is_admitted)))),
                None => (!is_events).then(|| (Err(io::Error::other("the session has ended")), None)),
            }
        });
        Body::Stream(chunks.boxed())
    })
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::atomic::AtomicUsize;

    use ottla_http::Bytes;

    use super::*;

    #[test]
    fn every_name_can_be_a_segment() {
        let uri = "/schemas/@./@../%40../.../a%2Fb".parse().unwrap();
        let request = Request { uri, ..guard::tests::request(Method::GET, &[]) };
        assert_eq!(segments(&request), ["schemas", ".", "..", "@..", "...", "a/b"]);
    }

    #[tokio::test]
    async fn a_download_fails_at_logout_and_a_stream_of_events_just_ends() {
        for (kind, is_complete) in [("application/octet-stream", false), ("text/event-stream", true)] {
            let (ended, endless) = (Stop::default(), Body::stream(stream::pending::<Bytes>()));
            let response = response(StatusCode::OK, kind, endless);
            let body = cut_at(ended.clone(), Stop::default(), || ready(true).boxed(), response).into_body();
            ended.request();
            assert_eq!(body.collect(0).await.is_ok(), is_complete, "{kind}");
        }
    }

    #[tokio::test]
    async fn a_stream_sends_nothing_to_a_visitor_who_is_no_longer_admitted() {
        let events = Body::stream(stream::iter(["a", "b", "c"].map(Bytes::from)));
        let checks = AtomicUsize::new(0);
        let is_admitted = move || ready(checks.fetch_add(1, Relaxed) != 1).boxed();
        let response = response(StatusCode::OK, "text/event-stream", events);
        let body = cut_at(Stop::default(), Stop::default(), is_admitted, response).into_body();
        assert_eq!(body.collect(9).await.unwrap(), "a");
    }
}
