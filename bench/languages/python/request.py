"""What the drivers in Python share: see bench/languages/README.md."""

import asyncio
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from typing import NamedTuple

SAMPLES_MAX = 100_000
LISTED_KEYS = 1000
SMALL = b"v" * 16


class Request(NamedTuple):
    operation: str
    size: int
    seconds: float

    @classmethod
    def of(cls, line: str) -> Request:
        operation, size, seconds = line.split()
        return cls(operation, int(size), float(seconds))

    @property
    def prefix(self) -> str:
        return f"list/{self.size}/"

    def wants_more(self, times: list[int]) -> bool:
        return len(times) == 1 or times[-1] - times[0] < self.seconds * 1e9 and len(times) <= SAMPLES_MAX

    def median(self, step: Callable[[], object]) -> int:
        times = [time.monotonic_ns()]
        while self.wants_more(times):
            step()
            times.append(time.monotonic_ns())
        return median_interval(times)

    async def awaited_median(self, step: Callable[[], Awaitable[object]]) -> int:
        times = [time.monotonic_ns()]
        while self.wants_more(times):
            await step()
            times.append(time.monotonic_ns())
        return median_interval(times)


def median_interval(times: list[int]) -> int:
    return statistics.median_high(after - before for before, after in zip(times, times[1:]))


def answer(number: int) -> None:
    print(number, flush=True)


def expect(is_true: bool, what: str) -> None:
    if not is_true:
        sys.exit(f"expected {what}")


def serve_all(serve: Callable[[Request], int]) -> None:
    for line in sys.stdin:
        answer(serve(Request.of(line)))


async def serve_all_awaited(serve: Callable[[Request], Awaitable[int]]) -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        answer(await serve(Request.of(line)))
