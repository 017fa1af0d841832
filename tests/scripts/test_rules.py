"""Plants a fault for each rule of scripts/check that needs no other tool."""
import json
import subprocess

from checkout import ROOT, CheckoutTest
from rules import built, sources
from rules.tree import Tree


def function_of(lines):
    return "static void f(int a,\n              int b) {\n" + "    a++;\n" * (lines - 3) + "}\n"


class Sources(CheckoutTest):
    def test_lengths(self):
        self.refuses(sources.lengths, "new/a.h", "\n" * 1001, "\n" * 1000)
        self.refuses(sources.lengths, "tests/a.c", function_of(71), function_of(70))
        self.accepts(sources.lengths, "new/a.c", "int table[] = {\n" + "    1,\n" * 80 + "};\n")

    def test_generated_files_may_be_long(self):
        self.accepts(sources.lengths, "bindings/c/prefix.h", "\n" * 1001)

    def test_lengths_of_unusual_functions(self):
        for head in "void f(void) { // why", "__attribute__((cold)) void f(void) {":
            bad, good = (f"{head}\n    f();\nagain:\n" + "\n" * blank + "}\n" for blank in (67, 66))
            self.refuses(sources.lengths, "new/a.h", bad, good)

    def test_columns_of_new_files(self):
        self.write("old.c", "/" * 101 + "\n")
        self.git("add", ".")
        self.git("commit", "-m", "release")
        self.git("mv", "old.c", "moved.c")
        self.refuses(lambda tree: sources.columns(tree, "HEAD"), "new/a.h", "/" * 101, "/" * 100)
        self.write("added.cc", "// " + "word " * 20)
        self.git("add", ".")
        self.assertIn("added.cc:1", self.problems(sources.columns, "HEAD"))

    def test_headers_of_libraries(self):
        self.refuses(sources.libraries, "consensus/new/a.c", "#include <time.h>", "#include <string.h>")
        self.refuses(sources.libraries, "dataplane/new/a.c", "#include <rte_ring.h>", "")
        self.refuses(sources.libraries, "dataplane/node/rings/a.c", "#include <rte_eal.h>", "#include <rte_ring.h>")
        self.refuses(sources.libraries, "dataplane/a.c", "#include <liburing.h>", "")
        self.refuses(sources.libraries, "gateway/new/a.c", "#define OPENSSL_SUPPRESS_DEPRECATED", "")
        self.refuses(sources.libraries, "security/a.c", "#if OPENSSL_VERSION_MAJOR < 4", "f(OPENSSL_VERSION_MAJOR);")
        self.refuses(sources.libraries, "dataplane/port/a.c", "#if RTE_VER_YEAR > 24", "#if DPDK_SINCE(25, 3)")

    def test_printing(self):
        self.refuses(sources.printing, "gateway/new/a.c", 'puts("a");', 'snprintf(a, 1, "a"); // not to stdout')
        self.refuses(sources.printing, "gateway/new/a.c", 'g_printerr("a");', "")
        self.accepts(sources.printing, "cli/a.c", 'puts("a");')

    def test_old_features(self):
        self.write(sources.LEVELS_HEADER, (ROOT / sources.LEVELS_HEADER).read_text())
        for path, bad, good in (
            ("gateway/new/a.c", "if (level < FEATURE_PACKS) f();", "if (level < FEATURE_RANKS) f();"),
            ("client/engine/a.h", "f(FEATURE_ORIGINAL);", "f(FEATURE_LEVEL_NEWEST); // not FEATURE_ORIGINAL"),
            ("consensus/raft/a.c", "f(FEATURE_LEASE_RIGHTS);", "f(FEATURE_LEVEL_OLDEST_SERVED);"),  # on two lines
            ("cli/a.def", "ROW(FEATURE_RAISE)", "ROW(FEATURE_RAISE_AGAIN)"),
        ):
            self.refuses(sources.old_features, path, bad, good)
        self.accepts(sources.old_features, "consensus/machine/a.c", "f(FEATURE_PACKS);")

    def test_languages_of_scripts(self):
        for first, language in {"/bin/sh -e": "shell", "/usr/bin/env bash": "shell", "/bin/node": "other"}.items():
            self.write("new/program", f"#!{first}\n")
            self.assertEqual(Tree(self.root).files(language), ["new/program"])

    def test_exemptions(self):
        self.write("scripts/exempt.ini", "[printing]\nA reason:\n    a/* !a/b.c\n    gone.c\n")
        for path in "a/a.c", "a/b.c":
            self.write(path, 'puts("a");')
        self.assertRegex(self.problems(sources.printing), r"\Aa/b.c:1: .*\Z")
        self.assertRegex(self.problems(sources.exemptions), r"\A.* gone.c matches no file.*\Z")


class Built(CheckoutTest):
    def build_library(self, code, name="a"):
        library = self.root / "build/consensus/new/libnew.a"
        self.write(f"build/consensus/new/{name}.c", "#include <string.h>\n#include <time.h>\n" + code)
        subprocess.run(f"cc -c {name}.c && ar r libnew.a {name}.o", shell=True, cwd=library.parent, check=True)
        self.write("build/meson-info/intro-targets.json", json.dumps([{"filename": [str(library)]}]))

    def test_purity_of_a_new_library(self):
        self.assertIn("build first", self.problems(built.purity))
        self.build_library("void f(char *a, int n) { memset(a, 0, n); }")
        self.assertEqual(self.problems(built.purity), "")
        self.build_library("long f(void) { return time(0); }")
        self.assertEqual(self.problems(built.purity), "libnew.a must not use time")
        self.build_library('static int own __asm__("time"); int *g(void) { return &own; }', "b")
        self.assertEqual(self.problems(built.purity), "libnew.a must not use time")

    def upgrades(self, **suites):
        releases = {"0.9.0": "b", "0.8.0": "a", "0.7.0": "c"}  # the last needs no rolling upgrade
        rows = [f"| {release} | commit {letter * 12} |\n" for release, letter in releases.items()]
        self.write("docs/versions.md", "".join(rows))
        tests = [
            {"name": letter, "cmd": ["/rolling.sh"], "env": {"UPGRADE_FROM": letter * 12}, "suite": [f"a:{suite}"]}
            for letter, suite in suites.items()
        ]
        self.write("build/meson-info/intro-tests.json", json.dumps(tests))
        return self.problems(built.upgrades)

    def test_upgrades(self):
        self.assertEqual(self.upgrades(a="release", b="ci"), "")
        self.assertIn("must have the tier ci", self.upgrades(a="ci", b="release"))
        self.assertIn("no rolling upgrade from bbb", self.upgrades(a="ci"))
