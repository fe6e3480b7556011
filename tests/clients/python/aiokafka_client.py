"""aiokafka behind the commands of the README one folder up."""

import asyncio
import time

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.abc import AbstractTokenProvider
from aiokafka.helpers import create_ssl_context

import records


class Token(AbstractTokenProvider):
    async def token(self):
        return records.security()[1][2]


def security():
    protocol, (mechanism, user, password), authority = records.security()
    return {"security_protocol": protocol, "sasl_mechanism": mechanism or "PLAIN", "sasl_plain_username": user,
            "sasl_plain_password": password, "sasl_oauth_token_provider": Token(),
            "ssl_context": create_ssl_context(cafile=authority, certfile=records.identity(), keyfile=records.identity()) if authority else None}


async def produce(bootstrap, topic, codec):
    async with AIOKafkaProducer(bootstrap_servers=bootstrap, **security(), enable_idempotence=True,
                                compression_type=None if codec == "none" else codec) as producer:
        answers = [await producer.send(topic, value, key=key, headers=headers) for key, value, headers in records.read()]
        await asyncio.wait_for(asyncio.gather(*answers), records.PATIENCE_SECONDS)
    records.acknowledged(len(answers))


async def copy(bootstrap, source, to, group, transactional_id, size):
    """aiokafka predates KIP-447: it may be told stale offsets after a rebalance. So it reads all partitions, without joining."""
    producer = AIOKafkaProducer(bootstrap_servers=bootstrap, transactional_id=transactional_id)
    await producer.start()
    consumer = AIOKafkaConsumer(bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
                                isolation_level="read_committed")
    await consumer.start()
    consumer.assign([TopicPartition(source, index) for index in await producer.partitions_for(source)])
    while True:
        polled = await consumer.getmany(timeout_ms=200, max_records=size)
        if not polled:
            continue
        await producer.begin_transaction()
        await producer.send_and_wait(to, records.ABORTED, partition=next(iter(polled)).partition)
        await producer.abort_transaction()

        await producer.begin_transaction()
        sent = [await producer.send(to, record.value, record.key, partition=record.partition)
                for batch in polled.values() for record in batch]
        await asyncio.gather(*sent)
        await producer.send_offsets_to_transaction({partition: batch[-1].offset + 1 for partition, batch in polled.items()}, group)
        await producer.commit_transaction()


async def consume(bootstrap, topic, group, count):
    consumer = AIOKafkaConsumer(topic, bootstrap_servers=bootstrap, **security(), group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
                                isolation_level="read_committed")
    await consumer.start()
    try:
        seen = 0
        last = time.monotonic()
        patience = records.PATIENCE_SECONDS if count else records.IDLE_SECONDS
        while count == 0 or seen < count:
            for batch in (await consumer.getmany(timeout_ms=200)).values():
                for record in batch:
                    records.write(record.partition, record.offset, record.timestamp, record.key, record.value, record.headers)
                    seen += 1
                    last = time.monotonic()
            if count == 0 and not consumer.assignment():
                last = time.monotonic()  # still joining
            if time.monotonic() - last > patience:
                break
        if seen:
            await consumer.commit()
        return seen
    finally:
        await consumer.stop()


def blocking(command):
    return lambda *arguments: asyncio.run(command(*arguments))


records.main(blocking(produce), blocking(consume), blocking(copy))
