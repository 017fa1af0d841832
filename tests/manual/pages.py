#!/usr/bin/env python3
"""Checks the form of the manual: lengths, wrapping, the index, links, and remarks on history. It needs no build.

    tests/manual/pages.py [PATH...]    only the problems of these files and folders, named from the root

Exit status 1 if there is a problem. names.py compares the pages with the programs.
"""
import posixpath
import re
import subprocess
import sys
from pathlib import Path

PAGE_WORDS, MANUAL_WORDS, CELL_WORDS, COLUMNS = 1_200, 145_000, 25, 100
INDEX = "docs/README.md"
VERSIONS = "docs/versions.md"

# Each rule holds for every page, except for those that are named here.
MAY_BE_LONG = ("docs/reference/", "docs/internals/", "docs/dependencies.md")  # nobody reads them from end to end
MAY_HAVE_HISTORY = ("CHANGELOG.md", "docs/reference/upgrading.md", "docs/internals/formats.md")
MAY_SAY_OLD_RELEASE = (VERSIONS, "docs/operating/upgrading.md")  # of any release, but not of a particular one
MAY_NAME_OTHER_PAGES = (
    "tests/manual/",  # its tests invent pages
    "tests/scripts/test_words.py",  # so does this one
)

OLD_RELEASE = r"(?:earlier|older|old|former) releases|(?:first|older|old) release|this release or"
RELEASE_ROW = re.compile(r"^\| (\d+\.\d+\.\d+) \|.*", re.M)
HISTORY = (
    r"releases? (?:before|without|up to)|(?:before|since|until) release",
    r"(?<!sync )(?:levels?|formats?) \d+|(?:below|before|from) feature level",
    r"formerly|used to be|(?:release|conclave) 0\.\d+(?:\.\d+)?",
)
LINK = re.compile(r"\]\(([^)\s]+)\)")
# A table's row, a tag of HTML, or a single link or word with its punctuation.
UNBREAKABLE = re.compile(r"\|.*|<.*>|(?:[-*>] |\d+\. )?(?:\S*\[[^]]*\]\([^)]*\))?\S*")


def without_code(text):
    """The page with empty lines in the place of its code blocks."""
    return re.sub(r"^ *(```+).*?^ *\1$", lambda block: "\n" * block[0].count("\n"), text, flags=re.M | re.S)


def line_of(match):
    return match.string.count("\n", 0, match.start()) + 1


