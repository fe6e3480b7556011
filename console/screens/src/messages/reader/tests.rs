//! The schemas that messages name, with a real broker and a registry that only lists subjects.

use ottla_client::authorization::ResourceType;
use ottla_console_cluster::services::Services;
use ottla_console_cluster::{Cluster, ClusterSettings};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_http::{Properties, Request, Server, Stop, bind, response};
use serde_json::{Value, json};

use super::*;
use crate::topics::tests::{post, restrict};

/// The subjects of each id, and whether a visitor who may not read the topic `wages` gets the schema.
const SCHEMAS: [(&[&str], bool); 5] = [
    (&["wages-value", "orders-value"], true),
    (&["wages-value"], false),
    (&["wages-value", "returns-value"], true),
    (&["com.acme.Order"], true),
    (&[], false),
];

async fn respond(request: Request) -> ottla_http::Response {
    let body = match request.segments().as_slice() {
        [_, _, id, _] => SCHEMAS[id.parse::<usize>().unwrap()].0.iter().map(|one| json!({"subject": one})).collect(),
        _ => json!({"schema": "\"long\""}),
    };
    response(StatusCode::OK, "application/json", Value::to_string(&body))
}

#[tokio::test]
async fn a_message_opens_only_the_schemas_that_its_reader_may_read() {
    let folder = tempfile::tempdir().unwrap();
    let properties = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    let broker = OttlaBroker::start_configured(folder.path(), &properties.map(str::to_owned)).unwrap();
    let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
    let mut admin = connection.admin().await.unwrap();
    restrict(&mut admin, ResourceType::Topic, "wages").await;
    restrict(&mut admin, ResourceType::Cluster, "kafka-cluster").await;
    let socket = bind(Some("127.0.0.1"), 0).unwrap();
    let url = Properties::parse(&format!("registry.url=http://{}", socket.local_addr().unwrap())).unwrap();
    let registry = tokio::spawn(Server::default().serve(socket, Stop::default(), respond));
    let settings = ClusterSettings { services: Services::read(&url).unwrap(), ..ClusterSettings::default() };
    let call = post(&Cluster::start(settings, connection), "messages", &Value::Null);
    let read = async |topic: &str, id: i64| {
        let lookup = Lookup { side: ottla_search::Side::Value, id: SchemaId::Number(id) };
        Source::new(&call, topic).reader().schema(lookup).await.map(drop)
    };

    for (id, (subjects, is_readable)) in (0..).zip(SCHEMAS) {
        let expected = is_readable.then_some(()).ok_or_else(|| "you may read none of its subjects".to_owned());
        assert_eq!(read("orders", id).await, expected, "{subjects:?}");
    }
    registry.abort();
    assert!(registry.await.is_err());
    assert_eq!(read("orders", 0).await, Ok(()), "the topic's own schema is remembered");
    assert!(read("orders", 1).await.is_err());
    call.cluster.close();
}
