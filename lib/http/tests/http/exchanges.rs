//! Well-behaved clients: several requests on a connection, streams, upgrades, forwarding, CORS and stopping.

use std::sync::Arc;

use hyper::header::SERVER;
use ottla_http::{Cors, ForwardError, Peers, Server};
use tokio::io::AsyncWriteExt;

use crate::rig::{LARGE_BYTES, PATIENCE, Rig, read_until, rest};

#[tokio::test]
async fn requests_are_answered_in_order_however_their_bytes_are_divided() {
    let rig = Rig::start(Server::default());
    let requests = "GET /a%2Fb/c HTTP/1.1\r\n\r\n\r\nPOST /2 HTTP/1.1\r\ncontent-length: 3\r\n\r\nabc\
                    POST /3 HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n1\r\nd\r\n2\r\nef\r\n0\r\n\r\n\
                    HEAD /4 HTTP/1.1\n\nGET /5 HTTP/1.1\r\nconnection: close\r\n\r\n";
    for size in (1..40).chain([requests.len()]) {
        let mut stream = rig.send("").await;
        stream.set_nodelay(true).unwrap();
        for part in requests.as_bytes().chunks(size) {
            stream.write_all(part).await.unwrap();
            tokio::task::yield_now().await;
        }
        let text = rest(&mut stream).await;
        let responses = text.split("HTTP/1.1 200 OK").skip(1);
        let bodies: Vec<&str> = responses.map(|response| response.split_once("\r\n\r\n").unwrap().1).collect();
        assert_eq!(bodies, ["a/b|c().", "2(abc).", "3(def).", "", "5()."], "in parts of {size} bytes");
    }
}

#[tokio::test]
async fn a_client_that_expects_continue_gets_it() {
    let rig = Rig::start(Server::default());
    let mut stream = rig.send("POST /a HTTP/1.1\r\nexpect: 100-continue\r\ncontent-length: 1\r\n\r\n").await;
    read_until(&mut stream, "100 Continue").await;
    stream.write_all(b"b").await.unwrap();
    read_until(&mut stream, "a(b).").await;
}

#[tokio::test]
async fn a_handler_learns_whether_its_response_was_written_and_is_dropped_with_its_client() {
    let mut rig = Rig::start(Server::default());
    assert!(LARGE_BYTES < rig.ask("GET /large HTTP/1.0\r\n\r\n").await.len());
    assert_eq!([rig.next_event().await, rig.next_event().await], ["began", "written"]);
    for (path, outcome) in [("large", "lost"), ("wait", "ended")] {
        let stream = rig.send(&format!("GET /{path} HTTP/1.1\r\n\r\n")).await;
        assert_eq!(rig.next_event().await, "began");
        drop(stream);
        assert_eq!(rig.next_event().await, outcome);
    }
}

#[tokio::test]
async fn a_request_to_a_peer_has_a_user_agent() {
    let rig = Rig::serving(Server::default(), |request| async move {
        let mut response = ottla_http::Response::default();
        response.headers_mut().extend(request.headers.get("user-agent").map(|agent| (SERVER, agent.clone())));
        response
    });
    let response = Peers::default().send(&rig.origin, hyper::Request::default(), PATIENCE).await.unwrap();
    assert_eq!(response.headers()[SERVER], concat!("ottla/", env!("CARGO_PKG_VERSION")));
}

#[tokio::test]
async fn streams_and_upgrades_pass_through_a_peer_that_reuses_its_connection() {
    let owner = Rig::start(Server::default());
    let (peers, origin) = (Arc::new(Peers::default()), owner.origin.clone());
    let front = Rig::serving(Server::default(), move |request| {
        let (peers, origin) = (Arc::clone(&peers), origin.clone());
        async move { peers.forward(&origin, request, PATIENCE).await.unwrap() }
    });
    let mut stream = front.send("GET /stream HTTP/1.1\r\n\r\n").await;
    for chunk in ["one.", "two.\r\n0\r\n\r\n"] {
        owner.gate.add_permits(1);
        read_until(&mut stream, chunk).await;
    }
    for _ in 0..10 {
        stream.write_all(b"PUT /a HTTP/1.1\r\ncontent-length: 1\r\n\r\nb").await.unwrap();
        read_until(&mut stream, "a(b).").await;
    }
    assert!(owner.counters.connections() <= 2);
    stream.write_all(b"GET /upgrade HTTP/1.1\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\nearly").await.unwrap();
    assert!(read_until(&mut stream, "early").await.starts_with("HTTP/1.1 101"));
    stream.write_all(b"late").await.unwrap();
    read_until(&mut stream, "late").await;
}

#[tokio::test]
async fn a_peer_that_was_not_reached_is_told_from_one_that_did_not_respond() {
    let mut rig = Rig::start(Server::default());
    let origin = rig.origin.clone();
    let send = async || {
        let request = hyper::Request::get("/wait").body(ottla_http::Bytes::new()).unwrap();
        Peers::default().send(&origin, request, PATIENCE).await.unwrap_err()
    };
    let (error, ()) = tokio::join!(send(), async {
        rig.next_event().await;
        rig.task.abort();
    });
    assert!(matches!(error, ForwardError::NoResponse(..)), "{error}");
    assert!(matches!(send().await, ForwardError::Unreachable(..)));
}

#[tokio::test]
async fn only_listed_origins_may_call() {
    let cors = Cors::new(r"https://a.example, https://.+\.b\.example", "GET,POST", "accept").unwrap();
    let rig = Rig::start(Server { cors: Some(Arc::new(cors)), ..Server::default() });
    for (method, origin, status, header) in [
        ("GET", "https://a.example", "200", "access-control-allow-origin: https://a.example"),
        ("OPTIONS", "https://x.b.example", "204", "access-control-allow-methods: GET,POST"),
        ("GET", "https://a-example", "403", "must be an allowed origin"),
        ("OPTIONS", "https://x.b.example.org", "403", "must be an allowed origin"),
    ] {
        let headers = format!("origin: {origin}\r\naccess-control-request-method: GET\r\nconnection: close");
        let text = rig.ask(&format!("{method} / HTTP/1.1\r\n{headers}\r\n\r\n")).await;
        assert!(text.starts_with(&format!("HTTP/1.1 {status}")) && text.contains(header), "{text}");
    }
}

#[tokio::test]
async fn a_stopping_server_closes_idle_connections_and_finishes_requests() {
    let mut rig = Rig::limited(ottla_http::Limits { stop_time_max: 2 * PATIENCE, ..Default::default() });
    let mut idle = rig.send("GET /a HTTP/1.1\r\n\r\n").await;
    read_until(&mut idle, "a().").await;
    let mut busy = rig.send("GET /wait HTTP/1.1\r\n\r\n").await;
    rig.next_event().await;
    rig.stop.request();
    assert_eq!(rest(&mut idle).await, "");
    assert!(!rig.task.is_finished());
    rig.gate.add_permits(1);
    let text = rest(&mut busy).await;
    assert!(text.contains("connection: close") && text.ends_with("waited."), "{text}");
    tokio::time::timeout(PATIENCE, rig.task).await.unwrap().unwrap();
}
