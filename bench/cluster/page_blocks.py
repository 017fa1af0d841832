"""Replaces the generated parts of Markdown pages."""
import sys
import textwrap
from pathlib import Path


def wrap(line: str) -> str:
    """The manual's prose has at most 100 columns."""
    if line.startswith(("|", "![")):
        return line
    indent = "  " if line.startswith("- ") else ""
    return textwrap.fill(line, 100, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def replace_block(page: Path, name: str, text: str) -> None:
    begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
    before, _, rest = page.read_text(encoding="utf-8").partition(begin)
    _, found, after = rest.partition(end)
    if not found:
        sys.exit(f"error: {page} has no place for the tables: add the lines {begin} and {end}")
    wrapped = "\n".join(map(wrap, text.strip().splitlines()))
    page.write_text(f"{before}{begin}\n{wrapped}\n{end}{after}", encoding="utf-8")