def anchors(text):
    """As GitHub and GitLab build them from headings."""
    headings = re.findall(r"^#+ (.*)$", without_code(text), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Manual:
    """Each rule yields its problems as (path, line, text)."""

    def __init__(self, paths, texts):
        """`paths` names all files. `texts` has the content of the pages, and of the files that may name one."""
        self.texts = texts
        self.pages = {path: text for path, text in texts.items() if path.endswith(".md")}
        self.paths = set(paths) | {str(folder) for path in paths for folder in Path(path).parents}

    def has(self, path, anchor):
        return path in self.paths and (not anchor or path not in self.pages or anchor in anchors(self.pages[path]))

    def links(self, page):
        for link in LINK.finditer(without_code(self.pages.get(page, ""))):
            path, _, anchor = link[1].partition("#")
            if "://" not in path:
                yield link, posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page, anchor

    def too_long(self):
        words = {page: len(text.split()) for page, text in self.pages.items() if page.startswith("docs/")}
        for page, count in words.items():
            if count > PAGE_WORDS and not page.startswith(MAY_BE_LONG):
                yield page, 1, f"{count:,} words, but {PAGE_WORDS:,} are allowed: split it, or move details"
        if (total := sum(words.values())) > MANUAL_WORDS:
            yield INDEX, 1, f"{total:,} words in all pages, but {MANUAL_WORDS:,} are allowed"

    def long_cells(self):
        for page, text in self.pages.items():
            for row in re.finditer(r"^ *\|.*", without_code(text), re.M):
                if (count := max(len(cell.split()) for cell in re.split(r"(?<!\\)\|", row[0]))) > CELL_WORDS:
                    yield page, line_of(row), f"a cell has {count} words, but {CELL_WORDS} are allowed"

    def not_wrapped(self):
        for page, text in self.pages.items():
            for number, line in enumerate(without_code(text).split("\n"), 1):
                if len(line) > COLUMNS and not UNBREAKABLE.fullmatch(line.strip()):
                    yield page, number, f"{len(line)} columns: wrap prose at {COLUMNS}"

    def not_in_index(self):
        listed = {INDEX, *(path for _, path, _ in self.links(INDEX))}
        for page in self.pages:
            if page.startswith("docs/") and page not in listed:
                yield page, 1, f"{INDEX} has no link to this page"

    def broken_links(self):
        for page in self.pages:
            for link, path, anchor in self.links(page):
                if not self.has(path, anchor):
                    yield page, line_of(link), f"the link {link[1]} has no target"

    def missing_pages(self):
        """Messages, alerts, comments and examples name pages by their paths. The product may also use a bare name."""
        names = {posixpath.basename(page) for page in self.pages}
        for path, text in self.texts.items():
            if path.startswith(MAY_NAME_OTHER_PAGES):
                continue
            for found in re.finditer(r'\b(docs/(?:[\w/-]|"\s+")+\.md)(?:#([\w-]+))?', text):
                if not self.has(re.sub(r'"\s+"', "", found[1]), found[2]):  # C can continue a string in the next line
                    yield path, line_of(found), f"there is no {' '.join(found[0].split())}"
            if not path.startswith(("tests/", "bench/")) and path not in self.pages:
                for found in re.finditer(r"(?<=[ (])[a-z][\w-]*\.md\b", text):
                    if found[0] not in names:
                        yield path, line_of(found), f"there is no page {found[0]}"

    def history(self):
        """Finds the number of any release, level or format, and the usual phrases. Only a reader finds past runs."""
        releases = RELEASE_ROW.findall(self.pages.get(VERSIONS, ""))
        if not releases:
            yield VERSIONS, 1, "no row of a table begins with the number of a release, so none can be searched for"
        particular = "|".join([*HISTORY, *map(re.escape, releases)])
        for page, text in self.pages.items():
            if page not in MAY_HAVE_HISTORY:
                phrases = particular if page in MAY_SAY_OLD_RELEASE else f"{OLD_RELEASE}|{particular}"
                phrases = phrases.replace(" ", r"\s")
                listless = RELEASE_ROW.sub("", text) if page == VERSIONS else text
                prose = re.sub(r"`[^`\n]*`|\[|\]\([^)\n]*\)", "", without_code(listless))
                for found in re.finditer(rf"(?i)(?<![\w.])(?:{phrases})\b(?!\.\d)", prose):
                    yield page, line_of(found), f"'{' '.join(found[0].split())}' belongs in {MAY_HAVE_HISTORY[0]}"

    def problems(self):
        rules = self.too_long, self.long_cells, self.not_wrapped, self.history
        rules += self.not_in_index, self.broken_links, self.missing_pages
        return sorted(problem for rule in rules for problem in rule())


def read_manual(root):
    def git(*words):
        names = subprocess.run(["git", *words], cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout
        return [name for name in names.split("\0") if (root / name).is_file()]

    paths = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    wanted = [path for path in paths if path.endswith(".md")] + git("grep", "-zlIF", "--untracked", ".md")
    return Manual(paths, {path: (root / path).read_text(encoding="utf-8") for path in wanted})


def main(chosen):
    if any(word.startswith("-") for word in chosen):
        print(__doc__.strip())
        return 0 if chosen[0] in ("-h", "--help") else 2
    manual = read_manual(Path(__file__).resolve().parents[2])
    starts = tuple(posixpath.normpath(path) for path in chosen or ["."])
    if strangers := set(starts) - manual.paths:
        sys.exit(f"there is no {min(strangers)}: name files and folders from the root of the checkout")
    problems = [each for each in manual.problems() if any(map(Path(each[0]).is_relative_to, starts))]
    for problem in problems:
        print("%s:%d: %s" % problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
