//! A migration leaves most of the source registry's rate to applications. Our registry's own tests check the copies.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_mirror::Kind;
use ottla_mirror::schemas::Registry;
use ottla_mirroring::migration::{Hold, Stage};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::FOREVER;
use crate::moving::{request, shows};
use crate::pair::{Pair, until};

/// A read-only registry whose subjects have one version each.
#[derive(Clone)]
struct Mock {
    subjects: usize,
    /// The subject that has got a second version.
    grown: Arc<Mutex<Option<String>>>,
    requests: Arc<Mutex<Vec<String>>>,
    /// Responses wait while a test has this lock.
    gate: Arc<tokio::sync::Mutex<()>>,
}

impl Mock {
    async fn start(subjects: usize) -> (Mock, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let mock = Mock { subjects, grown: Arc::default(), requests: Arc::default(), gate: Arc::default() };
        let shared = mock.clone();
        tokio::spawn(async move {
            loop {
                tokio::spawn(shared.clone().serve(listener.accept().await.unwrap().0));
            }
        });
        (mock, url)
    }

    async fn serve(self, stream: TcpStream) -> std::io::Result<()> {
        let mut lines = BufReader::new(stream).lines();
        while let Some(line) = lines.next_line().await? {
            let target = line.rsplit(' ').nth(1).unwrap().to_owned();
            while lines.next_line().await?.is_some_and(|header| !header.is_empty()) {}
            drop(self.gate.lock().await);
            let body = self.answer(&target).to_string();
            self.requests.lock().push(target);
            let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            lines.get_mut().write_all(response.as_bytes()).await?;
        }
        Ok(())
    }

    fn answer(&self, target: &str) -> Value {
        let latest = |name: &str| 1 + usize::from(self.grown.lock().as_deref() == Some(name));
        let names = (0..self.subjects).map(|number| format!("s{number}"));
        match Vec::from_iter(target.split('?').next().unwrap().split('/').skip(1))[..] {
            ["subjects"] => names.collect(),
            ["schemas"] => names.map(|name| json!({"subject": name, "version": latest(&name)})).collect(),
            ["subjects", name, "versions"] => (1..=latest(name)).collect(),
            ["subjects", _, "versions", _] => json!({"id": 1, "schema": "\"long\""}),
            ["contexts"] => json!([]),
            ["mode", ..] => json!({"mode": "READONLY"}),
            _ => json!({}),
        }
    }
}

#[tokio::test]
async fn a_reading_is_paced_by_default() {
    let (mock, url) = Mock::start(6).await;
    let began = Instant::now();
    assert_eq!(Registry::new(&url, None, None).unwrap().read(&[]).await.unwrap().versions(), 6);
    let intervals = mock.requests.lock().len() as u32 - 1;
    assert!(Duration::from_millis(50) * intervals <= began.elapsed());
}

#[tokio::test]
async fn a_round_finds_a_new_version_without_asking_for_each_subject() {
    // The target has the same contents, so that nothing is written to it.
    let [(source, old), (_, new)] = [Mock::start(40).await, Mock::start(40).await];
    let settings = format!(
        "ottla.migration=true\nottla.migration.source.registry.url={old}\nottla.migration.target.registry.url={new}
        ottla.migration.source.registry.requests.per.second=1000"
    );
    let pair = Pair::start(&settings).await;
    let _connector = pair.connector(Kind::Source);
    let position = |wanted: &str| source.requests.lock().iter().position(|target| target.starts_with(wanted));
    until("the configurations", async || position("/config/s9")).await;
    *source.grown.lock() = Some("s7".to_owned());
    let found = until("the new version", async || position("/subjects/s7/versions/2")).await;
    let requests = source.requests.lock();
    let round = requests[..found].rsplit(|target| target.starts_with("/subjects?")).next().unwrap();
    assert!(round.iter().all(|one| one.starts_with("/schemas?") || one.starts_with("/subjects/s7/")), "{round:?}");
}

#[tokio::test]
async fn a_topic_waits_for_the_first_copy_of_the_schemas_but_not_for_one_after_a_restart() {
    let [(source, old), (_, new)] = [Mock::start(1).await, Mock::start(1).await];
    let settings = format!(
        "ottla.migration=true\nottla.migration.source.registry.url={old}\nottla.migration.target.registry.url={new}"
    );
    let mut pair = Pair::start(&settings).await;
    pair.source.create("orders", 1, &[FOREVER]).await;
    pair.source.create("payments", 1, &[FOREVER]).await;
    let closed = source.gate.lock().await;
    let connector = pair.connector(Kind::Source);
    shows(&pair, "the copies", |status| status.topics.len() == 2).await;
    request(&mut pair, "orders", Hold::Confirm).await;
    let waits = |delay: &String| delay.contains("until the schemas have been copied");
    shows(&pair, "the wait", |status| status.topics["orders"].delay.as_ref().is_some_and(waits)).await;
    drop(closed);
    shows(&pair, "the cut-over", |status| status.topics["orders"].stage == Stage::Moved && status.summary.is_ready)
        .await;

    drop(connector);
    let _closed = source.gate.lock().await;
    let _connector = pair.connector(Kind::Source);
    request(&mut pair, "payments", Hold::Confirm).await;
    shows(&pair, "the next cut-over", |status| status.topics["payments"].stage == Stage::Moved).await;
}
