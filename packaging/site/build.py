"""build.py BUILD OUT: builds the site of the manual. scripts/site calls it.

The pages are written for the repository. So this program copies them for MkDocs, together with each file that they link
to. A link to a public header leads to its reference, and other source files become pages. A link without a target, or
anything that would be loaded from another host, is an error."""
from __future__ import annotations

import json
import logging
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Iterator
from urllib.parse import unquote

from mkdocs.commands.build import build
from mkdocs.config import load_config
from references import references

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
INDEX = "docs/README.md"
METRICS = "protocol/wire/node_counters.def"  # a link to it leads to the list of all metrics
WRITTEN = "conclave-site.json"  # in the site: what the next build may remove
CODE_OR_LINK = re.compile(r"^ *(```+).*?^ *\1$|`[^`]+`|\]\((?!\w+:)([^)\s#]+)", re.M | re.S)
# Material for MkDocs loads search_index.js, and reads __index.
OFFLINE = """var __index = %s
Worker = class extends Worker { constructor() { super(URL.createObjectURL(new Blob([%s]))) } }
"""


def for_mkdocs(text: str) -> str:
    """MkDocs needs four spaces for each level of a list. In a table, it shows the escape of a bar within code."""
    lines, indents, in_code = [], [0], False
    for line in text.split("\n"):
        if not in_code and line.lstrip().startswith("|"):
            line = re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), line)
        width = len(line) - len(line.lstrip(" "))
        while line and not in_code and width < indents[-1]:
            indents.pop()
        lines.append(line and "    " * (len(indents) - 1) + line[indents[-1] :])
        if line.lstrip().startswith("```"):
            in_code = not in_code
        elif not in_code and (item := re.match(r" *(?:[-*]|\d+\.) ", line)):
            if len(lines) > 1 and lines[-2].lstrip().startswith("```"):
                lines.insert(-1, "")
            indents.append(item.end())
    return "\n".join(lines)


class Pages:
    """Copies files of the repository into the folder that MkDocs reads."""

    def __init__(self, folder: Path, generated: dict[str, str]) -> None:
        self.folder, self.generated = folder, generated
        self.places: dict[str, str] = {}

    def add(self, path: str) -> str:
        """Also adds what the file links to. Returns its place in the folder."""
        if path in self.places:
            return self.places[path]
        is_page, is_picture = path.endswith(".md"), path.endswith((".svg", ".png"))
        place = re.sub(r"^docs/|^(?=README)", lambda start: "" if start[0] else "project/", path)
        if not is_page and not is_picture:
            place = f"{'api' if path in self.generated else 'source'}/{path}.md"
        self.places[path] = place
        target = self.folder / place
        target.parent.mkdir(parents=True, exist_ok=True)
        if is_picture:
            shutil.copy(ROOT / path, target)
        else:
            target.write_text(self.text_of(path), encoding="utf-8")
        return place

    def text_of(self, path: str) -> str:
        def moved(link: re.Match[str]) -> str:
            if not link[2]:
                return link[0]
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), link[2])).lstrip("/")
            if target.startswith("../") or not (ROOT / target).is_file():
                sys.exit(f"error: {path} links to {link[2]}, which is no file of the repository")
            return "](" + posixpath.relpath(self.add(target), posixpath.dirname(self.places[path]) or ".")

        text = self.generated.get(path) or (ROOT / path).read_text(encoding="utf-8")
        if not path.endswith(".md") and path not in self.generated:
            return f"# {path}\n\n`````{path.rpartition('.')[2]}\n{text}`````\n"
        return for_mkdocs(CODE_OR_LINK.sub(moved, re.sub(r"^<!--.*-->$", "", text, flags=re.M)))


