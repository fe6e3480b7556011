//! API discovery: waits for our CRDs, and detects whether the platform assigns user ids to pods.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use kube::{Client, ResourceExt};
use ottla_crds::{GROUP, Kind, RELEASE, STORED_VERSION};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::error::{Attempt, doubled};
use crate::kubernetes;

/// How often to check for the CRDs.
const RETRY: Duration = Duration::from_secs(2);
/// How often to log that they are still missing.
const REMINDER: Duration = Duration::from_secs(60);
/// The first delay between checks for an optional CRD. It doubles with each attempt.
const PROBE_FIRST: Duration = Duration::from_secs(1);
/// An optional CRD that is installed later is noticed within this time.
const PROBE_LONGEST: Duration = Duration::from_secs(30);
/// The API group of OpenShift's security context constraints, which assign users and groups to pods.
const SECURITY_CONSTRAINTS: &str = "security.openshift.io";
/// The version that Strimzi stores before 1.0.
const OLD_VERSION: &str = "v1beta2";
/// Unlike the chart's files, this keeps the stored version of a Strimzi that is installed.
const APPLY: &str = "ottla adopt --definitions | kubectl apply --server-side --force-conflicts --filename -";

/// Waits until the custom resources can be watched and written without loss.
pub(crate) async fn definitions(client: &Client) {
    let mut logged: Option<(String, Instant)> = None;
    loop {
        let watch_blocker = match watch_blocker(client).await {
            Ok(None) => break,
            Ok(Some(watch_blocker)) => watch_blocker,
            Err(error) => format!("API discovery failed: {error}"),
        };
        if !logged.as_ref().is_some_and(|(last, at)| *last == watch_blocker && at.elapsed() < REMINDER) {
            tracing::warn!("waiting: {watch_blocker}");
            logged = Some((watch_blocker, Instant::now()));
        }
        sleep(RETRY).await;
    }
    for kind in Kind::REQUIRED {
        if let Some(other) = other_release(client, kind).await {
            let ours = env!("CARGO_PKG_VERSION");
            tracing::warn!(
                "the CRD of {} is {other}, but the operator is release {ours}; fields that the CRD lacks are dropped. Replace it: {APPLY}",
                kind.name()
            );
        }
    }
    if endangers_strimzi(client).await {
        tracing::warn!(
            "resources are stored as {STORED_VERSION} beside a Strimzi before 1.0, so applying its CRDs would drop fields or fail. \
             Run `{APPLY}`, and then `ottla adopt --rewrite`. If Strimzi is gone for good, follow \"Cleaning up after Strimzi\" \
             in docs/migrate/from-strimzi.md instead"
        );
    }
}

/// Waits until the resources of an optional kind can be listed. Calls `on_missing` if the first attempt fails.
pub(crate) async fn optional(client: &Client, namespace: Option<&str>, kind: Kind, on_missing: impl Fn()) {
    let api = kubernetes::of_kind(client, namespace, kind);
    let mut failures = 0_u32;
    while let Err(error) = api.list(&ListParams::default().limit(1)).await.attempt(|| "list them".to_owned()) {
        if failures == 0 {
            let kind = kind.name();
            tracing::info!(namespace, %error, "{kind} resources are not served until their definition and permissions are installed");
            on_missing();
        }
        sleep(doubled(PROBE_FIRST, failures, PROBE_LONGEST)).await;
        failures = failures.saturating_add(1);
    }
}

/// Returns whether the platform assigns users and groups to pods.
///
/// # Errors
/// When the API groups cannot be listed.
pub(crate) async fn assigns_users(client: &Client) -> kube::Result<bool> {
    Ok(client.list_api_groups().await?.groups.iter().any(|group| group.name == SECURITY_CONSTRAINTS))
}

/// Returns why the custom resources cannot be watched, or `None` if they can.
async fn watch_blocker(client: &Client) -> kube::Result<Option<String>> {
    let served: BTreeSet<String> = match client.list_api_group_resources(&format!("{GROUP}/{STORED_VERSION}")).await {
        Ok(list) => list.resources.into_iter().map(|resource| resource.name).collect(),
        Err(error) if kubernetes::is_absent(&error) => BTreeSet::new(),
        Err(error) => return Err(error),
    };
    let missing: Vec<&str> =
        Kind::REQUIRED.iter().filter(|kind| !served.contains(kind.plural())).map(|kind| kind.name()).collect();
    if missing.is_empty() {
        return lossy_definition(client).await;
    }
    let groups = client.list_api_groups().await?.groups;
    let versions = groups.into_iter().filter(|group| group.name == GROUP).flat_map(|group| group.versions);
    let versions: Vec<String> = versions.map(|version| version.version).collect();
    let missing = missing.join(", ");
    Ok(Some(match versions.is_empty() {
        true => format!("the CRDs of {missing} are not installed. Install them: {APPLY}"),
        false => format!(
            "the installed CRDs are incomplete, or from an older Strimzi release. They serve {}, and {missing} in version \
             {STORED_VERSION} is needed. Replace them, which keeps all resources: {APPLY}",
            versions.join(", ")
        ),
    }))
}

