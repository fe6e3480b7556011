//! Previews a shorter retention and a deletion of records in the console's words, and asks a person to confirm them.
//!
//! Nothing is measured unless a person is asked or `--dry-run` is given, so a script needs no further right or time.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_advice::topics::change::{
    Consequence, Loss, Retention, needs_consent, of_loss, of_retention, unknown_readers,
};
use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::admin::retention::{Before, Cuts, KEYS, still_describe, values_of};
use ottla_client::consumer::Offsets;
use ottla_client::{Admin, Topic};
use ottla_observer::loss::{of_cuts, shortened};
use ottla_observer::now;
use ottla_text::time::Zone;
use ottla_vocabulary::{NodeId, Offset, TopicId};
use serde_json::{Value, json};

use super::named;
use crate::confirm;
use crate::output::Output;
use crate::print::{one_line, print_error, print_line};

/// The new value of each key; `None` removes it.
type Values = BTreeMap<String, Option<String>>;

/// The effect of a change on one topic.
pub(crate) struct Preview {
    topic: String,
    id: TopicId,
    cuts: Cuts,
    consequences: Vec<Consequence>,
}

/// The committed offsets of all groups, which are read once for all topics.
struct Readers(Option<BTreeMap<String, Offsets>>);

/// Returns the previews of the topics whose retention a change shortens: a change of one topic, or of the brokers' defaults.
pub(crate) async fn of_settings(
    admin: &mut Admin,
    (kind, name): (ResourceType, &str),
    values: &Values,
) -> Result<Vec<Preview>> {
    let defaults: Values =
        KEYS.iter().filter_map(|(key, default)| Some(((*key).to_owned(), values.get(*default)?.clone()))).collect();
    let is_decisive = |key: &String| key == "remote.storage.enable" || KEYS.iter().any(|(one, _)| one == key);
    let (topics, values, level) = match kind {
        ResourceType::Topic if values.keys().any(is_decisive) => {
            (named(admin, &[name]).await?, values, Origin::Dynamic(kind))
        }
        ResourceType::Broker if !defaults.is_empty() => {
            let level = if name.is_empty() { Origin::ClusterDefault } else { Origin::Dynamic(kind) };
            (admin.topics().await?, &defaults, level)
        }
        _ => return Ok(Vec::new()),
    };
    let broker = name.parse().ok().filter(|_| kind == ResourceType::Broker).map(NodeId);
    // Any broker may describe a topic, so the values of the one that changes are laid over the answer.
    let own = if broker.is_some() { own_defaults(admin, name).await? } else { Values::new() };
    let values = Values::from_iter(own.clone().into_iter().chain(values.clone()));
    let (readers, mut previews) = (Readers::read(admin).await, Vec::new());
    for topic in topics {
        let held = (0..).zip(&topic.partitions).filter(|(_, one)| broker.is_none_or(|id| one.replicas.contains(&id)));
        let numbers: Vec<i32> = held.map(|(number, _)| number).collect();
        if numbers.is_empty() {
            continue;
        }
        let configs = admin.config(ResourceType::Topic, &topic.name).await;
        let configs = configs.with_context(|| format!("cannot read the retention of topic {}", topic.name))?;
        let before = admin.values_after(&configs, &own, level).await.unwrap_or_else(|| values_of(&configs));
        let after = admin.values_after(&configs, &values, level).await;
        let (before, after) = (Retention::of(&before), after.as_ref().map(Retention::of));
        let (mut cuts, mut loss) = (Cuts::new(), None);
        if let Some(limits) = shortened(before, after) {
            cuts = admin.retention_cuts(&topic.name, &numbers, limits, now()).await.unwrap_or_default();
            // A follower cuts only its own copy, and clients lose those records only if it becomes the leader.
            for (number, cut) in &mut cuts {
                cut.is_bound |= broker.is_some_and(|id| topic.partitions[*number as usize].leader != id);
            }
            loss = Some(readers.loss(&topic.name, &cuts, numbers.len()));
        }
        let consequences = of_retention(before, after, loss.as_ref());
        if needs_consent(&consequences) || kind == ResourceType::Topic {
            previews.push(readers.preview(topic, cuts, consequences));
        }
    }
    Ok(previews)
}

/// Returns the values that are set on one broker alone, under the topics' keys.
async fn own_defaults(admin: &mut Admin, broker: &str) -> Result<Values> {
    let configs = admin.config(ResourceType::Broker, broker).await;
    let configs = configs.with_context(|| format!("cannot read the retention of broker {broker}"))?;
    let own = |key: &str| configs.get(key).filter(|one| one.origin == Origin::Dynamic(ResourceType::Broker));
    Ok(KEYS.iter().map(|(key, default)| ((*key).to_owned(), own(default).and_then(|one| one.value.clone()))).collect())
}

