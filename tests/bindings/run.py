#!/usr/bin/env python3
"""The conformance test: the same cases for the client of each language. tests/bindings/README.md describes it.

Exit status: 0 passed, 1 failed, 2 a wrong command line, 77 no language can be built here."""
import argparse
import contextlib
import importlib
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import SkipTest

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))  # it is also run by hand
import driver  # noqa: E402
from case import CASES, Language, Scene, checked_driver  # noqa: E402
from cluster import KINDS, Cluster, ClusterFailed  # noqa: E402

VARIANTS = {"python": [], "cpp": ["asan"], "rust": ["asan"], "go": ["race"], "java": [], "cli": []}
LABELS = [*VARIANTS, *(f"{name}:{variant}" for name in VARIANTS for variant in VARIANTS[name])]
SIDE_BY_SIDE = 6  # cases


def say(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


def described(error):
    """With the lines of the case. An error of the test itself gets its whole traceback."""
    if not isinstance(error, (AssertionError, ClusterFailed, driver.Broken, driver.Refused)):
        return "".join(traceback.format_exception(error))
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if "/cases_" in frame.filename]
    before = error.__context__ and not error.__suppress_context__
    return (described(error.__context__) if before else "") + "".join(traceback.format_list(frames)) + f"  {error}\n"


class Run:
    def __init__(self, options):
        self.options, self.passed, self.failed = options, [], []

    @contextlib.contextmanager
    def step(self, title, is_case=False):
        """Reports how the block has ended, and lets the run go on."""
        began = time.monotonic()
        try:
            yield
        except (driver.Skipped, SkipTest) as reason:
            say(f"SKIPPED: {title}: {reason}")
        except Exception as error:
            self.failed.append(title)
            say(f"FAILED: {title}\n{described(error)}")
        else:
            if is_case:
                self.passed.append(title)
                say(f"  ok {time.monotonic() - began:5.1f} s  {title}")

    def build(self):
        for label in self.options.languages:
            name, _, variant = label.partition(":")
            with self.step(label):
                yield Language(name, label, driver.build(self.options.build, name, variant))

    def cases_on(self, kind):
        options = self.options
        chosen = [case for case in CASES if not options.only or case.name in options.only]
        if options.full:
            return [case for case in chosen if kind in case.clusters and options.cluster in (None, kind)]
        return [case for case in chosen if kind == (case.short or options.only and case.clusters[0])]

    def run_case(self, case, cluster, languages, common_driver=None):
        if common_driver and common_driver.has_ended:  # that is reported once
            return
        title = f"{case.name} ({', '.join(language.label for language in languages)}; {cluster.kind})"
        with self.step(title, is_case=True):
            with Scene(case.name, cluster, languages, common_driver, self.options.full) as scene:
                case.function(scene)

    def run_language(self, cases, cluster, language):
        cases = [case for case in cases if not case.together and case.suits(language)]
        if not cases:
            return
        with self.step(f"the driver ({language.label}; {cluster.kind})"), checked_driver(cluster, language) as common:
            with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
                for case in (case for case in cases if not case.alone):
                    pool.submit(self.run_case, case, cluster, [language], common)
            for case in (case for case in cases if case.alone):
                self.run_case(case, cluster, [language], common)

    def run_cluster(self, kind, languages):
        if not (cases := self.cases_on(kind)):
            return
        with self.step(f"the cluster ({kind})"), contextlib.ExitStack() as stack:
            cluster = Cluster(self.options.build, kind)
            stack.callback(cluster.end)
            for language in languages:
                self.run_language(cases, cluster, language)
            for case in (case for case in cases if case.together):
                if suited := [language for language in languages if case.suits(language)]:
                    self.run_case(case, cluster, suited)


def parse_options():
    def label(text):
        if text not in LABELS:
            raise argparse.ArgumentTypeError(f"{text!r} is none of {', '.join(LABELS)}")
        return text

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add, names = parser.add_argument, [case.name for case in CASES]
    add("build", type=lambda text: Path(text).resolve(), help="Meson's folder, with the nodes and the library")
    add("languages", type=label, nargs="*", metavar="LANGUAGE[:VARIANT]", help=f"of {', '.join(LABELS)}")
    add("--full", action="store_true", help="also the long cases, and each case on every cluster that suits it")
    add("--only", action="append", choices=names, metavar="CASE", help=f"may be repeated; of {', '.join(names)}")
    add("--cluster", choices=KINDS, help="with --full: only this kind")
    options = parser.parse_intermixed_args()
    if options.cluster and not options.full:
        parser.error("--cluster needs --full")
    if not (options.build / "dataplane/conclaved").exists():
        parser.error(f"{options.build} is not a build that has dataplane/conclaved")
    options.languages = list(dict.fromkeys(options.languages or VARIANTS))
    return options


def main():
    for subject in "faults", "losses", "locks", "keys", "watches", "errors":  # those that wait longest start first
        importlib.import_module(f"cases_{subject}")
    run = Run(parse_options())
    if languages := list(run.build()):
        # The short cases mostly wait, and the long ones need the CPU.
        with ThreadPoolExecutor(1 if run.options.full else len(KINDS)) as pool:
            list(pool.map(lambda kind: run.run_cluster(kind, languages), KINDS))
    for title in run.failed:
        say(f"  failed: {title}")
    say(f"{len(run.passed)} passed, {len(run.failed)} failed")
    return 1 if run.failed else 0 if run.passed else driver.SKIPPED


if __name__ == "__main__":
    sys.exit(main())
