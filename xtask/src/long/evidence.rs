//! Relates the results of long runs to the git history: which may be recorded, which are fresh, and which block a release.

#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::process::Command;
use std::{fmt, fs};

use anyhow::{Context, Result, bail, ensure};

use super::Finding;
use super::catalogue::{self, RUNS};
use super::coverage::{self, Workspace};
use super::results::{PAGE, Results, Row, Verdict};
use super::steps::Run;
use crate::{place, program};

/// The state of a checkout at one moment.
pub(super) struct Checkout {
    root: PathBuf,
    workspace: Workspace,
    commit: String,
    /// The changed and untracked files, except pages.
    pub(super) uncommitted: Vec<String>,
}

/// The state of a run's row, seen from a commit.
pub(super) struct Status {
    pub(super) run: &'static Run,
    pub(super) verdict: Verdict,
    /// The number of commits since the run. `None` if the row has no commit of this history.
    pub(super) age: Option<u64>,
    /// Whether all files that the run covers are still the same.
    pub(super) is_fresh: bool,
}

impl Checkout {
    pub(super) fn observe() -> Result<Self> {
        Self::observe_in(place::checkout().to_owned(), Workspace::read()?)
    }

    fn observe_in(root: PathBuf, workspace: Workspace) -> Result<Self> {
        let mut checkout = Self { root, workspace, commit: String::new(), uncommitted: Vec::new() };
        checkout.commit = checkout.git(&["rev-parse", "--short=8", "HEAD"])?.trim().to_owned();
        let status = checkout.git(&["status", "--porcelain", "-z", "--no-renames", "--untracked-files=all"])?;
        let files = status.split_terminator('\0').filter_map(|line| line.get("XY ".len()..));
        checkout.uncommitted = files.filter(|file| !coverage::is_page(file)).map(str::to_owned).collect();
        Ok(checkout)
    }

    pub(super) fn has_uncommitted_changes(&self, run: &Run) -> bool {
        self.workspace.covers_any(run.folders, &self.uncommitted)
    }

    /// Records the result of a run that began in this state, if it is evidence. Returns a message for the user.
    pub(super) fn record(&self, finding: &Finding) -> Result<String> {
        let run = catalogue::find(finding.name).expect("every run is in the catalogue");
        if self.has_uncommitted_changes(run) {
            return Ok("not recorded: the run covers files with uncommitted changes".to_owned());
        }
        // Another run may end at the same time. The lock is released when the file is dropped.
        let page = fs::File::open(self.root.join(PAGE)).with_context(|| format!("open {PAGE}"))?;
        page.lock().with_context(|| format!("lock {PAGE}"))?;
        let mut results = self.results()?;
        let earlier = self.status(run, &results, &self.commit)?;
        let verdict = finding.verdict();
        if verdict == Verdict::Shortened && (earlier.verdict == Verdict::Failed || earlier.is_fresh_pass()) {
            return Ok(format!("not recorded: only a full run replaces this row ({earlier})"));
        }
        let figure = finding.figure.clone();
        results.rows.insert(run.name.to_owned(), Row { commit: self.commit.clone(), verdict, figure });
        fs::write(self.root.join(PAGE), results.to_string()).with_context(|| format!("write {PAGE}"))?;
        Ok(format!("recorded in {PAGE}: {} at {}", verdict.as_str(), self.commit))
    }

    /// Returns the status of every run at the current commit.
    pub(super) fn statuses(&self) -> Result<Vec<Status>> {
        self.ensure_history()?;
        let results = self.results()?;
        RUNS.iter().map(|run| self.status(run, &results, &self.commit)).collect()
    }

    /// Fails unless the page of `commit` has a fresh pass for each run of the release set.
    pub(super) fn ensure_releasable(&self, commit: &str) -> Result<()> {
        self.ensure_history()?;
        let page = self.git(&["show", "--end-of-options", &format!("{commit}:{PAGE}")]);
        let results = Results::parse(&page.context("this clone must have the commit of the release")?)?;
        let mut blockers = Vec::new();
        for run in RUNS.iter().filter(|run| run.guards_release) {
            let status = self.status(run, &results, commit)?;
            if !status.is_fresh_pass() {
                blockers.push(format!("  {}: {status}\n", run.name));
            }
        }
        if blockers.is_empty() {
            return Ok(());
        }
        bail!(
            "a release needs a fresh, full pass of these long runs:\n{}\
             Run `cargo xtask long --stale --release --minutes 300`, and commit {PAGE}",
            blockers.concat()
        )
    }

    fn status(&self, run: &'static Run, results: &Results, at: &str) -> Result<Status> {
        let Row { commit, verdict, .. } = results.rows.get(run.name).cloned().unwrap_or_default();
        if self.git(&["merge-base", "--is-ancestor", &commit, at]).is_err() {
            return Ok(Status { run, verdict, age: None, is_fresh: false });
        }
        let age = self.git(&["rev-list", "--count", &format!("{commit}..{at}")])?.trim().parse()?;
        let changed = self.git(&["diff", "--name-only", "-z", "--no-renames", &commit, at, "--"])?;
        let changed: Vec<String> = changed.split_terminator('\0').map(str::to_owned).collect();
        Ok(Status { run, verdict, age: Some(age), is_fresh: !self.workspace.covers_any(run.folders, &changed) })
    }

    fn ensure_history(&self) -> Result<()> {
        ensure!(
            self.git(&["rev-parse", "--is-shallow-repository"])?.trim() == "false",
            "checking the long runs needs the whole history, and this clone is shallow; run `git fetch --unshallow`"
        );
        Ok(())
    }

    fn results(&self) -> Result<Results> {
        Results::parse(&fs::read_to_string(self.root.join(PAGE)).with_context(|| format!("read {PAGE}"))?)
    }

    fn git(&self, arguments: &[&str]) -> Result<String> {
        program::output(Command::new("git").args(arguments).current_dir(&self.root))
    }
}

impl Status {
    pub(super) fn is_fresh_pass(&self) -> bool {
        self.is_fresh && self.verdict == Verdict::Passed
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.verdict.as_str())?;
        match self.age {
            None if self.verdict == Verdict::Missing => Ok(()),
            None => write!(f, ", at a commit outside this history"),
            Some(_) if self.is_fresh => write!(f, ", with the current code"),
            Some(1) => write!(f, ", 1 commit ago"),
            Some(age) => write!(f, ", {age} commits ago"),
        }
    }
}
