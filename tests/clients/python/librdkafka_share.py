"""The share consumer of confluent-kafka, behind the commands of the README beside this folder."""

import os
import sys

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


class Member:
    def join(self, group, topic, mode, limit):
        assert limit == "0", "librdkafka has no strict limit"
        settings = {"bootstrap.servers": sys.argv[2], "group.id": group, "share.acknowledgement.mode": mode, "fetch.wait.max.ms": 100}
        settings["client.id"] = os.environ.get("CLIENT_ID", "rdkafka")
        self.consumer = ShareConsumer(settings, log_level=3)
        self.consumer.subscribe([topic])

    def poll(self):
        self.held = list(self.consumer.poll(0.2))
        for record in self.held:
            if record.error():
                raise KafkaException(record.error())
        return " ".join(f"{record.offset()}:{record.delivery_count()}:{record.value().decode()}" for record in self.held)

    def acknowledge(self, *types):
        for record, name in zip(self.held, types):
            self.consumer.acknowledge(record, AcknowledgeType[name.upper()])
        for error in self.consumer.commit_sync().values():
            if error is not None:
                raise error

    def leave(self):
        self.consumer.close()


members = {}
for line in sys.stdin:
    command, name, *arguments = line.split()
    try:
        print(getattr(members.setdefault(name, Member()), command)(*arguments) or "", flush=True)
    except KafkaException as error:
        print("error:", error, flush=True)
