"""The site of the manual: it builds strictly, fits a phone, and answers what users of etcd and ZooKeeper search for.

The pictures stay in BUILD/tests/manual."""
import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness.browser import Browser
from harness.waiting import eventually
from markdown_it import MarkdownIt
from mkdocs.theme import Theme

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ["TEST_BUILD"])
sys.path.append(str(ROOT / "packaging/site"))
from build import faults, for_mkdocs  # noqa: E402

# The page must be among the first three results.
SEARCHES = {
    "install": "install",
    "disaster recovery": "operating/recovering",
    "RBAC": "operating/roles",
    "mTLS": "operating/security",
    "split brain": "faq",
    "high availability": "concepts/system",
    "compare-and-swap": "guides/keys",
    "leader election": "guides/recipes",
    "fencing token": "concepts/leases-and-tokens",
    "ephemeral": "guides/from-zookeeper",
    "backup": "operating/backup",
    "rolling upgrade": "operating/upgrading",
    "Prometheus": "operating/monitoring",
    "add member": "operating/members",
    "compaction": "concepts/keys-and-watches",
    "defrag": "faq",
    "throughput": "reference/performance",
    "fsync": "operating/hardware",
    "sizing": "operating/sizing",
    "etcdctl": "reference/etcdctl",
    "--detach": "guides/jobs",
    "etcdserver: mvcc: database space exceeded": "faq",
    "restoring": "operating/backup",
    "conclave_grant_acquire": "api/include/conclave.h",
    "put_sequential": "api/bindings/python/conclave/__init__.py",
}
RESULTS = "[...document.querySelectorAll('.md-search-result__item > a:first-child')].slice(0, 3).map(a => a.pathname)"
CUT_OFF = """[...document.querySelectorAll('article pre > code, article table, .md-typeset__scrollwrap')]
    .filter(block => block.scrollWidth > block.clientWidth + 1).map(block => block.innerText.slice(0, 40))"""


def structure(page):
    """The tags and the words of HTML, and each block of code as it is. <p> in a list is only a matter of spacing."""
    page = re.sub(r'<a class="headerlink".*?</a>|</?(?:span|div)\b[^>]*>|<!--.*?-->|</p>|(?<=<li>)\s*<p>', "", page)
    parts = re.finditer(r'<pre><code[^>]*>(.*?)\n?</code></pre>|<(/?\w+(?: start="\d+")?)[^>]*>|[^<\s]+', page, re.S)
    return [f"<{part[2]}>" if part[2] else html.unescape(part[1] or part[0]) for part in parts]


def setUpModule():
    global SITE
    SITE = Path(tempfile.mkdtemp(), "site")
    unittest.addModuleCleanup(shutil.rmtree, SITE.parent, ignore_errors=True)
    subprocess.run([ROOT / "scripts/site", "--build", BUILD, SITE], check=True)


def article(page):
    return re.search(r'<article class="md-content__inner.*?>(.*?)</article>', (SITE / page).read_text(), re.S)[1]


def text(page):
    return html.unescape(re.sub(r"<[^>]*>", "", article(page)))


