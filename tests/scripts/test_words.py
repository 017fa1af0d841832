"""Plants retired words for the rule `words` of scripts/check."""
from checkout import CheckoutTest
from rules.words import retired_words


class Retired(CheckoutTest):
    def test_names(self):
        for path, bad, good in (
            ("new/a.c", "int loan_count;", "int transfer_count;"),
            ("new/a.h", "#define MAX_SEATS 4", "#define MAX_SLOTS 4"),
            ("new/a.py", "class HistoryLender:", "class HistoryDonor:"),
            ("new/a.go", "func rollCall() {}", "func helloExchange() {}"),
            ("new/a.sh", "run --liar-count 1", "run --adversary-count 1"),
        ):
            with self.subTest(bad):
                self.refuses(retired_words, path, bad, good)

    def test_comments(self):
        self.refuses(retired_words, "new/a.c", "// Waits for its turn.", "// Waits for a slot.")
        self.refuses(retired_words, "tests/a.py", "# Judges one life.", "# Checks one run.")

    def test_messages(self):
        self.refuses(retired_words, "new/a.c", 'fail("the loan has failed");', 'fail("the transfer has failed");')
        self.refuses(retired_words, "new/a.c", 'fail("loan failed");', 'fail("transfer failed");')

    def test_pages(self):
        self.refuses(retired_words, "docs/new.md", "# Patient leases", "# Pausable leases")

    def test_paths(self):
        for path in "new/chores.c", "lanes/a.c":
            with self.subTest(path):
                self.write(path, "")
                self.assertRegex(self.problems(retired_words), rf"(?m)^{path}: '\w+' is retired")

    def test_each_problem_has_its_line_and_its_advice(self):
        self.write("new/a.c", "\nint borrower, feeder;\n")
        self.assertEqual(
            self.problems(retired_words).splitlines(),
            ["new/a.c:2: 'borrower' is retired: say joiner", "new/a.c:2: 'feeder' is retired: say syncer"],
        )


class Allowed(CheckoutTest):
    def passes(self, *lines):
        for line in lines:
            with self.subTest(line):
                self.accepts(retired_words, "docs/new.md", line)

    def test_released_names(self):
        self.passes("conclave_gateway_loans_taken_total", "CLUSTER_PATIENCE=90")
        self.passes("trains = off", "[port] trains", "the field `birth`", '{"Verb": "set"}', "status->birth")

    def test_a_released_name_does_not_excuse_its_line(self):
        self.refuses(retired_words, "docs/new.md", "loans_taken_total counts loans", "loans_taken_total counts them")

    def test_ordinary_phrases(self):
        self.passes("Turn off the cache.", "This turns the cache on.", "It asks each node in turn.", "They take turns.")
        self.passes("A follower turns into a candidate.", "It turns out to be slow.", "HTTP verbs", "a half-life")

    def test_longer_words(self):
        self.passes("return a verbose command", "the lifetime of a plane", "A constraint forbids it.")

    def test_stored_data(self):
        self.accepts(retired_words, "tests/fuzz/corpus/new/loan", "loan")