/// Describes a CRD of Strimzi 0.49 to 0.51, if one is installed. Its `v1` lacks fields of the stored version, and the API
/// server prunes a resource by the version of each request.
async fn lossy_definition(client: &Client) -> kube::Result<Option<String>> {
    // Parsing Kafka's takes megabytes, and Strimzi never installs it without that of StrimziPodSet.
    let kinds: &[Kind] =
        if has_old_strimzi(client).await { &Kind::REQUIRED } else { &[Kind::KafkaTopic, Kind::KafkaUser] };
    for &kind in kinds.iter().rev() {
        let definition = read_definition(client, kind).await?;
        // Only ours give the status a default. Our annotation stays when another field manager applies Strimzi's.
        let is_lossy = definition["spec"]["versions"].as_array().into_iter().flatten().any(|version| {
            version["storage"] == true
                && version["name"] == OLD_VERSION
                && version["schema"]["openAPIV3Schema"]["properties"]["status"]["default"].is_null()
        });
        if is_lossy {
            return Ok(Some(format!(
                "the CRD of {} is Strimzi's and stores {OLD_VERSION}, so writes in version {STORED_VERSION} would drop fields of \
                 resources. Replace the CRDs, which keeps all resources: {APPLY}",
                kind.name()
            )));
        }
    }
    Ok(None)
}

/// Returns the spec and the status of a kind's CRD, or null if the operator may not read it.
async fn read_definition(client: &Client, kind: Kind) -> kube::Result<Value> {
    let resource = ApiResource::erase::<CustomResourceDefinition>(&());
    let definitions: Api<DynamicObject> = Api::all_with(client.clone(), &resource);
    match definitions.get(&format!("{}.{GROUP}", kind.plural())).await {
        Ok(definition) => Ok(definition.data),
        Err(error) if kubernetes::is_denial(&error) => Ok(Value::Null),
        Err(error) => Err(error),
    }
}

/// Describes the origin of the installed CRD of a kind, if it is not from this release.
async fn other_release(client: &Client, kind: Kind) -> Option<String> {
    let definitions: Api<CustomResourceDefinition> = Api::all(client.clone());
    // Not every installation grants this permission, and only a warning depends on it.
    let definition = definitions.get_metadata(&format!("{}.{GROUP}", kind.plural())).await.ok()?;
    match definition.annotations().get(RELEASE) {
        Some(release) if release == env!("CARGO_PKG_VERSION") => None,
        Some(release) => Some(format!("from release {release}")),
        None => Some("Strimzi's".to_owned()),
    }
}

/// Returns whether a Strimzi before 1.0 is installed, and resources may be stored in more versions than its own.
async fn endangers_strimzi(client: &Client) -> bool {
    // The definitions are applied together, so a small one stands for all.
    let Ok(users) = read_definition(client, Kind::KafkaUser).await else { return false };
    let stored = users["status"]["storedVersions"].as_array();
    stored.is_some_and(|all| 1 < all.len() && all.iter().any(|version| version == STORED_VERSION))
        && has_old_strimzi(client).await
}

