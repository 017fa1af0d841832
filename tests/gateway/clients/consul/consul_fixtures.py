"""A plugin of pytest for py-consul's tests. They expect a new container for each test, and get an emptied gateway."""
import os

import consul
import pytest


@pytest.fixture
def consul_port():
    client = consul.Consul()
    for session in client.session.list()[1]:
        client.session.destroy(session["ID"])
    client.kv.delete("", recurse=True)
    return int(os.environ["CONSUL_HTTP_ADDR"].split(":")[1]), client.agent.self()["Config"]["Version"]
