//! A consumer's side towards Kafka: a member of a group, or a reader of assigned partitions. It connects at the first poll, and
//! commits only what it is given.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_bridge_api::call::ConsumerId;
use ottla_bridge_api::config::{ConsumerConfig, Reset};
use ottla_bridge_api::{Failure, Offset, Offsets, PartitionName};
use ottla_client::traffic::Traffic;
use ottla_client::{
    ClientError, Consumer, ConsumerSettings, Edge, GroupConsumer, GroupProtocol, GroupSettings, Isolation, OffsetQuery,
    Record, Settings, Start, Subscription,
};
use ottla_http::{Endpoint, budget};

use super::login::OwnerLogin;
use super::memory::Account;
use super::pattern::Pattern;
use crate::kafka::{LazyAdmin, failure};

/// The shortest timeout of a request. Programs for Strimzi's bridge set much shorter ones, which Java's client survives by retrying.
const TIMEOUT_MIN: Duration = Duration::from_secs(2);

/// What a consumer reads.
pub(super) enum Choice {
    Nothing,
    Topics(BTreeSet<String>),
    Pattern(Arc<Pattern>),
    /// These partitions, from these offsets or else from the committed ones.
    Partitions(BTreeMap<PartitionName, Option<Offset>>),
}

/// The running client.
enum Client {
    None,
    Member(Box<GroupConsumer>),
    Reader(Box<Consumer>),
}

pub(super) struct Source {
    pub(super) group: String,
    endpoint: Endpoint,
    login: Arc<OwnerLogin>,
    pub(super) memory: Arc<Account>,
    /// The settings, except for the connection.
    settings: GroupSettings,
    choice: Choice,
    client: Client,
    /// True if the credentials have changed since `client` started, so that a refusal may concern the old ones.
    pub(super) is_renewed: bool,
    /// For what a member of a group does not do itself.
    admin: LazyAdmin,
}

impl Source {
    pub(super) fn new(
        id: &ConsumerId,
        config: &ConsumerConfig,
        endpoint: &Endpoint,
        traffic: &Arc<Traffic>,
        memory: Arc<Account>,
    ) -> Source {
        let consumer = ConsumerSettings {
            isolation: if config.reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
            reset: match config.reset {
                Reset::Earliest => Some(Edge::Beginning),
                Reset::Latest => Some(Edge::End),
                Reset::None => None,
            },
            rack: config.rack.clone(),
            fetch_bytes_min: config.fetch_bytes_min,
            fetch_bytes_max: config.fetch_bytes_max,
            fetch_wait_max: config.fetch_wait_max,
            // A refused batch blocks its partition, so refuse only one that would get the bridge killed.
            batch_bytes_max: ConsumerSettings::default().batch_bytes_max.min(budget::share(75)),
            ..ConsumerSettings::default()
        };
        let settings = GroupSettings {
            consumer,
            protocol: if config.is_classic { GroupProtocol::Classic } else { GroupProtocol::Consumer },
            session: config.session,
            heartbeat: config.heartbeat,
            rebalance_max: config.poll_interval_max,
            auto_commit: false,
            ..GroupSettings::default()
        };
        let login = Arc::<OwnerLogin>::default();
        let connection = Settings {
            client_id: id.name.clone(),
            timeout: config.timeout.max(TIMEOUT_MIN + config.fetch_wait_max),
            traffic: Arc::clone(traffic),
            ..endpoint.settings.clone()
        };
        Source {
            group: id.group.clone(),
            endpoint: Endpoint { bootstrap: endpoint.bootstrap.clone(), settings: login.follow(connection) },
            login,
            memory,
            settings,
            choice: Choice::Nothing,
            client: Client::None,
            is_renewed: false,
            admin: LazyAdmin::default(),
        }
    }

    /// Takes the owner's new credentials. A running client uses them from its next login on.
    pub(super) fn renew(&mut self, endpoint: &Endpoint) {
        let Settings { client_id, timeout, traffic, .. } = self.endpoint.settings.clone();
        self.endpoint.settings =
            self.login.follow(Settings { client_id, timeout, traffic, ..endpoint.settings.clone() });
        (self.admin, self.is_renewed) = (LazyAdmin::default(), true);
    }

    /// Returns whether a choice differs from the current one, or an error if it must not replace it.
    pub(super) fn needs_change(&self, choice: &Choice) -> Result<bool, Failure> {
        match (&self.choice, choice) {
            (Choice::Topics(_) | Choice::Pattern(_), Choice::Partitions(_))
            | (Choice::Partitions(_), Choice::Topics(_) | Choice::Pattern(_)) => Err(Failure::mixed_subscription()),
            (Choice::Topics(old), Choice::Topics(new)) => Ok(old != new),
            _ => Ok(true),
        }
    }

    /// Replaces the choice of a suspended source. An empty list is no choice.
    pub(super) fn choose(&mut self, choice: Choice) {
        self.choice = match choice {
            Choice::Topics(topics) if topics.is_empty() => Choice::Nothing,
            Choice::Partitions(partitions) if partitions.is_empty() => Choice::Nothing,
            choice => choice,
        };
    }

    /// Returns an error if there is nothing to read.
    pub(super) fn check_chosen(&self) -> Result<(), Failure> {
        match self.choice {
            Choice::Nothing => {
                Err(Failure::imprecise(409, "the consumer has no subscription and no assigned partitions"))
            }
            Choice::Topics(_) | Choice::Pattern(_) | Choice::Partitions(_) => Ok(()),
        }
    }

