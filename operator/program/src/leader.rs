//! Leader election: the operator that holds the Lease reconciles, and the others are on standby.
//!
//! A [`Candidate`] waits until it is elected, and then renews the lease for as long as it can. A process that loses its
//! lease exits, and is restarted as a standby.
//!
//! Two rules make this safe. Every write is conditional on the resource version that was read, so only one of two
//! concurrent writers succeeds. And clocks of different machines are never compared: a lease has expired when *this*
//! process has seen no change for the lease's whole duration. A holder that cannot renew steps down earlier than that,
//! by its own clock.

use std::time::Duration;

use anyhow::{Context, Result};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff;
use kube::Client;
use kube::api::{Api, ObjectMeta, PostParams};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::kubernetes;
use crate::settings::Election;

/// This process's part in the election.
pub(crate) struct Candidate {
    leases: Api<Lease>,
    election: Election,
    seen: Option<Seen>,
    /// When the last successful renewal started.
    renewed: Instant,
    predecessor: Option<String>,
}

/// The lease as it was last read.
struct Seen {
    lease: Lease,
    /// When it was first read in this state.
    since: Instant,
}

/// The outcome of one attempt to acquire or renew the lease.
#[derive(Debug, PartialEq, Eq)]
enum LeaseState {
    Leads,
    StandsBy,
}

impl Candidate {
    /// Joins the election, as soon as the API server responds.
    ///
    /// # Errors
    /// When the lease cannot be read because permissions or the namespace are missing.
    pub(crate) async fn stand(client: &Client, election: &Election) -> Result<Candidate> {
        let namespace = match election.namespace.as_str() {
            "" => client.default_namespace(),
            namespace => namespace,
        };
        let leases = Api::namespaced(client.clone(), namespace);
        let mut candidate =
            Candidate { leases, election: election.clone(), seen: None, renewed: Instant::now(), predecessor: None };
        let what = || format!("read the Lease {namespace}/{}", election.lease);
        loop {
            match in_time(election.renew_deadline, candidate.look()).await {
                Ok(()) => return Ok(candidate),
                Err(error) if kubernetes::is_denial(&error) => return Err(error).with_context(what),
                // Exiting would lead to CrashLoopBackOff, and delay recovery once the API server is back.
                Err(error) => tracing::warn!(%error, "failed to {}; retrying", what()),
            }
            sleep(election.retry).await;
        }
    }

    /// Waits until this process is the leader.
    pub(crate) async fn elected(&mut self) {
        loop {
            let began = Instant::now();
            match in_time(self.election.renew_deadline, self.attempt()).await {
                Ok(LeaseState::Leads) => {
                    self.renewed = began;
                    return;
                }
                Ok(LeaseState::StandsBy) => {}
                Err(error) => tracing::warn!(%error, lease = %self.election.lease, "failed to acquire the lease"),
            }
            sleep(self.election.retry).await;
        }
    }

    /// Returns the lease's resource version as the previous leader left it, which marks when that leader was last seen.
    pub(crate) fn predecessor(&self) -> Option<&str> {
        self.predecessor.as_deref()
    }

    /// Keeps renewing the lease. Returns once leadership is lost: another process holds the lease, or the renew
    /// deadline has passed.
    pub(crate) async fn lost(&mut self) {
        loop {
            sleep(self.election.retry).await;
            let began = Instant::now();
            let deadline = self.renewed + self.election.renew_deadline;
            // Use half the deadline, so that a hung connection leaves time for another attempt.
            let attempt = in_time(self.election.renew_deadline / 2, self.attempt());
            match timeout_at(deadline, attempt).await {
                Ok(Ok(LeaseState::Leads)) => self.renewed = began,
                Ok(Ok(LeaseState::StandsBy)) => return,
                Ok(Err(error)) => tracing::warn!(%error, lease = %self.election.lease, "the lease was not renewed"),
                Err(_) => return,
            }
            if deadline <= Instant::now() && self.renewed < began {
                return;
            }
        }
    }

