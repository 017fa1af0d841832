"""Reads scripts/exempt.ini."""
import configparser
from fnmatch import fnmatchcase


class Exempt:
    def __init__(self, root):
        self.sections = configparser.ConfigParser(delimiters=":", interpolation=None)
        self.sections.read_string((root / "scripts/exempt.ini").read_text(encoding="utf-8-sig"), "scripts/exempt.ini")

    def patterns(self, check):
        return " ".join(self.sections[check].values()).split() if check in self.sections else []

    def covered(self, check, paths):
        """The paths that are not exempt from the check."""
        patterns = self.patterns(check)
        taken_back = [pattern[1:] for pattern in patterns if pattern.startswith("!")]
        return [path for path in paths if not matches(path, patterns) or matches(path, taken_back)]


def matches(path, patterns):
    return any(fnmatchcase(path, pattern) for pattern in patterns)
