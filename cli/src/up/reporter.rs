//! Follows the view of a supervisor, and reports the start of its clusters and the problems that edits cause.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use ottla_crds::Part;
use ottla_crds::raw::WorkerResource;
use ottla_crds::shared::ServerStatus;
use ottla_local::{View, folder};
use ottla_model::finding::Reason;
use ottla_model::hibernation::{HIBERNATED, HIBERNATING, WAKING};
use ottla_plan::status::OUTAGES;
use ottla_plan::topics::topic_name;

use crate::clusters::{self, Resource, listeners, place_of, readiness};
use crate::output::count;
use crate::print::{one_line, print_error, print_line};

/// The time for which a node must be failing before it is reported.
const FAILING_MIN: Duration = Duration::from_secs(2);
/// The time for which a node may keep failing before a command stops waiting. It allows for several new attempts.
const FAILING_MAX: Duration = Duration::from_secs(30);
/// The time for which the same steps may be pending, with all nodes ready, before a command stops waiting.
const STALLED_MAX: Duration = Duration::from_secs(300);
/// The same limit while a process runs but is not ready. It is longer, because a node may be recovering its logs.
const UNREADY_MAX: Duration = Duration::from_secs(900);
/// The time without output after which the pending steps are reported.
const SILENCE: Duration = Duration::from_secs(10);
/// The shortest interval between lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The most problems that are printed at once. One mistake in a template may be in thousands of topics.
const PROBLEMS_MAX: usize = 20;

/// The states of connectors and Schemas that wait for their workers or registry, which report their own problems.
const WAITING: [&str; 2] = ["WorkersNotReady", "RegistryNotReady"];
/// The states in which a resource is as its manifest asks.
const AS_ASKED: [&str; 4] = ["Ready", "Paused", "Unmanaged", HIBERNATED];

/// The result of [`folder::view_stamp`].
type Stamp = Option<(u64, u64, SystemTime)>;

/// The latest view of one supervisor.
pub(super) struct Watch {
    state: PathBuf,
    process: u32,
    stamp: Stamp,
    view: Option<View>,
}

impl Watch {
    pub(super) fn new(state: &Path, process: u32) -> Watch {
        Watch { state: state.to_owned(), process, stamp: None, view: None }
    }

    /// Watches a new supervisor, and ignores the view from before its start. In a container that restarts, the killed
    /// supervisor had the same process id.
    pub(super) fn after(state: &Path, process: u32, earlier: Stamp) -> Watch {
        Watch { stamp: earlier, ..Watch::new(state, process) }
    }

    /// Returns the view and whether it is new, once the supervisor has written one.
    pub(super) fn poll(&mut self) -> Option<(&View, bool)> {
        let stamp = folder::view_stamp(&self.state);
        let is_new = std::mem::replace(&mut self.stamp, stamp) != stamp;
        if is_new {
            self.view = clusters::view(&self.state).ok().filter(|view| view.process == self.process);
        }
        Some((self.view.as_ref()?, is_new))
    }
}

/// Reports the progress of the clusters, printing each line once.
pub(super) struct Reporter {
    began: Instant,
    last_output: Instant,
    /// The lines that were already reported or are suppressed.
    lines: BTreeSet<String>,
    /// When each node began to fail, and whether that was reported. A node that restarts immediately is not reported.
    failing_since: BTreeMap<String, (Instant, bool)>,
    /// True once the start is over: everything became ready or failed.
    is_over: bool,
    /// The last line of progress.
    progress: Option<String>,
    /// The pending steps of the last view, and the lengthy steps of its nodes.
    pending: Vec<String>,
    /// When they last changed.
    pending_since: Instant,
    /// True if the report names the nodes and resources that are ready, and ends with commands to try.
    announces_readiness: bool,
}

