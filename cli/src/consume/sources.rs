//! Chooses the topics of `ottla consume`, by their names or by patterns.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use anyhow::{Result, anyhow, ensure};
use clap::Args;
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, Subscription};
use regex_lite::Regex;

use crate::topics;

/// The options that choose topics.
#[derive(Debug, Args)]
pub(crate) struct Sources {
    /// The topics. A name that begins with ^ is a regular expression. `--topic TOPIC` and `-t TOPIC` work too.
    #[arg(value_name = "TOPIC", required_unless_present_any = ["topic", "include"])]
    names: Vec<String>,
    #[arg(long, short, hide = true)]
    topic: Vec<String>,
    /// Read the topics whose whole name matches this regular expression.
    #[arg(long, alias = "whitelist", value_name = "PATTERN")]
    include: Option<String>,
    /// Take each TOPIC as a regular expression that may match any part of a name.
    #[arg(long, conflicts_with = "include")]
    regex: bool,
}

impl Sources {
    /// Returns the topics that are given by their names.
    pub(crate) fn named(&self) -> impl Iterator<Item = &str> {
        self.words().filter(|word| !self.is_pattern(word))
    }

    pub(crate) fn has_patterns(&self) -> bool {
        self.include.is_some() || self.words().any(|word| self.is_pattern(word))
    }

    /// Returns the topic, if one name and nothing else is given.
    pub(super) fn single(&self) -> Option<&str> {
        self.named().next().filter(|_| self.words().count() == 1 && self.include.is_none())
    }

    /// Returns the subscription of a group's member.
    pub(super) fn subscription(&self) -> Result<Subscription> {
        let names: BTreeSet<String> = self.named().map(str::to_owned).collect();
        let patterns = self.patterns()?;
        if patterns.is_empty() {
            return Ok(Subscription::Topics(names));
        }
        let is_wanted = move |name: &str| names.contains(name) || patterns.iter().any(|one| one.is_match(name));
        Ok(Subscription::Matching(Arc::new(is_wanted)))
    }

    /// Returns the named topics, and the topics that match a pattern now.
    pub(crate) async fn resolve(&self, admin: &mut Admin) -> Result<BTreeSet<String>> {
        let mut names: BTreeSet<String> = self.named().map(str::to_owned).collect();
        let patterns = self.patterns()?;
        if !patterns.is_empty() {
            let all = admin.topics().await?.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name);
            names.extend(all.filter(|name| patterns.iter().any(|one| one.is_match(name))));
        }
        Ok(names)
    }

    /// Returns the partitions with these numbers in each topic, or all partitions if there are no numbers.
    pub(super) async fn partitions(&self, admin: &mut Admin, numbers: &[i32]) -> Result<BTreeSet<PartitionName>> {
        let names = self.resolve(admin).await?;
        ensure!(!names.is_empty(), "no topic matches {self}; `ottla topics` lists the topics");
        let mut partitions = BTreeSet::new();
        for name in &names {
            partitions.extend(topics::select(admin, name, numbers).await?);
        }
        Ok(partitions)
    }

    fn words(&self) -> impl Iterator<Item = &str> {
        self.names.iter().chain(&self.topic).map(String::as_str)
    }

    fn is_pattern(&self, word: &str) -> bool {
        self.regex || word.starts_with('^')
    }

    fn patterns(&self) -> Result<Vec<Regex>> {
        let partial = self.words().filter(|word| self.is_pattern(word)).map(|word| (word, Regex::new(word)));
        let whole = self.include.as_deref().map(|word| (word, Regex::new(&format!("^(?:{word})$"))));
        let all = partial.chain(whole);
        all.map(|(word, parsed)| parsed.map_err(|why| anyhow!("{word:?} is not a regular expression: {why}"))).collect()
    }
}

impl fmt::Display for Sources {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<&str> = self.words().chain(self.include.as_deref()).collect();
        formatter.write_str(&words.join(", "))
    }
}
