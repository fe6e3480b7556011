//! Clients that send too much, too little or too slowly, or do not read. The memory of 10,000 idle connections is measured
//! on the registry's process.

use std::sync::Arc;
use std::time::Duration;

use ottla_http::{Limits, Server, StatusCode, response};
use tokio::io::AsyncWriteExt;
use tokio::sync::Barrier;

use crate::rig::{LARGE_BYTES, PATIENCE, Rig, read_until, rest, socket};

const SHORT: Duration = Duration::from_millis(200);
/// Longer than a test waits, so that a time limit cannot be what ends a connection.
const NEVER: Duration = Duration::from_secs(3600);
const GET: &str = "GET /a HTTP/1.0\r\n\r\n";

fn without_time_limits() -> Limits {
    Limits { head_time_max: NEVER, body_time_max: NEVER, write_stall_max: NEVER, ..Limits::default() }
}

async fn check(rig: &Rig, request: &str, status: u16, message: &str) {
    let text = rig.ask(request).await;
    assert!(text.starts_with(&format!("HTTP/1.1 {status}")) && text.contains(message), "{text}");
}

#[tokio::test]
async fn a_request_that_is_too_large_or_malformed_is_refused_with_its_limit() {
    let rig = Rig::limited(Limits { body_bytes_max: 100, ..without_time_limits() });
    let (post, much) = ("POST / HTTP/1.1\r\n", "x".repeat(1_000_000));
    for (request, status, message) in [
        (format!("{post}content-length: 99999999999\r\n\r\n"), 413, "at most 100 bytes (got 99999999999)"),
        (format!("{post}content-length: 1000000\r\n\r\n{much}"), 413, "at most 100 bytes"),
        (format!("{post}transfer-encoding: chunked\r\n\r\nf4240\r\n{much}"), 413, "at most 100 bytes"),
        (format!("{post}a: {much}"), 431, "at most 16384 bytes"),
        (format!("{post}transfer-encoding: chunked\r\n\r\nzz\r\n"), 400, "the body cannot be read"),
        (format!("{post}content-length: 1\r\ncontent-length: 2\r\n\r\nab"), 400, ""),
        ("\x16\x03\x01\x02\x00".to_owned(), 400, ""),
    ] {
        check(&rig, &request, status, message).await;
    }
    let smuggling = rig.ask(&format!("{post}content-length: 101\r\n\r\n{}", GET.repeat(2))).await;
    assert_eq!(smuggling.matches("HTTP/1.").count(), 1, "a refused body is not a request: {smuggling}");
    rig.await_connections(0).await;
}

#[tokio::test]
async fn an_incomplete_request_is_refused_with_its_time_limit() {
    let rig = Rig::limited(Limits { head_time_max: SHORT, ..without_time_limits() });
    for request in ["GET / HTTP/1.1\r\nhost", "\r\n\r\n\r\n"] {
        check(&rig, request, 408, "the headers must arrive within 200ms").await;
    }
    check(&rig, "GET / HTTP/1.1\r\n\r\nGET / HT", 200, "the headers must arrive within 200ms").await;
    let rig = Rig::limited(Limits { body_time_max: SHORT, ..without_time_limits() });
    check(&rig, "PUT / HTTP/1.1\r\ncontent-length: 2\r\n\r\na", 408, "the body must arrive within 200ms").await;
    let rig = Rig::limited(Limits { idle_time_max: SHORT, ..without_time_limits() });
    assert_eq!(rig.ask("").await, "");
}

#[tokio::test]
async fn a_trickle_does_not_extend_the_time_limit() {
    let rig = Rig::limited(Limits { head_time_max: SHORT, ..without_time_limits() });
    let mut stream = rig.send("GET /").await;
    let (mut input, mut output) = stream.split();
    let trickling = async {
        loop {
            let _ = output.write_all(b"a").await;
            tokio::time::sleep(SHORT / 10).await;
        }
    };
    let mut text = String::new();
    tokio::select! {
        () = trickling => {}
        read = tokio::time::timeout(PATIENCE, tokio::io::AsyncReadExt::read_to_string(&mut input, &mut text)) => drop(read),
    }
    assert!(text.starts_with("HTTP/1.1 408"), "{text}");
}

#[tokio::test]
async fn a_client_that_does_not_read_is_disconnected() {
    let mut rig = Rig::limited(Limits { write_stall_max: SHORT, ..without_time_limits() });
    let _stream = rig.send("GET /large HTTP/1.1\r\n\r\n").await;
    assert_eq!([rig.next_event().await, rig.next_event().await], ["began", "lost"]);
}

