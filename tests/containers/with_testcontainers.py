"""Starts the image that the argument names with Testcontainers' Kafka module, and exchanges a record in a group."""

import sys
import time

from kafka import KafkaConsumer, KafkaProducer
from testcontainers.community.kafka import KafkaContainer

began = time.monotonic()
with KafkaContainer(sys.argv[1]) as container:
    started = time.monotonic() - began
    address = container.get_bootstrap_server()
    producer = KafkaProducer(bootstrap_servers=address)
    producer.send("orders", b"one").get(timeout=60)
    producer.close()
    consumer = KafkaConsumer(
        "orders", bootstrap_servers=address, group_id="test", auto_offset_reset="earliest", consumer_timeout_ms=60_000
    )
    assert next(consumer).value == b"one"
    consumer.close()
print(f"Testcontainers for Python started the image in {started:.1f} s and exchanged a record")
