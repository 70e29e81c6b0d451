#!/usr/bin/env python3
"""The manual's Markdown is current, its Markdown and HTML are whole, references to it lead somewhere,
and the guides agree with their tables and their tests. Exits 77 without mandoc."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/hosts"))

from page import GUIDES, MAN, blocks, tasks  # noqa: E402

# The tests that take commands from the guides.
TYPISTS = [*ROOT.glob("tests/hosts/*_test.py"), ROOT / "tests/cli/days_test.py", ROOT / "tests/cli/guides_test.py"]
# tests/packages builds and installs the packages.
NOT_TYPED = {"Install the packages"}
# A title in quotes or in capitals, or one after "see", and the page that should have it.
REFERENCE = re.compile(r"""(?:[“"]([^“”"]+)[”"]|\b([A-Z][A-Z, ]+[A-Z])|[Ss]ee ([A-Z][a-z ]+)) in ((?:lib)?dyn[\w.-]*)\((\d)\)""")


def render(man, script, *words):
    return subprocess.run([sys.executable, "-B", man / "render" / script, *words],
                          capture_output=True, text=True)


def prose_of(path):
    return re.sub(r"(?s)```.*?```", "", path.read_text())


def anchors_of(path):
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
            for title in re.findall(r"(?m)^#+ (.*)", prose_of(path))}


def rows_of(text):
    """The first two cells of each row of the first table in mdoc."""
    table = text.partition(".Bl -column")[2].partition("\n.El")[0].replace("\\&", "")
    return re.findall(r"(?m)^\.It (?:Sx )?(.*?) Ta (.*)", table)[1:]


class Manual(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.scratch)

    def test_the_markdown_is_current(self):
        done = render(MAN, "to_markdown.py", "--check")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_an_edited_page_is_stale_until_it_is_generated(self):
        man = shutil.copytree(MAN, self.scratch / "man")
        with open(man / "dynamo-tutorial.7", "a") as page:
            page.write("One more line.\n")
        done = render(man, "to_markdown.py", "--check")
        self.assertEqual(done.returncode, 1)
        self.assertIn("tutorial.md is stale", done.stderr)
        render(man, "to_markdown.py")
        self.assertEqual(render(man, "to_markdown.py", "--check").returncode, 0)

    def test_each_page_has_one_markdown_file(self):
        self.assertEqual(len(list((MAN / "markdown").iterdir())), len(list(MAN.glob("*.[1-8]"))))

    def test_no_link_is_dead_or_leads_to_roff(self):
        for path in (ROOT / "README.md", *(MAN / "markdown").iterdir()):
            for file, anchor in re.findall(r"(?<!\\)\]\(([^#)]*)#?(.*?)\)", prose_of(path)):
                with self.subTest(path=path.name, file=file, anchor=anchor):
                    target = path.parent / file if file else path
                    self.assertTrue(target.is_file())
                    self.assertNotRegex(file, r"\.\d$")
                    self.assertTrue(not anchor or anchor in anchors_of(target))

    def test_the_rows_of_each_table_are_equally_wide(self):
        for path in (MAN / "markdown").iterdir():
            for table in re.findall(r"(?m)(?:^ *\|.*\n)+", prose_of(path)):
                rows = table.replace("\\|", "").splitlines()
                self.assertRegex(rows[1], r"^ *(\| --- )+\|$", path.name)
                self.assertEqual(len({row.count("|") for row in rows}), 1, table)

    def test_each_section_that_is_referred_to_exists(self):
        paths = [ROOT / "README.md", *(MAN / "markdown").iterdir(), *ROOT.glob("daemon/packaging/*.*"),
                 *(path for top in ("cli", "daemon", "libdynamo") for path in (ROOT / top).rglob("*.cc"))]
        for path in paths:
            # Joins the pieces of a string in C++, and takes the brackets from links.
            text = " ".join(re.sub(r'"\n +"|[\[\]]', "", path.read_text()).split())
            for *titles, page, section in REFERENCE.findall(text):
                with self.subTest(path=path.name, page=page):
                    headings = re.findall(r"(?m)^\.S[hs] (.*)", (MAN / f"{page}.{section}").read_text())
                    self.assertIn("".join(titles), [heading.replace("\\&", "") for heading in headings])

    def test_the_html_has_a_front_page_and_figures(self):
        done = render(MAN, "to_html.py", self.scratch)
        self.assertEqual(done.returncode, 0, done.stderr)
        links = re.findall(r'(?:href|src)="(.*?)"', (self.scratch / "index.html").read_text())
        self.assertEqual({"index.html", *links}, {path.name for path in self.scratch.iterdir()})
        self.assertEqual((self.scratch / "dynamo-paper.7.html").read_text().count("<svg"), 4)


class Guides(unittest.TestCase):
    def test_every_task_stands_once_and_in_the_table_of_its_guide(self):
        titles = [title for guide in GUIDES for title in tasks(guide)]
        self.assertEqual(len(titles), len(set(titles)))
        for guide in GUIDES:
            opening = guide.read_text().partition(".Sh DESCRIPTION")[2].partition("\n.Sh ")[0].replace("\\&", "")
            linked = re.findall(r"(?m)Sx (.*?)(?: Ta .*| [,.])?$", opening)
            self.assertEqual([title for title in tasks(guide) if title not in linked], [], guide.name)

    def test_a_command_in_a_table_is_that_of_its_task(self):
        texts = {title: text for guide in GUIDES for title, text in tasks(guide).items()}
        entrance = (MAN / "dynamo-operations.7").read_text()
        for text in (*entrance.split("\n.Sh "), *(guide.read_text() for guide in GUIDES)):
            for title, cell in rows_of(text):
                if cell.startswith("Li dyn-"):
                    words = [word for word in cell.split()[1:] if not word.isupper()]
                    self.assertRegex(texts[title], "(?s)" + ".*".join(map(re.escape, words)))
        for guide in GUIDES:
            self.assertIn(f"Xr {guide.stem} 7", entrance)

    def test_a_test_types_each_task_that_has_commands(self):
        typed = "".join(path.read_text() for path in TYPISTS)
        self.assertEqual({title for guide in GUIDES for title in tasks(guide)
                          if blocks(title) and f'("{title}"' not in typed}, NOT_TYPED)


if __name__ == "__main__":
    if not shutil.which("mandoc"):
        sys.exit(77)
    unittest.main()
