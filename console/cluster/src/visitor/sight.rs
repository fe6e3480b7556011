//! Asks the brokers, as the visitor, which topics and groups the visitor may see.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::Report;
use ottla_client::admin::check;
use ottla_client::any_broker::AnyBroker;
use ottla_client::connection::Answer;
use ottla_client::{ClientError, ErrorCode, Settings, address};
use ottla_http::StatusCode;
use ottla_wire::{
    DescribeGroupsRequest, DescribeGroupsResponse, FindCoordinatorRequest, FindCoordinatorResponse, ListGroupsRequest,
    ListGroupsResponse, MetadataResponse,
};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::{Identity, Visitor};
use crate::image::Image;
use crate::survey::brokers::Brokers;
use crate::{Connection, Operation, Operations, Problem};

/// The time for which an answer is used, and so the time that a revoked right takes to hide something.
const FRESH_MAX: Duration = Duration::from_secs(10);

/// The time for which an answer is used while the brokers serve the console but not the visitor. A right that was revoked
/// meanwhile must end within 30 seconds.
const STALE_MAX: Duration = Duration::from_secs(25);

/// The timeout of each request, and of all together.
const TIMEOUT: Duration = Duration::from_secs(3);
const WAIT_MAX: Duration = Duration::from_secs(8);

/// The groups in one request.
const GROUPS_AT_ONCE: usize = 2000;

/// The last version of DescribeGroups that describes a missing group, or one of another type, instead of failing.
const DESCRIBE_ANY_VERSION: i16 = 5;

/// The last version of FindCoordinator that takes a single key.
const FIND_ONE_VERSION: i16 = 3;

/// The things that the brokers show a visitor.
pub(crate) struct Sight {
    pub(crate) cluster: Operations,
    pub(crate) topics: BTreeMap<String, Operations>,
    pub(crate) groups: BTreeSet<String>,
    /// The last report about these things.
    pub(crate) report: Mutex<Option<Report>>,
}

/// The last answer, and the last attempt.
#[derive(Default)]
pub(super) struct Remembered {
    sight: Option<(Instant, Arc<Sight>)>,
    /// The end of the last attempt, with the version of the image's names.
    asked: Option<(Instant, u64)>,
    failure: Option<Problem>,
}

impl Visitor {
    /// Returns what the visitor may see, or `None` for everything, and the reason if that answer is old. If the image
    /// `is_stale` and the brokers do not answer the visitor either, the last answer is used however old it is.
    pub(crate) async fn sight(
        &self,
        image: &Image,
        is_stale: bool,
    ) -> Result<(Option<Arc<Sight>>, Option<Problem>), Problem> {
        if matches!(self.identity, Identity::Console(_)) {
            return Ok((None, None));
        }
        let mut remembered = self.remembered.lock().await;
        // Brokers that hang must delay the page only briefly and rarely.
        let is_outage = is_stale && remembered.sight.is_some();
        let is_fresh = remembered.asked.is_some_and(|(at, version)| match remembered.failure {
            _ if is_outage => at.elapsed() < FRESH_MAX,
            Some(_) => at.elapsed() < TIMEOUT,
            None => at.elapsed() < FRESH_MAX && image.names_version <= version,
        });
        if !is_fresh {
            let wait = if is_outage { TIMEOUT } else { WAIT_MAX };
            let late = ClientError::Timeout {
                address: "the cluster".to_owned(),
                request: "Metadata",
                millis: wait.as_millis(),
            };
            let answer = timeout(wait, Box::pin(self.ask(image))).await.unwrap_or(Err(late));
            remembered.store(answer, image.names_version);
        }
        remembered.usable(is_stale).map(|(sight, failure)| (Some(sight), failure))
    }

    async fn ask(&self, image: &Image) -> Result<Sight, ClientError> {
        let Connection { bootstrap, settings } = self.connection();
        let mut brokers = Brokers::new(&bootstrap, Settings { timeout: TIMEOUT, ..settings });
        let cluster = brokers.look_up().await?;
        *self.learned.lock() = brokers.ids().into_iter().filter_map(|id| brokers.address(id)).collect();
        let topics = brokers.ask_topics(read_topics).await?;
        // Somebody who may describe the cluster is listed all groups, but may not see their offsets for that reason.
        let listed = if cluster.contains(Operation::Describe) { None } else { list_groups(&mut brokers).await };
        let groups = match listed {
            Some(groups) => groups,
            None => probe_groups(&mut brokers, image).await?,
        };
        Ok(Sight { cluster, topics, groups, report: Mutex::default() })
    }
}

impl Remembered {
    fn store(&mut self, answer: Result<Sight, ClientError>, version: u64) {
        self.asked = Some((Instant::now(), version));
        match answer {
            Ok(sight) => (self.sight, self.failure) = (Some((Instant::now(), Arc::new(sight))), None),
            Err(error) => {
                let mut problem = Problem::of_client("check your rights", &error);
                if matches!(error, ClientError::Login { .. }) {
                    problem.status = StatusCode::UNAUTHORIZED.as_u16();
                    self.sight = None;
                }
                self.failure = Some(problem);
            }
        }
    }

