#!/usr/bin/env python3
"""The session in README.md prints what it shows, and the links of the README lead to files.

    usage: readme_test.py BIN [TEST...]
"""
import pathlib
import re
import unittest

from harness import BIN, Tools
from support.engines import ENGINE
from support.readme import README, ReadmeSession, comparable

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Readme(Tools):
    maxDiff = None

    def test_the_session_prints_what_it_shows(self):
        # Python cannot load a library that needs a sanitizer's runtime.
        is_sanitized = "-fsanitize" in (BIN.parent / "build.ninja").read_text()
        session = ReadmeSession(ENGINE, self.base, without=("python3",) if is_sanitized else ())
        script = session.script()
        self.assertEqual(script.count(f"--engine {ENGINE}"), session.shown().count(" start "))
        self.assertIn("dyn-repair", script)
        # The session starts its own clusters, on the ports of this one.
        self.ok("dyn-cluster", "clean")
        pathlib.Path(self.scratch, "build").symlink_to(BIN.parent)
        done = self.tool("timeout", "600", "bash", "-c", script, timeout=700)
        self.assertEqual(comparable(done.stdout.decode()), session.shown())
        self.assertEqual(done.returncode, 0)

    def test_no_example_stands_outside_the_session(self):
        self.assertEqual(re.findall(r"(?m)^    (\S+)", README), ["./quickstart", "./check"])
        self.assertEqual(set(re.findall(r"(?ms)^```(\w*)\n.*?^```$", README)), {"console"})

    def test_it_names_this_version(self):
        version = re.search(r"\d+\.\d+\.\d+", self.ok("dynamod", "--version").decode()).group()
        self.assertIn(f"version {version},", README)

    def test_every_link_leads_to_a_file(self):
        links = re.findall(r"\]\((?!https?:)([^)#]+)", README)
        self.assertIn("man/ring.svg", links)
        self.assertEqual([link for link in links if not (ROOT / link).is_file()], [])


if __name__ == "__main__":
    unittest.main()
