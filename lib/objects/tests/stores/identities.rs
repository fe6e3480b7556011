//! The kinds of credentials that `object_store` does not understand by itself.

use std::time::Duration;

use ottla_test_provider::{Provider, with};
use serde_json::{Value, json};

use crate::open;

#[tokio::test]
async fn a_shared_access_signature_needs_no_account_name() {
    let server = Provider::start(None);
    server.serve("/shop/records/a", |request| (200, json!(request.parameter("sig"))));
    let (endpoint, signature) = (server.url("/shop"), "sv=2024-11-04&sig=a%2Bb%3D");
    for lines in [
        format!(
            "connection.string=BlobEndpoint={endpoint}/;QueueEndpoint={endpoint}; SharedAccessSignature={signature}"
        ),
        format!("endpoint.url={endpoint}\nstorage.azure.sas.token={signature}"),
    ] {
        let class = "storage.backend.class=AzureBlobStorage\nstorage.azure.container.name=records";
        let store = open(&format!("{class}\nstorage.azure.{lines}")).unwrap();
        assert_eq!(store.get("a").await.unwrap(), Some("\"a+b=\"".into()));
    }
}

/// Starts Google's services. The object `a` holds the token with which it is read.
fn google() -> Provider {
    let server = Provider::start(None);
    server.serve("/records/a", |request| (200, json!(request.authorization)));
    server.serve("/subject", |request| (200, json!({"value": request.header("metadata")})));
    server.serve("/exchange", |request| {
        let fields = ["grant_type", "audience", "subject_token_type"].map(|name| request.field(name));
        assert_eq!(fields, ["urn:ietf:params:oauth:grant-type:token-exchange", "//pool", "jwt"]);
        match request.field("subject_token").as_str() {
            "revoked" => (400, json!({"error": "invalid_grant", "error_description": "revoked is no good"})),
            subject => (200, json!({"access_token": format!("for-{subject}"), "expires_in": 3600})),
        }
    });
    server.serve("/impersonate", |request| {
        let lifetime = request.json()["lifetime"].as_str().unwrap().to_owned();
        (200, json!({"accessToken": format!("{lifetime} as {}", request.authorization)}))
    });
    server
}

fn federation(server: &Provider, more: &Value) -> Value {
    let token_url = server.url("/exchange");
    with(
        json!({"type": "external_account", "audience": "//pool", "subject_token_type": "jwt", "token_url": token_url}),
        more,
    )
}

fn settings(server: &Provider, credentials: &str) -> String {
    let class = "storage.backend.class=GcsStorage\nstorage.gcs.bucket.name=records";
    format!("{class}\nstorage.gcs.endpoint.url={}\nstorage.gcs.credentials.{credentials}", server.url(""))
}

#[tokio::test]
async fn a_token_from_a_file_is_exchanged_and_renewed_and_outlasts_a_refusal() {
    let (server, folder) = (google(), tempfile::tempdir().unwrap());
    let [token, file] = ["token", "federation.json"].map(|name| folder.path().join(name));
    std::fs::write(&file, federation(&server, &json!({"credential_source": {"file": token}})).to_string()).unwrap();
    let store = open(&settings(&server, &format!("path={}", file.display()))).unwrap();
    for (minutes, subject, expected) in [
        (0, "first\n", "Bearer for-first"),
        (10, "second", "Bearer for-first"),
        (21, "second", "Bearer for-second"),
        (31, "revoked", "Bearer for-second"),
        (30, "revoked", "400 Bad Request: [token] is no good"),
    ] {
        std::fs::write(&token, subject).unwrap();
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(minutes * 60)).await;
        tokio::time::resume();
        let read =
            store.get("a").await.map_or_else(|error| error.0, |bytes| String::from_utf8(bytes.unwrap()).unwrap());
        assert!(read.contains(expected), "{read}");
    }
}

#[tokio::test]
async fn a_token_from_a_url_leads_to_that_of_a_service_account() {
    let server = google();
    let format = json!({"type": "json", "subject_token_field_name": "value"});
    let more = json!({
        "credential_source": {"url": server.url("/subject"), "headers": {"Metadata": "machine"}, "format": format},
        "service_account_impersonation_url": server.url("/impersonate"),
        "service_account_impersonation": {"token_lifetime_seconds": 600},
    });
    let store = open(&settings(&server, &format!("json={}", federation(&server, &more)))).unwrap();
    assert_eq!(store.get("a").await.unwrap(), Some("\"Bearer 600s as Bearer for-machine\"".into()));
}

#[test]
fn unusable_credentials_are_named_and_not_quoted() {
    let server = google();
    let aws = json!({"credential_source": {"environment_id": "aws1", "url": server.url("/subject")}});
    for (credentials, expected) in [
        (federation(&server, &aws), "only a token from a file or a URL is supported (got environment_id)"),
        (federation(&server, &json!({})), "credential_source: must have a file or a url"),
        (json!("a private key"), "storage.gcs.credentials.json: the content must be a JSON object"),
    ] {
        let refusal = open(&settings(&server, &format!("json={credentials}"))).unwrap_err();
        assert!(refusal.ends_with(expected), "{refusal}");
    }
}
