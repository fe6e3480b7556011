//! Reads and writes the marks that hold topics and groups on the new cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context, Result};
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError, ConfigChange};
use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY};
use ottla_mirroring::migration::{Hold, Stage, Status};
use ottla_observer::migration::Migration;

use crate::print::one_line;

/// The resources of one request. The controller limits the records of one change.
const CHUNK: usize = 1000;

/// A topic or a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Item {
    Topic(String),
    Group(String),
}

/// The mark of each item; `None` if it is open for clients.
pub(super) type Marks = BTreeMap<Item, Option<Hold>>;

impl Item {
    /// Returns `topic` or `group`.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Item::Topic(_) => "topic",
            Item::Group(_) => "group",
        }
    }

    /// Returns the topic's name or the group's id.
    pub(super) fn name(&self) -> &str {
        let (Item::Topic(name) | Item::Group(name)) = self;
        name
    }
}

impl fmt::Display for Item {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind(), one_line(self.name()))
    }
}

/// Returns the items of a status with their stages.
pub(super) fn stages(status: &Status) -> BTreeMap<Item, Stage> {
    let topics = status.topics.iter().map(|(name, topic)| (Item::Topic(name.clone()), topic.stage));
    topics.chain(status.groups.iter().map(|(id, group)| (Item::Group(id.clone()), group.stage))).collect()
}

/// Returns the marks of these items. It omits missing topics, and those that import without a mark, as in a restore.
pub(super) async fn read(admin: &mut Admin, items: &BTreeSet<Item>) -> Result<Marks, ClientError> {
    let names = |kind: &str| items.iter().filter(|item| item.kind() == kind).map(Item::name).collect::<Vec<_>>();
    let mut marks = Marks::new();
    for chunk in names("topic").chunks(CHUNK) {
        for (name, values) in admin.topic_settings(chunk, &[IMPORT_KEY, HOLD_KEY]).await? {
            let imports = values.get(IMPORT_KEY).is_some_and(|value| value == "true");
            let hold = values.get(HOLD_KEY).and_then(|text| Hold::parse(text));
            if hold.is_some() || !imports {
                marks.insert(Item::Topic(name), hold.filter(|_| imports));
            }
        }
    }
    for chunk in names("group").chunks(CHUNK) {
        let values = admin.group_values(chunk, HOLD_KEY).await?;
        for &id in chunk {
            marks.insert(Item::Group(id.to_owned()), values.get(id).and_then(|text| Hold::parse(text)));
        }
    }
    Ok(marks)
}

/// Returns the marks of everything that belongs to no other migration. A status may lack the newest items.
pub(super) async fn read_all(admin: &mut Admin, own: &Status, others: Vec<Migration>) -> Result<Marks> {
    let topics = admin.topics().await?.into_iter().filter(|topic| !topic.is_internal);
    let mut items: BTreeSet<Item> = topics.map(|topic| Item::Topic(topic.name)).collect();
    items.extend(admin.config_resources(ResourceType::Group).await?.into_iter().map(Item::Group));
    for mut other in others {
        other.catch_up(admin).await?;
        let theirs = stages(&other.status);
        items.retain(|item| !theirs.contains_key(item));
    }
    items.extend(stages(own).into_keys());
    Ok(read(admin, &items).await?)
}

/// Sets or deletes marks. A topic whose mark is deleted stops importing in the same change.
pub(super) async fn write(admin: &mut Admin, marks: &Marks) -> Result<()> {
    for kind in ["topic", "group"] {
        let own = marks.iter().filter(|(item, _)| item.kind() == kind);
        let all: Vec<_> = own.map(|(item, hold)| (item.name(), changes(item, *hold))).collect();
        for chunk in all.chunks(CHUNK) {
            let chunk: Vec<_> = chunk.iter().map(|(name, changes)| (*name, changes)).collect();
            let answers = match kind {
                "topic" => admin.alter_topic_configs(&chunk).await?,
                _ => admin.alter_group_configs(&chunk).await?,
            };
            for (name, answer) in answers {
                answer.with_context(|| format!("cannot release {kind} {}; others may be released", one_line(&name)))?;
            }
        }
    }
    Ok(())
}

fn changes(item: &Item, hold: Option<Hold>) -> BTreeMap<String, ConfigChange> {
    match (item, hold) {
        (_, Some(hold)) => [(HOLD_KEY.to_owned(), ConfigChange::Set(hold.name().to_owned()))].into(),
        (Item::Topic(_), None) => [HOLD_KEY, IMPORT_KEY].map(|key| (key.to_owned(), ConfigChange::Delete)).into(),
        (Item::Group(_), None) => [(HOLD_KEY.to_owned(), ConfigChange::Delete)].into(),
    }
}
