"""Rules that other programs check: formatters, linters, static analysis and types.

build/checks remembers which files have passed, so a tool sees only what has changed since. The tools must not
look for settings by themselves: those could exempt a folder in secret, and the memory would not notice a change.
"""
import functools
import hashlib
import os
import re
import subprocess
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path, PurePosixPath

from .tree import Skipped

BATCH_FILES = 100
BLACK_23_UNTIL = "2eb00c15"  # release 0.8.0. Its lines keep the layout of that version of black until they change
# The file that a line of C includes, or that a line of shell sources.
INCLUDED = re.compile(r"^\s*(?:#\s*include|\.|source)\s.*?([\w.-]+\.(?:h|def|sh|bash))\b", re.M)
# clang-tidy would take several minutes. Its important warnings are errors in gcc and clang already (meson.build).
# Never suppress unknownMacro, internalAstError or the like: they say that cppcheck has given up on a whole file.
# Add the folder of the macro's header instead, or a definition. cppcheck can't parse __typeof__ in a `for`.
# A semicolon in a definition makes it skip every file without a word.
# Without the definitions of C23's keywords, it would overlook their null pointers and their sizes.
# In security/, it takes the results of functions in the table `openssl` for integers.
CPPCHECK = """cppcheck --quiet --error-exitcode=1 --std=c11 --max-configs=2 --inline-suppr
    --enable=warning,performance,portability --suppress=missingInclude --suppress=normalCheckLevelMaxBranches
    -Ibase -Iinclude -Iconsensus -Istorage -Isecurity -Idataplane -Igateway -Iprotocol/wire -Idataplane/node
    -Idataplane/port -Iclient/engine -D__typeof__(x)=any_t -DTAILQ_FOREACH(v,h,f)=while((v=next(h)))
    -Djson_array_foreach(a,i,v)=while((v=json_array_get(a,i=next(a)))) -DG_GNUC_PRINTF(a,b)=
    -Dnullptr=NULL -Dconstexpr=const --suppress=CastIntegerToAddressAtReturn:security/*""".split()


@functools.cache
def from_python_env(program):
    """The path of a program that scripts/setup has installed with pip."""
    script = Path(__file__).parents[1] / "python_env.sh"
    folder = subprocess.check_output(["sh", "-c", '. "$0"; printf %s "$PYTHON_ENV"', script], text=True)
    return f"{folder}/bin/{program}"


@functools.cache
def version_of(program, *arguments):
    try:
        return subprocess.run([program, *(arguments or ["--version"])], capture_output=True, text=True).stdout
    except FileNotFoundError:
        return ""  # Tree.run() says so


def require_major(program, major):
    """Each major version of a formatter wants another layout."""
    found = re.search(r"\d+", version_of(program))
    if found and int(found[0]) != major:
        raise Skipped(f"the format is that of {program} {major}, but version {found[0]} is installed")


def with_included(tree):
    """A function that gives a file and all that it may include. Any file with the right name counts."""
    by_name = defaultdict(list)
    for path in tree.paths:
        by_name[PurePosixPath(path).name].append(path)

    @functools.cache
    def included(path):
        return {each for name in INCLUDED.findall(tree.text(path)) for each in by_name.get(name, ())}

    def inputs(path):
        found, new = set(), {path}
        while new:
            found |= new
            new = set().union(*map(included, new)) - found
        return sorted(found)

    return inputs


def run_on_changed(tree, command, paths, inputs=lambda path: [path]):
    """Runs the command on the files that have not passed with the same tool, options and inputs."""
    memory = tree.build / "checks" / Path(command[0]).name
    passed = set(memory.read_text().split()) if memory.exists() else set()
    digest = functools.cache(lambda path: hashlib.sha256(f"{path}\0{tree.text(path)}".encode()).hexdigest())
    tool = repr((command, version_of(command[0])))
    keys = {path: hashlib.sha256(repr((tool, path, *map(digest, inputs(path)))).encode()).hexdigest() for path in paths}
    changed = [path for path in paths if keys[path] not in passed]
    batches = [changed[at : at + BATCH_FILES] for at in range(0, len(changed), BATCH_FILES)]
    if tree.chosen == tree.paths:
        passed &= set(keys.values())
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for batch, problems in zip(batches, pool.map(lambda batch: tree.run(*command, *batch), batches)):
            yield from problems
            if not problems:
                passed.update(keys[path] for path in batch)
    memory.parent.mkdir(parents=True, exist_ok=True)
    memory.write_text("\n".join(passed))


def clang_format(tree):
    require_major("clang-format", 14)
    command = ["clang-format", "--style=file:.clang-format", "--dry-run", "--Werror", "--ferror-limit=1"]
    lines = list(run_on_changed(tree, command, tree.files("c"), lambda path: [path, ".clang-format"]))
    unformatted = [f"{line.partition(':')[0]}: run clang-format -i" for line in lines if "-Wclang-format" in line]
    return unformatted or lines


def cppcheck(tree):
    sources = [path for path in tree.files("c", check="cppcheck") if path.endswith(".c")]
    return run_on_changed(tree, CPPCHECK, sources, with_included(tree))


def lines_changed_since(tree, commit, paths):
    """For each of these files that the commit has, the first and last lines of its changes."""
    if tree.git("rev-parse", "--is-shallow-repository").strip() == "true":
        raise Skipped("it needs the history: run git fetch --unshallow")
    if not paths or tree.run("git", "cat-file", "-e", commit):
        return {}
    old = set(tree.git("ls-tree", "-rz", "--name-only", commit).split("\0"))
    changes = {path: [] for path in paths if path in old}
    for path in changes.keys() & tree.git("diff", "-z", "--name-only", commit).split("\0"):
        hunks = re.findall(r"^@@ \S+ \+(\d+),?(\d*)", tree.git("diff", "--no-color", "-U0", commit, "--", path), re.M)
        changes[path] = [(int(first), int(first) + int(count or 1) - 1) for first, count in hunks if count != "0"]
    return changes


def black(tree):
    command = [from_python_env("black"), "--config", os.devnull, "--quiet", "--check", "--diff", "--line-length", "120"]
    paths = tree.files("python", check="python-style")
    changes = lines_changed_since(tree, BLACK_23_UNTIL, paths)
    yield from run_on_changed(tree, command, [path for path in paths if path not in changes])

    def in_changed_lines(path):
        return tree.run(*command, *(f"--line-ranges={first}-{last}" for first, last in changes[path]), path)

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for problems in pool.map(in_changed_lines, filter(changes.get, changes)):
            yield from problems


def flake8(tree):
    command = [from_python_env("flake8"), "--isolated", "--max-line-length", "120", "--extend-ignore", "E203"]
    return run_on_changed(tree, command, tree.files("python", check="python-style"))


def mypy(tree):
    command = [from_python_env("mypy"), "--strict", "--scripts-are-modules", "--cache-dir=build/checks/mypy"]
    paths = tree.files("python", check="mypy")
    generators = [path for path in paths if path.endswith("/generate.py")]  # one run takes only one module of a name
    for group in [path for path in paths if path not in generators], *([path] for path in generators):
        yield from tree.run(*command, "--config-file=", *group) if group else []


def shellcheck(tree):
    command = ["shellcheck", "--norc", "--severity=warning", "--external-sources", "--format=gcc"]
    return run_on_changed(tree, command, tree.files("shell", check="shellcheck"), with_included(tree))


def luacheck(tree):
    command = ["luacheck", "--quiet", "--no-color", "--config", "tools/dissector/luacheckrc"]
    paths = tree.files("lua")
    return tree.run(*command, *paths) if paths else []
