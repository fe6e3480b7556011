//! Reads the log directories: the sizes of partitions and topics, how fast they grow, and their loads.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_advice::cluster::Growth;
use ottla_advice::zones::{self, Load, Traffic, has_zones};
use ottla_client::admin::check;
use ottla_observer::gap;
use ottla_vocabulary::NodeId;
use ottla_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::Interval;
use super::brokers::Brokers;
use crate::Operation;
use crate::image::{Directory, Image, Size};

/// The windows of the averages that our brokers keep, in seconds. Apache's brokers keep none.
const WINDOWS: [i32; 2] = [300, 3600];

const DAY: f64 = 86_400.0;

/// The most partitions for which those averages are requested. They make a response four times as large.
const LOAD_PARTITIONS_MAX: usize = 20_000;

/// A replica as one broker reports it.
struct Replica {
    topic: u32,
    number: u32,
    directory: u32,
    bytes: u64,
}

pub(super) async fn read(brokers: &mut Brokers, before: &Image, image: &mut Image, is_thorough: bool) {
    if !image.operations.contains(Operation::Describe) {
        return image.facts.gaps.push(gap("the disks", "the right Describe on the cluster is missing"));
    }
    let include_load = is_thorough || image.partitions() <= LOAD_PARTITIONS_MAX;
    let (request, mut replicas) =
        (DescribeLogDirsRequest { topics: None, include_load, ..Default::default() }, Vec::new());
    let needs_traffic = has_zones(&image.facts);
    if !include_load {
        image.traffic = Traffic::TooLarge(LOAD_PARTITIONS_MAX);
    }
    let asking = brokers.ask_all(&request, |broker, answer| {
        let response: DescribeLogDirsResponse<'_> = answer.read()?;
        check("DescribeLogDirs", response.error_code, None)?;
        read_broker(broker, &response, image, &mut replicas);
        if needs_traffic && include_load {
            add_traffic(broker, &response, &mut image.traffic);
        }
        Ok(())
    });
    for (broker, error) in asking.await {
        image.facts.gaps.push(gap(&format!("the disks of broker {broker}"), error));
    }
    let interval = Interval::between(before, image);
    replicas.sort_unstable_by_key(|replica| (replica.topic, replica.number));
    measure_topics(&replicas, image, interval);
    for directory in &mut image.directories {
        let (broker, path) = (directory.facts.broker, &directory.facts.path);
        if let Some(earlier) =
            before.directories.iter().find(|one| one.facts.broker == broker && one.facts.path == *path)
        {
            measure_directory(directory, earlier, interval);
        }
    }
    add_growing(&replicas, image);
    image
        .directories
        .sort_by(|one, other| (one.facts.broker, &one.facts.path).cmp(&(other.facts.broker, &other.facts.path)));
}

fn read_broker(broker: NodeId, response: &DescribeLogDirsResponse<'_>, image: &mut Image, replicas: &mut Vec<Replica>) {
    let size = |bytes: i64| u64::try_from(bytes).ok();
    for result in &response.results {
        let (mut count, mut total, mut arriving, mut written) = (0, 0_u64, Vec::new(), [0.0; 2]);
        for topic in &result.topics {
            let place = image.topic_place(&topic.name);
            for partition in &topic.partitions {
                let (number, bytes) = (partition.partition_index, size(partition.partition_size).unwrap_or(0));
                if partition.is_future_key {
                    arriving.push(((topic.name.to_string(), number), bytes));
                    continue;
                }
                (count, total) = (count + 1, total.saturating_add(bytes));
                let Some(place) = place.filter(|place| image.topics[*place].partition(number).is_some()) else {
                    continue;
                };
                for (sum, window) in written.iter_mut().zip(WINDOWS) {
                    // The average of a young replica covers less than the window, and would magnify a burst.
                    let load = partition.loads.iter().find(|load| load.window_seconds == window);
                    let bytes = load.map(|load| load.bytes_in * f64::from(load.covered_ms) / 1000.0);
                    *sum += bytes.filter(|bytes| bytes.is_finite()).unwrap_or(0.0) / f64::from(window);
                }
                let directory = image.directories.len() as u32;
                replicas.push(Replica { topic: place as u32, number: number as u32, directory, bytes });
            }
        }
        let facts = ottla_advice::cluster::Directory {
            broker,
            path: result.log_dir.to_string(),
            is_offline: result.error_code != 0,
            space: size(result.total_bytes).zip(size(result.usable_bytes)),
            growing: Vec::new(),
            measured_over: Duration::ZERO,
        };
        image.directories.push(Directory {
            facts,
            is_cordoned: result.is_cordoned,
            replicas: count,
            bytes: total,
            arriving,
            written,
        });
    }
}

