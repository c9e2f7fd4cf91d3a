"""Registers, watches and discovers a service with a client that was generated from openapi.json. See docs/endpoints.md."""

import os
from concurrent.futures import ThreadPoolExecutor

from proconsul_client import Client
from proconsul_client.api.health import list_instances
from proconsul_client.api.services import deregister_service, pass_check, register_service
from proconsul_client.models import CheckDefinition, ServiceRegistration

client = Client("http://" + os.environ.get("CONSUL_HTTP_ADDR", "127.0.0.1:8500"))


def succeeded(response):
    if response.status_code != 200:
        raise RuntimeError(f"status {response.status_code}: {response.content.decode()}")
    return response


def healthy(index=0):
    """With an index, waits until the healthy instances have changed since then."""
    response = succeeded(list_instances.sync_detailed("greeter", client=client, passing=True, index=index, wait="1m"))
    return response.parsed, int(response.headers["X-Consul-Index"])


def watch_until_healthy(index):
    while True:
        instances, index = healthy(index)
        if instances:
            return instances


greeter = ServiceRegistration(id="greeter-1", name="greeter", port=8080, check=CheckDefinition(ttl="5m"))
succeeded(register_service.sync_detailed(client=client, body=greeter))
instances, index = healthy()
print(f"registered, {len(instances)} healthy")

with ThreadPoolExecutor() as threads:
    watch = threads.submit(watch_until_healthy, index)
    succeeded(pass_check.sync_detailed("service:greeter-1", client=client))
    for instance in watch.result():
        print(f"found {instance.service.address or instance.node.address}:{instance.service.port}")

succeeded(deregister_service.sync_detailed("greeter-1", client=client))
