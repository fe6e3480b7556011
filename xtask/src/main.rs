//! The project's automation: `cargo xtask --help`. This file only parses the command line. Each command has a module,
//! whose documentation says what it does, needs and leaves behind.

// These commands write to a terminal or a CI log, so printing is their output.
#![allow(clippy::print_stdout)]
// Nothing depends on a binary, so `pub` only means that another module may use the item.
#![allow(unreachable_pub)]

mod bench;
mod build;
mod chart;
mod codegen;
mod console;
mod crds;
mod dashboards;
mod demo;
mod dist;
mod docs;
mod images;
mod kubernetes;
mod lint;
mod long;
mod measure;
mod packages;
mod place;
mod program;
mod progress;
mod release;
mod test;
mod tidy;
mod tree;

use anyhow::Result;
use clap::{Parser, Subcommand};

/// Builds, tests, measures and releases Ottla.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

/// The commands, in the order in which a newcomer needs them.
#[derive(Subcommand)]
enum Task {
    /// Generate the Rust code for Kafka's messages from their schemas.
    Codegen {
        /// Write nothing; fail when a generated file is stale.
        #[arg(long)]
        check: bool,
    },
    /// Generate the CustomResourceDefinitions as YAML.
    Crds(crds::Arguments),
    /// Generate the chart's copy of the CRDs, its dashboards, and the plain YAML in deploy/.
    Chart(chart::Arguments),
    /// Build the console's page, or run it in a browser: journeys, a sample cluster, pictures.
    Console(console::Arguments),
    /// Run a real Kubernetes of one or more nodes on this machine.
    Kubernetes(kubernetes::Arguments),
    /// Build the images of the broker and the operator.
    Images(images::Arguments),
    /// Build and sign a release for amd64 and arm64: programs, images, chart, SBOMs, provenance and checksums.
    Dist(dist::Arguments),
    /// Publish the release that `dist` built in a registry.
    Release(release::Arguments),
    /// Build the documentation site and check its links.
    Docs(docs::Arguments),
    /// Set up Kubernetes and a cluster, produce and consume, kill the broker, and show that nothing is lost.
    Demo(demo::Arguments),
    /// Benchmark Apache Kafka and Ottla side by side, and write docs/internals/measurements.md.
    Bench(bench::Arguments),
    /// Run the short tier of tests, or the full one.
    Test(test::Arguments),
    /// Run a check that takes too long for CI, and record its result in docs/internals/runs.md.
    Long(long::Arguments),
    /// Check the sources: dependencies between crates, lengths, links and generated files.
    Tidy,
    /// Run all linters, check the generated files, and build the documentation.
    Lint {
        /// Only these checks.
        checks: Vec<lint::Check>,
    },
    /// Show the longest files and functions.
    Measure,
}

fn main() -> std::process::ExitCode {
    match run(Arguments::parse().task) {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            // Prints the chain of contexts without a backtrace, which would not help the person who ran the command.
            eprintln!("error: {error:#}");
            std::process::ExitCode::FAILURE
        }
    }
}

fn run(task: Task) -> Result<()> {
    match task {
        Task::Codegen { check } => codegen::run(check),
        Task::Crds(arguments) => crds::run(&arguments),
        Task::Chart(arguments) => chart::run(&arguments),
        Task::Console(arguments) => console::run(&arguments),
        Task::Kubernetes(arguments) => kubernetes::run(&arguments),
        Task::Images(arguments) => images::run(&arguments),
        Task::Dist(arguments) => dist::run(&arguments),
        Task::Release(arguments) => release::run(&arguments),
        Task::Docs(arguments) => docs::run(&arguments),
        Task::Demo(arguments) => demo::run(&arguments),
        Task::Bench(arguments) => bench::run(&arguments),
        Task::Test(arguments) => test::run(&arguments),
        Task::Long(arguments) => long::run(&arguments),
        Task::Tidy => tidy::run(),
        Task::Lint { checks } => lint::run(&checks),
        Task::Measure => measure::run(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_lines_in_the_pages_parse() {
        ottla_harness::pages::check_commands("cargo xtask", |words| Arguments::try_parse_from(words).map(drop))
            .unwrap();
    }
}
