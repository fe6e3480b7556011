//! Any bytes as pushed client metrics, with the codec in the first byte. What is kept of them must be valid in Prometheus' text format.

use ottla_records::{Codec, Compression};
use ottla_telemetry::{Client, Selector, Series, Subscription};
use ottla_vocabulary::{Duration, Uuid};

use super::Target;

pub(super) const TARGET: Target = Target { name: "telemetry", seeds, prepare: || Box::new(check), short_runs: 5000 };

/// A resource with an attribute, a delta sum, and a gauge whose point has an attribute.
const METRICS: &[u8] = b"\x0a\x48\x0a\x0a\x0a\x08\x0a\x01g\x12\x03\x0a\x01\"\x12\x3a\
    \x12\x1b\x0a\x08app.sent\x3a\x0f\x0a\x09\x31\x03\0\0\0\0\0\0\0\x10\x01\x18\x01\
    \x12\x1b\x0a\x03lag\x2a\x14\x0a\x12\x21\0\0\0\0\0\0\xf0\x3f\x3a\x07\x0a\x01p\x12\x02\x18\x07";

fn check(input: &[u8]) -> bool {
    let is_selector = Selector::parse(&String::from_utf8_lossy(input)).is_ok();
    let Some((codec, pushed)) = input.split_first().and_then(|(id, rest)| Some((Codec::from_id(*id)?, rest))) else {
        return is_selector;
    };
    let client = Client {
        instance_id: Uuid([7; 16]),
        user: "alice",
        client_id: "app",
        software_name: "library",
        software_version: "1",
        address: ([127, 0, 0, 1], 40_000).into(),
    };
    let subscription = Subscription { metrics: ["*".to_owned()].into(), interval: Duration::from_secs(1) };
    let Ok(series) = Series::read(&client, &subscription, codec, pushed, 1 << 20) else { return false };
    for (name, labels, _) in series.iter() {
        assert!(
            name.starts_with("kafka_client_") && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        );
        let unescaped = labels.replace(r"\\", "").replace("\\\"", "");
        let names: Vec<&str> = unescaped.split('"').step_by(2).collect();
        assert!(!labels.contains('\n') && names.last() == Some(&""), "{labels}");
        assert_eq!(names.iter().filter(|name| name.trim_start_matches(',') == "user=").count(), 1, "{labels}");
    }
    true
}

fn seeds() -> Vec<Vec<u8>> {
    let pushes = Codec::ALL.map(|codec| {
        let mut input = vec![codec.id()];
        Compression::new(codec).compress(METRICS, &mut input).expect("every codec compresses");
        input
    });
    pushes.into_iter().chain([br"client_id=(app|b[0-9]+)-.*,client_source_port=\d{4}".to_vec()]).collect()
}
