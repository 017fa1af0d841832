"""A plugin for pytest. The source archive of pottery has its tests, but lacks the file with their fixtures."""
import pytest
import redis as redis_py


@pytest.fixture
def redis_url():
    return "redis://localhost:6379/1"


@pytest.fixture(autouse=True)
def empty_server():
    with redis_py.Redis() as client:
        client.flushall()


@pytest.fixture
def redis(redis_url):
    with redis_py.Redis.from_url(redis_url) as client:
        yield client


@pytest.fixture
async def aioredis(redis_url):
    async with redis_py.asyncio.Redis.from_url(redis_url) as client:
        yield client
