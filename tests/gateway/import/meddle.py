"""meddle.py PORT ETCD-PORT COMMAND

Relays connections to etcd. In the middle of the first response with the text MEDDLE, it runs the shell command.
If that fails, it also cuts the connection."""
import asyncio
import subprocess
import sys

port, etcd_port, *commands = sys.argv[1:]


async def relay(reader, writer):
    try:
        while data := await reader.read(65536):
            if commands and b"MEDDLE" in data and subprocess.run(commands.pop(), shell=True).returncode != 0:
                break
            writer.write(data)
            await writer.drain()
    except ConnectionError:
        pass
    writer.close()


async def serve(reader, writer):
    from_etcd, to_etcd = await asyncio.open_connection("127.0.0.1", etcd_port)
    await asyncio.gather(relay(reader, to_etcd), relay(from_etcd, writer))


async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", port)
    print("listening", flush=True)
    await server.serve_forever()


asyncio.run(main())