/// Adds a broker's replicas with their hourly loads.
fn add_traffic(broker: NodeId, response: &DescribeLogDirsResponse<'_>, traffic: &mut Traffic) {
    if !matches!(traffic, Traffic::Measured(_)) {
        // Only brokers that keep loads report a rate for moves.
        *traffic = if response.move_rate < 0 { Traffic::NotMeasured } else { Traffic::Measured(BTreeMap::new()) };
    }
    let Traffic::Measured(topics) = traffic else { return };
    for result in &response.results {
        for topic in &result.topics {
            let replicas = topic.partitions.iter().filter(|one| !one.is_future_key).map(|one| {
                let load = one.loads.iter().find(|load| load.window_seconds == WINDOWS[1]);
                let rates = load.map(|load| [load.bytes_in as f32, load.bytes_out as f32]);
                let rates = rates.filter(|rates| rates.iter().all(|rate| rate.is_finite() && 0.0 <= *rate));
                let load = rates.map(|[bytes_in, bytes_out]| Load { bytes_in, bytes_out });
                let bytes = u64::try_from(one.partition_size).unwrap_or(0);
                zones::Replica { partition: one.partition_index, broker, bytes, load }
            });
            topics.entry(topic.name.to_string()).or_default().extend(replicas);
        }
    }
}

/// Sets the sizes and rates of the reported partitions and their topics. The others keep their earlier figures.
fn measure_topics(replicas: &[Replica], image: &mut Image, interval: Interval) {
    for of_topic in replicas.chunk_by(|one, other| one.topic == other.topic) {
        let topic = &mut image.topics[of_topic[0].topic as usize];
        for copies in of_topic.chunk_by(|one, other| one.number == other.number) {
            let Some(largest) = copies.iter().max_by_key(|copy| copy.bytes) else { continue };
            let partition = &mut topic.partitions[largest.number as usize];
            let grown = largest.bytes.saturating_sub(partition.bytes) as f64;
            let rate = interval.rate(partition.bytes_per_second.into(), grown, topic.seen_since) as f32;
            (partition.bytes, partition.bytes_per_second) = (largest.bytes, topic.size.map_or(0.0, |_| rate));
        }
        // A partition that was never reported would count as empty.
        let reported = of_topic.chunk_by(|one, other| one.number == other.number).count();
        if topic.size.is_none() && reported < topic.partitions.len() {
            continue;
        }
        topic.size = Some(Size {
            bytes: topic.partitions.iter().map(|partition| partition.bytes).fold(0, u64::saturating_add),
            stored_bytes: of_topic.iter().map(|replica| replica.bytes).fold(0, u64::saturating_add),
            bytes_per_second: topic.partitions.iter().map(|partition| f64::from(partition.bytes_per_second)).sum(),
        });
    }
}

/// Averages the growth of a directory, unless its broker does.
fn measure_directory(directory: &mut Directory, earlier: &Directory, interval: Interval) {
    if directory.written == [0.0; 2] {
        let (grown, seconds) =
            (directory.bytes.saturating_sub(earlier.bytes) as f64, interval.seconds_since(interval.from));
        let windows = WINDOWS.map(f64::from);
        directory.written = [0, 1].map(|at| earlier.written[at] * (-seconds / windows[at]).exp() + grown / windows[at]);
    }
}

/// Lists the growing replicas of each directory, with the lower of the present and the average rate, so that one burst is
/// not continued. A forecast of less than a day takes the average of five minutes, and a longer one that of an hour.
fn add_growing(replicas: &[Replica], image: &mut Image) {
    for replica in replicas {
        let topic = &image.topics[replica.topic as usize];
        let rate = f64::from(topic.partitions[replica.number as usize].bytes_per_second);
        // Slower replicas fill no disk, and a large cluster has many of them.
        if 1.0 <= rate {
            let growth = Growth { topic: topic.name.to_string(), bytes: replica.bytes, bytes_per_second: rate };
            image.directories[replica.directory as usize].facts.growing.push(growth);
        }
    }
    for Directory { facts, written, .. } in &mut image.directories {
        let window = usize::from(facts.space.is_none_or(|(_, free)| written[0] * DAY < free as f64));
        let present: f64 = facts.growing.iter().map(|one| one.bytes_per_second).sum();
        facts.growing.iter_mut().for_each(|one| one.bytes_per_second *= (written[window] / present).min(1.0));
        facts.measured_over = Duration::from_secs_f64(WINDOWS[window].into());
    }
}
