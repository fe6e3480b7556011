//! Reaches the pods and Services of one namespace from outside Kubernetes, through `kubectl port-forward`.
//!
//! Clients keep the names that brokers and Services have, so TLS verifies those. A tunnel is opened on loopback when its name is first
//! dialed, is shared by all connections of the process, and is opened again by the first connection after it has ended.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use ottla_client::{PendingAddress, Resolver};
use tokio::sync::watch;

use crate::plugin;

/// Runs kubectl, and kills its process group once the standard input is closed. The kernel closes that however this process
/// ends, so no kubectl is left behind, not even one that a wrapper script has started.
const TETHERED: &str = r#"exec 3<&0
(read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 &
exec kubectl "$@" </dev/null 2>&1 3<&-"#;

/// The time after which a kubectl that has not opened its port is replaced. The API server waits as long for a machine.
const OPENING_MAX: Duration = Duration::from_secs(30);
/// The shortest time between two starts for one destination. Clients retry faster than the API server should be asked.
const START_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The messages with which kubectl reports that its pod is out of reach. It does not always exit after them.
const BREAKS: [&str; 3] =
    ["error creating error stream", "error creating forwarding stream", "error occurred forwarding"];

/// The tunnels of this process, by the arguments of their kubectl.
static TUNNELS: Mutex<BTreeMap<Vec<String>, Tunnel>> = Mutex::new(BTreeMap::new());

/// The way into one namespace.
#[derive(Clone, Debug)]
pub(crate) struct Tunnels {
    pub(crate) namespace: String,
    /// The context of kubectl. It is named in each call, because the current one may change while a command runs.
    pub(crate) context: Option<String>,
    /// The pod and the port behind each address that brokers advertise in place of their pods' names.
    pub(crate) advertised: BTreeMap<String, (String, u16)>,
}

/// One kubectl, which is killed when this is dropped.
struct Tunnel {
    _tether: Option<ChildStdin>,
    started: Instant,
    state: watch::Receiver<State>,
}

#[derive(Clone)]
enum State {
    Opening,
    Open(SocketAddr),
    /// Holds the last words of kubectl.
    Closed(String),
}

/// Returns whether this process has tried to open a tunnel.
pub(crate) fn are_used() -> bool {
    !TUNNELS.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
}

impl Resolver for Tunnels {
    fn resolve<'a>(&'a self, address: &'a str) -> PendingAddress<'a> {
        Box::pin(async move {
            let Some((object, port)) = self.destination(address) else { return Ok(None) };
            let mut state = self.tunnel(&object, port)?;
            let opening = state.wait_for(|state| !matches!(state, State::Opening));
            let reason = match tokio::time::timeout(OPENING_MAX, opening).await.map(|found| found.map(|it| it.clone()))
            {
                Ok(Ok(State::Open(entrance))) => return Ok(Some(entrance)),
                Ok(Ok(State::Closed(reason))) => reason,
                _ => "it has opened no port".to_owned(),
            };
            Err(self.explain(&object, &reason))
        })
    }
}

impl Tunnels {
    /// Leads the HTTP connections of this process through the tunnels too.
    pub(crate) fn carry_http(&self) {
        let tunnels = self.clone();
        ottla_http::set_resolver(move |address: String| {
            let tunnels = tunnels.clone();
            async move { tunnels.resolve(&address).await }
        });
    }

    /// Returns the pod or Service behind an address, with its port. Any other address is dialed directly.
    fn destination(&self, address: &str) -> Option<(String, u16)> {
        if let Some((pod, port)) = self.advertised.get(address) {
            return Some((format!("pod/{pod}"), *port));
        }
        let (host, port) = address.rsplit_once(':')?;
        let object = match host.split('.').collect::<Vec<_>>()[..] {
            [name, namespace, "svc", ..] if namespace == self.namespace => format!("service/{name}"),
            [name, _, namespace, "svc", ..] if namespace == self.namespace => format!("pod/{name}"),
            _ => return None,
        };
        Some((object, port.parse().ok()?))
    }

    /// Returns the state of the tunnel to a port, which is started if necessary.
    fn tunnel(&self, object: &str, port: u16) -> io::Result<watch::Receiver<State>> {
        let mut arguments = plugin::kubectl_options();
        arguments.extend(self.context.iter().map(|context| format!("--context={context}")));
        let (namespace, port) = (format!("--namespace={}", self.namespace), format!(":{port}"));
        arguments.extend([namespace.as_str(), "port-forward", "--address=127.0.0.1", object, &port].map(str::to_owned));
        let mut tunnels = TUNNELS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(tunnel) = tunnels.get(&arguments).filter(|tunnel| !tunnel.is_due()) {
            return Ok(tunnel.state.clone());
        }
        let tunnel = Tunnel::start(&arguments)?;
        let state = tunnel.state.clone();
        tunnels.insert(arguments, tunnel);
        Ok(state)
    }

    fn explain(&self, object: &str, reason: &str) -> io::Error {
        let namespace = &self.namespace;
        let failure = format!("kubectl cannot forward a port to {object}: {reason}");
        if reason.contains("forbidden") {
            let remedy =
                format!("you need the rights to get pods and to create pods/portforward in namespace {namespace}");
            return io::Error::new(io::ErrorKind::PermissionDenied, format!("{failure}; {remedy}"));
        }
        io::Error::other(failure)
    }
}

impl Tunnel {
    fn start(arguments: &[String]) -> io::Result<Tunnel> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", TETHERED, "ottla"]).args(arguments);
        // In a group of its own, kubectl survives Ctrl-C, after which a consumer still commits its offsets.
        shell.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = shell.spawn()?;
        let (sender, state) = watch::channel(State::Opening);
        let tunnel = Tunnel { _tether: child.stdin.take(), started: Instant::now(), state };
        // A thread outlasts both a connection that gives up early and the runtime of that connection.
        std::thread::Builder::new().spawn(move || follow(child, &sender))?;
        Ok(tunnel)
    }

    /// Returns whether the next connection should start another kubectl.
    fn is_due(&self) -> bool {
        match *self.state.borrow() {
            State::Opening => OPENING_MAX <= self.started.elapsed(),
            State::Open(_) => false,
            State::Closed(_) => START_INTERVAL_MIN <= self.started.elapsed(),
        }
    }
}

