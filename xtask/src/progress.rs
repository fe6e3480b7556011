//! Progress output: one line per step, with a spinner on a terminal and plain lines in a log.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

/// Without a terminal, a long step reports progress at this interval, so that CI does not take it for hung.
const SIGN_OF_LIFE: Duration = Duration::from_secs(30);

/// A step in progress. Dropping it without [`Step::done`] leaves its line unfinished, because an error message follows.
pub struct Step {
    name: String,
    began: Instant,
    reported_at: Instant,
    bar: Option<ProgressBar>,
}

/// Begins a step.
pub fn step(name: impl Into<String>) -> Step {
    let name = name.into();
    let bar = std::io::stderr().is_terminal().then(|| {
        let style = ProgressStyle::with_template("{spinner} {prefix} {wide_msg:.dim} {elapsed}")
            .expect("the template is well formed");
        let bar = ProgressBar::new_spinner().with_style(style).with_prefix(name.clone());
        bar.enable_steady_tick(Duration::from_millis(120));
        bar
    });
    if bar.is_none() {
        eprintln!("    {name} ...");
    }
    Step { name, began: Instant::now(), reported_at: Instant::now(), bar }
}

impl Step {
    /// Reports the step's progress.
    pub fn note(&mut self, note: impl Into<String>) {
        match &self.bar {
            Some(bar) => bar.set_message(note.into()),
            None if self.reported_at.elapsed() >= SIGN_OF_LIFE => {
                self.reported_at = Instant::now();
                eprintln!("    {} ... {} ({} s)", self.name, note.into(), self.began.elapsed().as_secs());
            }
            None => {}
        }
    }

    /// Marks the step as successful.
    pub fn done(self) {
        self.done_with("");
    }

    /// Marks the step as successful, with a result.
    pub fn done_with(self, result: &str) {
        let took = self.began.elapsed().as_secs_f64();
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
        let separator = if result.is_empty() { "" } else { ": " };
        eprintln!("  ✓ {}{separator}{result} ({took:.1} s)", self.name);
    }
}

impl Drop for Step {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
