#!/usr/bin/env python3
"""-h of every command fits a screen, and agrees with --help and with dyn(1).

    usage: help_test.py BIN [TEST...]
"""
import pathlib
import re
import subprocess
import unittest

from harness import BIN

MAN = pathlib.Path(__file__).resolve().parents[2] / "man"
TOOLS = sorted(path.name.removeprefix("dyn-") for path in BIN.glob("dyn-*"))
MAX_LINES = 23  # the prompt takes the 24th
MAX_COLUMNS = 80


def dyn(*words):
    return subprocess.check_output([BIN / "dyn", *words], text=True)


def commands():
    for tool in TOOLS:
        yield (tool,)
        listed = dyn(tool, "--help").partition("\nCommands:\n")[2].partition("\n\n")[0]
        yield from ((tool, name) for name in re.findall(r"(?m)^  (\S+)", listed))


def names_in(text):
    """The options and subcommands that a help text has a row for."""
    return set(re.findall(r"(?m)^  (?:-\w, |    )?(-?-?\w[\w-]*)", text.partition("\nUsage: ")[2]))


class Help(unittest.TestCase):
    def test_the_short_help_fits_a_screen(self):
        for command in ((), *commands()):
            with self.subTest(command):
                lines = dyn(*command, "-h").splitlines()
                self.assertLessEqual(len(lines), MAX_LINES)
                self.assertLessEqual(max(map(len, lines)), MAX_COLUMNS)

    def test_the_short_help_is_a_part_of_the_whole(self):
        for command in commands():
            with self.subTest(command):
                self.assertLess(names_in(dyn(*command, "-h")), names_in(dyn(*command, "--help")))
        for tool in TOOLS:
            self.assertTrue(names_in(dyn(tool, "-h")) - {"--seed"}, tool)

    def test_the_tools_are_grouped_alike_everywhere(self):
        listed = re.findall(r"(?m)^(\w.*:)$|^  (\S+)  ", dyn("--help"))
        self.assertEqual([tool for _, tool in listed[1:3]], ["get", "put"])
        self.assertEqual(sorted(tool for _, tool in listed if tool), TOOLS)
        page = (MAN / "dyn.1").read_text().partition(".Sh DESCRIPTION\n")[2].partition("This page")[0]
        self.assertEqual(re.findall(r"(?m)^(\w.*:)$|^\.It Xr dyn-(\S+)", page), listed)
        self.assertIn(" ".join(group or tool for group, tool in listed), " ".join(dyn("-h").split()))


if __name__ == "__main__":
    unittest.main()
