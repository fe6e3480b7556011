//! The columns of the [catalogue](super::catalogue), and how a row is performed: each step is a command whose output
//! goes to a log in `target/long`, and gives the run's figure.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::catalogue::FULL_TESTS;
use super::{Finding, cargo};
use crate::packages::{self, Package};
use crate::test::binaries;
use crate::test::job::Job;
use crate::{kubernetes, place, program, progress};

/// Stands for the run's seed in its variables and in the arguments of cargo.
const SEED: &str = "{seed}";

/// The variables that the steps of a run get.
pub(super) type Variables = BTreeMap<&'static str, OsString>;

/// A long run.
pub(super) struct Run {
    pub(super) name: &'static str,
    pub(super) description: &'static str,
    pub(super) needs_root: bool,
    pub(super) packages: &'static [&'static [Package]],
    /// Fetches or builds other programs, and adds the variables that name them. Its errors are not recorded.
    pub(super) prepare: fn(&mut Variables) -> Result<()>,
    /// All steps run, even after one has failed.
    pub(super) steps: &'static [Step],
    /// Words of the form `NAME=VALUE`. The caller's environment overrides them, and the run then counts as shortened.
    pub(super) variables: &'static str,
    /// The figure is the sum of the numbers before these words in the output. Without them, it counts the tests.
    pub(super) unit: &'static str,
    /// The estimated duration on two cores. It includes compiling, except for the build that [`Step::Tests`] shares.
    pub(super) minutes: u64,
    /// The folders of its tests and of the programs that they start. [`super::coverage`] adds their dependencies.
    pub(super) folders: &'static [&'static str],
    /// Whether a release needs a fresh pass.
    pub(super) guards_release: bool,
}

/// A command of a run.
pub(super) enum Step {
    /// A test binary such as `tests/cluster/adoption`, or a crate's folder for all its binaries, and their arguments.
    /// The workspace is compiled as `cargo xtask test` does. A selection of packages would have other features, and
    /// compile the dependencies again.
    Tests(&'static str, &'static str),
    /// Cargo with these arguments.
    Cargo(&'static str),
    /// `cargo xtask` with these arguments, and with the programs of the tests.
    Xtask(&'static str),
    /// A function that returns its figures. It runs in a child process, so that it too has the variables and a log.
    Function(fn() -> Result<String>),
}

/// What the commands of a run have printed so far.
#[derive(Default)]
struct Tally {
    commands: usize,
    tests_passed: u64,
    units: u64,
    failures: Vec<String>,
}

impl Run {
    /// Returns the arguments of `cargo xtask` for a full run.
    pub(super) fn arguments(&self) -> Vec<&'static str> {
        (self.name != FULL_TESTS).then_some("long").into_iter().chain(self.name.split(' ')).collect()
    }

    /// Performs all steps. An error means that the run could not start, or matched no test.
    pub(super) fn perform(&self, seed: u64) -> Result<Finding> {
        // Otherwise the run would be recorded as failed.
        ensure!(!self.needs_root || rustix::process::geteuid().is_root(), "the run {} needs root", self.name);
        let seed = seed.to_string();
        let (mut variables, is_shortened) = self.resolve_variables(&seed, |name| std::env::var_os(name));
        packages::ensure(&self.packages.concat())?;
        (self.prepare)(&mut variables)?;
        let mut tally = Tally::default();
        for step in self.steps {
            let before = (tally.tests_passed, tally.failures.len());
            for mut command in self.commands(step, &seed)? {
                tally.listen(self, command.envs(&variables))?;
            }
            if let Step::Tests(path, arguments) = step {
                take_kubernetes_down(path)?;
                // A test binary succeeds when its filter matches nothing.
                ensure!(before != (tally.tests_passed, tally.failures.len()), "{path} {arguments} ran no test");
            }
        }
        let failure = (!tally.failures.is_empty()).then(|| tally.failures.join("\n"));
        ensure!(failure.is_some() || self.unit.is_empty() || 0 < tally.units, "no step reported {:?}", self.unit);
        let figure = if failure.is_none() {
            tally.figure(self.unit)
        } else if self.is_random() {
            format!("--seed {seed}")
        } else {
            String::new()
        };
        Ok(Finding { name: self.name, figure, failure, is_shortened })
    }

    /// Calls the function of [`Step::Function`], and prints its figures.
    pub(super) fn call_function(&self) -> Result<()> {
        for step in self.steps {
            if let Step::Function(function) = step {
                println!("result: {}", function()?);
            }
        }
        Ok(())
    }

    /// Returns the variables, and whether `environment` has changed one.
    fn resolve_variables(&self, seed: &str, environment: impl Fn(&str) -> Option<OsString>) -> (Variables, bool) {
        let (mut variables, mut is_changed) = (Variables::new(), false);
        for word in self.variables.split_whitespace() {
            let (name, value) = word.split_once('=').expect("a variable has a value");
            let usual = OsString::from(value.replace(SEED, seed));
            let value = environment(name).unwrap_or_else(|| usual.clone());
            is_changed |= value != usual;
            variables.insert(name, value);
        }
        (variables, is_changed)
    }

    fn is_random(&self) -> bool {
        let has_seed = |step: &Step| matches!(step, Step::Cargo(arguments) if arguments.contains(SEED));
        self.variables.contains(SEED) || self.steps.iter().any(has_seed)
    }

    fn commands(&self, step: &Step, seed: &str) -> Result<Vec<Command>> {
        let command = match step {
            Step::Tests(path, arguments) => return tests(path, arguments),
            Step::Cargo(arguments) => cargo(&Vec::from_iter(arguments.replace(SEED, seed).split_whitespace())),
            Step::Xtask(arguments) => Job::xtask(&Vec::from_iter(arguments.split_whitespace())).command()?,
            Step::Function(_) => {
                let mut xtask = Command::new(std::env::current_exe().context("find xtask's own file")?);
                xtask.args(["long", self.name, "--function"]);
                xtask
            }
        };
        Ok(vec![command])
    }
}

/// Compiles the workspace, and returns the commands of a [`Step::Tests`].
pub(super) fn tests(path: &str, arguments: &str) -> Result<Vec<Command>> {
    let mut binaries = binaries::compile(&["--workspace"])?;
    binaries.retain(|binary| binary.folder() == path || binary.prefix().strip_suffix("::") == Some(path));
    let commands = binaries.into_iter().map(|binary| {
        let mut command = Job::test(binary).without_time_limit().command()?;
        command.arg("--nocapture").args(arguments.split_whitespace());
        Ok(command)
    });
    commands.collect()
}

/// Stops the Kubernetes that the tests in `path` have started. It may be a variant, and would disturb later runs.
fn take_kubernetes_down(path: &str) -> Result<()> {
    if path.starts_with("tests/end-to-end") {
        kubernetes::down()
    } else if path.starts_with("tests/kubernetes") {
        kubernetes::control_plane_down()
    } else {
        Ok(())
    }
}

impl Tally {
    /// Runs a command, and prints the lines that have figures.
    fn listen(&mut self, run: &Run, command: &mut Command) -> Result<()> {
        self.commands += 1;
        let folder = place::target().join("long");
        std::fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
        let log = folder.join(format!("{}-{}.log", run.name, self.commands));
        let mut step = progress::step(format!("{}, logged in {}", run.name, log.display()));
        let mut figures = Vec::new();
        let ran = program::run_logged(command, &log, |line| {
            if self.read(run, line) {
                figures.push(line.to_owned());
            }
            step.note(line);
        });
        step.done();
        for line in figures {
            println!("{line}");
        }
        self.failures.extend(ran.err().map(|error| format!("{error:#}")));
        Ok(())
    }

