//! The OpenAPI document, generated from the routes and shapes with which requests are handled.

use serde_json::{Map, Value, json};

use crate::route::{COMMON_FAILURES, Content, Operation, ROUTES, Route};
use crate::shape::{self, Shape};
use crate::{EVENT_STREAM, V2_JSON};

/// The meaning of each status.
const MEANINGS: [(u16, &str); 16] = [
    (101, "A WebSocket is open."),
    (200, "Success."),
    (201, "The topic was created."),
    (204, "Success, without a body."),
    (400, "The request does not match its schema."),
    (401, "The credentials are missing or wrong."),
    (403, "The caller or the origin is not allowed to do this."),
    (404, "The consumer, topic or partition does not exist, or the partition is not assigned."),
    (406, "Accept does not name the consumer's format, or the next record is not JSON."),
    (408, "The request did not arrive in time."),
    (409, "The request conflicts with the current state."),
    (413, "The body is too large."),
    (422, "The request matches its schema but cannot be carried out."),
    (431, "The request line and the headers are too large."),
    (500, "Kafka has refused or failed. With bridge.http.precise.errors, known causes have statuses of their own."),
    (503, "The function is disabled, the bridge is overloaded, or the brokers cannot be reached."),
];

/// Returns the document. `base_path` is the prefix under which a proxy serves the bridge.
pub fn document(version: &str, base_path: Option<&str>) -> Value {
    let (mut paths, mut schemas) = (json!({}), Map::new());
    for route in ROUTES {
        paths[route.template][route.method.to_lowercase()] = operation(route, &mut schemas);
    }
    let description = "Kafka over HTTP. /healthy, /ready and /metrics are on the management port.";
    let logins = ["basic", "bearer"].map(|scheme| (scheme, json!({ "type": "http", "scheme": scheme })));
    let mut document = json!({
        "openapi": "3.1.0",
        "info": { "title": "Ottla HTTP bridge", "description": description, "version": version },
        "paths": paths,
        "components": { "schemas": schemas, "securitySchemes": Value::from_iter(logins) },
        "security": [{}, { "basic": [] }, { "bearer": [] }],
    });
    if let Some(path) = base_path {
        document["servers"] = json!([{ "url": path }]);
        // OpenAPI 2's field, which Strimzi's bridge sets.
        document["basePath"] = json!(path);
    }
    document
}

/// Returns an operation's id.
fn id(operation: Operation) -> String {
    let name = format!("{operation:?}");
    name[..1].to_lowercase() + &name[1..]
}

fn operation(route: &Route, schemas: &mut Map<String, Value>) -> Value {
    let mut parameters = Vec::new();
    for name in route.template.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}')) {
        let shape = if name == "partitionid" { Shape::Integer(0, i32::MAX.into()) } else { Shape::Name };
        parameters.push(json!({ "name": name, "in": "path", "required": true, "schema": shape.schema(schemas) }));
    }
    for (name, shape, description) in route.query {
        let schema = shape.schema(schemas);
        parameters.push(json!({ "name": name, "in": "query", "description": description, "schema": schema }));
    }
    if route.operation == Operation::Poll {
        let (description, schema) = ("The event after which a stream continues.", Shape::Text.schema(schemas));
        parameters
            .push(json!({ "name": "Last-Event-ID", "in": "header", "description": description, "schema": schema }));
    }
    let mut operation =
        json!({ "operationId": id(route.operation), "summary": route.summary, "parameters": parameters });
    if let Some(request) = route.request {
        operation["requestBody"] =
            json!({ "required": !route.is_body_optional(), "content": content(request, schemas) });
    }
    let error: Content = (&[V2_JSON], shape::ERROR);
    let failures = route.failures.iter().chain(&COMMON_FAILURES).map(|status| (*status, Some(error)));
    for (status, body) in route.successes.iter().copied().chain(failures) {
        let (_, meaning) = MEANINGS.iter().find(|(known, _)| *known == status).expect("each status has a meaning");
        let response = &mut operation["responses"][status.to_string()];
        response["description"] = json!(meaning);
        if let Some(body) = body {
            response["content"] = content(body, schemas);
        }
    }
    if let Some(links) = links(route.operation) {
        operation["responses"][route.successes[0].0.to_string()]["links"] = links;
    }
    operation
}

fn content((media_types, shape): Content, schemas: &mut Map<String, Value>) -> Value {
    let mut schema = |media_type| if media_type == EVENT_STREAM { Shape::Text } else { shape }.schema(schemas);
    media_types.iter().map(|media_type| (*media_type, json!({ "schema": schema(*media_type) }))).collect()
}

/// Returns the operations that can follow a success, with the sources of their parameters.
fn links(from: Operation) -> Option<Value> {
    const CONSUMER: &str = "/consumers/{groupid}/instances/";
    let (prefix, parameters) = match from {
        Operation::CreateConsumer => {
            (CONSUMER, json!({ "groupid": "$request.path.groupid", "name": "$response.body#/instance_id" }))
        }
        Operation::Subscribe | Operation::Assign => {
            (CONSUMER, json!({ "groupid": "$request.path.groupid", "name": "$request.path.name" }))
        }
        Operation::CreateTopic => ("/topics/", json!({ "topicname": "$request.body#/topic_name" })),
        _ => return None,
    };
    let link = |route: &Route| {
        let mut parameters = parameters.clone();
        if route.template.contains("{partitionid}") {
            parameters["partitionid"] = json!(0);
        }
        (id(route.operation), json!({ "operationId": id(route.operation), "parameters": parameters }))
    };
    Some(ROUTES.iter().filter(|route| route.template.starts_with(prefix)).map(link).collect())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// The operations on the API port of Strimzi's bridge 1.2.
    const STRIMZI: &str = "assign commit createConsumer createTopic deleteConsumer getOffsets getPartition getTopic info \
        listPartitions listSubscriptions listTopics openapi openapiv3 poll seek seekToBeginning seekToEnd send sendToPartition \
        subscribe unsubscribe";

    #[test]
    fn the_document_has_strimzis_operations_and_each_is_routed() {
        let (document, mut operations) = (document("1", None), BTreeMap::new());
        for (path, methods) in document["paths"].as_object().unwrap() {
            for (method, operation) in methods.as_object().unwrap() {
                let route = crate::route::find(&method.to_uppercase(), &path.replace(['{', '}'], "")).unwrap().route;
                assert_eq!(operation["operationId"], id(route.operation));
                operations.insert(id(route.operation), (path, operation));
            }
        }
        assert_eq!(Vec::from_iter(operations.keys().cloned()).join(" "), STRIMZI);
        let responses = operations.values().flat_map(|(_, one)| one["responses"].as_object().unwrap().values());
        let links: Vec<_> = responses.filter_map(|one| one["links"].as_object()).flat_map(Map::values).collect();
        assert!(!links.is_empty());
        for link in links {
            let (path, _) = operations[link["operationId"].as_str().unwrap()];
            let names = link["parameters"].as_object().unwrap().keys();
            assert_eq!(names.filter(|name| path.contains(&format!("{{{name}}}"))).count(), path.matches('{').count());
        }
        for reference in document.to_string().split("#/components/schemas/").skip(1) {
            assert!(document["components"]["schemas"][reference.split('"').next().unwrap()].is_object());
        }
    }
}