impl Reporter {
    pub(super) fn new() -> Reporter {
        let (began, (lines, failing_since, progress)) = (Instant::now(), Default::default());
        Reporter {
            began,
            last_output: began,
            lines,
            failing_since,
            is_over: false,
            progress,
            pending: Vec::new(),
            pending_since: began,
            announces_readiness: true,
        }
    }

    pub(super) fn after_deletion() -> Reporter {
        Reporter { announces_readiness: false, ..Reporter::new() }
    }

    pub(super) fn is_late(&self, timeout: Option<Duration>) -> bool {
        timeout.is_some_and(|timeout| timeout <= self.began.elapsed())
    }

    /// Returns why a command should stop waiting although nothing was refused. A timeout replaces [`STALLED_MAX`] and
    /// [`UNREADY_MAX`].
    pub(super) fn reason_to_give_up(&self, watch: &Watch, timeout: Option<Duration>) -> Option<String> {
        // The background process reports its errors to this one until it has written a view.
        let view = watch.view.as_ref()?;
        for node in &view.nodes {
            if let Some(trouble) = &node.trouble
                && self.failing_since.get(&node.name).is_some_and(|(since, _)| FAILING_MAX <= since.elapsed())
            {
                return Some(format!("{} keeps failing: {}", node.name, one_line(trouble)));
            }
        }
        // The supervisor has its own limit for lengthy steps, such as the download of plugins.
        if timeout.is_none()
            && UNREADY_MAX <= self.pending_since.elapsed()
            && view.nodes.iter().all(|node| node.activity.is_none())
            && let Some(node) = view.nodes.iter().find(|node| !node.is_ready)
        {
            return Some(format!(
                "timed out: {} is not ready (see {}; --timeout allows more time)",
                node.name, node.log
            ));
        }
        let is_stalled = timeout.is_none()
            && !view.pending.is_empty()
            && view.nodes.iter().all(|node| node.is_ready)
            && STALLED_MAX <= self.pending_since.elapsed();
        (is_stalled || self.is_late(timeout)).then(|| format!("timed out: {}", awaited(view)))
    }

    /// Reports the news. At the end of the start, it returns whether everything is as the manifests ask.
    pub(super) fn follow(&mut self, watch: &mut Watch) -> Option<bool> {
        // The periodic reconciliations of a running cluster are no news.
        let progress = folder::progress(&watch.state).filter(|_| !self.is_over);
        if let Some(line) = &progress
            && progress != self.progress
            && PROGRESS_INTERVAL < self.last_output.elapsed()
        {
            print_error(&format!("  … {}", one_line(line)));
            (self.progress, self.last_output) = (progress.clone(), Instant::now());
        }
        let (view, is_new) = watch.poll()?;
        // Looking at thousands of topics is too slow for every poll.
        let is_news = self.report_nodes(view) || is_new;
        if self.is_over {
            if is_news {
                self.report_changes(view);
            }
            return None;
        }
        if is_news || (progress.is_none() && SILENCE < self.last_output.elapsed()) {
            self.report_start(view);
        }
        self.is_over.then(|| is_as_asked(view))
    }

    /// Reports failures and lengthy steps of nodes. Returns whether a failure is new.
    fn report_nodes(&mut self, view: &View) -> bool {
        let mut has_failed = false;
        self.failing_since.retain(|name, _| view.nodes.iter().any(|node| node.name == *name && !node.is_ready));
        for (name, trouble) in view.nodes.iter().filter_map(|node| Some((&node.name, node.trouble.as_ref()?))) {
            let (since, is_reported) =
                self.failing_since.entry(name.clone()).or_insert_with(|| (Instant::now(), false));
            if FAILING_MIN < since.elapsed() && !std::mem::replace(is_reported, true) {
                print_error(&format!("  ✗ {name}: {trouble}"));
                has_failed = true;
            }
        }
        for (name, activity) in view.nodes.iter().filter_map(|node| Some((&node.name, node.activity.as_ref()?))) {
            self.once(&activity_line(name, activity), &activity_line(name, activity));
        }
        has_failed
    }

