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

/// Deletes the topic of the KafkaTopic `resource`, which has the form `namespace/name`. Returns the brokers' refusal, if any.
///
/// # Errors
/// When the brokers do not respond.
pub async fn delete(admin: &mut Admin, id: TopicId, resource: &str) -> Result<Option<ClientError>, ClientError> {
    admin.set_client_id(&client_id(resource));
    let answers = admin.delete_topics_by_id(&[id]).await;
    admin.set_client_id(CLIENT_ID);
    Ok(answers?.remove(&id).and_then(Result::err))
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
