//! Describes and creates topics.

use ottla_bridge_api::call::TopicCall;
use ottla_bridge_api::{Failure, PartitionName, response};
use ottla_client::{Admin, ClientError, Edge, ErrorCode, NewTopic, OffsetQuery};
use ottla_http::fair::Caller;
use ottla_http::{Response, StatusCode};
use serde_json::{Value, json};

use crate::Bridge;
use crate::handler::ok;
use crate::kafka::{Session, failure};

/// Carries out a call with the caller's admin client. The calls of one identity take turns.
pub(crate) async fn respond(
    bridge: &Bridge,
    session: &Session,
    caller: Caller,
    call: &TopicCall,
) -> Result<Response, Failure> {
    let (timeout, is_creation) = (bridge.config.admin_timeout, matches!(call, TopicCall::Create(..)));
    let mut endpoint = session.endpoint.clone();
    endpoint.settings.timeout = timeout;
    let calling = async {
        let busy = |why| Failure::new(503, format!("the bridge is overloaded: {why}"));
        let _turn = session.clients.admin_turn.take(caller).await.map_err(busy)?;
        let mut lazy = session.clients.admin.lock().await;
        let admin = lazy.get(&endpoint).await.map_err(|error| failure(&error))?;
        let answered = match answer(admin, call).await {
            // The broker may have restarted since the last call.
            Err(ClientError::Broken { .. }) if !is_creation => answer(admin, call).await,
            answered => answered,
        };
        answered.map_err(|error| failure(&error))
    };
    let late = |_| Failure::imprecise(503, format!("the brokers did not answer within {timeout:?}"));
    let body = tokio::time::timeout(timeout, calling).await.map_err(late)??;
    let mut response = ok(&body);
    if is_creation {
        *response.status_mut() = StatusCode::CREATED;
    }
    Ok(response)
}

async fn answer(admin: &mut Admin, call: &TopicCall) -> Result<Value, ClientError> {
    Ok(match call {
        TopicCall::List => {
            admin.topics().await?.into_iter().filter(|one| !one.is_internal).map(|one| one.name).collect()
        }
        TopicCall::Describe(name) => {
            let partitions = partitions(admin, name).await?;
            let configs = admin.topic_config(name).await?.into_iter().map(|(key, entry)| (key, entry.value));
            json!({ "name": name, "configs": Value::from_iter(configs), "partitions": partitions })
        }
        TopicCall::Partitions(name) => partitions(admin, name).await?.into(),
        TopicCall::Partition(name) => partition(admin, name).await?,
        TopicCall::Offsets(name) => {
            partition(admin, name).await?;
            let mut body = json!({});
            for (field, edge) in [("beginning_offset", Edge::Beginning), ("end_offset", Edge::End)] {
                let offsets = admin.offsets(std::slice::from_ref(name), OffsetQuery::Edge(edge)).await?;
                body[field] = json!(offsets.get(name).map_or(-1, |offset| offset.0));
            }
            body
        }
        TopicCall::Create(name, partitions, replication_factor) => {
            let (name, partitions, replication_factor) = (name.clone(), *partitions, *replication_factor);
            admin.create_topic(&NewTopic { name, partitions, replication_factor, ..NewTopic::default() }).await?;
            json!({})
        }
    })
}

async fn partitions(admin: &mut Admin, name: &str) -> Result<Vec<Value>, ClientError> {
    let topic = admin.topic(name).await?.ok_or_else(|| unknown(format!("topic {name} does not exist")))?;
    let partitions = topic.partitions.iter().enumerate();
    Ok(partitions.map(|(number, one)| response::partition(number, one.leader, &one.replicas, &one.in_sync)).collect())
}

async fn partition(admin: &mut Admin, (topic, number): &PartitionName) -> Result<Value, ClientError> {
    let found = partitions(admin, topic).await?.into_iter().nth(*number as usize);
    found.ok_or_else(|| unknown(format!("topic {topic} has no partition {number}")))
}

fn unknown(message: String) -> ClientError {
    ClientError::Refused { request: "Metadata", code: ErrorCode::UnknownTopicOrPartition, message }
}
