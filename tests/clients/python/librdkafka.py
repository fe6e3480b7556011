"""librdkafka, through confluent-kafka, behind the commands of the README one folder up."""

import logging
import os
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

import records


def security():
    protocol, (mechanism, user, password), authority = records.security()
    settings = {"security.protocol": protocol, "sasl.mechanisms": mechanism, "sasl.username": user,
                "sasl.password": password, "ssl.ca.location": authority, "client.id": os.environ.get("CLIENT_ID"),
                "ssl.certificate.location": records.identity(), "ssl.key.location": records.identity()}
    if mechanism == "OAUTHBEARER":
        settings |= {"sasl.username": None, "sasl.password": None, "oauth_cb": lambda _: (password, time.time() + 3000)}
    return {name: value for name, value in settings.items() if value is not None}


def produce(bootstrap, topic, codec):
    failures = []
    producer = Producer(security() | {"bootstrap.servers": bootstrap, "compression.type": codec, "enable.idempotence": True,
                         "linger.ms": 5, "message.timeout.ms": 1000 * records.PATIENCE_SECONDS})
    count = 0
    for key, value, headers in records.read():
        while True:
            try:
                producer.produce(topic, key=key, value=value, headers=headers,
                                 on_delivery=lambda error, _: error and failures.append(error))
                break
            except BufferError:
                producer.poll(0.1)
        producer.poll(0)
        count += 1
    left = producer.flush(records.PATIENCE_SECONDS)
    if failures or left:
        sys.exit(f"{left} unanswered; refused: {failures[:3]}")
    records.acknowledged(count)


def member(bootstrap, group, classic, reports_ends=False):
    """A consumer; the settings in `classic` apply to that protocol only."""
    is_classic = os.environ.get("CLIENT_GROUP_PROTOCOL") != "consumer"
    protocol = classic | {"partition.assignment.strategy": "range"} if is_classic else {"group.protocol": "consumer"}
    return Consumer(security() | protocol | {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                                             "enable.auto.commit": False, "enable.partition.eof": reports_ends})


def copy(bootstrap, source, to, group, transactional_id, size):
    producer = Producer(security() | {"bootstrap.servers": bootstrap, "transactional.id": transactional_id})
    producer.init_transactions(records.PATIENCE_SECONDS)
    consumer = member(bootstrap, group, {"session.timeout.ms": records.SESSION_MS, "heartbeat.interval.ms": 500})
    batch = []

    def forget(_, revoked):
        """The next owner of a partition reads these records again."""
        batch[:] = [one for one in batch if all(one.partition() != gone.partition for gone in revoked)]

    consumer.subscribe([source], on_revoke=forget)
    while True:
        message = consumer.poll(0 if batch else 0.2)
        if message is not None and message.error() is None:
            batch.append(message)
        if not batch or (message is not None and len(batch) < size):
            continue
        producer.begin_transaction()
        producer.produce(to, records.ABORTED, partition=batch[0].partition())
        producer.flush()
        producer.abort_transaction()

        producer.begin_transaction()
        for one in batch:
            producer.produce(to, one.value(), one.key(), partition=one.partition())
        ends = {one.partition(): TopicPartition(source, one.partition(), one.offset() + 1) for one in batch}
        producer.send_offsets_to_transaction(list(ends.values()), consumer.consumer_group_metadata())
        producer.commit_transaction()
        batch.clear()


def consume(bootstrap, topic, group, count):
    consumer = member(bootstrap, group, {}, reports_ends=count == 0)
    assigned, ended = [], set()
    consumer.subscribe([topic], on_assign=lambda _, partitions: assigned.extend(partitions))
    seen = 0
    last = time.monotonic()
    patience = records.PATIENCE_SECONDS if count else records.IDLE_SECONDS
    while count == 0 or seen < count:
        message = consumer.poll(0.2)
        if message is not None and message.error() is None:
            records.write(message.partition(), message.offset(), message.timestamp()[1], message.key(), message.value(), message.headers())
            seen += 1
            last = time.monotonic()
        elif message is not None and message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        elif message is not None and message.error().code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
            sys.exit(str(message.error()))
        if count == 0 and (not assigned or any(one.partition not in ended for one in assigned)):
            last = time.monotonic()  # still joining or fetching
        if time.monotonic() - last > patience:
            break
    if seen:
        consumer.commit(asynchronous=False)
    consumer.close()
    return seen


def tail(bootstrap, topic):
    """The library needs the name of a group, but does not join it."""
    consumer = Consumer(security() | {"bootstrap.servers": bootstrap, "group.id": "tail", "enable.auto.commit": False,
                                      "auto.offset.reset": "error"})
    partitions = consumer.list_topics(topic).topics[topic].partitions
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in partitions])
    sys.stdout.reconfigure(line_buffering=True, write_through=False)
    while True:
        message = consumer.poll()
        if message.error() is not None:
            sys.exit(str(message.error()))
        records.write(message.partition(), message.offset(), message.timestamp()[1], message.key(), message.value(), message.headers())


def spread(bootstrap, topic, size):
    producer = Producer(security() | {"bootstrap.servers": bootstrap, "transactional.id": "spread"})
    producer.init_transactions(records.PATIENCE_SECONDS)
    producer.begin_transaction()
    for partition in producer.list_topics(topic).topics[topic].partitions:
        producer.produce(topic, bytes(int(size)), partition=partition)
    producer.commit_transaction(records.PATIENCE_SECONDS)


def abort(bootstrap, topic):
    refusals = []
    logger = logging.Logger("transactions")
    logger.addFilter(lambda entry: refusals.append("concurrent operation" in entry.getMessage()))
    settings = security() | {"bootstrap.servers": bootstrap}
    other = Producer(settings)
    producer = Producer(settings | {"transactional.id": "abort", "debug": "eos", "logger": logger})
    producer.init_transactions(records.PATIENCE_SECONDS)
    deadline = time.monotonic() + records.PATIENCE_SECONDS
    is_refused = False
    while not is_refused:
        assert time.monotonic() < deadline, "the coordinator has never answered CONCURRENT_TRANSACTIONS"
        producer.begin_transaction()
        producer.produce(topic, "committed", partition=0)
        producer.flush()
        other.produce(topic, "other", partition=0)
        other.flush(0.01)
        refusals.clear()
        producer.commit_transaction(records.PATIENCE_SECONDS)
        producer.begin_transaction()
        delivered = []
        producer.produce(topic, "aborted", partition=0, on_delivery=lambda *_: delivered.append(True))
        while not (delivered or is_refused):
            producer.poll(0.001)
            is_refused = any(refusals)
        producer.abort_transaction(records.PATIENCE_SECONDS)
    other.flush()


if sys.argv[1] == "abort":
    abort(*sys.argv[2:])
elif sys.argv[1] == "spread":
    spread(*sys.argv[2:])
elif sys.argv[1] == "tail":
    tail(*sys.argv[2:])
else:
    records.main(produce, consume, copy)
