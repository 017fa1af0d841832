"""Passes TCP connections on loopback to other ports, until it gets SIGTERM. Usage: relay.py FROM:TO..."""
import asyncio
import os
import signal
import sys
from contextlib import closing, suppress
from functools import partial


async def copy(reader, writer):
    with closing(writer), suppress(ConnectionError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


async def relay(port, from_client, to_client):
    with closing(to_client), suppress(ConnectionError):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))


async def main():
    for pair in sys.argv[1:]:
        source, target = map(int, pair.split(":"))
        await asyncio.start_server(partial(relay, target), "127.0.0.1", source)
    await asyncio.Event().wait()


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
asyncio.run(main())
