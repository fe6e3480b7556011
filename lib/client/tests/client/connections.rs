//! One connection: how it is opened, its limits and its errors.

use std::time::Duration;

use ottla_client::backoff::Backoff;
use ottla_client::internals::{buffer_bytes, call_all_over, certificate_count, race};
use ottla_client::socket::{Bounds, Socket};
use ottla_client::{ClientError, Settings};
use ottla_wire::api_versions_response::{ApiVersion, ApiVersionsResponse};
use ottla_wire::describe_cluster_response::DescribeClusterBroker;
use ottla_wire::{DescribeClusterRequest, DescribeClusterResponse, ErrorCode, Message, Writer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::Instant;

/// Starts a broker that answers ApiVersions and then one DescribeCluster, with `count` brokers of 1000 bytes each.
async fn broker(count: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let key = DescribeClusterRequest::KEY;
        let api = ApiVersion { api_key: key, min_version: 0, max_version: 0 };
        let introduction = ApiVersionsResponse { api_keys: vec![api].into(), ..Default::default() };
        let one = DescribeClusterBroker { host: "x".repeat(1000).into(), ..Default::default() };
        let cluster = DescribeClusterResponse {
            error_code: ErrorCode::None.into(),
            brokers: vec![one; count].into(),
            ..Default::default()
        };
        for number in 0..2 {
            let length = stream.read_u32().await.unwrap() as usize;
            stream.read_exact(&mut vec![0; length]).await.unwrap();
            let mut writer = Writer::new();
            writer.int32(number);
            match number {
                0 => introduction.write(&mut writer, ottla_wire::exchange::API_VERSIONS).unwrap(),
                _ => {
                    writer.unsigned_varint(0);
                    cluster.write(&mut writer, 0).unwrap();
                }
            }
            let answer = writer.into_bytes();
            stream.write_u32(answer.len() as u32).await.unwrap();
            stream.write_all(&answer).await.unwrap();
        }
    });
    address
}

#[tokio::test]
async fn pipelined_requests_do_not_time_out_while_the_broker_throttles() {
    const THROTTLE: Duration = Duration::from_secs(100);
    // With the small buffer, the writes stall too.
    for (pipe_bytes, announced, is_answered) in
        [(8, THROTTLE, true), (4096, THROTTLE, true), (8, Duration::ZERO, false), (4096, Duration::ZERO, false)]
    {
        let socket = Socket::connect(&broker(0).await, &Settings::default()).await.unwrap();
        let (near, mut far) = tokio::io::duplex(pipe_bytes);
        tokio::time::pause();
        let throttling = async {
            loop {
                let mut request = vec![0; far.read_u32().await.unwrap() as usize];
                far.read_exact(&mut request).await.unwrap();
                far.write_u32(0).await.unwrap();
                tokio::time::sleep(THROTTLE).await;
            }
        };
        let bounds = Bounds { version_max: 0, timeout: Duration::from_secs(10) };
        let requests = vec![DescribeClusterRequest::default(); 3];
        let result = tokio::select! {
            result = call_all_over(socket, near, bounds, &requests, announced) => result,
            never = throttling => never,
        };
        assert_eq!(result.is_ok(), is_answered, "{pipe_bytes} bytes: {result:?}");
        tokio::time::resume();
    }
}

#[tokio::test]
async fn an_answer_is_read_up_to_the_bound_and_leaves_no_large_buffer_behind() {
    let settings = Settings { answer_bytes_max: 200_000, ..Settings::default() };
    let mut socket = Socket::connect(&broker(190).await, &settings).await.unwrap();
    let asked = socket.call(&DescribeClusterRequest::default()).await.unwrap();
    assert_eq!(socket.answer::<DescribeClusterResponse<'_>>(asked).unwrap().brokers.len(), 190);
    socket.rest();
    assert_eq!(buffer_bytes(&socket), 0);

    let mut socket = Socket::connect(&broker(210).await, &settings).await.unwrap();
    let refused = socket.call(&DescribeClusterRequest::default()).await.unwrap_err();
    assert!(refused.to_string().contains("the limit is 200000"), "{refused}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_address_does_not_hide_a_newer_or_a_further_one() {
    // The kernel drops the packets for a listener whose queue is full.
    let old = TcpSocket::new_v4().unwrap();
    old.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (old, new) = (old.listen(0).unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let (silent, working) = (old.local_addr().unwrap(), new.local_addr().unwrap());
    let _queued = std::net::TcpStream::connect(silent).unwrap();
    for answers in [vec![vec![silent], vec![silent], vec![working]], vec![vec![silent, working]]] {
        let mut answers = answers.into_iter();
        let racing = race(|| std::future::ready(Ok(answers.next().unwrap_or_default().into())));
        let stream = tokio::time::timeout(Duration::from_secs(60), racing).await.unwrap().unwrap();
        assert_eq!(stream.peer_addr().unwrap(), working);
    }
}

#[tokio::test(start_paused = true)]
async fn pauses_double_up_to_a_second_and_begin_anew_after_quiet() {
    let mut backoff = Backoff::new();
    let mut check = async |expected: u128| {
        let began = Instant::now();
        backoff.wait().await;
        let pause = began.elapsed().as_millis();
        assert!((expected * 8 / 10..=expected).contains(&pause), "{pause} ms where {expected} were expected");
    };
    for expected in [100, 200, 400, 800, 1000, 1000] {
        check(expected).await;
    }
    // The five seconds of quiet count from the start of the last pause, which took at least 800 ms.
    tokio::time::advance(Duration::from_millis(4300)).await;
    check(100).await;
}

#[test]
fn a_certificate_after_a_byte_order_mark_is_not_skipped() {
    let file = "\u{feff}-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n";
    assert_eq!(certificate_count(file.repeat(2).as_bytes()).unwrap(), 2);
}

#[test]
fn versions_are_described_in_words() {
    for (theirs, expected) in [
        (None, "old:9092 does not support Fetch"),
        (Some((0, 3)), "old:9092 supports versions 0 to 3 of Fetch, but this client supports version 4"),
    ] {
        let error =
            ClientError::NoCommonVersion { address: "old:9092".to_owned(), request: "Fetch", theirs, ours: (4, 4) };
        assert_eq!(error.to_string(), expected);
    }
}
