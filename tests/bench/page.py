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
    yield {"point": "machine", **MACHINE}
    yield {"point": "floor", "round": 1, "disk": 100, "udp": 15, "memif": 3, "load": 0}
    yield {"point": "trouble", "setting": "etcd:memory:tcp", "words": "skipped, because it is not installed"}
    for setting, rate, latency_us in (("conclave:memory:udp", 123456, 50), ("conclave:memory:memif", 777000, 20),
                                      ("aeron:memory:udp", 61728, 150), ("gateway-redis:memory:tcp", 1000, 99),
                                      ("gateway-etcd:memory:tcp", 2000, 88)):
        for point in ("one", "most", "rate 0.5"):
            yield {"setting": setting, "round": 1, "point": point, **load(rate, latency_us, 1, offered=rate)}
    yield {"setting": "aeron:memory:udp", "round": 1, "point": "packed", **load(246912, 150, 1)}


def save(file: Path, lines: Iterable[dict[str, Any]]) -> None:
    file.write_text("".join(json.dumps(line) + "\n" for line in lines))


def render(work: Path) -> list[str]:
    subprocess.run([sys.executable, SOURCE / "bench/cluster/page.py", work, work], check=True)
    return [(work / name).read_text(encoding="utf-8") for name in PAGES]


def chart_texts(work: Path, name: str = "speed") -> list[str]:
    return [item.text for item in ElementTree.parse(work / f"docs/images/{name}.svg").iter() if item.tag.endswith("text")]


def block(page: str, name: str) -> str:
    return page.split(f"{name}: begin")[1].split(f"{name}: end")[0]


def check_figures(work: Path) -> None:
    for part in ("compare", "failover", "kept"):
        save(work / f"{part}.machine", [MACHINE])
    save(work / "compare.jsonl", comparison())
    save(work / "failover-udp.jsonl", ({"failover": {"signal": "9"}, "ms": ms, "election": "20ms"} for ms in (30, 10, 11)))
    (work / "kept.md").write_text("| a kept lock |\n")
    page, readme = render(work)
    for expected in ("commit abc.", "| memory | 3.00 | 2.00 | 246,912 | 0.50 |", "etcd, memory: skipped", "| a kept lock |",
                     "| kernel UDP | 11.0 (30.0 of 3) | not measured | not measured | 1.50 |"):
        assert expected in page, expected
    assert "(docs/images/speed.svg)" in readme and "(../images/compare.svg)" in page
    texts = chart_texts(work)
    assert [text for text in texts if text[0].isdigit()] == ["50", "150", "88", "123,000", "61,700", "247,000", "2,000"], texts
    assert block(page, "tail") == block((SOURCE / PAGES[0]).read_text(encoding="utf-8"), "tail")
    assert texts[:2] == ["In memory: a majority has it", "Conclave, kernel UDP"], texts
    assert render(work) == [page, readme]


def run_of_many(leaders_us: dict[str, float]) -> Iterator[dict[str, Any]]:
    yield {"point": "machine", **MACHINE}
    for setting, leader_us in leaders_us.items():
        yield {"point": "settings", "setting": setting, "words": "3.7, defaults"}
        # Nodes that poll use all CPU time.
        points = {"many": 99, "processor": leader_us, "shared": 3} if "conclave" in setting else {"many": leader_us}
        for point, cpu_us in points.items():
            yield {"setting": setting, "round": 1, "point": point, **load(1e6 / leader_us, 500, cpu_us)}


def check_separate_runs(work: Path) -> None:
    """The later run replaces only its own settings."""
    save(work / "many.machine", [MACHINE])
    save(work / "many.jsonl", [*run_of_many({"conclave:memory:udp": 20, "etcd:memory:tcp": 200}),
                               *run_of_many({"conclave:memory:udp": 40, "conclave:memory:memif": 10})])
    page, readme = render(work)
    for expected in ("udp, memory | 25,000 | 500 | 1,500 | 40.0 | 1.00 | 3.0 |", "| 200.0 | 5.00 | - |",
                     "memif (all behind one port), memory | 100,000 | 500 | 1,500 | 10.0 | 0.25 |", "in 2 separate runs"):
        assert expected in block(page, "many"), expected
    assert "(docs/images/many.svg)" in readme and chart_texts(work, "many")[-2:] == ["25,000", "5,000"]


def check_standby(work: Path) -> None:
    head = {"setting": "conclave:disk:udp", "round": 1}
    save(work / "standby.machine", [MACHINE])
    save(work / "standby.jsonl", [{**head, "point": "releases", "ms": [1, 9, 2]}, {**head, "point": "trouble", "words": "oh"}])
    text = block(render(work)[0], "standby")
    assert "| releases | 2.0 | 9.0 | 3 |" in text and "conclave, udp, disk: oh" in text, text


def check_lost_part(work: Path) -> None:
    (work / "compare.jsonl").unlink()
    save(work / "kept.machine", [{**MACHINE, "commit": "def", "cpu": "a long name " * 9}])
    page, readme = render(work)
    assert "Not measured" in block(page, "compare") and "speed.svg" not in readme and not chart_texts(work)
    kept = block(page, "kept")
    assert "| a kept lock |" in kept and "commit def." in kept and "commit abc." in block(page, "failover")
    assert max(map(len, kept.splitlines())) <= 100, kept


with tempfile.TemporaryDirectory() as folder:
    for name in ("docs/reference", "docs/images"):
        Path(folder, name).mkdir(parents=True)
    for name in PAGES:
        shutil.copy(SOURCE / name, Path(folder, name))
    check_figures(Path(folder))
    check_separate_runs(Path(folder))
    check_standby(Path(folder))
    check_lost_part(Path(folder))
