#!/usr/bin/env python3
"""The session in README.md prints what it shows, and the links of the README lead to files.

    usage: readme_test.py BIN [TEST...]
"""
import pathlib
import re
import shlex
import unittest

from harness import BIN, Tools

ROOT = pathlib.Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text()
SHOWN_DIRECTORY = "/tmp/dyn-cluster-0"  # the default for root


class Readme(Tools):
    maxDiff = None

    def test_the_session_prints_what_it_shows(self):
        [session] = re.findall(r"^```console\n(.*?)^```$", README, re.MULTILINE | re.DOTALL)
        self.assertIn("$ dyn-cluster kill ", session)
        # The session starts its own cluster, in the directory and on the ports of this one.
        self.ok("dyn-cluster", "clean")
        script = ["set -e -o pipefail", "exec 2>&1"]
        for command in re.findall(r"^\$ (.*)$", session, re.MULTILINE):
            script.append(f"echo {shlex.quote('$ ' + command)}")
            script.append(command.replace("dyn-cluster start",
                                          f"dyn-cluster start --base-port {self.base}"))
        done = self.shell("\n".join(script))
        self.assertEqual(done.stdout.decode().replace(self.directory, SHOWN_DIRECTORY), session)
        self.assertEqual(done.returncode, 0)

    def test_the_python_line_works_after_the_export_line(self):
        [export] = re.findall(r"^    (export .*)$", README, re.MULTILINE)
        [line] = re.findall(r"^    (python3 .*)$", README, re.MULTILINE)
        if "-fsanitize" in (BIN.parent / "build.ninja").read_text():
            self.skipTest("Python cannot load a library that needs a sanitizer's runtime")
        pathlib.Path(self.scratch, "build").symlink_to(BIN.parent)
        self.ok("dyn-put", "session:7", "anna")
        self.assertEqual(self.ok("bash", "-ec", f"{export}; {line}"), b"b'anna'\n")

    def test_it_names_this_version(self):
        version = re.search(r"\d+\.\d+\.\d+", self.ok("dynamod", "--version").decode()).group()
        self.assertIn(f"version {version},", README)

    def test_every_link_leads_to_a_file(self):
        links = re.findall(r"\]\((?!https?:)([^)#]+)", README)
        self.assertIn("man/ring.svg", links)
        self.assertEqual([link for link in links if not (ROOT / link).is_file()], [])


if __name__ == "__main__":
    unittest.main()