    /// Releases the lease, so that a standby need not wait for it to expire.
    pub(crate) async fn resign(mut self) {
        if let Err(error) = in_time(self.election.renew_deadline, self.give_up()).await {
            tracing::warn!(%error, "failed to release the lease; a standby has to wait until it expires");
        }
    }

    /// Reads the lease, and acquires or renews it if allowed.
    async fn attempt(&mut self) -> kube::Result<LeaseState> {
        self.look().await?;
        let now = Instant::now();
        let identity = &self.election.identity;
        if self.seen.as_ref().is_some_and(|seen| !seen.can_acquire(identity, now)) {
            return Ok(LeaseState::StandsBy);
        }
        let before = self.seen.as_ref().map(|seen| &seen.lease);
        // A process that was restarted in the same pod finds its own name in the lease, but still has a predecessor.
        if self.predecessor.is_none() || self.seen.as_ref().is_some_and(|seen| seen.holder() != Some(identity)) {
            self.predecessor = before.and_then(|lease| lease.metadata.resource_version.clone());
        }
        match self.write(self.claim(before)).await {
            Ok(()) => Ok(LeaseState::Leads),
            // Usually another candidate wrote first. But the conflict may also come from a renewal of our own that
            // arrived after its timeout, or from a new label on the lease, and then this process is still the holder.
            Err(kube::Error::Api(status)) if status.code == 409 => {
                self.look().await?;
                let is_ours = self.seen.as_ref().is_some_and(|seen| seen.holder() == Some(&self.election.identity));
                if is_ours { Err(kube::Error::Api(status)) } else { Ok(LeaseState::StandsBy) }
            }
            Err(error) => Err(error),
        }
    }

    async fn give_up(&mut self) -> kube::Result<()> {
        self.look().await?;
        let Some(seen) = &self.seen else { return Ok(()) };
        if seen.holder() != Some(&self.election.identity) {
            return Ok(());
        }
        let mut lease = seen.lease.clone();
        if let Some(spec) = &mut lease.spec {
            spec.holder_identity = None;
            // Also shorten the duration, for clients that do not treat a lease without a holder as free.
            spec.lease_duration_seconds = Some(1);
        }
        self.write(lease).await
    }

    /// Reads the lease, and records when it last changed.
    async fn look(&mut self) -> kube::Result<()> {
        let found = match self.leases.get(&self.election.lease).await {
            Ok(lease) => Some(lease),
            Err(error) if kubernetes::is_absent(&error) => None,
            Err(error) => return Err(error),
        };
        match found {
            Some(lease) => self.note(lease),
            None => self.seen = None,
        }
        Ok(())
    }

    fn note(&mut self, lease: Lease) {
        let is_known = self.seen.as_ref().is_some_and(|seen| seen.lease.spec == lease.spec);
        let since = match &self.seen {
            Some(seen) if is_known => seen.since,
            _ => Instant::now(),
        };
        self.seen = Some(Seen { lease, since });
    }

    /// Returns the lease updated to show this process as its holder.
    fn claim(&self, before: Option<&Lease>) -> Lease {
        let now = MicroTime(jiff::Timestamp::now());
        let mut lease = before.cloned().unwrap_or_else(|| Lease {
            metadata: ObjectMeta { name: Some(self.election.lease.clone()), ..ObjectMeta::default() },
            ..Lease::default()
        });
        let spec = lease.spec.get_or_insert_with(LeaseSpec::default);
        if spec.holder_identity.as_ref() != Some(&self.election.identity) {
            spec.holder_identity = Some(self.election.identity.clone());
            spec.acquire_time = Some(now.clone());
            spec.lease_transitions = Some(spec.lease_transitions.map_or(0, |count| count.saturating_add(1)));
        }
        spec.lease_duration_seconds = Some(i32::try_from(self.election.duration.as_secs()).unwrap_or(i32::MAX));
        spec.renew_time = Some(now);
        lease
    }