    fn report_start(&mut self, view: &View) {
        let seconds = self.began.elapsed().as_secs_f64();
        for node in view.nodes.iter().filter(|node| node.is_ready) {
            if self.announces_readiness {
                self.once(&node.name, &format!("  ✓ {} is ready ({seconds:.1} s)", node.name));
            }
        }
        let activities = view.nodes.iter().filter_map(|node| node.activity.as_ref());
        let pending: Vec<String> = view.pending.iter().chain(activities).cloned().collect();
        if self.pending != pending {
            self.pending = pending;
            self.pending_since = Instant::now();
        }
        let mut words = view.kafkas.iter().map(|kafka| readiness(kafka).0);
        // Topics and users are served once their cluster is ready.
        let mut served = view.topics.iter().map(readiness).chain(view.users.iter().map(readiness));
        let is_served = !is_ready(view) || (!view.is_behind && served.all(|(word, _)| word != "Pending"));
        if words.all(|word| is_settled(&word))
            && is_served
            && (view.pending.is_empty() || self.is_blocked(view))
            && (!is_ready(view) || self.are_clients_settled(view))
        {
            self.is_over = true;
            return self.conclude(view, seconds);
        }
        if SILENCE < self.last_output.elapsed() {
            self.last_output = Instant::now();
            print_error(&format!("  … {}", awaited(view)));
        }
    }

    /// Returns whether something that the pending steps may depend on has failed, or is hibernated.
    fn is_blocked(&self, view: &View) -> bool {
        let is_hibernated = !view.kafkas.is_empty() && view.kafkas.iter().all(|kafka| readiness(kafka).0 == HIBERNATED);
        if is_hibernated && hosts(view).any(|host| !is_settled(&readiness(host).0)) {
            return true;
        }
        let mut owners = view.kafkas.iter().map(readiness).chain(hosts(view).map(readiness));
        self.is_client_failing(view) || owners.any(|(word, _)| is_settled(&word) && !AS_ASKED.contains(&word.as_str()))
    }

    fn is_client_failing(&self, view: &View) -> bool {
        let is_failing = |name: &String| self.failing_since.get(name).is_some_and(|(_, is_reported)| *is_reported);
        view.nodes.iter().any(|node| (node.roles == ["worker"] || node.roles == ["server"]) && is_failing(&node.name))
    }

    /// Returns whether all workers, servers, connectors and Schemas have become ready or failed.
    fn are_clients_settled(&self, view: &View) -> bool {
        let are_ready = hosts(view).all(|host| readiness(host).0 == "Ready");
        let are_hosts_settled = hosts(view).all(|host| is_settled(&readiness(host).0));
        let are_hosted_settled = hosted(view).all(|(_, (word, _))| is_settled(&word));
        self.is_client_failing(view) || (are_hosts_settled && (!are_ready || are_hosted_settled))
    }

    /// Reports the failures and warnings that result from edits to the manifests.
    fn report_changes(&mut self, view: &View) {
        let present = [failures(view), clusters::warnings(view)].concat();
        // Forget resolved problems, so that they are reported if they recur.
        let activities = view.nodes.iter().filter_map(|node| Some(activity_line(&node.name, node.activity.as_ref()?)));
        let lasting: BTreeSet<String> = activities.chain(present.iter().cloned()).collect();
        self.lines.retain(|line| lasting.contains(line));
        self.report_problems(present);
    }

    fn report_problems(&mut self, mut problems: Vec<String>) {
        problems.retain(|line| self.lines.insert(line.clone()));
        problems.iter().take(PROBLEMS_MAX).for_each(|line| print_error(line));
        if PROBLEMS_MAX < problems.len() {
            print_error(&format!("and {} more: `ottla status` shows them", problems.len() - PROBLEMS_MAX));
        }
    }

    fn once(&mut self, key: &str, text: &str) {
        if self.lines.insert(key.to_owned()) {
            self.last_output = Instant::now();
            print_error(text);
        }
    }

