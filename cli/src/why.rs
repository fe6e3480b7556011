//! `ottla why`: says why a consumer group is behind, and why it last rebalanced.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use ottla_advice::inspect_group;
use ottla_observer::{Observer, now};
use serde_json::json;

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::Output;
use crate::print::{print_advice, print_line};
use crate::values;

pub(crate) const EXAMPLES: Examples = &[
    ("Find out why a group is behind", "ottla why billing"),
    ("Print the findings as JSON, without watching the group move", "ottla why billing --watch 0s --output json"),
];

/// Options of `ottla why`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The consumer group.
    group: String,
    /// How long to watch a group that is behind. It should cover at least two of its commits.
    #[arg(long, value_name = "DURATION", default_value = "15s", value_parser = values::duration)]
    watch: Duration,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Prints the findings about a group.
///
/// # Errors
/// If the group does not exist or its coordinator does not answer.
pub(crate) fn run(state: &Path, Arguments { group, watch, target, output }: &Arguments) -> Result<()> {
    let (addresses, settings) = target.connection(state, "")?;
    clusters::runtime()?.block_on(Box::pin(async {
        let mut observer = Observer::connect(&addresses, settings).await?;
        let facts = observer.observe_group(group).await?;
        let mut facts =
            facts.with_context(|| format!("there is no consumer group {group}: `ottla groups` lists the groups"))?;
        if facts.is_worth_watching() && !watch.is_zero() {
            output.remark(&format!("watching the group for {watch:?}"));
            facts = observer.watch_group(facts, *watch).await?;
        }
        let report = inspect_group(&facts, now());
        match &facts.last_rebalance {
            None => output.report(&report),
            Some(last) if output.is_json() => {
                let mut report = json!(report);
                report["lastRebalance"] = json!(last);
                print_line(&format!("{report:#}"));
            }
            Some(last) => print_advice(&format!("{report}\n\n{last}")),
        }
        Ok(())
    }))
}