/// Asks a person to confirm a change of settings that may delete records, and again if more would go by the time of the answer.
pub(crate) async fn confirm_settings(
    admin: &mut Admin,
    resource: (ResourceType, &str),
    values: &Values,
    output: Output,
) -> Result<()> {
    let mut seen = of_settings(admin, resource, values).await?;
    while seen.iter().any(|preview| needs_consent(&preview.consequences)) {
        seen.iter().for_each(|preview| print_error(&preview.text()));
        ensure!(confirm::is_approved("Change the settings?", output)?, "nothing was changed");
        let present = of_settings(admin, resource, values).await?;
        let was_seen = |is: &Preview| seen.iter().any(|was| was.id == is.id && still_describe(&was.cuts, &is.cuts));
        if present.iter().all(was_seen) {
            break;
        }
        print_error("the preview has changed meanwhile");
        seen = present;
    }
    Ok(())
}

/// Returns the preview of deleting records from some partitions.
pub(super) async fn of_deletion(admin: &mut Admin, name: &str, numbers: &[i32], before: Before) -> Result<Preview> {
    let topic = named(admin, &[name]).await?.remove(0);
    let cuts = admin.deletion_cuts(name, numbers, before).await.context("cannot read the offsets")?;
    if let Some(number) = numbers.iter().find(|number| !cuts.contains_key(number)) {
        bail!("partition {name}-{number} has no leader; try again when its broker is back");
    }
    if let Some(cut) = cuts.values().find(|cut| cut.end < cut.kept) {
        bail!("--before: must be at most the partition's end, {} (got {})", cut.end, cut.kept);
    }
    // A user who may not read the policy learns of it from the brokers' refusal.
    let policy =
        admin.topic_values(&[name], "cleanup.policy").await.unwrap_or_default().remove(name).unwrap_or_default();
    ensure!(
        policy != "compact",
        "topic {name} is only compacted, so brokers refuse this; add delete to its cleanup.policy"
    );
    let readers = Readers::read(admin).await;
    let time = before.time().map(|time| format!(", all older than {}", Zone::default().show(time)));
    let loss = readers.loss(name, &cuts, numbers.len());
    let may_be_compacted = policy.is_empty() || policy.contains("compact");
    let consequences = of_loss(&loss, may_be_compacted, &time.unwrap_or_default());
    Ok(readers.preview(topic, cuts, consequences))
}

/// Prints previews for `--dry-run`, unless the output is JSON.
pub(crate) fn print(previews: &[Preview], output: Output) {
    previews
        .iter()
        .filter(|one| !output.is_json() && !one.consequences.is_empty())
        .for_each(|one| print_line(&one.text()));
}

/// Returns the consequences of previews as JSON.
pub(crate) fn json(previews: &[Preview]) -> Value {
    let all = previews.iter().flat_map(|one| one.consequences.iter().map(|consequence| (&one.topic, consequence)));
    all.map(|(topic, (severity, text))| json!({"topic": topic, "severity": severity, "text": text})).collect()
}

impl Preview {
    /// Returns the first offset that stays in each partition.
    pub(super) fn kept(&self) -> Offsets {
        self.cuts.iter().map(|(number, cut)| ((self.topic.clone(), *number), Offset(cut.kept))).collect()
    }

    /// Asks a person to confirm a deletion of records, if there are any to delete.
    pub(super) async fn confirm(&self, admin: &mut Admin, output: Output) -> Result<()> {
        if needs_consent(&self.consequences) {
            print_error(&self.text());
            ensure!(confirm::is_approved("Delete these records?", output)?, "nothing was deleted");
        }
        let is_same = named(admin, &[&self.topic]).await?.iter().all(|present| present.id == self.id);
        ensure!(is_same, "topic {} was replaced meanwhile, so nothing was deleted", self.topic);
        Ok(())
    }

    fn text(&self) -> String {
        let lines =
            self.consequences.iter().map(|(severity, text)| format!("\n  {}: {}", severity.label(), one_line(text)));
        format!("topic {}:{}", self.topic, String::from_iter(lines))
    }
}

impl Readers {
    async fn read(admin: &mut Admin) -> Readers {
        let Ok(groups) = admin.groups().await else { return Readers(None) };
        let Ok(all) = admin.commits_of_groups(&Vec::from_iter(groups.into_keys())).await else { return Readers(None) };
        // Groups of other kinds, such as those of Connect, have no offsets to read.
        let readable = all.into_iter().filter_map(|(group, commits)| Some((group, commits.ok()?)));
        let offsets =
            readable.map(|(group, commits)| (group, commits.into_iter().map(|(name, (at, _))| (name, at)).collect()));
        Readers(Some(offsets.collect()))
    }

    fn loss(&self, topic: &str, cuts: &Cuts, wanted: usize) -> Loss {
        let readers = self.0.iter().flatten().filter(|(_, offsets)| offsets.keys().any(|(name, _)| name == topic));
        // A reader that has no commit in a partition may have read none of it.
        let commits = readers.flat_map(|(group, offsets)| {
            let commit = move |number: i32| offsets.get(&(topic.to_owned(), number)).copied().unwrap_or(Offset::NONE);
            cuts.keys().map(move |number| (group.as_str(), *number, commit(*number)))
        });
        of_cuts(cuts, wanted, commits)
    }

    fn preview(&self, topic: Topic, cuts: Cuts, mut consequences: Vec<Consequence>) -> Preview {
        if self.0.is_none() && needs_consent(&consequences) {
            consequences.push(unknown_readers());
        }
        consequences.sort_by_key(|(severity, _)| *severity);
        Preview { topic: topic.name, id: topic.id, cuts, consequences }
    }
}