    fn conclude(&mut self, view: &View, seconds: f64) {
        for kafka in view.kafkas.iter().filter(|kafka| self.announces_readiness && readiness(*kafka).0 == "Ready") {
            print_line(&format!("{} is ready after {seconds:.1} s", kafka.name()));
            for [name, addresses, security] in listeners(kafka) {
                print_line(&format!("  {addresses}  listener {name}: {security}"));
            }
        }
        for workers in hosts(view).filter(|workers| self.announces_readiness && readiness(*workers).0 == "Ready") {
            print_line(&format!("{} is ready after {seconds:.1} s", workers.name()));
            ServerStatus::decode(&workers.status).url.into_iter().for_each(|url| print_line(&format!("  {url}")));
        }
        let warnings = clusters::warnings(view);
        let number = warnings.len() + view.complaints.len();
        self.lines = warnings.into_iter().collect();
        self.report_problems([failures(view), refused_removals(view)].concat());
        if 0 < number {
            print_line(&format!("  {} about the manifests: `ottla status` shows them", count(number, "warning")));
        }
        if self.announces_readiness && is_ready(view) && !view.kafkas.is_empty() {
            let topic = view.topics.iter().find(|topic| readiness(*topic).0 == "Ready").map_or("TOPIC", topic_name);
            print_line(&format!(
                "\nTry next:\n  ottla produce {topic}     type lines, end with Ctrl-D\n  ottla consume {topic}     read them\n  \
                 ottla status\n  ottla down"
            ));
        }
    }
}

/// Returns whether a state is final rather than transitional.
fn is_settled(word: &str) -> bool {
    !["Pending", "Creating", "Updating", HIBERNATING, WAKING].contains(&word)
        && !WAITING.contains(&word)
        && !OUTAGES.contains(&word)
}

fn is_as_asked(view: &View) -> bool {
    states(view).all(|(_, (word, _))| AS_ASKED.contains(&word.as_str()))
        && are_clients_ready(view)
        && view.pending.is_empty()
        && refused_removals(view).is_empty()
}

/// Returns the pending steps, or else the reasons of the resources that only need time, as one line.
fn awaited(view: &View) -> String {
    let mut reasons: Vec<String> =
        view.pending.iter().take(PROBLEMS_MAX).map(|step| one_line(step).into_owned()).collect();
    if reasons.is_empty() {
        let all = states(view).chain(hosts(view).map(state)).chain(hosted(view));
        let unsettled = all.filter(|(_, (word, _))| !is_settled(word)).take(PROBLEMS_MAX);
        reasons
            .extend(unsettled.map(|(resource, (word, why))| format!("{}: {}", resource.name(), why.unwrap_or(word))));
    }
    reasons.extend(view.is_behind.then(|| "topics or users wait for the brokers to answer".to_owned()));
    reasons.join("; ")
}

/// Returns why nodes or their roles stay against the manifests. Their cluster is ready, and only has a warning.
fn refused_removals(view: &View) -> Vec<String> {
    let mut lines = Vec::new();
    for (resource, _) in view.kafkas.iter().map(state).chain(view.pools.iter().map(state)) {
        let conditions = resource.conditions();
        for condition in conditions.iter().filter(|condition| condition.reason() == Reason::ScaleDown.name()) {
            lines.push(format!("{}: {}", resource.name(), one_line(condition.message().unwrap_or_default())));
        }
    }
    lines
}

fn is_ready(view: &View) -> bool {
    view.kafkas.iter().all(|kafka| readiness(kafka).0 == "Ready")
}

fn are_clients_ready(view: &View) -> bool {
    hosts(view).map(state).chain(hosted(view)).all(|(_, (word, _))| AS_ASKED.contains(&word.as_str()))
}

/// Returns the resources that run workers or servers.
fn hosts(view: &View) -> impl Iterator<Item = &WorkerResource> {
    view.workers.iter().chain(&view.servers)
}

