//! The OpenAPI document. Its paths are generated from the table of routes; `openapi.json` has the components that they name.

use std::sync::LazyLock;

use serde_json::{Map, Value, json};

use crate::decide::{Exchange, Reply};
use crate::response::{Failure, MEDIA_TYPES, PLAIN_TEXT, Response};
use crate::routes::{Kind, ROUTES, Route};

/// Returns the OpenAPI 3.1 document that `GET /openapi` serves.
pub fn openapi() -> Value {
    let mut paths = json!({});
    for route in ROUTES {
        paths[route.template][route.method.to_lowercase()] = render_operation(route);
    }
    let components: Value = serde_json::from_str(include_str!("openapi.json")).expect("the file is valid JSON");
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Ottla schema registry",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Confluent's schema registry API. The prefix /contexts/{context} before a path puts its \
                            subjects and ids into that context.",
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "security": [{}, {"basic": []}, {"bearer": []}, {"certificate": []}],
        "paths": paths,
        "components": components,
    })
}

pub(crate) fn serve(_: &Exchange<'_>) -> Result<Reply, Failure> {
    // Anybody may ask for the document, so it is built only once.
    static DOCUMENT: LazyLock<String> = LazyLock::new(|| openapi().to_string());
    Ok(Response::text(DOCUMENT.clone()).into())
}

fn render_operation(route: &Route) -> Value {
    let in_path = route.parts().filter_map(|part| Some(format!("path.{}", part.strip_prefix('{')?.strip_suffix('}')?)));
    let names = in_path.chain(route.query.iter().map(|name| format!("query.{name}")));
    let parameters: Vec<Value> = names.map(|name| json!({"$ref": format!("#/components/parameters/{name}")})).collect();
    let words = route.parts().map(|part| part.replace('{', "by_").replace('}', ""));
    let id: Vec<String> = std::iter::once(route.method.to_lowercase()).chain(words).collect();
    let mut operation = json!({
        "operationId": id.join("_"),
        "summary": route.summary,
        "parameters": parameters,
        "responses": render_responses(route),
    });
    if let Some(schema) = route.body {
        operation["requestBody"] = json!({"required": true, "content": render_content(schema)});
    }
    operation
}

fn render_responses(route: &Route) -> Value {
    let mut responses = match route.response {
        "Nothing" => json!({"204": {"description": "Done."}}),
        schema => json!({"200": {"description": "Success.", "content": render_content(schema)}}),
    };
    if route.response == "Text" {
        responses["200"]["content"][PLAIN_TEXT] = json!({"schema": {"type": "string"}});
    }
    let (is_private, has_body) = (route.kind != Kind::Public, route.body.is_some());
    let errors = [
        ("400", true, "The request is malformed."),
        ("401", is_private, "The login has failed."),
        ("403", is_private, "The caller lacks a permission."),
        ("404", is_private, "The subject, version, schema or setting does not exist."),
        ("406", is_private, "The header Accept allows no JSON."),
        ("409", route.response == "Registered", "The schema is incompatible with an earlier version."),
        ("413", has_body, "The body is too large."),
        ("415", has_body, "The body is not declared as JSON."),
        ("422", is_private, "A value is invalid, exceeds a limit, or is not allowed in the current state."),
        ("431", true, "The request line and the headers are too large."),
        ("500", is_private, "Kafka or the leader cannot be reached. Try again."),
        ("503", true, "The server is overloaded or not ready. Try again."),
    ];
    for (status, _, description) in errors.into_iter().filter(|(_, applies, _)| *applies) {
        responses[status] = json!({"description": description, "content": render_content("Error")});
    }
    responses
}

fn render_content(schema: &str) -> Map<String, Value> {
    let content = json!({"schema": {"$ref": format!("#/components/schemas/{schema}")}});
    MEDIA_TYPES.into_iter().map(|media_type| (media_type.to_owned(), content.clone())).collect()
}
