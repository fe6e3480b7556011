//! Artifacts with a URL: layout, checksums, hostile archives, failing servers, logins and the cache.

use std::fs;

use flate2::Compression;
use flate2::write::GzEncoder;
use ottla_harness::certificates::Certificates;
use ottla_plugins::{FetchOptions, fetch};
use ottla_test_provider::{PROXIED_HOST, is_rerun, rerun_with, start_proxy};
use serde_json::json;
use tar::EntryType::{self, Char, Link, Regular, Symlink};
use tempfile::tempdir;

use crate::server::{Server, ok, status};
use crate::{LOGIN, assert_fails, credentials, files, plugin, zip};

/// The SHA-512 test vector of FIPS 180.
const SUM_OF_ABC: &str = "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a\
                          2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f";

/// Builds an archive from each entry's type, name, and content or link target, without checking the names.
fn tgz(entries: &[(EntryType, &str, &str)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for &(kind, name, text) in entries {
        let (content, target) = if kind == Regular { (text, "") } else { ("", text) };
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(kind);
        header.set_size(content.len() as u64);
        header.set_cksum();
        archive.append(&header, content.as_bytes()).unwrap();
    }
    archive.into_inner().unwrap().finish().unwrap()
}

#[test]
fn each_type_of_artifact_is_stored_where_strimzi_stores_it() {
    let server = Server::start(None, |request| match request.target.as_str() {
        "/tgz" => ok(tgz(&[(Symlink, "a/l", "../h"), (Regular, "./a/t.jar", "t"), (Link, "h", "a/t.jar")])),
        "/zip" => ok(zip(&[("b/z.jar", b"z")], &[("b/l", "z.jar")])),
        _ => ok("abc"),
    });
    let url = |path| format!("{}/{path}", server.url);
    let plugins = plugin(&[
        json!({"type": "jar", "url": url("jar"), "sha512sum": SUM_OF_ABC.to_uppercase()}),
        json!({"type": "other", "url": url("named"), "fileName": "key.pem"}),
        json!({"type": "other", "url": url("unnamed")}),
        json!({"type": "tgz", "url": url("tgz")}),
        json!({"type": "zip", "url": url("zip")}),
    ]);
    let directory = tempdir().unwrap();
    fetch(&plugins, &FetchOptions::new(directory.path())).unwrap();
    let [jar, named, unnamed, tgz, zip] = [0, 1, 2, 3, 4].map(|index| plugins[0].artifacts[index].folder());
    let mut expected = [
        format!("p/{jar}/{jar}.jar=abc"),
        format!("p/{named}/key.pem=abc"),
        format!("p/{unnamed}/{unnamed}=abc"),
        format!("p/{tgz}/a/l=t"),
        format!("p/{tgz}/a/t.jar=t"),
        format!("p/{tgz}/h=t"),
        format!("p/{zip}/b/l=z"),
        format!("p/{zip}/b/z.jar=z"),
    ];
    expected.sort();
    assert_eq!(files(directory.path()), expected);
}

#[test]
fn a_wrong_checksum_is_named_and_leaves_nothing() {
    let server = Server::start(None, |_| ok("tampered"));
    let (url, directory) = (format!("{}/a.jar", server.url), tempdir().unwrap());
    let plugins = plugin(&[json!({"type": "jar", "url": format!("{url}?token=hidden"), "sha512sum": SUM_OF_ABC})]);
    let options = FetchOptions { cache: Some(directory.path().join("cache")), ..FetchOptions::new(directory.path()) };
    let start = format!("plugin p, artifact {url}: sha512sum: the downloaded file has the checksum");
    let message = assert_fails(fetch(&plugins, &options), &[&start, SUM_OF_ABC, "Check the URL"]);
    assert!(!message.contains("hidden"));
    assert_eq!(files(directory.path()), [""; 0]);
}

#[test]
fn archives_cannot_write_or_read_outside_their_folder() {
    let outside = tempdir().unwrap();
    let absolute = format!("{}/escaped", outside.path().display());
    let cases = [
        ("tgz", tgz(&[(Regular, "a/../../../../escaped", "x")]), "leads outside"),
        ("tgz", tgz(&[(Regular, &absolute, "x")]), "leads outside"),
        ("tgz", tgz(&[(Symlink, "l", "../../.."), (Regular, "l/escaped", "x")]), "is a link to \"../../..\""),
        ("tgz", tgz(&[(Regular, "fine", "x"), (Symlink, "l", "/etc/passwd")]), "leads outside"),
        ("tgz", tgz(&[(Link, "a/l", "../passwd")]), "leads outside"),
        ("tgz", tgz(&[(Char, "null", "")]), "is a device"),
        ("zip", zip(&[("../../../escaped", b"x")], &[]), "leads outside"),
        ("zip", zip(&[("..\\..\\..\\escaped", b"x")], &[]), "leads outside"),
        ("zip", zip(&[], &[("l", "/etc/passwd")]), "is a link to \"/etc/passwd\""),
        ("zip", b"<html>".to_vec(), "not a valid zip archive"),
        ("tgz", b"<html>".to_vec(), "not a valid tar.gz archive"),
    ];
    for (kind, archive, expected) in cases {
        let server = Server::start(None, move |_| ok(&archive));
        let plugins = plugin(&[json!({"type": kind, "url": server.url})]);
        assert_fails(fetch(&plugins, &FetchOptions::new(outside.path().join("plugins"))), &["plugin p, ", expected]);
        assert_eq!(files(outside.path()), [""; 0]);
    }
}

#[test]
fn only_failures_that_may_pass_are_retried() {
    let broken = b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nabcde".to_vec();
    let huge = b"HTTP/1.1 200 OK\r\ncontent-length: 99999999999\r\n\r\n".to_vec();
    for (responses, error) in [
        (vec![status(503, ""), broken, ok("abc")], None),
        (vec![status(500, ""); 4], Some("responded with 500")),
        (vec![status(404, "")], Some("responded with 404 Not Found. Check the URL")),
        (vec![huge], Some("larger than the limit")),
        (vec![status(302, "location: /\r\n"); 11], Some("redirects more than 10 times")),
    ] {
        let (count, mut responses) = (responses.len(), responses.into_iter());
        let server = Server::start(None, move |_| responses.next().unwrap_or(status(418, "")));
        let plugins = plugin(&[json!({"type": "jar", "url": server.url, "sha512sum": SUM_OF_ABC})]);
        let result = fetch(&plugins, &FetchOptions::new(tempdir().unwrap().path()));
        match error {
            Some(error) => drop(assert_fails(result, &[error])),
            None => result.unwrap(),
        }
        assert_eq!(server.requests().len(), count);
    }
}

#[test]
fn a_login_follows_redirects_only_within_its_server() {
    let storage = Server::start(None, |_| ok("abc"));
    let elsewhere = format!("location: {}/signed\r\n", storage.url);
    let server =
        Server::start(None, move |request| match (request.authorization.as_deref(), request.target.as_str()) {
            (Some(LOGIN), "/latest") => status(302, "location: v1\r\n"),
            (Some(LOGIN), "/v1") => status(307, &elsewhere),
            _ => status(401, ""),
        });
    let directory = tempdir().unwrap();
    let jar =
        |login: &str| plugin(&[json!({"type": "jar", "url": format!("http://{login}{}/latest", server.address)})]);
    let mut options = FetchOptions::new(directory.path());
    assert_fails(fetch(&jar(""), &options), &["401", "Provide a login"]);
    fetch(&jar("me:secret@"), &options).unwrap();
    options.credentials = credentials(&server.address, "secret");
    fetch(&jar(""), &options).unwrap();
    assert_eq!(Vec::from_iter(storage.requests().into_iter().map(|request| request.authorization)), [None, None]);
}

#[test]
#[ignore = "needs openssl"]
fn a_private_certificate_needs_its_ca_or_insecure() {
    let directory = tempdir().unwrap();
    let certificates = Certificates::create(directory.path()).unwrap();
    let server = Server::start(Some(&certificates), |request| match request.target.as_str() {
        "/downgrade" => status(302, "location: http://127.0.0.1:1/\r\n"),
        _ => ok("abc"),
    });
    let jar = |path, insecure| {
        plugin(&[json!({"type": "jar", "url": format!("{}/{path}", server.url), "insecure": insecure})])
    };
    let mut options = FetchOptions::new(directory.path().join("plugins"));
    assert_fails(fetch(&jar("a", false), &options), &["is not trusted", "Provide its CA"]);
    fetch(&jar("a", true), &options).unwrap();
    options.ca_files.push(certificates.authority);
    fetch(&jar("b", false), &options).unwrap();
    assert_fails(fetch(&jar("downgrade", false), &options), &["not encrypted"]);
}

#[test]
#[ignore = "needs openssl"]
fn downloads_follow_the_proxies_of_the_environment() {
    if !is_rerun() {
        let (test, proxy) = ("fetch::downloads_follow_the_proxies_of_the_environment", start_proxy());
        rerun_with(test, &[("HTTP_PROXY", &proxy), ("HTTPS_PROXY", &proxy)]);
        return;
    }
    let directory = tempdir().unwrap();
    let certificates = Certificates::create(directory.path()).unwrap();
    let options = FetchOptions::new(directory.path().join("plugins"));
    let jar = |url: &str| plugin(&[json!({"type": "jar", "url": url, "insecure": true, "sha512sum": SUM_OF_ABC})]);
    for tls in [None, Some(&certificates)] {
        let server = Server::start(tls, |_| ok("abc"));
        fetch(&jar(&server.url.replace("127.0.0.1", PROXIED_HOST)), &options).unwrap();
        assert_eq!(server.requests().len(), 1);
    }
    assert_fails(fetch(&jar("https://other.invalid/a"), &options), &["add the host to NO_PROXY", "502"]);
}

#[test]
fn nothing_is_downloaded_twice_and_only_our_own_folders_are_removed() {
    let server = Server::start(None, |_| ok("abc"));
    let root = tempdir().unwrap();
    let into =
        |name| FetchOptions { cache: Some(root.path().join("cache")), ..FetchOptions::new(root.path().join(name)) };
    let unverified = plugin(&[json!({"type": "jar", "url": format!("{}/a", server.url)})]);
    let verified = plugin(&[json!({"type": "jar", "url": format!("{}/b", server.url), "sha512sum": SUM_OF_ABC})]);
    let downloads_after = |plugins, directory| {
        fetch(plugins, &into(directory)).unwrap();
        server.requests().len()
    };
    assert_eq!([downloads_after(&unverified, "one"), downloads_after(&unverified, "one")], [1, 1]);
    assert_eq!([downloads_after(&verified, "one"), downloads_after(&verified, "two")], [2, 2]);
    assert_eq!(files(&root.path().join("one")), files(&root.path().join("two")));

    fs::write(root.path().join("cache/sha512").join(SUM_OF_ABC), "tampered").unwrap();
    assert_eq!(downloads_after(&verified, "three"), 3);

    fs::create_dir(root.path().join("one/by-hand")).unwrap();
    fs::write(root.path().join("one/by-hand/a.jar"), "mine").unwrap();
    fetch(&[], &into("one")).unwrap();
    assert_eq!(files(&root.path().join("one")), ["by-hand/a.jar=mine"]);
}