#[tokio::test]
async fn slow_clients_give_up_their_memory_to_others() {
    let mut rig = Rig::limited(Limits { buffered_bytes_max: LARGE_BYTES / 2, ..without_time_limits() });
    let _reader = rig.send("GET /large HTTP/1.1\r\n\r\n").await;
    assert_eq!(rig.next_event().await, "began");
    let served = async {
        loop {
            let text = rig.ask(GET).await;
            if text.ends_with("a().") {
                return;
            }
            assert!(text.contains(" 503 ") && text.contains("at most 16777216 bytes"), "{text}");
            tokio::time::sleep(SHORT / 4).await;
        }
    };
    tokio::time::timeout(PATIENCE, served).await.unwrap();
    assert_eq!(rig.next_event().await, "lost");

    // The buffer has room for only two of the bodies.
    let rig = Rig::limited(Limits { buffered_bytes_max: 100_000, ..without_time_limits() });
    let mut writers = Vec::new();
    for _ in 0..10 {
        let head = "PUT / HTTP/1.1\r\ncontent-length: 4000000\r\n\r\n";
        let mut writer = rig.send(&format!("{head}{}", "x".repeat(15_000))).await;
        writers.push(Box::pin(async move { rest(&mut writer).await }));
    }
    for _ in 0..8 {
        writers = futures::future::select_all(writers).await.2;
    }
}

#[tokio::test]
async fn a_new_connection_replaces_an_idle_one_and_never_a_busy_one_of_its_address() {
    let mut rig = Rig::limited(Limits { connections_max: 4, ..without_time_limits() });
    let mut busy = vec![rig.send("GET /wait HTTP/1.1\r\n\r\n").await];
    rig.next_event().await;
    let mut idle = Vec::new();
    for request in ["", "GET / HT", "PUT / HTTP/1.1\r\ncontent-length: 2\r\n\r\n"].repeat(10) {
        idle.push(rig.send(request).await);
    }
    assert_eq!(rest(&mut idle[0]).await, "");
    drop(idle);
    rig.await_connections(1).await;
    assert!(rig.ask(GET).await.ends_with("a()."));
    for _ in 0..3 {
        busy.push(rig.send("GET /wait HTTP/1.1\r\n\r\n").await);
        assert_eq!(rig.next_event().await, "began");
    }
    assert_eq!(rig.ask(GET).await, "");
    rig.gate.add_permits(4);
    for stream in &mut busy {
        read_until(stream, "waited.").await;
    }
    assert!(rig.ask(GET).await.ends_with("a()."));
}

#[tokio::test]
async fn an_address_with_all_connections_gives_one_up_for_another() {
    let mut rig = Rig::limited(Limits { connections_max: 3, ..without_time_limits() });
    let mut busy = Vec::new();
    for _ in 0..3 {
        busy.push(rig.send("GET /wait HTTP/1.1\r\n\r\n").await);
        assert_eq!(rig.next_event().await, "began");
    }
    assert!(rest(&mut rig.send_from(socket(2), GET).await).await.ends_with("a()."));
    assert_eq!(rest(&mut busy[2]).await, "");
}

#[tokio::test]
async fn a_caller_that_holds_all_memory_leaves_room_for_others() {
    let mut rig = Rig::limited(Limits { buffered_bytes_max: 1_000_000, ..without_time_limits() });
    let head = |path: &str, host: u8| format!("PUT {path} HTTP/1.0\r\nx-forwarded-for: 192.0.2.{host}\r\n");
    let _unread = rig.send(&format!("{}\r\n", head("/large", 1))).await;
    assert_eq!(rig.next_event().await, "began");
    assert!(rig.ask(&format!("{}\r\n", head("/a", 2))).await.ends_with("a()."), "a caller behind the same proxy");
    assert!(rest(&mut rig.send_from(socket(2), GET).await).await.ends_with("a()."));
}

#[tokio::test]
async fn a_stream_of_events_ends_if_its_client_does_not_acknowledge_them() {
    let rig = Rig::limited(Limits { write_stall_max: SHORT, ..without_time_limits() });
    let small = socket(1);
    small.set_recv_buffer_size(1024).unwrap();
    let stream = rig.send_from(small, "GET /events HTTP/1.1\r\n\r\n").await;
    stream.readable().await.unwrap();
    rig.await_connections(0).await;
}

#[tokio::test]
async fn requests_that_were_admitted_together_do_not_all_get_large_responses() {
    let limits = Limits { buffered_bytes_max: 100_000, has_memory_limit: true, ..without_time_limits() };
    let admitted = Arc::new(Barrier::new(2));
    let rig = Rig::serving(Server { limits, ..Server::default() }, move |_| {
        let admitted = Arc::clone(&admitted);
        async move {
            admitted.wait().await;
            // A socket with the kernel's defaults would take all of this.
            response(StatusCode::OK, "text/plain", vec![b'x'; 1 << 20])
        }
    });
    let mut clients = [rig.send(GET).await, rig.send(GET).await];
    let mut heads = String::new();
    for client in &mut clients {
        heads += &read_until(client, "\r\n\r\n").await;
    }
    assert!(heads.contains(" 200 ") && heads.contains(" 503 ") && heads.contains("retry-after: 1"), "{heads}");
}
