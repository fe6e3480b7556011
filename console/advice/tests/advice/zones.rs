//! The cost of zones, with figures that were worked out from the prices.
//!
//! A month has 2,628,000 seconds, so 1 MiB/s is 2,566.40625 GiB, and costs $51.328125 for each crossing. A broker that
//! uploads four parcels a second for two followers pays 10,512,000 × ($0.000005 + 2 × $0.0000004) = $60.9696.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_advice::cluster::{Broker, Partition, Topic, TopicSettings};
use ottla_advice::zones::{BrokerSettings, Estimate, Load, Price, Replica, Traffic, dollars, estimate};
use ottla_advice::{ClusterFacts, inspect_cluster};
use ottla_vocabulary::{Duration, NodeId};
use serde_json::json;

use crate::{known, seen, value};

const MIB: f32 = 1_048_576.0;

/// Three partitions with three replicas, and a different leader each.
const SPREAD: &[&[i32]] = &[&[0, 1, 2], &[1, 2, 0], &[2, 0, 1]];

struct Cluster {
    facts: ClusterFacts,
    replicas: BTreeMap<String, Vec<Replica>>,
    settings: Option<BrokerSettings>,
    price: Option<Price>,
}

impl Cluster {
    /// Takes a letter for the rack of each broker, or `-` for none.
    fn new(racks: &str) -> Cluster {
        let broker = |rack: char| Broker { rack: (rack != '-').then(|| rack.to_string()), ..Broker::default() };
        let brokers = known((0..).map(NodeId).zip(racks.chars().map(broker)).collect());
        let facts = ClusterFacts { brokers, topics: known(BTreeMap::new()), ..ClusterFacts::default() };
        let settings = Some(BrokerSettings { window: Duration::from_millis(250), ..BrokerSettings::default() });
        Cluster { facts, replicas: BTreeMap::new(), settings, price: None }
    }

    /// Adds a topic. Each partition gets `written` MiB/s, and consumers read `read` MiB/s from its replicas in order.
    fn with(mut self, name: &str, placement: &[&[i32]], written: f32, read: &[f32]) -> Cluster {
        let mut topic = Topic { partitions: Vec::new(), settings: Some(TopicSettings::default()) };
        for (partition, ids) in (0..).zip(placement) {
            let ids = Vec::from_iter(ids.iter().copied().map(NodeId));
            for (place, broker) in ids.iter().enumerate() {
                let load = Load { bytes_in: written * MIB, bytes_out: read.get(place).map_or(0.0, |rate| rate * MIB) };
                let replica = Replica { partition, broker: *broker, bytes: 150 << 30, load: Some(load) };
                self.replicas.entry(name.to_owned()).or_default().insert(0, replica);
            }
            topic.partitions.push(Arc::new(Partition { leader: Some(ids[0]), in_sync: ids.clone(), replicas: ids }));
        }
        self.topics().insert(name.to_owned(), topic);
        self
    }

    fn diskless(mut self, name: &str) -> Cluster {
        self.topics().get_mut(name).unwrap().settings.as_mut().unwrap().is_diskless = true;
        self.settings.as_mut().unwrap().has_store = true;
        self
    }

    fn topics(&mut self) -> &mut BTreeMap<String, Topic> {
        value(&mut self.facts.topics)
    }

    fn estimate(&self) -> Estimate {
        estimate(&self.facts, &Traffic::Measured(self.replicas.clone()), self.settings, self.price).unwrap()
    }

    /// Compares the dollars of the causes, and then of each saving with its topics, except that of routing.
    #[track_caller]
    fn check(&self, expected: &str) {
        let Estimate { causes, savings, .. } = self.estimate();
        let causes = causes.iter().map(|cost| format!("{:.2}", cost.dollars_per_month));
        let savings = savings
            .iter()
            .filter(|one| one.setting != "client.id")
            .map(|one| format!("| {} {} {:.2}", one.setting, one.topics.join(","), one.dollars_per_month));
        assert_eq!(Vec::from_iter(causes.chain(savings)).join(" "), expected);
    }