    /// Counts a line of output, and returns whether it has a figure. Tests mark further figures with a prefix.
    fn read(&mut self, run: &Run, line: &str) -> bool {
        if line.starts_with("test result: ") {
            self.tests_passed += number_before("passed;", line).unwrap_or(0);
        }
        let units = if run.unit.is_empty() { None } else { number_before(run.unit, line) };
        self.units += units.unwrap_or(0);
        units.is_some() || line.contains("result: ") || line.contains(&format!("{}: ", run.name))
    }

    fn figure(&self, unit: &str) -> String {
        match (unit, self.tests_passed) {
            ("", 0) => String::new(),
            ("", tests) => format!("{tests} tests passed"),
            _ => format!("{} {unit}", self.units),
        }
    }
}

fn number_before(words: &str, line: &str) -> Option<u64> {
    line.split_once(words)?.0.split_whitespace().last()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::long::catalogue::{USUAL, find};

    #[test]
    fn the_output_is_reduced_to_one_figure() {
        for (name, output, figure) in [
            ("fuzz", "Done 30 runs in 4 second(s)\nno runs\nDone 12 runs in 4 second(s)", "42 runs"),
            ("opa", "test result: ok. 1 passed; 0 failed\ntest result: ok. 2 passed; 0 failed", "3 tests passed"),
            ("package", "Finished", ""),
        ] {
            let (run, mut tally) = (find(name).unwrap(), Tally::default());
            for line in output.lines() {
                tally.read(run, line);
            }
            assert_eq!(tally.figure(run.unit), figure);
        }
    }

    #[test]
    fn another_value_of_a_variable_shortens_a_run() {
        let run = Run { variables: "MINUTES=20 SEED={seed}", ..USUAL };
        for (minutes, expected, is_shortened) in
            [(None, "20", false), (Some("20"), "20", false), (Some("1"), "1", true)]
        {
            let environment = |name: &str| if name == "MINUTES" { minutes.map(OsString::from) } else { None };
            let variables = Variables::from([("MINUTES", expected.into()), ("SEED", "7".into())]);
            assert_eq!(run.resolve_variables("7", environment), (variables, is_shortened));
        }
    }

    #[test]
    fn a_failed_step_fails_the_run_and_gives_its_seed() {
        let steps = &[Step::Cargo("--no-such-option {seed}"), Step::Cargo("--version")];
        let finding = Run { name: "failing", steps, ..USUAL }.perform(7).unwrap();
        assert_eq!(finding.figure, "--seed 7");
        assert!(finding.failure.unwrap().contains("--no-such-option 7 failed"));
    }
}
