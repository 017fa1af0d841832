"""Runs scripts/bindings in a small product, whose library has the same name and also consists of two parts."""
import shutil

from checkout import ROOT, CheckoutTest

FILES = {
    "meson.build": "project('a', 'c')\nsubdir('security')\nsubdir('client')\n",
    "security/meson.build": "inc = include_directories('.')\npart = static_library('part', 'openssl_load.c')\n",
    "security/loader.h": "extern int openssl;\nint load(void);\n",
    "security/openssl_load.c": '#include "loader.h"\nint openssl = 1;\nint load(void) { return openssl; }\n',
    "client/meson.build": "static_library('conclave_whole', 'a.c', include_directories: inc, link_whole: part)\n"
    "static_library('unrelated', 'unrelated.c')\n",
    "client/a.c": '#include "loader.h"\nint conclave_a(void) { return load(); }\n',
    "client/unrelated.c": "int unrelated;\n",
    "base/compiler_check.h": "",
    "build/protocol/wire/release_number.h": "",
    "bindings/new/generate.py": "def files(root):\n"
    "    return {'bindings/new/list': (root / 'bindings/c/includes.txt').read_text()}\n",
}
# Its own functions and variables have the names of inner ones.
PROGRAM = "int conclave_a(void), openssl = 2;\nint load(void) { return 3; }\nint main(void) { return conclave_a(); }\n"
COMPILE = "cc $(cat bindings/c/flags.txt) $(sed s/^/-I/ bindings/c/includes.txt) -include bindings/c/prefix.h -c"


class Bindings(CheckoutTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)
        for path, text in FILES.items():
            self.write(path, text)
        self.assertRegex(self.run_line("scripts/bindings"), "^1: .*build first")
        self.assertRegex(self.run_line("meson setup build && ninja -C build && scripts/bindings"), "^0: ")

    def test_a_program_keeps_its_own_names(self):
        self.assertEqual((self.root / "bindings/new/list").read_text(), "bindings/c\nsecurity\n")
        self.assertNotIn("unrelated", (self.root / "bindings/c/library.c").read_text())
        self.write("main.c", PROGRAM)
        line = f"{COMPILE} bindings/c/library.c security/openssl_load.c && cc main.c *.o && ./a.out"
        self.assertEqual(self.run_line(line), "1: ")

    def test_stale_files(self):
        self.assertRegex(self.run_line("scripts/check --only bindings"), "^0: ")
        self.write("client/a.c", FILES["client/a.c"] + "int added;\n")
        self.write("bindings/new/list", "edited")
        self.write("bindings/c/former.h", "")
        for _ in range(2):  # it changes nothing
            said = self.run_line("ninja -C build && scripts/check --only bindings")
            self.assertRegex(said, r"(?s)^1: .*prefix.h is out of date: .*former.h is not gen.*list is out of date")
        self.assertEqual(self.run_line("scripts/bindings --only new gone"), "0: wrote bindings/new/list\n")

    def test_two_headers_of_one_name(self):
        self.write("client/loader.h", "")
        self.assertRegex(self.run_line("scripts/bindings"), "^1: client and security both have a loader.h")

    def test_two_static_variables_of_one_name(self):
        for number, path in enumerate(("client/a.c", "security/openssl_load.c")):
            self.write(path, FILES[path] + f"static int count;\nint next{number}(void) {{ return count++; }}\n")
        self.assertRegex(self.run_line("ninja -C build && scripts/bindings"), "(?s)^1: .*the static variable count")

    def test_two_static_functions_of_one_name(self):
        self.write("client/meson.build", FILES["client/meson.build"].replace("'a.c'", "'a.c', 'b.c'"))
        for name in "ab":
            self.write(f"client/{name}.c", f"static int one(void) {{ return 1; }}\nint (*{name})(void) = one;\n")
        self.assertRegex(self.run_line("ninja -C build && scripts/bindings"), "(?s)^1: .*not compile as one file.*one")
