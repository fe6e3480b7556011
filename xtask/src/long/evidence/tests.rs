//! Records results in a small git repository, and changes its files.

use super::*;

const COVERED: &str = "broker/core/quorum/lib.rs";

struct Repository(tempfile::TempDir);

impl Repository {
    fn new() -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        repository.git(&["init"]);
        repository.write(PAGE, "|---|---|---|---|\n");
        repository.commit("README.md");
        repository
    }

    fn git(&self, arguments: &[&str]) {
        let mut git = Command::new("git");
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").args(["-c", "user.name=test", "-c", "user.email=test@example.com"]);
        program::run(git.args(arguments).current_dir(&self.0)).unwrap();
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn commit(&self, file: &str) {
        self.write(file, file);
        self.git(&["add", "--all"]);
        self.git(&["commit", "--message", file]);
    }

    fn observe(&self) -> Checkout {
        Checkout::observe_in(self.0.path().to_owned(), Workspace::default()).unwrap()
    }

    fn record(&self, name: &'static str, verdict: Verdict) {
        let failure = (verdict == Verdict::Failed).then(String::new);
        let finding =
            Finding { name, figure: "a | b\nc".to_owned(), failure, is_shortened: verdict != Verdict::Passed };
        self.observe().record(&finding).unwrap();
    }

    fn quorum(&self) -> String {
        let checkout = self.observe();
        checkout.status(catalogue::find("quorum").unwrap(), &checkout.results().unwrap(), "HEAD").unwrap().to_string()
    }

    #[track_caller]
    fn assert_refused(&self, reason: &str) {
        let error = self.observe().ensure_releasable("HEAD").unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_result_expires_with_its_code_or_its_commit() {
    let repository = Repository::new();
    repository.record("quorum", Verdict::Passed);
    repository.commit("operator/lib.rs");
    assert_eq!(repository.quorum(), "passed, with the current code");
    repository.commit(COVERED);
    assert_eq!(repository.quorum(), "passed, 2 commits ago");
    repository.record("quorum", Verdict::Passed);
    repository.git(&["commit", "--amend", "--message", "rewritten"]);
    assert_eq!(repository.quorum(), "passed, at a commit outside this history");
}

#[test]
fn runs_that_end_together_are_all_recorded() {
    let repository = &Repository::new();
    let names = ["fire", "fuzz", "opa", "quorum"];
    std::thread::scope(|scope| {
        for name in names {
            scope.spawn(move || repository.record(name, Verdict::Passed));
        }
    });
    let rows = repository.observe().results().unwrap().rows;
    assert_eq!(names.map(|name| rows[name].verdict), [Verdict::Passed; 4]);
}

#[test]
fn a_run_of_uncommitted_code_is_not_recorded() {
    let repository = Repository::new();
    repository.write(COVERED, "untracked");
    repository.record("quorum", Verdict::Passed);
    repository.commit(COVERED);
    repository.write(COVERED, "modified");
    repository.record("quorum", Verdict::Passed);
    assert_eq!(repository.quorum(), "no evidence");
}

#[test]
fn a_shortened_pass_replaces_neither_a_failure_nor_a_fresh_pass() {
    let repository = Repository::new();
    for (verdict, expected) in [
        (Verdict::Shortened, "shortened"),
        (Verdict::Passed, "passed"),
        (Verdict::Shortened, "passed"),
        (Verdict::Failed, "FAILED"),
        (Verdict::Shortened, "FAILED"),
        (Verdict::Passed, "passed"),
    ] {
        repository.record("quorum", verdict);
        assert_eq!(repository.quorum(), format!("{expected}, with the current code"));
    }
}

#[test]
fn a_release_needs_committed_fresh_full_passes_and_the_whole_history() {
    let repository = Repository::new();
    for (verdict, earlier) in
        [(Verdict::Shortened, "no evidence"), (Verdict::Failed, "shortened"), (Verdict::Passed, "FAILED")]
    {
        for run in RUNS.iter().filter(|run| run.guards_release) {
            repository.record(run.name, verdict);
        }
        repository.assert_refused(&format!("quorum: {earlier}"));
        repository.commit("README.md");
    }
    repository.observe().ensure_releasable("HEAD").unwrap();
    repository.commit(COVERED);
    repository.assert_refused("quorum: passed, 2 commits ago");
    repository.observe().ensure_releasable("HEAD~").unwrap();

    let shallow = Repository(tempfile::tempdir().unwrap());
    shallow.git(&["clone", "--depth=1", &format!("file://{}", repository.0.path().display()), "."]);
    shallow.assert_refused("git fetch --unshallow");
}
