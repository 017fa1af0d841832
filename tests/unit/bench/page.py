"""Tests that bench/cluster/page.py fills copies of the real pages, also from incomplete results: page.py SOURCE-TREE"""
import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from compare import load

SOURCE = Path(sys.argv[1])
PAGES = ("docs/reference/performance.md", "README.md")
MACHINE = {"commit": "abc", "date": "2000-01-01", "cpu": "a CPU", "cores": "2", "kernel": "6", "file_system": "ext4"}


def comparison() -> Iterator[dict[str, Any]]:
    yield {"point": "floor", "round": 1, "disk": 100, "udp": 15, "memif": 3, "load": 0}
    yield {"point": "trouble", "setting": "etcd:memory:tcp", "words": "skipped, because it is not installed"}
    for setting, rate, latency_us in (("conclave:memory:udp", 123456, 50), ("conclave:memory:memif", 777000, 20),
                                      ("aeron:memory:udp", 61728, 150), ("gateway-redis:memory:tcp", 1000, 99)):
        for point in ("one", "most", "rate 0.5"):
            yield {"setting": setting, "round": 1, "point": point, **load(rate, latency_us, 1, offered=rate)}
    yield {"setting": "aeron:memory:udp", "round": 1, "point": "packed", **load(246912, 150, 1)}


def save(file: Path, lines: Iterable[dict[str, Any]]) -> None:
    file.write_text("".join(json.dumps(line) + "\n" for line in lines))


def render(work: Path) -> list[str]:
    subprocess.run([sys.executable, SOURCE / "bench/cluster/page.py", work, work], check=True)
    return [(work / name).read_text(encoding="utf-8") for name in PAGES]


def chart_texts(work: Path) -> list[str]:
    return [item.text for item in ElementTree.parse(work / "docs/images/speed.svg").iter() if item.tag.endswith("text")]


def check_figures(work: Path) -> None:
    save(work / "compare.machine", [MACHINE])
    save(work / "compare.jsonl", comparison())
    save(work / "failover-udp.jsonl", ({"failover": {"signal": "9"}, "ms": ms} for ms in (30, 10, 11)))
    (work / "kept.md").write_text("| a kept lock |\n")
    page, readme = render(work)
    for expected in ("commit abc.", "| memory | 3.00 | 2.00 | 246,912 | 0.50 |", "etcd, memory: skipped", "| a kept lock |",
                     "| kernel UDP | 11.0 (30.0 of 3) | not measured |", "tail: begin -->\nNot measured"):
        assert expected in page, expected
    assert "(docs/images/speed.svg)" in readme and "(../images/compare.svg)" in page
    texts = chart_texts(work)
    assert [text for text in texts if text[0].isdigit()] == ["50", "150", "123,000", "61,700"], texts
    assert texts[:2] == ["In memory: a majority has it", "Conclave, kernel UDP"], texts
    assert render(work) == [page, readme]


def check_lost_part(work: Path) -> None:
    (work / "compare.jsonl").unlink()
    save(work / "kept.machine", [{**MACHINE, "commit": "def"}])
    page, readme = render(work)
    assert "123,456" not in page and "speed.svg" not in readme and not chart_texts(work)
    assert "| a kept lock |" in page and "commit def (kept)" in " ".join(page.split())
    machines = page.split("machine: begin")[1].split("machine: end")[0]
    assert len(machines) > 130 and max(map(len, machines.splitlines())) <= 100, machines


with tempfile.TemporaryDirectory() as folder:
    for name in ("docs/reference", "docs/images"):
        Path(folder, name).mkdir(parents=True)
    for name in PAGES:
        shutil.copy(SOURCE / name, Path(folder, name))
    check_figures(Path(folder))
    check_lost_part(Path(folder))
