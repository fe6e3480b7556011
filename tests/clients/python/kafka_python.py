"""kafka-python behind the commands of the README one folder up."""

import time

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.net.sasl.oauth import AbstractTokenProvider

import records


class Token(AbstractTokenProvider):
    def token(self):
        return records.security()[1][2]


def security():
    protocol, (mechanism, user, password), authority = records.security()
    return {"security_protocol": protocol, "sasl_mechanism": mechanism, "sasl_plain_username": user,
            "sasl_plain_password": password, "sasl_oauth_token_provider": Token(), "ssl_cafile": authority, "ssl_certfile": records.identity(), "ssl_keyfile": records.identity()}


def produce(bootstrap, topic, codec):
    producer = KafkaProducer(bootstrap_servers=bootstrap, **security(), acks="all", compression_type=None if codec == "none" else codec, linger_ms=5)
    answers = [producer.send(topic, key=key, value=value, headers=headers) for key, value, headers in records.read()]
    producer.flush()
    for answer in answers:
        answer.get(timeout=records.PATIENCE_SECONDS)
    producer.close()
    records.acknowledged(len(answers))


def copy(bootstrap, source, to, group, transactional_id, size):
    producer = KafkaProducer(bootstrap_servers=bootstrap, transactional_id=transactional_id)
    producer.init_transactions()
    consumer = KafkaConsumer(source, bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
                             isolation_level="read_committed", session_timeout_ms=records.SESSION_MS, heartbeat_interval_ms=500)
    consumer.partitions_for_topic(source)  # see consume
    while True:
        polled = consumer.poll(timeout_ms=200, max_records=size)
        if not polled:
            continue
        producer.begin_transaction()
        producer.send(to, records.ABORTED, partition=next(iter(polled)).partition).get(timeout=records.PATIENCE_SECONDS)
        producer.abort_transaction()

        producer.begin_transaction()
        for batch in polled.values():
            for record in batch:
                producer.send(to, record.value, record.key, partition=record.partition)
        ends = {partition: OffsetAndMetadata(batch[-1].offset + 1, "", -1) for partition, batch in polled.items()}
        producer.send_offsets_to_transaction(ends, consumer.group_metadata())
        producer.commit_transaction()


def consume(bootstrap, topic, group, count):
    consumer = KafkaConsumer(topic, bootstrap_servers=bootstrap, **security(), group_id=group, auto_offset_reset="earliest",
                             enable_auto_commit=False, isolation_level="read_committed", partition_assignment_strategy=[RangePartitionAssignor])
    # It joins without waiting for metadata; a leader that knows no partitions yet assigns none and does not look again.
    consumer.partitions_for_topic(topic)
    began = time.monotonic()
    seen = 0
    last = time.monotonic()
    patience = records.PATIENCE_SECONDS if count else records.IDLE_SECONDS
    while count == 0 or seen < count:
        for batch in consumer.poll(timeout_ms=200).values():
            for record in batch:
                records.write(record.partition, record.offset, record.timestamp, record.key, record.value, record.headers)
                seen += 1
                last = time.monotonic()
        if count == 0 and not consumer.assignment():
            last = time.monotonic()  # still joining
            if last - began > records.PATIENCE_SECONDS:
                raise TimeoutError(f"group {group} assigned nothing")
        if time.monotonic() - last > patience:
            break
    if seen:
        consumer.commit()
    consumer.close()
    return seen


records.main(produce, consume, copy)