    /// Compares the lowest and the highest sum, and then the saving of routing with its topics.
    #[track_caller]
    fn check_routing(&self, expected: &str) {
        let Estimate { dollars_per_month_min: low, dollars_per_month: high, savings, .. } = self.estimate();
        let saving = savings.iter().find(|one| one.setting == "client.id");
        let saving = saving.map(|one| format!(" | {} {:.2}", one.topics.join(","), one.dollars_per_month));
        assert_eq!(format!("{:.2} {:.2}{}", low.unwrap(), high.unwrap(), saving.unwrap_or_default()), expected);
    }

    #[track_caller]
    fn says(&self, words: &str) {
        let text = self.estimate().to_string();
        assert!(text.contains(words), "{text}");
    }
}

#[test]
fn a_gib_that_is_produced_to_three_zones_costs_five_cents_and_a_third() {
    let cluster = Cluster::new("abc").with("orders", SPREAD, 16.0, &[]);
    // Of 48 MiB/s, 96 cross for the followers and 32 from the producers. Three brokers would upload.
    cluster.check("4927.50 1642.50 0.00 | diskless.enable orders 4744.59");
    let per_gib = cluster.estimate().dollars_per_month.unwrap() / (48.0 * 2_566.406_25);
    assert_eq!(format!("{per_gib:.4}"), "0.0533");
}

#[test]
fn the_names_of_the_zones_choose_the_price_unless_it_is_given() {
    let named = |zones: &str| {
        let mut cluster = Cluster::new("abc").with("orders", SPREAD, 16.0, &[]);
        let brokers = value(&mut cluster.facts.brokers).values_mut();
        brokers.zip(zones.split(' ').cycle()).for_each(|(broker, zone)| broker.rack = Some(zone.to_owned()));
        cluster
    };
    let azure = named("eastus2-1 eastus2-2 eastus2-3");
    azure.check("0.00 0.00 0.00");
    azure.says("Azure, which does not charge");
    Cluster { price: "0.02".parse().ok(), ..azure }.check("4927.50 1642.50 0.00 | diskless.enable orders 4744.59");
    let google = named("us-central1-a us-central1-b us-central1-f");
    google.check("2463.75 821.25 0.00 | diskless.enable orders 2280.84");
    google.says("must be regional and without soft delete");
    for zones in
        ["ap-southeast-1a ap-southeast-1b", "use1-az1 use1-az2", "zone-1 zone-2", "east-1 west-1", "eastus-1 home"]
    {
        named(zones).says("at $0.02 per GiB");
    }
}

#[test]
fn the_text_and_the_json_have_the_same_figures() {
    let mut cluster = Cluster::new("abca").with("orders", SPREAD, 16.0, &[4.0]);
    // Broker 3 is in the zone of the first partition's leader, and has copied a third of the second partition.
    let arriving = |partition| Replica { partition, broker: NodeId(3), bytes: 50 << 30, load: None };
    cluster.replicas.get_mut("orders").unwrap().extend([arriving(0), arriving(1)]);
    cluster.price = "0.04".parse().ok();
    let expected = "\
Traffic between the 3 zones costs an estimated $13,961 a month, at $0.04 per GiB.
  replication      $9,855  96 MiB/s
  producers        $3,285  32 MiB/s
  consumers          $821  8 MiB/s
  Moves under way will copy another 100 GiB between zones, which costs $4.00 once.
  This assumes that the rates of the last hour continue, and that clients are spread evenly over the 3 zones.

· save: `diskless.enable=true` on topic orders would save about $9,672 a month, after the store's requests.
  do     Set it where producers and consumers can wait about 325 ms longer. It needs the object store of tiered \
storage, which these brokers do not have yet.

· save: Routing the clients of topic orders to their own zones would save up to $3,285 a month, once `diskless.enable` is set.
  do     Add `,diskless_az=ZONE` to each `client.id`, or let the brokers look up zones by listener or address. Share \
consumers still read from the leader.

· save: Reading topic orders from a replica in the consumer's zone would save about $821 a month.
  do     Set `client.rack` on each consumer to its zone, and \
`replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector` on the brokers.";
    assert_eq!(cluster.estimate().to_string(), expected);
    let json = json!(cluster.estimate());
    assert_eq!(
        json["causes"][0],
        json!({"cause": "replication", "bytesPerSecond": 100_663_296.0, "dollarsPerMonth": 9855.0, "isUpperBound": false})
    );
    assert_eq!([&json["pricePerGib"], &json["moves"]["dollars"]], [0.04, 4.0]);
}