    /// Updates the lease if its resource version is unchanged, or creates it.
    async fn write(&mut self, lease: Lease) -> kube::Result<()> {
        let params = PostParams { field_manager: Some(kubernetes::FIELD_MANAGER.to_owned()), ..PostParams::default() };
        let written = match lease.metadata.resource_version {
            Some(_) => self.leases.replace(&self.election.lease, &params, &lease).await?,
            None => self.leases.create(&params, &lease).await?,
        };
        self.note(written);
        Ok(())
    }
}

/// Applies a timeout to a request, because a connection can die silently.
async fn in_time<T>(time_limit: Duration, work: impl Future<Output = kube::Result<T>>) -> kube::Result<T> {
    timeout(time_limit, work).await.unwrap_or_else(|late| Err(kube::Error::Service(Box::new(late))))
}

impl Seen {
    fn holder(&self) -> Option<&String> {
        self.lease.spec.as_ref()?.holder_identity.as_ref().filter(|holder| !holder.is_empty())
    }

    /// Returns whether the lease is held by this process, free, or expired.
    fn can_acquire(&self, identity: &String, now: Instant) -> bool {
        let seconds = self.lease.spec.as_ref().and_then(|spec| spec.lease_duration_seconds).unwrap_or(0);
        let duration = Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
        self.holder().is_none_or(|holder| holder == identity) || self.since + duration <= now
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;
    use http_body_util::{BodyExt, Full};
    use hyper::body::{Bytes, Incoming};
    use hyper::server::conn::http1;
    use hyper::service::service_fn;
    use hyper::{Request, Response};
    use hyper_util::rt::TokioIo;
    use serde_json::{Value, json};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    fn seen(holder: Option<&str>, since: Instant) -> Seen {
        let spec = LeaseSpec {
            holder_identity: holder.map(str::to_owned),
            lease_duration_seconds: Some(15),
            ..LeaseSpec::default()
        };
        Seen { lease: Lease { spec: Some(spec), ..Lease::default() }, since }
    }

    #[test]
    fn a_lease_can_be_acquired_if_it_is_ours_free_or_expired() {
        let since = Instant::now();
        let me = "me".to_owned();
        let later = |seconds| since + Duration::from_secs(seconds);
        assert!(seen(Some("me"), since).can_acquire(&me, since));
        assert!(seen(None, since).can_acquire(&me, since));
        assert!(seen(Some(""), since).can_acquire(&me, since));
        assert!(!seen(Some("other"), since).can_acquire(&me, later(14)));
        assert!(seen(Some("other"), since).can_acquire(&me, later(15)));
    }

    fn election() -> Election {
        Election {
            lease: "lease".to_owned(),
            namespace: "a".to_owned(),
            identity: "me".to_owned(),
            duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry: Duration::from_secs(2),
        }
    }

    async fn server() -> (TcpListener, Client) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let client = Client::try_from(kube::Config::new(address.parse().unwrap())).unwrap();
        (listener, client)
    }

    /// Accepts `count` connections and never responds.
    async fn swallow(listener: &TcpListener, count: usize) {
        let mut connections = Vec::new();
        while connections.len() < count {
            connections.push(listener.accept().await.unwrap());
        }
    }

    /// The paused clock advances only when all tasks are waiting.
    #[tokio::test(start_paused = true)]
    async fn an_api_server_that_does_not_answer_is_asked_again() {
        let ((listener, client), election) = (server().await, election());
        tokio::select! {
            _ = Candidate::stand(&client, &election) => panic!("nobody answered"),
            () = swallow(&listener, 3) => {}
        }
        let leases = Api::namespaced(client, "a");
        let mut candidate = Candidate { leases, election, seen: None, renewed: Instant::now(), predecessor: None };
        tokio::select! {
            () = candidate.elected() => panic!("nobody answered"),
            () = swallow(&listener, 3) => {}
        }
        candidate.renewed = Instant::now();
        tokio::join!(candidate.lost(), swallow(&listener, 2));
        let begin = Instant::now();
        candidate.resign().await;
        assert!(begin.elapsed() <= Duration::from_secs(11), "{:?}", begin.elapsed());
    }

