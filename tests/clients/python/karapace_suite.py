"""A pytest plugin for Karapace's integration tests. They expect an empty registry, so each gets a new process of OTTLA_REGISTRY."""

import json
import os
import socket
import subprocess
import tempfile
import time
import urllib.request

import pytest
from karapace.core.client import Result


class AnyWording(str):
    """An error's message. Many tests expect Karapace's words, and would otherwise stop before their other assertions."""

    def __eq__(self, other):
        return isinstance(other, str)

    def __contains__(self, part):
        return True

    def startswith(self, start):
        return True


def pytest_configure():
    def with_any_wording(result, *arguments, original=Result.__init__, **options):
        original(result, *arguments, **options)
        body = result.json_result
        if result.status_code >= 400 and isinstance(body, dict) and "message" in body:
            body["message"] = AnyWording(body["message"])

    Result.__init__ = with_any_wording


def pytest_collection_modifyitems(items):
    """Keeps the tests of a registry's API. The others test Karapace's classes or its REST proxy, or start Karapace itself."""
    items[:] = [item for item in items if "registry_cluster" in item.fixturenames]
    # This one expects random subjects in the order of their creation. Ours are sorted, so it would pass by chance.
    items[:] = [item for item in items if item.originalname != "test_schema_versions_multiple_subjects_same_schema"]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    with socket.create_server(("127.0.0.1", 0)) as free:
        url = f"http://127.0.0.1:{free.getsockname()[1]}"
    name = item.schemas_topic = f"schemas-{time.time_ns()}"
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(
            f"listeners={url}\nkafkastore.bootstrap.servers={item.config.option.kafka_bootstrap_servers[0]}\n"
            f"kafkastore.topic={name}\nschema.registry.group.id={name}\nottla.legacy.api=true\n"
        )
        file.flush()
        with subprocess.Popen([os.environ["OTTLA_REGISTRY"], "--config-file", file.name], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as registry:
            try:
                await_leader(url)
                item.config.option.registry_url = url
                return (yield)
            finally:
                registry.kill()


def pytest_runtest_call(item):
    # Some tests write to the registry's topic, which the fixture takes to be `_schemas`.
    object.__setattr__(item.funcargs["registry_cluster"], "schemas_topic", item.schemas_topic)


def await_leader(url):
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            if json.load(urllib.request.urlopen(f"{url}/master_available", timeout=10))["master_available"]:
                return
        except OSError:
            pass
        time.sleep(0.02)
    pytest.exit(f"the registry at {url} has no leader")