    /// Returns the last answer, with the failure of any later attempt, unless it is too old.
    fn usable(&self, is_stale: bool) -> Result<(Arc<Sight>, Option<Problem>), Problem> {
        match (&self.sight, self.failure.clone()) {
            (Some((at, _)), Some(failure)) if !is_stale && STALE_MAX < at.elapsed() => Err(failure),
            (Some((_, sight)), failure) => Ok((Arc::clone(sight), failure)),
            (None, failure) => Err(failure.expect("an attempt leaves a sight or a failure")),
        }
    }
}

/// Asks a group's coordinator for the operations that a connection's user may perform on the group.
pub(super) async fn group_operations(connection: &Connection, id: &str) -> Result<Operations, ClientError> {
    let settings = Settings { timeout: TIMEOUT, ..connection.settings.clone() };
    let asking = async {
        let request = FindCoordinatorRequest { key: id.into(), ..Default::default() };
        let mut any = AnyBroker::new(&connection.bootstrap, settings.clone());
        let mut coordinator =
            AnyBroker::new(&[any.call(FIND_ONE_VERSION, &request, read_coordinator).await?], settings);
        let request = DescribeGroupsRequest {
            groups: vec![id.into()].into(),
            include_authorized_operations: true,
            ..Default::default()
        };
        coordinator.call(DESCRIBE_ANY_VERSION, &request, read_operations).await
    };
    match asking.await {
        Err(error) if error.code() == Some(ErrorCode::GroupAuthorizationFailed) => Ok(Operations::default()),
        result => result,
    }
}

fn read_coordinator(answer: &Answer<'_>) -> Result<String, ClientError> {
    let response: FindCoordinatorResponse<'_> = answer.read()?;
    check("FindCoordinator", response.error_code, response.error_message.as_deref())?;
    Ok(address(&response.host, response.port))
}

fn read_operations(answer: &Answer<'_>) -> Result<Operations, ClientError> {
    let response: DescribeGroupsResponse<'_> = answer.read()?;
    let Some(group) = response.groups.iter().next() else { return Ok(Operations::default()) };
    check("DescribeGroups", group.error_code, None)?;
    Ok(group.authorized_operations.into())
}

fn read_topics(response: &MetadataResponse<'_>) -> BTreeMap<String, Operations> {
    let topics = response.topics.iter().filter(|topic| topic.error_code == 0);
    topics
        .map(|topic| (topic.name.unwrap_or_default().into_owned(), topic.topic_authorized_operations.into()))
        .collect()
}

/// Returns the groups that the brokers list, or `None` if one of them fails.
async fn list_groups(brokers: &mut Brokers) -> Option<BTreeSet<String>> {
    let (request, mut groups) = (ListGroupsRequest::default(), BTreeSet::new());
    let listing = brokers.ask_all(&request, |_, answer| {
        let response: ListGroupsResponse<'_> = answer.read()?;
        check("ListGroups", response.error_code, None)?;
        groups.extend(response.groups.iter().map(|group| group.group_id.into_owned()));
        Ok(())
    });
    listing.await.is_empty().then_some(groups)
}

/// Returns the groups of the image whose coordinator the brokers tell, which takes the right to describe them.
async fn probe_groups(brokers: &mut Brokers, image: &Image) -> Result<BTreeSet<String>, ClientError> {
    let mut groups = BTreeSet::new();
    for some in image.groups.chunks(GROUPS_AT_ONCE) {
        let coordinator_keys = some.iter().map(|group| group.id.to_string().into()).collect();
        let request = FindCoordinatorRequest { coordinator_keys, ..Default::default() };
        groups.extend(brokers.any.call(i16::MAX, &request, read_allowed).await?);
    }
    Ok(groups)
}

fn read_allowed(answer: &Answer<'_>) -> Result<Vec<String>, ClientError> {
    let response: FindCoordinatorResponse<'_> = answer.read()?;
    // Brokers check the right before they look for the coordinator.
    let is_allowed = |code: i16| matches!(code.into(), ErrorCode::None | ErrorCode::CoordinatorNotAvailable);
    Ok(response.coordinators.iter().filter(|one| is_allowed(one.error_code)).map(|one| one.key.into_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn old_rights_are_asked_for_again_and_used_only_while_the_cluster_is_down() {
        let (visitor, image) = (Visitor::new("User:alice".to_owned(), Connection::default()), Image::default());
        let (cluster, topics, groups, report) = Default::default();
        visitor.remembered.lock().await.store(Ok(Sight { cluster, topics, groups, report }), image.names_version);
        tokio::time::advance(Duration::from_secs(30)).await;
        let (sight, failure) = visitor.sight(&image, true).await.unwrap();
        assert!(sight.is_some() && failure.is_some());
        assert!(visitor.sight(&image, false).await.is_err());
    }
}