/// A resource, with its state in one word and the reason if it is not ready.
type State<'a> = (&'a dyn Resource, (String, Option<String>));

fn state(resource: &impl Resource) -> State<'_> {
    (resource, readiness(resource))
}

/// Returns the states of the connectors and Schemas.
fn hosted(view: &View) -> impl Iterator<Item = State<'_>> {
    view.connectors.iter().map(state).chain(view.schemas.iter().map(state))
}

/// Returns the states of the clusters, and of the topics, users and bindings that do not wait for them.
fn states(view: &View) -> impl Iterator<Item = State<'_>> {
    let is_ready = is_ready(view);
    let of_members = view.topics.iter().map(state).chain(view.users.iter().map(state));
    let of_members = of_members.filter(move |(_, (word, _))| is_ready || word != "Pending");
    let are_sources_ready = is_ready && view.users.iter().all(|user| readiness(user).0 == "Ready");
    let of_accesses = view.accesses.iter().filter(move |_| are_sources_ready).map(state);
    view.kafkas.iter().map(state).chain(of_members).chain(of_accesses)
}

fn activity_line(node: &str, activity: &str) -> String {
    format!("  … {node}: {activity}")
}

/// Returns the problems that do not resolve by themselves.
fn failures(view: &View) -> Vec<String> {
    let all = states(view).chain(hosts(view).map(state)).chain(hosted(view));
    let unready = all.filter(|(_, (word, _))| is_settled(word)).filter_map(|(resource, (word, why))| {
        let why = why?;
        Some(format!("{} is not ready ({word}): {why}{}", resource.name(), place_of(view, resource)))
    });
    unready.chain(view.complaints.iter().map(|complaint| one_line(complaint).into_owned())).collect()
}

#[cfg(test)]
mod tests {
    use ottla_local::view::Node;

    use super::*;

    fn watching(node: Node) -> Watch {
        let view = View { nodes: vec![node], pending: vec!["a step".to_owned()], ..View::default() };
        Watch { view: Some(view), ..Watch::new(Path::new("unused"), 1) }
    }

    #[test]
    fn a_process_that_never_becomes_ready_ends_the_wait() {
        let mut reporter = Reporter::new();
        reporter.pending_since -= UNREADY_MAX;
        let unready = watching(Node { name: "a".to_owned(), ..Node::default() });
        assert!(reporter.reason_to_give_up(&unready, None).unwrap().starts_with("timed out: a is not ready"));
        assert_eq!(reporter.reason_to_give_up(&unready, Some(Duration::MAX)), None);
        let busy = watching(Node { activity: Some("downloading".to_owned()), ..Node::default() });
        assert_eq!(reporter.reason_to_give_up(&busy, None), None);
    }

    #[test]
    fn a_wait_ends_with_its_cause_unless_a_node_is_still_starting() {
        let mut reporter = Reporter::new();
        reporter.pending_since -= STALLED_MAX;
        reporter.failing_since.insert("a".to_owned(), (reporter.pending_since, true));
        let starting = watching(Node { name: "a".to_owned(), ..Node::default() });
        assert_eq!(reporter.reason_to_give_up(&starting, None), None);
        assert_eq!(reporter.reason_to_give_up(&starting, Some(Duration::ZERO)).unwrap(), "timed out: a step");

        let stalled = watching(Node { is_ready: true, ..Node::default() });
        assert_eq!(reporter.reason_to_give_up(&stalled, None).unwrap(), "timed out: a step");
        assert_eq!(reporter.reason_to_give_up(&stalled, Some(Duration::MAX)), None);

        let failing = watching(Node { name: "a".to_owned(), trouble: Some("disk full".to_owned()), ..Node::default() });
        assert_eq!(reporter.reason_to_give_up(&failing, None).unwrap(), "a keeps failing: disk full");
    }
}