#[test]
fn only_followers_in_another_zone_cost_money() {
    // One follower of two crosses, and half of the producers. A parcel has one download: $56.7648.
    Cluster::new("aab").with("t", &[&[0, 1, 2]], 32.0, &[]).check("1642.50 821.25 0.00 | diskless.enable t 1585.74");
    Cluster::new("aab").with("t", &[&[0, 1]], 32.0, &[]).check("0.00 821.25 0.00");
    // Two followers in one zone get a copy each.
    Cluster::new("aab").with("t", &[&[2, 0, 1]], 32.0, &[]).check("3285.00 821.25 0.00 | diskless.enable t 3224.03");
}

#[test]
fn a_diskless_topic_costs_requests_instead_of_replication() {
    let cluster = |rate| Cluster::new("abc").with("t", SPREAD, rate, &[]).diskless("t");
    cluster(16.0).check("0.00 1642.50 0.00 182.91");
    // A window of 12 MiB takes two parcels.
    cluster(48.0).check("0.00 4927.50 0.00 365.82");
    // A window of 128 KiB is just uploaded, and one of 64 KiB is not.
    cluster(0.5).check("0.00 51.33 0.00 182.91");
    cluster(0.5).says("requests cost $29 a month more than the replication that they replace.");
    cluster(0.25).check("76.99 25.66 0.00");
    cluster(0.25).says(
        "Diskless topics count as ordinary on brokers 0, 1 and 2, where they average less than 128 KiB in 250 ms.",
    );
    let settings =
        Some(BrokerSettings { window: Duration::from_secs(1), has_store: true, ..BrokerSettings::default() });
    Cluster { settings, ..cluster(0.25) }.check("0.00 25.66 0.00 45.73");
}

#[test]
fn a_diskless_topic_saves_nothing_without_a_store() {
    let mut cluster = Cluster::new("abc").with("t", SPREAD, 16.0, &[]).diskless("t");
    cluster.settings.as_mut().unwrap().has_store = false;
    cluster.check("4927.50 1642.50 0.00");
    cluster.check_routing("6570.00 6570.00");
    cluster.says("Diskless topics save nothing, because the brokers have no object store.");
}

#[test]
fn routing_saves_at_most_what_replicas_in_the_zones_of_clients_can_take() {
    let cluster = |placement, written, read| Cluster::new("abc").with("t", placement, written, read).diskless("t");
    cluster(SPREAD, 16.0, &[]).check_routing("182.91 1825.41 | t 1642.50");
    // Consumers count once, and not at all if followers serve them.
    cluster(SPREAD, 16.0, &[16.0]).check_routing("182.91 3467.91 | t 3285.00");
    cluster(SPREAD, 16.0, &[16.0]).check("0.00 1642.50 1642.50 182.91");
    cluster(SPREAD, 16.0, &[16.0, 16.0, 16.0]).check_routing("182.91 1825.41 | t 1642.50");
    // One zone has no replica, and the only stand-in pays $56.7648 for uploads of its own.
    cluster(&[&[0, 1]], 24.0, &[]).check_routing("524.15 878.01 | t 353.86");
    cluster(&[&[0]], 24.0, &[]).check_routing("821.25 821.25");
    // Stand-ins that get too little send the bytes to the leader.
    cluster(SPREAD, 0.25, &[]).check_routing("102.66 102.66");
    // The clients of an ordinary topic cannot be routed yet, so they do not lower the sum.
    cluster(SPREAD, 8.0, &[]).with("u", SPREAD, 16.0, &[]).check_routing("6752.91 7574.16 | u,t 2463.75");
}