/// Derives the state of a tunnel from the output of its kubectl, which has a line for each connection too.
fn follow(mut kubectl: Child, state: &watch::Sender<State>) {
    let output = BufReader::new(kubectl.stdout.take().expect("standard output is piped"));
    let mut complaint = "it has ended".to_owned();
    for line in output.lines().map_while(Result::ok) {
        let entrance = line.strip_prefix("Forwarding from ").and_then(|rest| rest.split(' ').next()?.parse().ok());
        if let Some(entrance) = entrance {
            state.send_replace(State::Open(entrance));
        } else if BREAKS.iter().any(|words| line.contains(words)) {
            state.send_replace(State::Closed(line));
        } else if !line.trim().is_empty() && !line.starts_with("Handling connection") {
            complaint = line.trim_start_matches("error: ").to_owned();
        }
    }
    state.send_replace(State::Closed(complaint));
    let _ = kubectl.wait();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_the_namespace_are_forwarded() {
        let tunnels = Tunnels { namespace: "kafka".to_owned(), context: None, advertised: BTreeMap::new() };
        for (address, object) in [
            ("c-a-0.c-kafka-brokers.kafka.svc:9093", Some("pod/c-a-0")),
            ("c-a-0.c-kafka-brokers.kafka.svc.cluster.local:9093", Some("pod/c-a-0")),
            ("c-a-tls-0.kafka.svc:9093", Some("service/c-a-tls-0")),
            ("c-a-0.c-kafka-brokers.other.svc:9093", None),
            ("broker.kafka.example.com:9093", None),
            ("10.0.0.1:9093", None),
        ] {
            assert_eq!(tunnels.destination(address), object.map(|object| (object.to_owned(), 9093)), "{address}");
        }
    }
}