    /// Starts the client, unless it is running.
    pub(super) async fn open(&mut self) -> Result<(), Failure> {
        self.check_chosen()?;
        if !matches!(self.client, Client::None) {
            return Ok(());
        }
        let (bootstrap, mut settings) = (&self.endpoint.bootstrap, self.settings.clone());
        settings.consumer.connection = self.endpoint.settings.clone();
        let memory = Arc::clone(&self.memory);
        self.client = match &self.choice {
            Choice::Nothing => Client::None,
            Choice::Topics(topics) => {
                let member =
                    GroupConsumer::subscribe(bootstrap, settings, &self.group, Subscription::Topics(topics.clone()));
                Client::Member(Box::new(member.in_pool(memory)))
            }
            Choice::Pattern(pattern) => {
                let member = GroupConsumer::select(bootstrap, settings, &self.group, Arc::clone(pattern) as _);
                Client::Member(Box::new(member.in_pool(memory)))
            }
            Choice::Partitions(partitions) => {
                let mut committed = Offsets::new();
                if partitions.values().any(Option::is_none) {
                    let admin = self.admin.get(&self.endpoint).await.map_err(|error| failure(&error))?;
                    committed = admin.group_offsets(&self.group).await.map_err(|error| failure(&error))?;
                }
                let starts = partitions.iter().map(|(name, start)| {
                    (name.clone(), Start::resuming(start.or(committed.get(name).copied()), settings.consumer.reset))
                });
                Client::Reader(Box::new(Consumer::start_in_pool(
                    bootstrap,
                    &settings.consumer,
                    starts.collect(),
                    memory,
                )))
            }
        };
        self.is_renewed = false;
        Ok(())
    }

    /// Stops the client, and returns it if it must leave its group. Assigned partitions will continue at `positions`.
    pub(super) fn suspend(&mut self, positions: &Offsets) -> Option<GroupConsumer> {
        let client = std::mem::replace(&mut self.client, Client::None);
        self.seek(positions);
        if let Client::Member(member) = client { Some(*member) } else { None }
    }

    pub(super) fn is_member(&self) -> bool {
        matches!(self.client, Client::Member(_))
    }

    /// Returns whether the group waits for [`Source::release`].
    pub(super) fn is_rebalancing(&self) -> bool {
        matches!(&self.client, Client::Member(member) if member.is_rebalancing())
    }

    /// Gives the partitions back to the group. This is cancel-safe.
    pub(super) async fn release(&mut self) {
        if let Client::Member(member) = &mut self.client {
            member.release().await;
        }
    }

    /// Waits for the next records, which may be none. This is cancel-safe.
    pub(super) async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        match &mut self.client {
            Client::None => std::future::pending().await,
            Client::Member(member) => member.next().await,
            Client::Reader(reader) => reader.next().await,
        }
    }

    pub(super) fn assignment(&self) -> BTreeSet<PartitionName> {
        match (&self.client, &self.choice) {
            (Client::Member(member), _) => member.assignment(),
            (_, Choice::Partitions(partitions)) => partitions.keys().cloned().collect(),
            _ => BTreeSet::new(),
        }
    }

    /// Returns the positions after all records that [`Source::next`] has returned, as far as they are known.
    pub(super) fn fetched(&self) -> Offsets {
        let known = |(name, offset): (&PartitionName, Option<Offset>)| {
            offset.filter(|offset| 0 <= offset.0).map(|offset| (name.clone(), offset))
        };
        match (&self.client, &self.choice) {
            (Client::Member(member), _) => member.positions(),
            (Client::Reader(reader), _) => {
                reader.positions().iter().filter_map(|(name, offset)| known((name, Some(*offset)))).collect()
            }
            (_, Choice::Partitions(starts)) => {
                starts.iter().filter_map(|(name, start)| known((name, *start))).collect()
            }
            _ => Offsets::new(),
        }
    }

    pub(super) fn seek(&mut self, offsets: &Offsets) {
        match (&mut self.client, &mut self.choice) {
            _ if offsets.is_empty() => {}
            (Client::Member(member), _) => member.seek(offsets),
            (Client::Reader(reader), _) => reader.seek(offsets),
            (Client::None, Choice::Partitions(starts)) => {
                starts.iter_mut().for_each(|(name, start)| *start = offsets.get(name).copied().or(*start));
            }
            (Client::None, _) => {}
        }
    }

    /// Makes a running client drop what it has fetched, and continue at these offsets.
    pub(super) fn refetch(&mut self, offsets: &Offsets) {
        match &mut self.client {
            Client::Member(member) => member.refetch(offsets),
            Client::Reader(reader) => reader.refetch(offsets),
            Client::None => {}
        }
    }

    pub(super) async fn edges(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
        edge: Edge,
    ) -> Result<Offsets, ClientError> {
        let admin = self.admin.get(&self.endpoint).await?;
        admin.visible_offsets(partitions, OffsetQuery::Edge(edge), self.settings.consumer.isolation).await
    }

    pub(super) async fn commit(&mut self, offsets: &Offsets) -> Result<(), ClientError> {
        match &mut self.client {
            _ if offsets.is_empty() => Ok(()),
            Client::Member(member) => member.commit_offsets(offsets.clone()).await,
            _ => self.admin.get(&self.endpoint).await?.set_group_offsets(&self.group, offsets).await,
        }
    }
}
