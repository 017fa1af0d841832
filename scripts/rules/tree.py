"""The files of a checkout, by language. Files that git does not know yet count too."""
import functools
import re
import subprocess
from pathlib import PurePosixPath

from .exempt import Exempt

ENDINGS = {
    "c": ".c .h .cc",
    "table": ".def",
    "python": ".py .pyi",
    "shell": ".sh .bash",
    "lua": ".lua",
    "other": ".cjs .cpp .cs .ex .go .hpp .java .js .jsx .kt .mjs .php .pl .rb .rs .scala .swift .ts .tsx .zig",
}
SUFFIXES = {suffix: language for language, suffixes in ENDINGS.items() for suffix in suffixes.split()}


class Skipped(Exception):
    """The rule cannot be checked on this machine. The text says why."""


class Tree:
    def __init__(self, root, only=()):
        """`only` can name files and folders, to which rules on single files are then limited."""
        self.root, self.build, self.exempt = root, root / "build", Exempt(root)
        listed = self.git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
        self.paths = [path for path in listed if (root / path).is_file() and not (root / path).is_symlink()]
        starts = tuple(f"{PurePosixPath(start)}/" for start in only)
        self.chosen = [path for path in self.paths if f"{path}/".startswith(starts or "")]

    def git(self, *words):
        return subprocess.run(["git", *words], cwd=self.root, capture_output=True, text=True, check=True).stdout

    def run(self, *command):
        """The lines that the command prints if it fails."""
        try:
            done = subprocess.run(command, cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        except FileNotFoundError:
            return [f"{command[0]} is not installed: run ./scripts/setup"]
        return [] if done.returncode == 0 else done.stdout.splitlines() or [f"{command[0]} has failed"]

    @functools.cache
    def text(self, path):
        return (self.root / path).read_text(encoding="utf-8", errors="replace")

    @functools.cache
    def language(self, path):
        suffix = PurePosixPath(path).suffix
        if suffix in SUFFIXES or "/corpus/" in path:  # inputs of fuzzers can look like anything
            return SUFFIXES.get(suffix)
        with (self.root / path).open("rb") as file:
            first = file.readline(80)
        if not first.startswith(b"#!"):
            return None
        return "python" if b"python" in first else "shell" if re.search(rb"\b(ba|da)?sh\b", first) else "other"

    def files(self, *languages, check=None):
        """The files in these languages that are neither generated nor exempt from the check."""
        paths = [path for path in self.chosen if self.language(path) in languages]
        return self.exempt.covered(check, self.exempt.covered("generated", paths))
