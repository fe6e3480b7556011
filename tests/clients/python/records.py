"""A record as a line of JSON, and the commands: what the Python clients share. See the README one folder up."""

import json
import os
import sys

PATIENCE_SECONDS = int(os.environ.get("CLIENT_PATIENCE_SECONDS", 60))
IDLE_SECONDS = 2
SESSION_MS = int(os.environ.get("CLIENT_SESSION_MS", 45000))
ABORTED = b"aborted"


def security():
    """How to connect, as CLIENT_LOGIN and CLIENT_AUTHORITY say: the protocol; mechanism, user and password; the trusted file."""
    account, authority = os.environ.get("CLIENT_LOGIN"), os.environ.get("CLIENT_AUTHORITY")
    protocol = ("SASL_" if account else "") + ("SSL" if authority else "PLAINTEXT")
    return protocol, account.split(" ") if account else [None, None, None], authority


def identity():
    """The PEM file with the client's key and certificate, or None."""
    return os.environ.get("CLIENT_IDENTITY")


def read():
    """The records of standard input: (key, value, headers) as bytes, each None where JSON says null."""
    for line in sys.stdin:
        record = json.loads(line)
        headers = [(name, text.encode()) for name, text in record.get("headers", [])]
        yield encode(record.get("key")), encode(record.get("value")), headers


def write(partition, offset, timestamp, key, value, headers):
    """One consumed record to standard output."""
    record = {
        "partition": partition,
        "offset": offset,
        "timestamp": timestamp,
        "key": decode(key),
        "value": decode(value),
        "headers": [[name, decode(text)] for name, text in headers or []],
    }
    print(json.dumps(record, ensure_ascii=False))


def acknowledged(count):
    print(json.dumps({"acknowledged": count}))


def encode(text):
    return None if text is None else text.encode()


def decode(data):
    return None if data is None else bytes(data).decode()


def main(produce, consume, copy):
    """Calls the function that the command line names."""
    command, bootstrap, topic, *rest = sys.argv[1:]
    if command == "produce":
        produce(bootstrap, topic, rest[0] if rest else "none")
    elif command == "copy":
        to, group, transactional_id, size = rest
        copy(bootstrap, topic, to, group, transactional_id, int(size))
    else:
        seen = consume(bootstrap, topic, rest[0], int(rest[1]))
        if seen < int(rest[1]):
            sys.exit(f"saw {seen} of {rest[1]} records")