#[test]
fn the_cost_of_clients_that_may_be_routed_is_an_upper_bound() {
    let cluster = Cluster::new("abc").with("t", SPREAD, 8.0, &[8.0, 8.0, 8.0]).diskless("t");
    cluster.says("costs an estimated $183 to $1,004 a month");
    cluster.says("\n  producers      up to $821  16 MiB/s\n  consumers           $0.00 ");
    cluster.says("The lower sum holds if all clients of diskless topics are routed");
    cluster.says("would save up to $821 a month, unless they are routed already.");
}

#[test]
fn only_a_diskless_topic_is_warned_of_recompression() {
    for (is_diskless, recompresses) in [(true, true), (true, false), (false, true)] {
        let mut cluster = Cluster::new("abc").with("t", SPREAD, 0.0, &[]);
        let settings = TopicSettings { is_diskless, recompresses, ..TopicSettings::default() };
        cluster.topics().get_mut("t").unwrap().settings = Some(settings);
        let text = inspect_cluster(&cluster.facts, seen(()).as_of).to_string();
        assert_eq!(text.contains("1 topic is diskless and may recompress"), is_diskless && recompresses, "{text}");
    }
}

#[test]
fn diskless_is_advised_only_where_it_pays() {
    let one = |name, rate| Cluster::new("abc").with(name, SPREAD, rate, &[]);
    // Below the minimum nothing is uploaded, and at the minimum the requests cost more than the bytes.
    one("t", 0.25).check("76.99 25.66 0.00");
    one("t", 0.5).check("153.98 51.33 0.00");
    // Two such topics share the uploads, and a trickle is not worth the latency.
    let both = one("t", 0.5).with("u", SPREAD, 0.25, &[]);
    both.check("230.98 76.99 0.00 | diskless.enable t,u 48.07");
    both.with("trickle", SPREAD, 1.0 / 1024.0, &[]).check("231.28 77.09 0.00 | diskless.enable t,u 48.07");
    // Uploads that are already paid for carry another topic for free.
    one("t", 15.75)
        .diskless("t")
        .with("u", SPREAD, 0.25, &[])
        .check("76.99 1642.50 0.00 182.91 | diskless.enable u 76.99");
    one("__consumer_offsets", 16.0).check("4927.50 1642.50 0.00");
    let mut mirrored = one("t", 16.0);
    mirrored.topics().get_mut("t").unwrap().settings.as_mut().unwrap().is_importing = true;
    mirrored.check("4927.50 1642.50 0.00");
    Cluster { price: "0".parse().ok(), ..one("t", 16.0) }.check("0.00 0.00 0.00");
}

#[test]
fn consumers_cross_no_zone_if_they_read_from_a_replica_in_their_own() {
    let read = |placement, rates| Cluster::new("abc").with("t", placement, 0.0, rates);
    read(SPREAD, &[48.0]).check("0.00 0.00 4927.50 | client.rack t 4927.50");
    read(SPREAD, &[16.0, 16.0, 16.0]).check("0.00 0.00 0.00");
    // One of two groups reads from the nearest replica.
    read(SPREAD, &[64.0, 16.0, 16.0]).check("0.00 0.00 4927.50 | client.rack t 4927.50");
    // With two replicas, a third of the consumers have none in their zone. With one, nothing can be saved.
    read(&[&[0, 1]], &[48.0]).check("0.00 0.00 1642.50 | client.rack t 821.25");
    read(&[&[0, 1]], &[32.0, 16.0]).check("0.00 0.00 821.25");
    read(&[&[0]], &[48.0]).check("0.00 0.00 1642.50");
}

