"""Plants a fault for each tool of scripts/check."""

from unittest import mock

from checkout import CheckoutTest
from rules import tools

OVERRUN = '#include "size.h"\nint get(void) {\n    int numbers[SIZE] = {0};\n    return numbers[3];\n}\n'
C23 = """\
enum kind : uint16_t { SMALL, LARGE };
constexpr int SIZE = 3;
[[nodiscard]] enum kind kind_of(int size);
static const char page[] = {
#embed "page.txt" suffix(, 0)
};
"""
NEW_PYTHON = """\
lazy import json

type Pair[T] = tuple[T, T]


def first[T](pair: Pair[T]) -> T:
    print(t"{json.dumps(pair)}")
    return pair[0]
"""


class Tools(CheckoutTest):
    def test_format_of_c(self):
        self.refuses(tools.clang_format, "tests/new/a.c", "int  a;\n", "int a;\n")

    def test_a_failure_is_not_remembered_as_a_pass(self):
        self.write("new/a.c", "int  a;\n")
        for _ in range(2):
            self.assertIn("new/a.c", self.problems(tools.clang_format))

    def test_a_changed_header_is_analysed_again(self):
        self.write("new/size.h", '#include "deeper.h"\n')
        self.write("new/deeper.h", "#define SIZE 4\n")
        self.accepts(tools.cppcheck, "new/a.c", OVERRUN)
        self.write("new/deeper.h", "#define SIZE 3\n")
        self.assertIn("arrayIndexOutOfBounds", self.problems(tools.cppcheck))

    def test_a_file_that_cannot_be_analysed(self):
        loop = "void f(int *list) {\n    EACH(one, list) one->a = 0;\n}\n"
        macro = "#define EACH(one, list) for (__typeof__(&list[0]) one = list; one; one++)\n"
        self.refuses(tools.cppcheck, "new/a.c", loop, macro + loop)

    def test_c23_is_formatted_and_analysed(self):
        self.write("new/page.txt", "")
        self.refuses(tools.clang_format, "new/a.c", C23 + "int  a;\n", C23)
        for fault in "int *none = nullptr; return *none;", "int numbers[SIZE] = {}; return numbers[3];":
            self.refuses(tools.cppcheck, "new/a.c", f"{C23}int get(void) {{ {fault} }}\n", C23)

    def test_old_python_keeps_its_layout_until_it_changes(self):
        self.write("new/a.py", "a=1\nb = 2\n")
        self.git("add", ".")
        self.git("commit", "-m", "old")
        self.git("tag", "old")
        with mock.patch.object(tools, "BLACK_23_UNTIL", "old"):
            self.refuses(tools.black, "new/a.py", "a=1\nb=3\n", "a=1\nb = 3\n")
            self.refuses(tools.black, "new/b.py", "a=1\n", "a = 1\n")

    def test_the_syntax_of_the_required_python(self):
        for rule in tools.black, tools.flake8, tools.mypy:
            self.accepts(rule, "new/a.py", NEW_PYTHON)

    def test_stray_settings_exempt_nothing(self):
        self.write("new/.clang-format", "DisableFormat: true\n")
        self.refuses(tools.clang_format, "new/a.c", "int  a;\n", "int a;\n")
        self.write("pyproject.toml", '[tool.black]\nforce-exclude = "new"\n')
        self.refuses(tools.black, "new/a.py", "a=1\n", "")
        self.write(".flake8", "[flake8]\nignore = F401\n")
        self.refuses(tools.flake8, "new/a.py", "import os\n", "")
        self.write(".shellcheckrc", "disable=SC2164\n")
        self.refuses(tools.shellcheck, "new/a.sh", "#!/bin/sh\ncd a\n", "#!/bin/sh\n")

    def test_python(self):
        self.refuses(tools.black, "tests/new/a.py", "a=1\n", "a = 1\n")
        self.refuses(tools.flake8, "tests/new/program", "#!/usr/bin/env python3\nimport os\n", "#!/usr/bin/python3\n")

    def test_shell(self):
        self.refuses(tools.shellcheck, "new/program", "#!/bin/sh\ncd a\n", "#!/bin/sh\ncd a || exit\n")

    def test_lua(self):
        self.refuses(tools.luacheck, "new/a.lua", "return unknown\n", "return 1\n")

    def test_generators_have_the_same_name(self):
        self.write("bindings/a/generate.py", "")
        self.refuses(tools.mypy, "bindings/b/generate.py", "def f(a):\n    return a\n", "")

    def test_only_the_product_needs_types(self):
        self.write("mypy.ini", "[mypy]\nignore_errors = True\n")
        self.write("tests/new/b.py", "def f(a):\n    return a\n")
        self.refuses(tools.mypy, "new/a.py", "def f(a):\n    return a\n", "def f(a: int) -> int:\n    return a\n")
