//! Tests that pushed client metrics appear on the metrics page.

use ottla_wire::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest, PushTelemetryResponse,
};

use super::*;

/// `MetricsData` with the delta sum `app.sent`, whose only point is the integer 3.
const SENT: &[u8] = b"\x0a\x1f\x12\x1d\x12\x1b\x0a\x08app.sent\x3a\x0f\x0a\x09\x31\x03\0\0\0\0\0\0\0\x10\x01\x18\x01";

#[tokio::test(flavor = "multi_thread")]
async fn the_series_of_two_clients_form_one_family() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    let configs = vec![AlterableConfig { name: "metrics".into(), config_operation: 0, value: Some("*".into()) }].into();
    let resources = vec![AlterConfigsResource { resource_type: 16, resource_name: "all".into(), configs }].into();
    ask(&mut stream, &IncrementalAlterConfigsRequest { resources, validate_only: false }, 1, 1).await;
    hear(&mut stream).await;
    let mut samples = Vec::new();
    for _ in 0..2 {
        ask(&mut stream, &GetTelemetrySubscriptionsRequest::default(), 0, 2).await;
        let frame = hear(&mut stream).await;
        let GetTelemetrySubscriptionsResponse { client_instance_id, subscription_id, .. } = read(&frame, 0).1;
        let push =
            PushTelemetryRequest { client_instance_id, subscription_id, metrics: SENT.into(), ..Default::default() };
        ask(&mut stream, &push, 0, 3).await;
        assert_eq!(read::<PushTelemetryResponse>(&hear(&mut stream).await, 0).1.error_code, 0);
        samples.push(format!(
            "\nkafka_client_app_sent_total{{client_id=\"test\",client_instance_id=\"{client_instance_id}\",\
             client_software_name=\"unknown\",client_software_version=\"unknown\",user=\"ANONYMOUS\"}} 3.0\n"
        ));
    }
    let page = get(broker.http, "/metrics");
    assert!(samples.iter().all(|sample| page.contains(sample)), "{page}");
    assert_eq!(page.matches("# TYPE kafka_client_app_sent_total counter\n").count(), 1);
    assert!(page.contains("\nkafka_server_client_metrics_instance_count 2\n"));
    broker.running.stop().await.unwrap();
}
