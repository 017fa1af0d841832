"""Plants a fault for each rule of scripts/modules.py, in a small product with its own table of modules."""
import importlib

from checkout import CheckoutTest

MODULES = {
    "base": ("base.h", ""),
    "storage": ("store.h", ""),
    "dataplane/port": ("port.h", ""),
    "dataplane/node/serve": ("serve.h", "storage"),
    "dataplane/node/raft": ("", "dataplane/node/serve"),
    "dataplane/node": ("", ""),
    "client": ("", "dataplane/port"),
    "bindings": ("", ""),
}
FILES = {
    "base/base.h": "",
    "storage/store.h": "struct store {\n};\n",
    "storage/inner.h": "",
    "storage/meson.build": "# not ../base\nfiles('store.c')\n",
    "dataplane/port/port.h": "struct store; // struct store {\n",
    "dataplane/node/serve/serve.h": '#include "base.h"\n#include "store.h"\nstruct raft_entry *a; // raft_step\n',
    "dataplane/node/raft/stage.c": '#include "serve/serve.h"\nint raft_step;\n',
    "dataplane/node/open.c": "int raft_step, bft_step;\n",
    "client/client.c": '#include "port.h"\n#include <stdio.h>\n',
    "tests/test.h": '#include "inner.h"\nstruct store {\n};\n',
    "tests/meson.build": "files('../storage/store.c')\n",
}
SERVE = "dataplane/node/serve/new.c"


class Modules(CheckoutTest):
    def setUp(self):
        super().setUp()
        for path, text in FILES.items():
            self.write(path, text)

    def found(self, changes={}):
        modules = importlib.reload(importlib.import_module("modules"))  # it remembers what it has read
        modules.ROOT, modules.MODULES = self.root, MODULES | changes
        return "\n".join(modules.problems())

    def says(self, expected, path, text):
        self.write(path, text)
        self.assertIn(expected, self.found())
        (self.root / path).unlink()

    def test_a_good_product_passes(self):
        self.assertEqual(self.found(), "")

    def test_new_folders(self):
        self.says("storage/new is not in", "storage/new/a.c", "")
        self.says("new is not among the top-level folders", "new/a.c", "")
        self.says("security is not in", "security/a.c", "")

    def test_a_module_that_may_not_be_used(self):
        for name in '"port.h"', '"port/port.h"', '"../../port/port.h"', "<port.h>":
            self.says("dataplane/node/serve may not use dataplane/port", SERVE, f"#include {name}")

    def test_a_binding_needs_no_entry_but_has_limits(self):
        self.write("bindings/new/src/a.h", "")
        self.write("bindings/new/src/a.c", '#include "a.h"')
        self.assertEqual(self.found(), "")
        self.says("bindings/new/src may not use storage", "bindings/new/src/b.c", '#include "store.h"')
        self.says("bindings/other may not use bindings/new/src", "bindings/other/b.c", '#include "a.h"')

    def test_generated_files_do_not_count(self):
        self.write("bindings/c/release_number.h", '#include "inner.h"')
        self.write("client/a.c", '#include "release_number.h"')
        self.assertEqual(self.found(), "")

    def test_an_internal_header(self):
        self.says("which is internal to storage", SERVE, '#include "inner.h"')

    def test_a_higher_top_level_folder(self):
        self.says("bench may not use tests", "bench/a.c", '#include "../tests/test.h"')

    def test_a_circle_in_the_table(self):
        self.assertIn("which is not above it", self.found({"storage": ("store.h", "dataplane/node/serve")}))

    def test_code_of_nodes_in_other_programs(self):
        self.assertIn("client must not use dataplane/node", self.found({"client": ("", "dataplane/node")}))
        self.assertIn("gateway must not use dataplane/port", self.found({"gateway": ("", "dataplane/port")}))

    def test_build_files(self):
        for text in "files('../base/a.c')", "include_directories('.', '..')", "a = '..' / 'base'":
            self.says("client/meson.build:1 names a path outside", "client/meson.build", text)

    def test_a_type_in_two_headers(self):
        for text in "struct store {", "enum store {", "union __attribute__((packed)) store {":
            self.says("each define the type store", "client/a.h", text)

    def test_a_struct_in_a_header_and_a_source(self):
        self.says("each define the type store", "client/a.c", "static struct store {")

    def test_names_of_protocols(self):
        self.says("names raft_step", SERVE, "raft_step();")
        self.says("names bft,", SERVE, "if (replica->bft) {}")
        self.says("names BFT_VIEWS", "dataplane/node/raft/a.c", "int a = BFT_VIEWS;")
