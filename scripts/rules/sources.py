"""Rules on the text of the sources: lengths, the headers of libraries, old features, and who may print."""

import re
import subprocess

from .exempt import matches
from .tree import Skipped

FILE_LINES, FUNCTION_LINES, COLUMNS = 1000, 70, 100
COLUMNS_SINCE = "1d3f1e13cb68"  # release 0.6.0; its files may keep their longer comments
PURE_HEADERS = "assert|limits|stdbool|stdckdint|stddef|stdint|string|xxhash"
LEVELS_HEADER = "protocol/wire/feature_levels.h"
RELEASE_HEADERS = {
    "security/libraries.h": r"\bOPENSSL_(?:SUPPRESS_DEPRECATED|API_COMPAT)\b|# *(?:el)?if.*\bOPENSSL_VERSION_\w+",
    "dataplane/port/dpdk_releases.h": r"\bRTE_VER(?:SION)?_\w+",
}
PRINTS = (
    r"\b(?:stderr|stdout|STD(?:ERR|OUT)_FILENO)\b|\b(?:v?d?printf|puts|putchar|perror|v?syslog|g_print\w*)\("
    r"|<err\.h>"  # warn() and err() by their header, because a file may have a function of that name
)


def lines_with(tree, paths, pattern, advice):
    """Yields a problem for each match of the pattern in these files, except in comments."""
    pattern = re.compile(pattern)
    for path in paths:
        text = tree.text(path)
        for found in pattern.finditer(text):
            if "//" not in text[text.rfind("\n", 0, found.start()) + 1 : found.start()]:
                line = text.count("\n", 0, found.start()) + 1
                yield f"{path}:{line}: {found[0]}: {advice}"


def libraries(tree):
    pure = [path for path in tree.files("c") if path.startswith("consensus/")]
    yield from lines_with(tree, pure, rf"#include *<(?!(?:{PURE_HEADERS})\.h>).*>", "consensus/ must stay pure")
    for check, header in (
        ("dpdk", r"rte_\w+"),
        ("dpdk-devices", "rte_(?:ethdev|eal|mbuf|mempool|lcore)"),
        ("liburing", r"liburing[\w/]*"),
    ):
        advice = f"only the files under [{check}] in scripts/exempt.ini may include it"
        yield from lines_with(tree, tree.files("c", check=check), rf'#include *[<"]{header}\.h[>"]', advice)
    for header, pattern in RELEASE_HEADERS.items():
        others = [path for path in tree.files("c") if path != header and not path.startswith("tests/")]
        yield from lines_with(tree, others, pattern, f"the differences between releases belong in {header}")


def printing(tree):
    return lines_with(tree, tree.files("c", check="printing"), PRINTS, "call log_line() of base/logging.h")


def old_features(tree):
    """Levels below the oldest served one are only replayed, so no other code depends on them."""
    header = tree.text(LEVELS_HEADER)
    oldest = int(re.search(r"#define FEATURE_LEVEL_OLDEST_SERVED +(\d+)", header)[1])
    levels = re.findall(r"^ +(FEATURE_\w+) =\s+(\d+)", header, re.M)
    names = "|".join(name for name, level in levels if int(level) < oldest)
    advice = f"every cluster that serves has level {oldest}, so delete the code for lower levels"
    return lines_with(tree, tree.files("c", "table", check="old-features"), rf"\b(?:{names})\b", advice)


def file_lengths(tree):
    return [(tree.text(path).count("\n"), path) for path in tree.files("c")]


def function_lengths(tree):
    """The formatter indents all lines of a function, except for its name, its labels and its last brace."""
    for path in tree.files("c"):
        start = 0
        for number, line in enumerate(tree.text(path).split("\n"), 1):
            if line.startswith("}"):
                if start and line.partition(" //")[0] == "}":  # a type or a table has a semicolon
                    yield number - start + 1, f"{path}:{start}"
                start = 0
            elif re.match(r"(?!\w+:)\w", line):
                start = number


def lengths(tree):
    for found, limit in (file_lengths(tree), FILE_LINES), (function_lengths(tree), FUNCTION_LINES):
        yield from (f"{place}: {lines} lines, but {limit} are allowed" for lines, place in found if lines > limit)


def columns(tree, since=COLUMNS_SINCE):
    """The formatter leaves comments alone. A file that has moved keeps its age."""
    sources = "*.[ch]", "*.cc", "*.def"
    try:
        added = tree.git("diff", "-M30%", "-l0", "--diff-filter=A", "--name-only", since, "--", *sources)
    except subprocess.CalledProcessError:
        raise Skipped(f"this repository does not contain commit {since}") from None
    new = set((added + tree.git("ls-files", "--others", "--exclude-standard")).splitlines())
    for path in (path for path in tree.files("c", "table") if path in new):
        for number, line in enumerate(tree.text(path).split("\n"), 1):
            if len(line) > COLUMNS:
                yield f"{path}:{number}: {len(line)} columns, but {COLUMNS} are allowed"


def exemptions(tree):
    """A pattern that has outlived its file would exempt the next file of that name."""
    for check in tree.exempt.sections.sections():
        for pattern in tree.exempt.patterns(check):
            if not any(matches(path, [pattern.lstrip("!")]) for path in tree.paths):
                yield f"scripts/exempt.ini: [{check}] {pattern} matches no file: remove it"
