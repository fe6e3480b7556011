//! Names a KafkaTopic in the client id of the requests that are sent for it. The brokers' audit trail then leads to the
//! resource, and the audit log of Kubernetes from there to a person.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError};
use ottla_plan::topics::TopicCommand;
use ottla_vocabulary::TopicId;

use super::brokers;
use crate::connection::CLIENT_ID;

/// The most topics of a round that get requests of their own. More share theirs, because each waits for a commit.
const NAMED_MAX: usize = 10;
/// The most topics deleted by one request.
const DELETIONS_MAX: usize = 200;

/// Deletes topics, each given with the name of its KafkaTopic in `namespace`. Returns the brokers' refusals.
///
/// # Errors
/// When the brokers do not respond.
pub async fn delete(
    admin: &mut Admin,
    namespace: &str,
    topics: &[(TopicId, &str)],
) -> Result<BTreeMap<TopicId, ClientError>, ClientError> {
    let mut refused = BTreeMap::new();
    for part in topics.chunks(if NAMED_MAX < topics.len() { DELETIONS_MAX } else { 1 }) {
        let name = if let [(_, name)] = part { *name } else { "*" };
        let ids = Vec::from_iter(part.iter().map(|(id, _)| *id));
        admin.set_client_id(&client_id(&format!("{namespace}/{name}")));
        let answers = admin.delete_topics_by_id(&ids).await;
        admin.set_client_id(CLIENT_ID);
        refused.extend(answers?.into_iter().filter_map(|(id, answer)| Some((id, answer.err()?))));
    }
    Ok(refused)
}

/// Does the work of [`brokers::execute`]. `resources` has the KafkaTopic of each topic.
pub(super) async fn execute(
    admin: &mut Admin,
    commands: &BTreeMap<String, Vec<TopicCommand>>,
    resources: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, ClientError>, ClientError> {
    if NAMED_MAX < commands.len() {
        return brokers::execute(admin, commands).await;
    }
    let mut refused = BTreeMap::new();
    for (topic, own) in commands {
        admin.set_client_id(&client_id(&resources[topic]));
        let answers = brokers::execute(admin, &BTreeMap::from([(topic.clone(), own.clone())])).await;
        admin.set_client_id(CLIENT_ID);
        refused.extend(answers?);
    }
    Ok(refused)
}

fn client_id(resource: &str) -> String {
    format!("{CLIENT_ID} KafkaTopic {resource}")
}
