//! What a page does with values, whatever their names are.

use ottla_metrics::table::Process;
use ottla_metrics::{AllowList, Page, Rules, Spelling};

const SIZE: &str = "kafka_log_log_size";

fn with_rules(rules: &str) -> Page {
    Page::new(Process::Node, Spelling::Exporter(Rules::parse(rules).unwrap()))
}

fn samples(page: &mut Page) -> Vec<String> {
    page.finish().lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
}

#[test]
fn samples_are_grouped_and_escaped() {
    let mut page = Page::new(Process::Node, Spelling::Default);
    page.add(SIZE, &["x\"y\\z\n", "0"], 5);
    page.add("ottla_requests_total", &[], f64::NAN);
    page.add(SIZE, &["", "1"], 0.25);
    assert_eq!(
        page.finish(),
        "# HELP kafka_log_log_size Bytes of a partition's segments.\n# TYPE kafka_log_log_size gauge\n\
         kafka_log_log_size{topic=\"x\\\"y\\\\z\\n\",partition=\"0\"} 5\nkafka_log_log_size{partition=\"1\"} 0.25\n\
         # HELP ottla_requests_total Requests handled.\n# TYPE ottla_requests_total counter\nottla_requests_total NaN\n"
    );
    assert_eq!(page.finish(), "");
}

#[test]
fn renamed_series_follow_their_values_and_disappear() {
    let mut page = with_rules(
        "rules:
         - {pattern: 'name=Size, topic=(.+), partition=0><>Value: (.+)', name: bits, value: $2, valueFactor: 8, labels: {t: $1}}
         - {pattern: 'current-state: (.+)', name: state, value: 2, labels: {is: $1}}
         - {pattern: 'current-epoch: (.+)', name: epoch, labels: {changes: $1}}",
    );
    for (topics, state, expected) in [
        (&["a", "b"][..], "leader", &[r#"bits{t="a"} 16"#, r#"bits{t="b"} 16"#, r#"state{is="leader"} 2"#][..]),
        (&["b"], "follower", &[r#"bits{t="b"} 8"#, r#"state{is="follower"} 2"#]),
    ] {
        for topic in topics {
            page.add(SIZE, &[topic, "0"], topics.len());
            page.add(SIZE, &[topic, "1"], 7);
        }
        page.add("kafka_server_raftmetrics_current_state", &[state], 1);
        page.add("kafka_server_raftmetrics_current_epoch", &[], 3);
        assert_eq!(samples(&mut page), expected);
    }
}

#[test]
fn our_own_metrics_ignore_rules_and_allow_lists() {
    let reporter = Spelling::Reporter(AllowList::parse("kafka_log_log_siz, .*bytesinpersec").unwrap());
    for (mut page, expected) in [
        (with_rules("rules: []"), &["ottla_requests_total 3"][..]),
        (
            Page::new(Process::Node, reporter),
            &["kafka_server_brokertopicmetrics_bytesinpersec_total 2", "ottla_requests_total 3"],
        ),
    ] {
        page.add(SIZE, &["t", "0"], 1);
        page.add("kafka_server_brokertopicmetrics_bytesin_total", &[""], 2);
        page.add("ottla_requests_total", &[], 3);
        assert_eq!(samples(&mut page), expected);
    }
}

#[test]
fn a_mistake_is_named_with_its_field() {
    for (rules, expected) in [
        ("rules: [", "must be YAML"),
        ("[]", "must be a map; got a list"),
        ("rules: 1", "rules: must be a list; got 1"),
        ("lowercaseOutputName: sure", "lowercaseOutputName: must be true or false; got \"sure\""),
        ("excludeObjectNames: [kafka]", "excludeObjectNames: must have names like"),
        ("rules: [{}, {pattern: '['}]", "rules[1].pattern: must be a regular expression; got \"[\""),
        ("rules: [{pattern: a, name: $1}]", "rules[0].name: must refer only to groups of the pattern; got \"$1\""),
        ("rules: [{name: a}]", "rules[0].pattern: is required"),
        ("rules: [{pattern: a, valueFactor: x}]", "rules[0].valueFactor: must be a number; got \"x\""),
    ] {
        let error = Rules::parse(rules).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
    let rules =
        Rules::parse("{httpServer: {}, ssl: false, rules: [{pattern: 'a(?!b)'}, {cache: true, x: 1}]}").unwrap();
    let fields: Vec<&str> = rules.warnings().iter().map(|warning| warning.split(':').next().unwrap()).collect();
    assert_eq!(fields, ["httpServer", "rules[0].pattern", "rules[1].x"]);
}

#[test]
fn rules_may_begin_with_a_byte_order_mark() {
    let rules = Rules::parse("\u{feff}lowercaseOutputName: true\nrules: []\n").unwrap();
    assert!(rules.warnings().is_empty(), "{:?}", rules.warnings());
}
