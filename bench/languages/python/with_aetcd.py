"""The driver for aetcd, a client of etcd for asyncio: see bench/languages/README.md."""

import asyncio
import os
import time
from functools import partial

import aetcd
from request import LISTED_KEYS, SMALL, Request, answer, expect, serve_all_awaited


async def hold(client: aetcd.Client) -> int:
    async with client.lock(b"held/python"):
        changes = await client.watch(b"held/python")
        answer(0)
        await anext(aiter(changes))
        lost_ns = time.time_ns()
        await changes.cancel()
    return lost_ns


async def serve(client: aetcd.Client, request: Request) -> int:
    value, prefix, txn = b"v" * request.size, request.prefix.encode(), client.transactions

    async def commit(conditions, actions):
        expect((await client.transaction(conditions, actions, []))[0], "true conditions")

    async def lock():
        async with client.lock(b"python"):
            pass

    async def swap():
        await commit([txn.mod(b"key") == (await client.get(b"key")).mod_revision], [txn.put(b"key", value)])

    async def list_keys():
        expect(len(list(await client.get_prefix(prefix))) == LISTED_KEYS, "all keys")

    async def put_and_see(events):
        await client.put(b"watched", SMALL)
        await anext(events)

    match request.operation:
        case "hold":
            return await hold(client)
        case "fence":
            fences = [txn.create(b"list/16/%d" % i) > 0 for i in range(request.size)]
            return await request.awaited_median(lambda: commit(fences, [txn.put(b"key", SMALL)]))
        case "watch":
            changes = await client.watch(b"watched")
            ns = await request.awaited_median(partial(put_and_see, aiter(changes)))
            await changes.cancel()
            return ns
        case "renew":
            return await request.awaited_median((await client.lease(60)).refresh)
    step = {
        "lock": lock,
        "put": lambda: client.put(b"key", value),
        "get": lambda: client.get(b"key"),
        "cas": swap,
        "txn": lambda: commit([], [txn.put(b"txn/%d" % i, SMALL) for i in range(request.size)]),
        "list": list_keys,
        "delete": lambda: client.delete_prefix(prefix),
    }.get(request.operation)
    return await request.awaited_median(step) if step else -1


async def main() -> None:
    host, port = os.environ["CONCLAVE_ENDPOINTS"].rsplit(":", 1)
    async with aetcd.Client(host, int(port)) as client:
        await serve_all_awaited(partial(serve, client))


asyncio.run(main())
