//! `ottla status` estimates the cost of zones from the loads of real brokers.
//!
//! The rates depend on the machine's speed, so only their proportions are compared.

use ottla_test_cluster::{Cluster, Shape, until};
use serde_json::{Value, json};

use crate::shell::Shell;

#[test]
fn status_says_what_zones_cost_and_what_would_save_it() {
    // Without a minimum for parcels and at a high price, a diskless topic pays at any rate that this test can reach.
    let properties = |id: i32| vec![format!("broker.rack=zone-{id}"), "ottla.diskless.parcel.min.bytes=0".to_owned()];
    let mut cluster = Cluster::start_with(Shape::Combined(3), properties).unwrap();
    cluster.create("orders", 3, 3, 2).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    shell.run("seq -f %01024.0f 3000 | ottla produce orders");
    assert_eq!(shell.run("ottla consume orders --end | wc -l").trim(), "3000");
    let status = |options: &str| -> Value {
        serde_json::from_str(&shell.run(&format!("ottla status -o json {options}"))).unwrap()
    };
    // A request that times out on a busy machine leaves a note, or a remedy that knows less.
    let report = until("the estimate is complete", || {
        let report = status("--zone-price 1000");
        let costs = &report["zoneCosts"];
        let lacks_store = costs["savings"].to_string().contains("which these brokers do not have yet");
        anyhow::ensure!(lacks_store && costs["notes"].as_array().unwrap().len() == 1, "{report:#}");
        Ok(Some(report))
    });
    let report = report.unwrap();
    let (costs, number) = (&report["zoneCosts"], |value: &Value| value.as_f64().unwrap());
    let is_near = |one: f64, other: f64| 0.0 < one && (one / other - 1.0).abs() < 1e-6;
    let [replication, producers, consumers] = ["replication", "producers", "consumers"].map(|name| {
        let cost = costs["causes"].as_array().unwrap().iter().find(|cost| cost["cause"] == name).unwrap();
        let gib = number(&cost["bytesPerSecond"]) * 730.0 * 3600.0 / f64::from(1 << 30);
        assert!(is_near(number(&cost["dollarsPerMonth"]), gib * 1000.0), "{costs:#}");
        number(&cost["dollarsPerMonth"])
    });
    // Each byte crosses twice for the followers, and two of three producers are in another zone than the leader.
    assert!(is_near(replication, 3.0 * producers), "{costs:#}");
    assert!(is_near(number(&costs["dollarsPerMonth"]), replication + producers + consumers), "{costs:#}");
    let saving =
        |setting: &str| costs["savings"].as_array().unwrap().iter().find(|one| one["setting"] == setting).unwrap();
    assert_eq!(saving("diskless.enable")["topics"], json!(["orders"]));
    assert!(number(&saving("diskless.enable")["dollarsPerMonth"]) < replication, "{costs:#}");
    assert!(is_near(number(&saving("client.rack")["dollarsPerMonth"]), consumers), "{costs:#}");
    assert!(!format!("{}{}", report["summary"], report["findings"]).contains('$'), "a cost is no finding: {report:#}");

    until("the text has the default price", || {
        let text = shell.run("ottla status");
        anyhow::ensure!(text.contains("\n\nTraffic between the 3 zones costs an estimated $"), "{text}");
        Ok(text.contains(" a month, at $0.02 per GiB.\n  replication ").then_some(()))
    })
    .unwrap();
}

#[test]
fn status_refuses_a_bad_price_and_shows_no_cost_without_racks() {
    let (shell, _broker) = Shell::with_broker(&[]);
    for price in ["-0.02", "NaN", "0,02", "$0.02"] {
        let error = format!("'{price}' for '--zone-price <DOLLARS>': must be the dollars per GiB");
        shell.fails(&format!("ottla status --zone-price '{price}'"), &error);
    }
    assert!(!shell.run("ottla status").contains("zones"));
    let report: Value = serde_json::from_str(&shell.run("ottla status --output json")).unwrap();
    assert_eq!(report.get("zoneCosts"), Some(&Value::Null));
}

#[test]
fn a_listener_that_routes_still_shows_the_real_leaders_and_their_costs() {
    let store = tempfile::tempdir().unwrap();
    std::fs::write(store.path().join("ottla-store"), "").unwrap();
    let properties = |id: i32| {
        let fixed = [
            "remote.log.storage.system.enable=true",
            "rsm.config.storage.backend.class=FileSystemStorage",
            "ottla.diskless.parcel.min.bytes=0",
            "ottla.diskless.listener.zones=CLIENTS:zone-1",
        ];
        let own = [format!("rsm.config.storage.root={}", store.path().display()), format!("broker.rack=zone-{id}")];
        fixed.map(str::to_owned).into_iter().chain(own).collect()
    };
    let mut cluster = Cluster::start_with(Shape::Combined(3), properties).unwrap();
    cluster.create("orders", 3, 3, 2).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    shell.run("seq -f %01024.0f 3000 | ottla produce orders");
    shell.run("ottla topics alter orders --config diskless.enable=true --config compression.type=lz4");
    until("the status knows the settings of the topic and the brokers", || {
        let text = shell.run("ottla status --zone-price 1000");
        let expected = ["is diskless and may recompress", "unless they are routed already", "already look up zones"];
        anyhow::ensure!(expected.iter().all(|words| text.contains(words)), "{text}");
        Ok(Some(()))
    })
    .unwrap();
    until("only the routed client id sees stand-ins", || {
        let leaders = ["ottla-admin", "shop,diskless_az=none", "shop"]
            .map(|id| shell.cells(&format!("ottla topics describe orders -X client.id={id}"), "leader"));
        anyhow::ensure!(leaders[0] == leaders[1] && leaders[0] != leaders[2], "{leaders:?}");
        Ok(Some(()))
    })
    .unwrap();
}
