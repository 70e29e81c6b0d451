#!/usr/bin/env python3
"""The manual's Markdown is current, and its Markdown and HTML are whole. Exits 77 without mandoc."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

MAN = pathlib.Path(__file__).resolve().parents[2] / "man"


def render(man, script, *words):
    return subprocess.run([sys.executable, "-B", man / "render" / script, *words],
                          capture_output=True, text=True)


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

    def test_the_markdown_has_no_markers_or_dead_links(self):
        for path in (MAN / "markdown").iterdir():
            prose = re.sub(r"(?s)```.*?```", "", path.read_text())
            self.assertEqual(re.findall(r"(?m)@\w+@|^>.*", prose), [], path)
            anchors = {"#" + title.lower().replace(",", "").replace(" ", "-")
                       for title in re.findall(r"(?m)^#+ (.*)", prose)}
            for link in re.findall(r"\]\((.*?)\)", prose):
                self.assertTrue(link in anchors or (path.parent / link).is_file(), link)

    def test_the_html_has_a_front_page_and_figures(self):
        done = render(MAN, "to_html.py", self.scratch)
        self.assertEqual(done.returncode, 0, done.stderr)
        links = re.findall(r'(?:href|src)="(.*?)"', (self.scratch / "index.html").read_text())
        self.assertEqual({"index.html", *links}, {path.name for path in self.scratch.iterdir()})
        self.assertEqual((self.scratch / "dynamo-paper.7.html").read_text().count("<svg"), 4)


if __name__ == "__main__":
    if not shutil.which("mandoc"):
        sys.exit(77)
    unittest.main()