def navigation(pages: Pages) -> list[Any]:
    """Each heading of the index is a section. A bold line or a row of a table begins a part of it."""
    top: list[Any] = [{"Overview": pages.add("README.md")}, {"Contents": pages.add(INDEX)}]
    section = part = []  # type: list[Any]
    for line in (ROOT / INDEX).read_text(encoding="utf-8").split("\n"):
        if line.startswith("## "):
            section = part = []
            top.append({line[3:]: section})
        elif title := re.match(r"\*\*(.*)\*\*$|\| ([^|]*) \|.*\]\(", line):
            part = []
            section.append({title[1] or title[2]: part})
        part += [pages.add(posixpath.normpath(f"docs/{link}")) for link in re.findall(r"\]\(([^)#]+)\)", line)]
    c, python = ([pages.add(path) for path in pages.generated if path.endswith(end)] for end in (".h", ".py"))
    return [*top, {"API": [{"C": c}, {"Python": python}]}]


def finish_search(out: Path) -> None:
    """Source files would crowd the results."""
    path = out / "search/search_index.json"
    index = json.loads(path.read_bytes())
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith("source/")]
    path.write_text(json.dumps(index), encoding="utf-8")
    worker = next(out.glob("assets/javascripts/workers/search.*.js")).read_text(encoding="utf-8")
    (out / "search/search_index.js").write_text(OFFLINE % (json.dumps(index), json.dumps(worker)), encoding="utf-8")
    shutil.rmtree(out / "assets/javascripts/lunr", ignore_errors=True)  # other languages
    for unused in [*out.glob("assets/**/*.map"), *out.glob("sitemap.*"), out / "404.html"]:
        unused.unlink()


def faults(out: Path) -> Iterator[str]:
    pages = {page: page.read_text(encoding="utf-8") for page in out.rglob("*.html")}
    anchors = {page: {"", *re.findall(r' id="([^"]*)"', text)} for page, text in pages.items()}
    for page, text in pages.items():
        for tag, address in set(re.findall(r'<(\w+)\b[^>]* (?:href|src)="([^"]*)"', text)):
            path, _, anchor = unquote(address).partition("#")
            target = Path(posixpath.normpath(page.parent / path)) if path else page
            if re.match(r"\w+:|//", address):
                if tag != "a":
                    yield f"{page.relative_to(out)} loads {address} from another host"
            elif not target.is_file() or anchor not in anchors.get(target, {anchor}):
                yield f"{page.relative_to(out)} links to {address}, which does not exist"


def files(folder: Path) -> Iterator[str]:
    return (str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_symlink() or not path.is_dir())


def main(programs: Path, out: Path, scratch: Path) -> None:
    earlier = json.loads((out / WRITTEN).read_bytes()) if (out / WRITTEN).exists() else []
    other = "." if out.is_file() else next((name for name in files(out) if name not in earlier), "")
    if other:
        sys.exit(f"error: {out / other} is not part of an earlier site: remove it, or name a new folder")
    generated = dict(references(ROOT, programs, scratch))
    generated[METRICS] = subprocess.check_output([ROOT / "scripts/reference", "--all-metrics", programs], text=True)
    pages, site = Pages(scratch / "pages", generated), scratch / "site"
    config = load_config(str(HERE / "mkdocs.yml"), docs_dir=str(ROOT / "docs"), site_dir=str(site))
    config["nav"], config["docs_dir"] = navigation(pages), str(pages.folder)
    version = subprocess.check_output([programs / "client/conclave", "--version"], text=True).split()[1]
    config["site_name"] += f" {version}"
    build(config)
    finish_search(site)
    if found := sorted(faults(site)):
        sys.exit("\n".join(f"error: {fault}" for fault in found))
    (site / WRITTEN).write_text(json.dumps([WRITTEN, *sorted(files(site))]))
    for name in list(files(out)):
        (out / name).unlink()
    shutil.copytree(site, out, dirs_exist_ok=True)


if __name__ == "__main__":
    logging.basicConfig(format="error: %(message)s")  # MkDocs only counts its warnings
    with tempfile.TemporaryDirectory() as folder:
        main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), Path(folder))