/// Returns whether the CRD of StrimziPodSet is installed, and from a release before 1.0.
async fn has_old_strimzi(client: &Client) -> bool {
    client.list_api_group_resources(&format!("core.strimzi.io/{OLD_VERSION}")).await.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::Full;
    use hyper::body::{Bytes, Incoming};
    use hyper::server::conn::http1;
    use hyper::service::service_fn;
    use hyper::{Request, Response, StatusCode};
    use hyper_util::rt::TokioIo;
    use serde_json::json;
    use tokio::net::TcpListener;

    /// Starts an API server with these groups, and with these resources in `kafka.strimzi.io/v1`.
    async fn server(groups: Value, resources: &'static [&'static str]) -> Client {
        let users = json!({"metadata": {}, "status": {"storedVersions": ["v1beta2", "v1"]}});
        server_with(groups, resources, (StatusCode::OK, users)).await
    }

    /// Like [`server`], with the response to a request for the CRD of KafkaUser.
    async fn server_with(groups: Value, resources: &'static [&'static str], users: (StatusCode, Value)) -> Client {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                let groups = groups.clone();
                let users = users.clone();
                let answer = service_fn(move |request: Request<Incoming>| {
                    let resource = |name: &&str| json!({"name": name, "singularName": "", "namespaced": true, "kind": "", "verbs": []});
                    let (status, body) = match request.uri().path() {
                        "/apis" => (StatusCode::OK, json!({"groups": groups})),
                        "/apis/kafka.strimzi.io/v1" if !resources.is_empty() => {
                            let resources: Vec<Value> = resources.iter().map(resource).collect();
                            (StatusCode::OK, json!({"groupVersion": "kafka.strimzi.io/v1", "resources": resources}))
                        }
                        "/apis/core.strimzi.io/v1beta2" if groups[0]["name"] == "core.strimzi.io" => {
                            (StatusCode::OK, json!({"groupVersion": "core.strimzi.io/v1beta2", "resources": []}))
                        }
                        path if path.ends_with("/kafkausers.kafka.strimzi.io") => users.clone(),
                        _ => (StatusCode::NOT_FOUND, json!({"status": "Failure", "reason": "NotFound", "code": 404})),
                    };
                    let mut response = Response::new(Full::new(Bytes::from(body.to_string())));
                    *response.status_mut() = status;
                    async move { Ok::<_, hyper::Error>(response) }
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), answer));
            }
        });
        Client::try_from(kube::Config::new(format!("http://{address}").parse().unwrap())).unwrap()
    }

    fn group(name: &str, versions: &[&str]) -> Value {
        let versions: Vec<Value> = versions
            .iter()
            .map(|version| json!({"groupVersion": format!("{name}/{version}"), "version": version}))
            .collect();
        json!({"name": name, "versions": versions})
    }

    #[tokio::test]
    async fn definitions_that_are_missing_or_too_old_are_told_apart() {
        let all = &["kafkas", "kafkas/status", "kafkanodepools", "kafkatopics", "kafkausers"];
        let whole = server(json!([group(GROUP, &["v1"])]), all).await;
        assert_eq!(watch_blocker(&whole).await.unwrap(), None);
        definitions(&whole).await;

        let none = watch_blocker(&server(json!([]), &[]).await).await.unwrap().unwrap();
        assert!(none.contains("Kafka, KafkaNodePool, KafkaTopic, KafkaUser are not installed"), "{none}");
        let old =
            watch_blocker(&server(json!([group(GROUP, &["v1beta2", "v1alpha1"])]), &[]).await).await.unwrap().unwrap();
        assert!(old.contains("serve v1beta2, v1alpha1") && old.contains(APPLY), "{old}");
    }

    #[tokio::test]
    async fn the_operator_waits_under_strimzis_definitions_that_store_v1beta2() {
        async fn blocker(status: StatusCode, users: Value) -> kube::Result<Option<String>> {
            let all = &["kafkas", "kafkanodepools", "kafkatopics", "kafkausers"];
            watch_blocker(&server_with(json!([]), all, (status, users)).await).await
        }
        let strimzis = |stored: &str| {
            let versions = ["v1", "v1beta2"].map(|name| json!({"name": name, "storage": name == stored}));
            json!({"metadata": {}, "spec": {"versions": versions}})
        };
        let message = blocker(StatusCode::OK, strimzis("v1beta2")).await.unwrap().unwrap();
        assert!(message.contains("would drop fields") && message.contains(APPLY), "{message}");
        assert_eq!(blocker(StatusCode::OK, strimzis("v1")).await.unwrap(), None);

        let mut ours = Kind::KafkaUser.definition();
        ours["spec"]["versions"][0]["storage"] = json!(false);
        ours["spec"]["versions"][1]["storage"] = json!(true);
        assert_eq!(blocker(StatusCode::OK, ours).await.unwrap(), None);

        let failure = |code: u16| json!({"status": "Failure", "code": code});
        assert_eq!(blocker(StatusCode::FORBIDDEN, failure(403)).await.unwrap(), None);
        assert!(blocker(StatusCode::INTERNAL_SERVER_ERROR, failure(500)).await.is_err());
    }

    #[tokio::test]
    async fn two_stored_versions_are_a_danger_only_beside_an_old_strimzi() {
        assert!(endangers_strimzi(&server(json!([group("core.strimzi.io", &["v1beta2"])]), &[]).await).await);
        assert!(!endangers_strimzi(&server(json!([]), &[]).await).await);
    }

    #[tokio::test]
    async fn an_openshift_is_known_by_its_security_constraints() {
        assert!(!assigns_users(&server(json!([group("apps", &["v1"])]), &[]).await).await.unwrap());
        assert!(assigns_users(&server(json!([group(SECURITY_CONSTRAINTS, &["v1"])]), &[]).await).await.unwrap());
    }
}
