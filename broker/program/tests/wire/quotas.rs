//! Quotas over real sockets: muting, the connection rate of an address, and their metrics.

use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::{AlterClientQuotasRequest, AlterClientQuotasResponse, ProduceRequest, ProduceResponse};
use tokio::time::Instant;

use super::*;

async fn set(stream: &mut TcpStream, entity_type: &str, name: &str, key: &str, value: f64) {
    let entity = vec![EntityData { entity_type: entity_type.into(), entity_name: Some(name.into()) }].into();
    let entry = EntryData { entity, ops: vec![OpData { key: key.into(), value, remove: false }].into() };
    ask(stream, &AlterClientQuotasRequest { entries: vec![entry].into(), validate_only: false }, 1, 1).await;
    let frame = hear(stream).await;
    assert!(read::<AlterClientQuotasResponse<'_>>(&frame, 1).1.entries.iter().all(|entry| entry.error_code == 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_throttled_connection_is_muted_and_an_address_over_its_quota_is_closed() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    set(&mut stream, "client-id", "test", "producer_byte_rate", 1000.0).await;
    let large = ProduceRequest { acks: 1, transactional_id: Some("x".repeat(10_200).into()), ..Default::default() };
    let start = Instant::now();
    ask(&mut stream, &large, 9, 2).await;
    let throttle_ms = read::<ProduceResponse<'_>>(&hear(&mut stream).await, 9).1.throttle_time_ms;
    assert!((200..300).contains(&throttle_ms), "{throttle_ms}");
    ask(&mut stream, &MetadataRequest::default(), 12, 3).await;
    hear(&mut stream).await;
    assert!(Duration::from_millis(200) <= start.elapsed());

    set(&mut stream, "ip", "127.0.0.1", "connection_creation_rate", 1.0).await;
    let mut accepted = 0;
    loop {
        let mut other = TcpStream::connect(broker.address).await.unwrap();
        ask(&mut other, &MetadataRequest::default(), 12, 4).await;
        if other.read_u32().await.is_err() {
            break;
        }
        accepted += 1;
        assert!(accepted < 1000, "no connection is refused");
    }
    assert!(10 <= accepted, "the burst is ten seconds' worth, not {accepted}");
    let page = get(broker.http, "/metrics");
    for sample in [
        "ottla_quota_throttles_total{quota=\"producer_byte_rate\"} 1\n",
        "ottla_quota_throttles_total{quota=\"connection_creation_rate\"} 1\n",
        &format!("throttletimems_sum{{request=\"Produce\"}} {throttle_ms}\n"),
        "connection_accept_rate{ip=\"127.0.0.1\"} ",
    ] {
        assert!(page.contains(sample), "{sample} is missing in {page}");
    }
    broker.running.stop().await.unwrap();
}
