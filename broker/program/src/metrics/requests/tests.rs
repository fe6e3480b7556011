//! Requests with known times, and the metrics that follow from them.

use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};

use super::*;

/// Returns the timing of a request whose handler returned at once, without the answer.
fn deferred(api: ApiKey, version: i16) -> Timing {
    let class = Some(RequestClass { api, version, is_internal: false, body_bytes: 0 });
    Timing { class, is_deferred: true, ..Timing::start(&[], Duration::ZERO) }
}

fn taken_after(timing: &Timing, millis: u64) -> Sending {
    Sending { taken_at: timing.read_at + Duration::from_millis(millis), ..Sending::start(Duration::ZERO) }
}

fn record(times: &RequestTimes, timing: Timing, millis: u64) {
    times.record(&[Answered { timing, throttle_ms: 0, errors: ErrorCounts::default() }], &taken_after(&timing, millis));
}

#[test]
fn every_wait_belongs_to_exactly_one_phase() {
    let timing = Timing { queued_micros: 1, begun_micros: 20, handled_micros: 300, ..deferred(ApiKey::Produce, 9) };
    let [queued, held, elapsed] = [4000, 5, 65].map(Duration::from_micros);
    let sending = Sending { queued, held, elapsed, ..taken_after(&timing, 10) };
    assert_eq!(timing.phases(&sending), ([21, 280, 5700, 4005, 60], 10_000));
    // This answer only waited behind an earlier one.
    assert_eq!(Timing { is_deferred: false, ..timing }.phases(&sending).0, [21, 280, 0, 9705, 60]);
}

#[test]
fn quantiles_cover_recent_requests_and_counters_cover_all() {
    let times = RequestTimes::default();
    let produce = deferred(ApiKey::Produce, 9);
    std::thread::scope(|scope| scope.spawn(|| record(&times, produce, 100_000)).join().unwrap());
    record(&times, deferred(ApiKey::Metadata, 0x7f00), 0);
    record(&times, deferred(ApiKey::Metadata, -1), 0);
    record(&times, Timing::start(&[0x7f, 0, 0, 0], Duration::ZERO), 0);
    let earlier = times.totals();
    (0..96).for_each(|_| record(&times, produce, 1));
    (0..4).for_each(|_| record(&times, produce, 300));
    let mut page = Page::new(Process::Node, Spelling::Default);
    times.totals().render(&mut page, &earlier);
    let text = page.finish();
    for sample in [
        r#"_totaltimems{request="Produce",quantile="0.50"} 0.856"#,
        r#"_totaltimems{request="Produce",quantile="0.99"} 325"#,
        r#"_remotetimems{request="Produce",quantile="0.99"} 325"#,
        r#"_throttletimems{request="Produce",quantile="0.99"} 0"#,
        r#"_totaltimems{request="Metadata",quantile="0.99"} NaN"#,
        r#"_requests_total{request="Produce",version="9"} 101"#,
        r#"_seconds_bucket{request="Produce",le="0.0001"} 0"#,
        r#"_seconds_bucket{request="Produce",le="0.0005"} 0"#,
        r#"_seconds_bucket{request="Produce",le="0.001"} 96"#,
        r#"_seconds_bucket{request="Produce",le="50"} 100"#,
        r#"_seconds_bucket{request="Produce",le="+Inf"} 101"#,
        r#"_seconds_sum{request="Produce"} 101.296"#,
    ] {
        assert!(text.lines().any(|line| line.ends_with(sample)), "{sample} is missing in {text}");
    }
}

#[test]
fn a_header_with_any_key_version_or_length_is_counted_or_skipped() {
    let times = RequestTimes::default();
    for key in (-1..128).chain([i16::MIN, i16::MAX]) {
        for version in [i16::MIN, -1, 0, 32, i16::MAX] {
            let frame = [&key.to_be_bytes()[..], &version.to_be_bytes()[..], &[0; 7][..]].concat();
            (0..=frame.len()).for_each(|end| record(&times, Timing::start(&frame[..end], Duration::ZERO), 0));
        }
    }
    let mut page = Page::new(Process::Node, Spelling::Default);
    times.totals().render(&mut page, &Totals::default());
    let text = page.finish();
    let series: Vec<&str> = text.lines().filter(|line| line.contains(r#"_requests_total{request="Produce""#)).collect();
    assert_eq!(series, [r#"kafka_network_requestmetrics_requests_total{request="Produce",version="0"} 2"#]);
}

#[test]
fn only_recent_requests_are_slow_and_a_wait_for_records_is_not() {
    let times = RequestTimes::default();
    let produce = Timing { handled_micros: 2000, ..deferred(ApiKey::Produce, 9) };
    record(&times, produce, 9000);
    let earlier = times.totals();
    record(&times, deferred(ApiKey::Fetch, 12), 9000);
    for millis in [499, 500, 900] {
        record(&times, produce, millis);
    }
    let expected = "Produce all=3 slow=2 requestqueue=0 local=2 remote=698 responsequeue=0 responsesend=0\n";
    assert_eq!(times.totals().describe_slow(&earlier), expected);
}
