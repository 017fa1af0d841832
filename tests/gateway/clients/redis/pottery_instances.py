"""Tests pottery's Redlock with three instances. Its own tests use several databases of one server."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from pottery import Redlock
from redis import Redis


@pytest.fixture
def instances():
    return [Redis(port=port) for port in (6379, 6380, 6381)]


def test_exclusion(instances):
    def increment(_):  # two holders at the same time would lose an increment
        with Redlock(key="exclusion", masters=instances, auto_release_time=60):
            instances[0].set("counter", int(instances[0].get("counter") or 0) + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(increment, range(40)))
    assert instances[0].get("counter") == b"40"


@pytest.mark.parametrize("taken, granted", [(1, True), (2, False)])
def test_majority_of_instances(instances, taken, granted):
    lock = Redlock(key=f"majority{taken}", masters=instances, auto_release_time=60)
    for instance in instances[:taken]:
        instance.set(lock.key, "other")
    assert lock.acquire(blocking=False) == granted
