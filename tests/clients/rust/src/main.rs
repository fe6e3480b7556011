//! rust-rdkafka behind the command `copy` of the README two folders up.

use std::error::Error;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};

const TIMEOUT: Duration = Duration::from_secs(60);

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, _, bootstrap, from, to, group, transactional_id, size] = &arguments[..] else {
        return Err("usage: copy BOOTSTRAP FROM TO GROUP TRANSACTIONAL_ID SIZE".into());
    };
    let size: usize = size.parse()?;
    let mut settings = ClientConfig::new();
    settings.set("bootstrap.servers", bootstrap);
    let producer: ThreadedProducer<DefaultProducerContext> =
        settings.clone().set("transactional.id", transactional_id).create()?;
    producer.init_transactions(TIMEOUT)?;
    settings.set("group.id", group).set("group.protocol", "consumer");
    let consumer: BaseConsumer =
        settings.set("auto.offset.reset", "earliest").set("enable.auto.commit", "false").create()?;
    consumer.subscribe(&[from])?;
    loop {
        // The metadata is taken with the first record: if partitions move meanwhile, the commit is refused.
        let Some(Ok(first)) = consumer.poll(Duration::from_millis(200)) else { continue };
        let member = consumer.group_metadata().ok_or("the consumer has no group")?;
        let more = std::iter::from_fn(|| consumer.poll(Duration::ZERO)?.ok());
        let batch: Vec<_> = std::iter::once(first).chain(more).take(size).collect();

        producer.begin_transaction()?;
        let aborted = BaseRecord::<(), _>::to(to).partition(batch[0].partition()).payload("aborted");
        producer.send(aborted).map_err(|(error, _)| error)?;
        producer.flush(TIMEOUT)?;
        producer.abort_transaction(TIMEOUT)?;

        producer.begin_transaction()?;
        let mut ends = TopicPartitionList::new();
        for one in &batch {
            let (key, value) = (one.key().unwrap_or_default(), one.payload().unwrap_or_default());
            producer
                .send(BaseRecord::to(to).partition(one.partition()).key(key).payload(value))
                .map_err(|(error, _)| error)?;
            if ends.find_partition(from, one.partition()).is_none() {
                ends.add_partition(from, one.partition());
            }
            ends.set_partition_offset(from, one.partition(), Offset::Offset(one.offset() + 1))?;
        }
        producer.send_offsets_to_transaction(&ends, &member, TIMEOUT)?;
        producer.commit_transaction(TIMEOUT)?;
    }
}