    /// Runs an API server with a single lease, which any client may replace.
    async fn keep(listener: TcpListener, lease: Value) {
        let lease = Arc::new(Mutex::new(lease));
        let answer = service_fn(move |request: Request<Incoming>| {
            let lease = Arc::clone(&lease);
            async move {
                let body = request.into_body().collect().await?.to_bytes();
                let mut lease = lease.lock().unwrap();
                if let Ok(mut new) = serde_json::from_slice::<Value>(&body) {
                    let version: u64 = lease["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap();
                    new["metadata"]["resourceVersion"] = json!((version + 1).to_string());
                    *lease = new;
                }
                Ok::<_, hyper::Error>(Response::new(Full::new(Bytes::from(lease.to_string()))))
            }
        });
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer.clone()));
        }
    }

    /// A container that restarts in its pod finds its own name in the lease.
    #[tokio::test]
    async fn a_new_leader_knows_when_the_last_one_was_seen_even_under_its_own_name() {
        for holder in ["me", ""] {
            let ((listener, client), election) = (server().await, election());
            let spec = json!({"holderIdentity": holder, "leaseDurationSeconds": 15});
            let lease = json!({"metadata": {"name": "lease", "resourceVersion": "41"}, "spec": spec});
            let keeping = tokio::spawn(keep(listener, lease));
            let mut candidate = Candidate::stand(&client, &election).await.unwrap();
            candidate.elected().await;
            assert_eq!(candidate.predecessor(), Some("41"), "held by {holder:?}");
            assert_eq!(candidate.attempt().await.unwrap(), LeaseState::Leads);
            assert_eq!(candidate.predecessor(), Some("41"), "its own renewals are no predecessor");
            keeping.abort();
        }
    }

    #[tokio::test]
    async fn a_write_conflict_ends_the_leadership_only_if_the_lease_has_another_holder() {
        for (holder, expected) in [("me", None), ("other", Some(LeaseState::StandsBy))] {
            let ((listener, client), election) = (server().await, election());
            let current = Arc::new(Mutex::new("me"));
            let answer = service_fn(move |request: Request<Incoming>| {
                let current = Arc::clone(&current);
                async move {
                    let is_write = request.method() != hyper::Method::GET;
                    request.into_body().collect().await?;
                    let (code, body) = if is_write {
                        *current.lock().unwrap() = holder;
                        (409, json!({"kind": "Status", "status": "Failure", "reason": "Conflict", "code": 409}))
                    } else {
                        let spec = json!({"holderIdentity": *current.lock().unwrap(), "leaseDurationSeconds": 15});
                        (200, json!({"metadata": {"name": "lease", "resourceVersion": "1"}, "spec": spec}))
                    };
                    let response = Response::builder().status(code).body(Full::new(Bytes::from(body.to_string())));
                    Ok::<_, hyper::Error>(response.unwrap())
                }
            });
            tokio::spawn(async move {
                loop {
                    let (stream, _) = listener.accept().await.unwrap();
                    tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer.clone()));
                }
            });
            let mut candidate = Candidate::stand(&client, &election).await.unwrap();
            // An error makes the leader try again.
            assert_eq!(candidate.attempt().await.ok(), expected, "held by {holder}");
        }
    }

    #[tokio::test]
    async fn a_candidate_that_may_not_read_the_lease_fails() {
        let ((listener, client), election) = (server().await, election());
        let refuse = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            // Read the request first: the client treats an unsolicited response as a broken connection.
            let _ = stream.read(&mut [0; 4096]).await.unwrap();
            let body =
                r#"{"kind": "Status", "status": "Failure", "message": "no", "reason": "Forbidden", "code": 403}"#;
            let head = format!("HTTP/1.1 403 Forbidden\r\nContent-Length: {}\r\n\r\n", body.len());
            stream.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
            stream
        };
        let (candidate, _stream) = tokio::join!(Candidate::stand(&client, &election), refuse);
        assert!(candidate.err().expect("it is refused").to_string().contains("read the Lease a/lease"));
    }
}
