#!/usr/bin/python3
"""The manual pages of dynamod and the packaged configuration file agree with the program.

Usage: options_documented_test.py DYNAMOD MAN-FOLDER
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest

DYNAMOD, MAN = None, None


def read(name):
    with open(os.path.join(MAN, name), encoding="utf-8") as page:
        return page.read()


def generated(name):
    return re.search(r"BEGIN \w+\n(.*)END \w+\n", read(name), re.DOTALL).group(1)


def in_force(settings):
    """What --check-config prints for a file with these lines."""
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
        file.write("".join(f"{key} = {value}\n" for key, value in settings))
        file.flush()
        return subprocess.run([DYNAMOD, "--config", file.name, "--check-config", "--data-dir", "/x"],
                              capture_output=True, check=True, text=True).stdout


def help_options():
    text = subprocess.run([DYNAMOD, "--help"], capture_output=True, check=True, text=True).stdout
    return re.findall(r"^  --([a-z0-9-]+)(?: (\S+))?", text, re.MULTILINE)


class Documented(unittest.TestCase):
    def test_dynamod_8_lists_the_options_of_help(self):
        page = re.findall(r"^\.It Fl -([a-z0-9-]+)(?: Ar (\S+))?$", read("dynamod.8"), re.MULTILINE)
        self.assertEqual(page, help_options())
        self.assertGreater(len(page), 25)

    def test_dynamod_8_has_the_groups_of_help(self):
        text = subprocess.run([DYNAMOD, "--help"], capture_output=True, check=True,
                              text=True).stdout
        groups = re.findall(r"^(\S.*):\n  --", text, re.MULTILINE)
        for group in groups:
            self.assertIn(f".Ss {group}\n", read("dynamod.8"))

    def test_dynamod_conf_5_lists_the_options_that_are_no_commands(self):
        page = re.findall(r"^\.Ic ([a-z0-9-]+)", generated("dynamod.conf.5"), re.MULTILINE)
        commands = {"config", "instance", "check-config", "downgrade", "help", "version"}
        self.assertCountEqual(page, [name for name, _ in help_options() if name not in commands])

    def test_the_defaults_of_dynamod_8_are_those_in_force(self):
        shown = re.findall(r"^\.It Fl -(\S+)(?:(?!^\.It ).)*?^Default: ([\w.:]+?)(?:\.$|, |: )",
                           read("dynamod.8"), re.MULTILINE | re.DOTALL)
        shown = [(key, value) for key, value in shown if value != "none"]
        self.assertGreater(len(shown), 25)
        self.assertEqual(in_force(shown), in_force([]))

    def test_the_defaults_of_the_packaged_file_are_those_in_force(self):
        shown = [setting for paragraph in read("../daemon/packaging/dynamod.conf").split("\n\n")
                 if "example" not in paragraph
                 for setting in re.findall(r"^#([a-z0-9-]+) = (.*)$", paragraph, re.MULTILINE)]
        self.assertGreater(len(shown), 10)
        self.assertEqual(in_force(shown), in_force([]))

    def test_the_example_of_dynamod_conf_5_is_good(self):
        example = re.search(r"\.Bd -literal.*?\n(.*?)\.Ed", read("dynamod.conf.5"), re.DOTALL)
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write(example.group(1))
            file.flush()
            subprocess.run([DYNAMOD, "--config", file.name, "--check-config"], check=True,
                           capture_output=True)

    def test_the_pages_are_clean_mdoc(self):
        for name in ("dynamod.8", "dynamod.conf.5"):
            done = subprocess.run(["mandoc", "-T", "lint", "-W", "warning",
                                   os.path.join(MAN, name)], capture_output=True, check=False,
                                  text=True)
            self.assertEqual((done.returncode, done.stdout), (0, ""))


if __name__ == "__main__":
    MAN = sys.argv.pop(2)
    DYNAMOD = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
