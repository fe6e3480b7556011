//! `ottla features`: shows the levels of a cluster's features, and raises or lowers them.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use clap::{Args, Subcommand};
use ottla_client::Admin;
use ottla_client::admin::features::FeatureChange;
use ottla_config::features::MetadataVersion;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::values::effect;

pub(crate) const EXAMPLES: Examples = &[
    ("Show the levels in use", "ottla features describe"),
    (
        "Turn on the newer protocols of groups and transactions",
        "ottla features upgrade --feature group.version=1 --feature transaction.version=2",
    ),
    ("Check whether a downgrade is possible", "ottla features downgrade --feature transaction.version=1 --dry-run"),
];

pub(crate) const METADATA_VERSION: &str = "metadata.version";

/// The subcommands of `ottla features`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the level of each feature and the levels that are supported (the default).
    Describe,
    /// Raise feature levels atomically.
    Upgrade(Levels),
    /// Lower feature levels atomically. Level 0 turns a feature off.
    Downgrade {
        #[command(flatten)]
        levels: Levels,
        /// Downgrade even if metadata is lost.
        #[arg(long = "unsafe")]
        is_unsafe: bool,
    },
}

/// The new levels.
#[derive(Debug, Args)]
pub(crate) struct Levels {
    /// A feature with its new level; may be repeated. metadata.version also takes a release, such as 4.4.
    #[arg(long, required = true, value_name = "NAME=LEVEL", value_parser = feature_and_level)]
    feature: Vec<(String, i16)>,
    /// Validate the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

fn feature_and_level(text: &str) -> Result<(String, i16)> {
    let (name, level) = text.split_once('=').context("expected NAME=LEVEL, such as group.version=1")?;
    let of_release = MetadataVersion::named(level).filter(|_| name == METADATA_VERSION).map(|version| version.0);
    Ok((name.to_owned(), of_release.or(level.parse().ok()).with_context(|| format!("{level} is not a level"))?))
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    let features = admin.features().await?;
    let (options, change) = match action.unwrap_or(Action::Describe) {
        Action::Describe => {
            let rows = features.iter().map(|(name, feature)| {
                let release = MetadataVersion(feature.level).name().filter(|_| name == METADATA_VERSION);
                json!([name, feature.level, feature.supported.start(), feature.supported.end(), release])
            });
            output.table(
                &Table::new("feature level supported-min supported-max release", rows),
                "the brokers have no features",
            );
            return Ok(());
        }
        Action::Upgrade(levels) => (levels, FeatureChange::Upgrade),
        Action::Downgrade { levels, is_unsafe: false } => (levels, FeatureChange::SafeDowngrade),
        Action::Downgrade { levels, is_unsafe: true } => (levels, FeatureChange::UnsafeDowngrade),
    };
    let levels: BTreeMap<String, i16> = options.feature.into_iter().collect();
    for name in levels.keys() {
        ensure!(features.contains_key(name), "the brokers have no feature {name}; `ottla features` lists the features");
    }
    admin.update_features(&levels, change, effect(options.dry_run)).await.context("cannot change the features")?;
    for (name, level) in &levels {
        let old = features[name].level;
        let sentence = match options.dry_run {
            _ if old == *level => format!("{name} is at {level} already"),
            true => format!("{name} can be changed from {old} to {level}"),
            false => format!("changed {name} from {old} to {level}"),
        };
        output.done(&sentence, &json!({"feature": name, "from": old, "to": level, "dryRun": options.dry_run}));
    }
    Ok(())
}