#[test]
fn a_remedy_says_only_what_is_known_of_the_brokers() {
    let mut cluster = Cluster::new("abc").with("t", SPREAD, 16.0, &[16.0]);
    let window = Duration::from_millis(100);
    cluster.settings = Some(BrokerSettings {
        has_store: true,
        has_selector: true,
        locates_clients: true,
        window,
        parcel_bytes_min: 0,
    });
    cluster.says("The brokers already look up zones by listener or address.");
    cluster.says("can wait about 250 ms longer.\n");
    cluster.says("to its zone. The brokers already have a replica selector.");
    cluster.settings = None;
    cluster.says("300 ms longer. It needs the object store of tiered storage.\n");
    cluster.says("to its zone. The brokers need `replica.selector.class=");
}

#[test]
fn a_hidden_topic_changes_no_figure() {
    let visible = || Cluster::new("abc").with("t", SPREAD, 0.25, &[1.0]).diskless("t");
    let mut cluster = visible().with("secret", SPREAD, 16.0, &[16.0]).diskless("secret");
    cluster.topics().remove("secret");
    let mut found = cluster.estimate();
    assert_eq!(found.notes.remove(2), "Topics that the brokers do not show you are left out.");
    assert_eq!(found, visible().estimate());
}

#[test]
fn missing_facts_are_named() {
    let mut cluster = Cluster::new("abc").with("t", SPREAD, 24.0, &[]);
    cluster.replicas.get_mut("t").unwrap().retain(|replica| replica.broker != NodeId(2));
    cluster.topics().get_mut("t").unwrap().settings = None;
    cluster.check("4927.50 1642.50 0.00");
    cluster.says("1 partition is left out, because no leader has reported the load.");
    cluster.says("1 topic counts as not diskless, because the settings could not be read.");
    let cluster = Cluster::new("ab-").with("t", SPREAD, 16.0, &[]).diskless("t");
    cluster.check("0.00 821.25 0.00 113.53");
    cluster.says("The traffic of broker 2 is left out, for lack of a rack.");
}

#[test]
fn there_is_no_figure_without_two_racks_or_without_loads() {
    let of = |racks, traffic| estimate(&Cluster::new(racks).facts, &traffic, None, None);
    for racks in ["", "---", "aaa", "a--"] {
        assert_eq!(of(racks, Traffic::Measured(BTreeMap::new())), None, "{racks}");
    }
    for (traffic, words) in [
        (Traffic::Unread, "the right Describe on the cluster."),
        (Traffic::NotMeasured, "only Ottla's brokers report"),
        (Traffic::TooLarge(20_000), "at most 20000 partitions"),
    ] {
        let found = of("ab", traffic).unwrap();
        assert!(found.dollars_per_month.is_none() && found.to_string().contains(words), "{found}");
    }
    let idle = Cluster::new("abc").with("t", SPREAD, 0.0, &[]).estimate();
    assert_eq!(idle.to_string(), "No traffic between the 3 zones has been measured.");
}

#[test]
fn a_price_is_a_plain_number() {
    for (text, expected) in [("0.02", "0.02"), (".5", "0.5"), ("0", "0"), ("1e-2", "0.01"), ("1000", "1000")] {
        assert_eq!(text.parse::<Price>().unwrap().to_string(), expected);
    }
    for text in ["-0.02", "-0", "NaN", "inf", "1e300", "0,02", "$0.02", "2 cents", ""] {
        assert!(text.parse::<Price>().unwrap_err().ends_with("such as 0.02"), "{text}");
    }
}

#[test]
fn large_amounts_have_no_cents() {
    let amounts = [0.0, 0.354, 9.99, 9.999, 999.4, 999.6, 123_456.0, 1_234_567.0].map(dollars);
    assert_eq!(amounts, ["$0.00", "$0.35", "$9.99", "$10", "$999", "$1,000", "$123,456", "$1,234,567"]);
}
