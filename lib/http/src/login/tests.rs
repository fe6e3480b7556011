//! First logins at a broker that takes its time. Logins that succeed are tested with the registry and the bridge.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_config::Properties;
use tokio::net::TcpListener;

use super::*;
use crate::Keys;

fn request(host: u8, credentials: &str) -> Request {
    let authorization = HeaderValue::try_from(format!("Basic {}", STANDARD.encode(credentials))).unwrap();
    Request {
        method: hyper::Method::GET,
        uri: hyper::Uri::default(),
        headers: [(AUTHORIZATION, authorization)].into_iter().collect(),
        body: bytes::Bytes::new(),
        client: ([127, 0, 0, host], 1).into(),
        is_tls: true,
        subject: None,
    }
}

#[tokio::test]
async fn a_flood_of_passwords_does_not_keep_another_caller_from_the_brokers() {
    let broker = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let kafka = format!("bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT", broker.local_addr().unwrap());
    let (kafka, keys) = (Properties::parse(&kafka).unwrap(), Keys::new(Properties::parse("login=basic").unwrap()));
    let settings = LoginSettings::read(&keys, "login", &kafka, true).unwrap();
    let logins = Logins::start(settings, Endpoint::without_login(&kafka, "test").unwrap(), |_| ());
    let log_in = |request: Request| {
        let logins = Arc::clone(&logins);
        tokio::spawn(async move { logins.session(&request).await.map(drop) })
    };
    let flood: Vec<_> = (0..100).map(|number| log_in(request(1, &format!("user{number}:wrong")))).collect();
    let mut unanswered = Vec::new();
    for _ in 1..CHECKS_MAX {
        unanswered.push(broker.accept().await.unwrap());
    }
    // The broker closes all further connections, which ends their logins at once.
    tokio::spawn(async move { while broker.accept().await.is_ok() {} });
    let failure = log_in(request(2, "alice:right")).await.unwrap().unwrap_err();
    assert!(failure.to_string().starts_with("the brokers cannot check"), "{failure}");
    assert!(!flood.iter().any(tokio::task::JoinHandle::is_finished), "the login has waited for the flood");
}

#[tokio::test(start_paused = true)]
async fn a_session_is_not_used_twenty_seconds_after_its_last_check() {
    let kafka = Properties::parse("bootstrap.servers=127.0.0.1:1").unwrap();
    let logins = Logins::start(LoginSettings::default(), Endpoint::without_login(&kafka, "test").unwrap(), |_| ());
    let (session, caller, now) = (Arc::clone(logins.own()), Caller::at([127, 0, 0, 1].into()), Instant::now());
    // A check in the background has begun, and does not end.
    let entry = Entry { session, caller, used: now, checked: now, is_checking: true, accepted: now, renew_at: None };
    logins.sessions.lock().insert(Fingerprint::default(), entry);
    for (seconds, is_used) in [(19, true), (1, false)] {
        tokio::time::advance(Duration::from_secs(seconds)).await;
        assert_eq!(logins.recent(Fingerprint::default()).is_some(), is_used);
    }
}

#[test]
fn without_a_method_only_the_admin_token_is_accepted() {
    let settings = LoginSettings { admin_token: Some(ottla_client::Secret::new("token")), callers: None };
    let [mut nobody, mut bearer] = [(); 2].map(|()| request(1, ""));
    nobody.headers.clear();
    bearer.headers.insert(AUTHORIZATION, HeaderValue::from_static("Bearer token"));
    let requests = [nobody, request(1, "alice:other"), request(1, "alice:token"), bearer];
    assert_eq!(requests.map(|request| Credentials::of(&request, &settings) == Ok(None)), [false, false, true, true]);
}