class Site(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.site = SITE
        cls.browser = Browser(SITE.parent / "profile", BUILD / "tests/manual")
        cls.addClassCleanup(cls.browser.close)
        cls.browser.call("Network.enable")
        cls.browser.call("Runtime.enable")

    def open(self, page):
        self.browser.call("Page.navigate", url=page.as_uri())
        loaded = f"location.href == '{page.as_uri()}' && document.readyState == 'complete'"
        eventually(lambda: self.browser.value(loaded), f"{page} to load")

    def tearDown(self):
        addresses = [e["params"]["request"]["url"] for e in self.browser.events if e["method"].endswith("WillBeSent")]
        self.assertTrue(addresses)
        self.assertEqual([each for each in addresses if not each.startswith(("file:", "data:", "blob:"))], [])
        self.assertEqual([e for e in self.browser.events if e["method"] == "Runtime.exceptionThrown"], [])

    def type(self, words):
        self.browser.value("__query = document.querySelector('.md-search__input'); __query.focus(); __query.value = ''")
        self.browser.call("Input.insertText", text=words)
        self.browser.call("Input.dispatchKeyEvent", type="keyUp", key="a")

    def search(self, term):
        self.type("")
        self.browser.await_text(".md-search-result__meta", "Type to start searching")
        self.type(term)
        self.browser.await_text(".md-search-result__meta", "matching document")
        return [str(Path(path).relative_to(self.site)).removesuffix(".html") for path in self.browser.value(RESULTS)]

    def test_a_search_finds_the_right_page(self):
        self.browser.show(1280, "light")
        self.open(self.site / "index.html")
        found = {term: self.search(term) for term in SEARCHES}
        self.browser.photograph("search", whole=False)
        self.assertEqual({term: pages for term, pages in found.items() if SEARCHES[term] not in pages}, {})

    def test_pages_fit_a_desktop_and_a_phone(self):
        pages = ("project/index", "tutorial", "reference/settings", "reference/performance", "api/include/conclave.h")
        for width, scheme in (1280, "light"), (390, "dark"):
            self.browser.show(width, scheme)
            for page in pages:
                self.open(self.site / f"{page}.html")
                self.browser.photograph(f"{Path(page).name}-{width}", whole=False)
                self.assertLessEqual(self.browser.value("document.documentElement.scrollWidth"), width, page)
                colours = self.browser.value("document.body.dataset.mdColorScheme")
                self.assertEqual(colours, {"light": "default", "dark": "slate"}[scheme])
                self.assertEqual(self.browser.value(CUT_OFF), [], page)
                self.assertTrue(self.browser.value("[...document.images].every(image => image.naturalWidth)"), page)


class Content(unittest.TestCase):
    def test_pages_have_the_structure_that_commonmark_gives_them(self):
        render = MarkdownIt("commonmark").enable("table").render
        for source in ROOT.glob("docs/**/*.md"):
            page = str(source.relative_to(ROOT / "docs").with_suffix(".html")).replace("README", "index")
            with self.subTest(page):
                self.assertEqual(structure(article(page)), structure(render(source.read_text())))

    def test_the_c_reference_has_every_word_of_the_headers_in_order(self):
        for header in ROOT.glob("include/**/*.h"):
            source = re.sub(
                r'^(?:#(?:include|if|endif|define \w+_H$)|extern "C").*', "", header.read_text(), flags=re.M
            )
            shown = iter(re.findall(r"\w+", text(f"api/{header.relative_to(ROOT)}.html").lower()))
            self.assertEqual([word for word in re.findall(r"\w+", source.lower()) if word not in shown][:5], [], header)

    def test_comments_of_headers_keep_their_meaning(self):
        for header, part in (
            ("conclave", '<a href="../../reference/c.html">docs/reference/c.md</a>'),
            ("conclave", '<a href="conclave/keys.h.html">conclave/keys.h</a>'),
            ("conclave", "<code>conclave_t</code>"),
            ("conclave", "<code>CONCLAVE_ERROR_BYTES</code> and others"),
            ("conclave/agent", 'href="../../../reference/clients.html#the-notice-of-a-loss"'),
            ("conclave/kept", "<li>if another client wants it,</li>"),
            ("conclave/kept", "<hr />\n<p>Conversions"),
        ):
            self.assertIn(part, article(f"api/include/{header}.h.html"))
        self.assertIn("*listed is their number, and *count", text("api/include/conclave.h.html"))

    def test_the_python_reference_has_fields_bases_and_types(self):
        main, aio, txn = (f"api/bindings/python/conclave/{name}.py.html" for name in ("__init__", "aio", "txn"))
        for page, part in (
            (main, "    lease: int  # 0: none\n\nclass Key(_Key):\n    created = 0  # a revision"),
            (main, "class InvalidArgument(Error, ValueError):"),
            (main, "Token.held: bool"),
            (main, "Fence = Token | Comparison"),
            (main, "a call that holds the GIL, or"),
            (aio, "-> AsyncHold[Token]"),
            (txn, "succeeded: bool"),
        ):
            self.assertIn(part, text(page))
        self.assertNotRegex(text(main), r"Link|Stream|TokenHold|Written\(version")


class SmallManual(unittest.TestCase):
    """scripts/site in a repository with three pages and stubs for references."""

    def setUp(self):
        self.root = Path(tempfile.mkdtemp(), "repository")
        self.addCleanup(shutil.rmtree, self.root.parent)
        self.out = self.root.parent / "out"
        shutil.copytree(ROOT / "packaging/site", self.root / "packaging/site")
        (self.root / "packaging/site/references.py").write_text("def references(*_): return {'a.h': 'C', 'a.py': 'P'}")
        for folder in "docs", "scripts":
            (self.root / folder).mkdir()
        for script in "site", "lib.sh", "python_env.sh":
            shutil.copy(ROOT / "scripts" / script, self.root / "scripts")
        (self.root / "scripts/reference").symlink_to(shutil.which("true"))
        (self.root / "README.md").write_text("# Overview\n")
        (self.root / "docs/README.md").write_text("# Contents\n\n## Start\n\n- [Page](page.md)\n")

    def build(self, page):
        """Returns the errors."""
        (self.root / "docs/page.md").write_text(f"# Page\n\n{page}\n")
        command = [self.root / "scripts/site", "--build", BUILD, self.out]
        result = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(bool(result.returncode), bool(result.stderr), result)
        return result.stderr

    def test_a_failure_names_the_link_and_keeps_the_earlier_site(self):
        self.assertEqual(self.build("`table[0](x)` and [mail](mailto:a@example.org)"), "")
        earlier = (self.out / "page.html").read_text()
        (self.root.parent / "outside.md").touch()
        for page, name in (
            ("![a](gone.svg)", "gone.svg"),
            ("[a](../README.md#gone)", "#gone"),
            ("[a](../../outside.md)", "outside.md, which is no file of the repository"),
            ("[a]\n\n[a]: gone.md", "gone.md"),
        ):
            self.assertIn(name, self.build(page))
        self.assertEqual((self.out / "page.html").read_text(), earlier)

    def test_only_the_files_of_an_earlier_site_are_removed(self):
        theirs = self.out / "search/search_index.json"  # as in every site of MkDocs
        theirs.parent.mkdir(parents=True)
        theirs.touch()
        self.assertIn(str(theirs), self.build(""))
        theirs.unlink()
        self.assertEqual(self.build("[a](../scripts/lib.sh)"), "")
        self.assertEqual(self.build(""), "")
        self.assertEqual(list(self.out.rglob("lib.sh*")), [])
        (self.out / "notes.txt").touch()
        self.assertIn("notes.txt", self.build(""))
        self.assertTrue((self.out / "notes.txt").exists())


class Strictness(unittest.TestCase):
    def test_broken_links_and_other_hosts_are_faults(self):
        with tempfile.TemporaryDirectory() as name:
            Path(name, "a.html").write_text('<h1 id="top"><a href="#top"><a href="https://example.org/">')
            Path(name, "b.html").write_text(
                '<a href="a.html#top"><a href="a.html#gone"><a href="c.html"><script src="//example.org/a.js">'
            )
            expected = [
                "b.html links to a.html#gone, which does not exist",
                "b.html links to c.html, which does not exist",
                "b.html loads //example.org/a.js from another host",
            ]
            self.assertEqual(sorted(faults(Path(name))), expected)

    def test_the_package_names_all_code_in_the_scripts_of_the_theme(self):
        notices = ROOT / "packaging/debian/conclave-doc.copyright"
        maps = Path(Theme("material").dirs[0]).glob("assets/javascripts/**/*.map")
        parts = {part for each in maps for part in re.findall(r"node_modules/([\w-]+)", each.read_text())}
        self.assertEqual({part for part in parts if part not in notices.read_text()}, set())

    def test_a_list_keeps_its_code_and_its_inner_list(self):
        written = "1. Run:\n\n   ```sh\n   a\n     b\n   ```\n\n   - inner\n     more\n\nText"
        wanted = "1. Run:\n\n    ```sh\n    a\n      b\n    ```\n\n    - inner\n        more\n\nText"
        self.assertEqual(for_mkdocs(written), wanted)
