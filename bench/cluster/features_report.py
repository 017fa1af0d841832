"""The table of ./scripts/bench features. Its functions are pure."""

import statistics
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from tables import spread

HEAD = ["Feature: interface", "etcd's client", "Conclave, us", "etcd, us", "Ratio", "Redis, us"]
Times = dict[str, list[int]]  # of one feature: for each driver that has it, the nanoseconds of each round


class Interface(NamedTuple):
    title: str
    etcd: Sequence[str] = ("clientv3",)  # the first of these drivers that has a feature is its peer
    redis: str = "hiredis"


class Row(NamedTuple):
    feature: str
    interface: str
    peer: str
    ns: list[int]
    etcd_ns: list[int]
    redis_ns: list[int]

    @property
    def ratios(self) -> list[float]:
        """How many times as fast as etcd Conclave was in each round."""
        return [theirs / ours for ours, theirs in zip(self.ns, self.etcd_ns, strict=True)]


def rows_of(feature: str, times: Times, interfaces: dict[str, Interface]) -> Iterable[Row]:
    for name, interface in interfaces.items():
        if name in times:
            peer = next(peer for peer in interface.etcd if peer in times)
            yield Row(feature, interface.title, peer, times[name], times[peer], times.get(interface.redis, []))


def worst_first(rows: Iterable[Row]) -> list[Row]:
    return sorted(rows, key=lambda row: statistics.median(row.ratios))


def microseconds(ns: list[int]) -> str:
    if not ns:
        return "-"
    us = statistics.median(ns) / 1000
    return f"{us:,.{2 if us < 10 else 0}f}"


def cells(row: Row) -> list[str]:
    median = statistics.median(row.ratios)
    ratio = spread(row.ratios, 4 if median < 0.01 else 2 if median < 10 else 0)
    ours, etcd, redis = map(microseconds, (row.ns, row.etcd_ns, row.redis_ns))
    return [f"{row.feature}: {row.interface}", row.peer, ours, etcd, ratio, redis]


def build_words(options: dict[str, object]) -> str:
    """`options` are Meson's."""
    words = [f"-O{options['optimization']}"]
    words += ["link-time optimization"] if options["b_lto"] else []
    words += ["a profile"] if options["b_pgo"] == "use" else []
    return "a build with " + (", ".join(words) if len(words) > 1 else f"{words[0]} only")
