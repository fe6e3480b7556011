//! Artifacts of type `maven`, resolved by the installed Maven from a local repository server.

use ottla_harness::cache;
use ottla_harness::certificates::Certificates;
use ottla_plugins::{FetchOptions, fetch};
use serde_json::json;
use tempfile::tempdir;

use crate::server::{Server, ok, status};
use crate::{LOGIN, assert_fails, credentials, files, plugin, zip};

fn pom(name: &str) -> String {
    let id = |name| format!("<groupId>test.ottla</groupId><artifactId>{name}</artifactId><version>1</version>");
    let uses = |name, scope| format!("<dependency>{}<scope>{scope}</scope></dependency>", id(name));
    let dependencies = match name {
        "connector" => uses("driver", "compile") + &uses("mock", "test"),
        "driver" => uses("codec", "runtime"),
        _ => String::new(),
    };
    format!(
        "<project><modelVersion>4.0.0</modelVersion>{}<dependencies>{dependencies}</dependencies></project>",
        id(name)
    )
}

#[test]
#[ignore = "needs java, openssl"]
fn a_jar_with_its_dependencies_and_an_archive_come_from_a_private_repository() {
    let directory = tempdir().unwrap();
    let certificates = Certificates::create(directory.path()).unwrap();
    let server = Server::start(Some(&certificates), |request| {
        let name = request.target.strip_prefix("/test/ottla/").and_then(|rest| rest.split('/').next());
        match (name, request.target.rsplit('.').next()) {
            _ if request.authorization.as_deref() != Some(LOGIN) => {
                status(401, "www-authenticate: Basic realm=\"r\"\r\n")
            }
            (Some(name), Some("pom")) => ok(pom(name)),
            (Some(name), Some("jar")) => ok(name),
            _ if request.target.ends_with("/bundle-1-plugin.zip") => ok(zip(&[("lib/a.jar", b"a")], &[])),
            _ => status(404, ""),
        }
    });
    // The cache keeps Maven's own plugins between runs, but must not answer for the server.
    let cache = cache::folder("plugins-test").unwrap();
    let _alone = cache::fill(&cache).unwrap();
    let _ = std::fs::remove_dir_all(cache.join("maven/test"));
    let options = FetchOptions {
        cache: Some(cache),
        credentials: credentials(&server.address, "secret"),
        ca_files: vec![certificates.authority],
        ..FetchOptions::new(directory.path().join("plugins"))
    };
    let plugins = plugin(&[json!({
        "type": "maven", "group": "test.ottla", "artifact": "connector", "version": "1",
        "repository": server.url, "includeScope": "runtime",
    })]);
    fetch(&plugins, &options).unwrap();
    let folder = plugins[0].artifacts[0].folder();
    let expected = ["codec", "connector", "driver"].map(|name| format!("p/{folder}/{name}-1.jar={name}"));
    assert_eq!(files(&options.directory), expected);
    assert!(server.requests().iter().all(|request| !request.target.contains("mock")));

    let plugins = plugin(&[json!({
        "type": "maven", "group": "test.ottla", "artifact": "bundle:zip:plugin", "version": "1", "repository": server.url,
    })]);
    fetch(&plugins, &options).unwrap();
    assert_eq!(files(&options.directory), [format!("p/{}/lib/a.jar=a", plugins[0].artifacts[0].folder())]);
}

#[test]
#[ignore = "needs java"]
fn a_mirror_replaces_every_repository_and_its_failure_is_quoted() {
    let mirror = Server::start(None, |_| status(404, ""));
    let plugins = plugin(&[json!({
        "type": "maven", "group": "g", "artifact": "a", "version": "1", "mirrors": [{"url": mirror.url}],
    })]);
    let result = fetch(&plugins, &FetchOptions::new(tempdir().unwrap().path()));
    assert_fails(result, &["plugin p, artifact g:a:1: Maven failed", "could not be resolved", "Check the coordinates"]);
    assert!(mirror.requests().iter().any(|request| request.target.contains("maven-dependency-plugin")));
}
