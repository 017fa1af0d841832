"""The driver for Python: with_conclave.py threads|asyncio. See bench/languages/README.md."""

import asyncio
import sys
import time
from contextlib import AsyncExitStack, ExitStack, suppress
from functools import partial
from queue import SimpleQueue

import conclave
from conclave import txn
from request import LISTED_KEYS, SMALL, Request, answer, expect, serve_all, serve_all_awaited

KEEP_S = {"lock": 0, "kept": 3600}


def single_call(client, request: Request):
    """The step of an operation that is one call of either client, or None."""
    value = b"v" * request.size
    return {
        "put": lambda: client.put("key", value),
        "get": lambda: client.get("key"),
        "cached": lambda: client.get_cached("key"),
        "txn": lambda: client.commit([], [txn.put(f"txn/{i}", SMALL) for i in range(request.size)]),
        "delete": lambda: client.delete_prefix(request.prefix),
    }.get(request.operation)


def fenced_put(client, tokens: list[conclave.Token]):
    if len(tokens) == 1:
        return lambda: client.put("key", SMALL, if_token=tokens[0])
    return lambda: client.commit(tokens, [txn.put("key", SMALL)])


def serve(client: conclave.Client, request: Request) -> int:
    value = b"v" * request.size

    def lock():
        with client.lock("threads", keep=KEEP_S[request.operation]):
            pass

    match request.operation:
        case "hold":
            lost = SimpleQueue()
            with suppress(conclave.LockLost), client.lock("held", on_lost=lambda *_: lost.put(time.time_ns())):
                answer(0)
                lost_ns = lost.get()
            return lost_ns
        case "fence":
            with ExitStack() as held:
                tokens = [held.enter_context(client.lock(f"fence/{i}")) for i in range(request.size)]
                return request.median(fenced_put(client, tokens))
        case "lock" | "kept":
            return request.median(lock)
        case "cas":
            return request.median(lambda: client.put("key", value, if_revision=client.get("key").revision))
        case "list":
            return request.median(lambda: expect(len(client.keys(request.prefix)) == LISTED_KEYS, "all keys"))
        case "watch":
            with client.watch("watched") as changes:
                return request.median(lambda: (client.put("watched", SMALL), next(changes)))
        case "renew":
            return request.median(partial(client.renew_lease, client.grant_lease("key", ttl=60)))
    return request.median(step) if (step := single_call(client, request)) else -1


async def serve_awaited(client: conclave.aio.Client, request: Request) -> int:
    value = b"v" * request.size

    async def lock():
        async with client.lock("asyncio", keep=KEEP_S[request.operation]):
            pass

    async def swap():
        await client.put("key", value, if_revision=(await client.get("key")).revision)

    async def list_keys():
        expect(len(await client.keys(request.prefix)) == LISTED_KEYS, "all keys")

    async def put_and_see(changes):
        await client.put("watched", SMALL)
        await anext(changes)

    match request.operation:
        case "hold":
            with suppress(conclave.LockLost):
                async with client.lock("held") as token:
                    answer(0)
                    await token.lost()
                    lost_ns = time.time_ns()
            return lost_ns
        case "fence":
            async with AsyncExitStack() as held:
                tokens = [await held.enter_async_context(client.lock(f"fence/{i}")) for i in range(request.size)]
                return await request.awaited_median(fenced_put(client, tokens))
        case "watch":
            async with client.watch("watched") as changes:
                return await request.awaited_median(partial(put_and_see, changes))
        case "renew":
            return await request.awaited_median(partial(client.renew_lease, await client.grant_lease("key", ttl=60)))
    steps = {"lock": lock, "kept": lock, "cas": swap, "list": list_keys}
    step = steps.get(request.operation) or single_call(client, request)
    return await request.awaited_median(step) if step else -1


async def main_awaited() -> None:
    async with conclave.aio.Client() as client:
        await serve_all_awaited(partial(serve_awaited, client))


if sys.argv[1:] == ["asyncio"]:
    asyncio.run(main_awaited())
else:
    serve_all(partial(serve, conclave.Client()))
