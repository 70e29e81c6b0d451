#!/usr/bin/env python3
"""Every tool in every mode: --format is obeyed, or refused with the formats that there are.

    usage: formats_test.py BIN [TEST...]
"""
import json
import pathlib
import re
import unittest

from harness import Tools

FORMATS = ("human", "json", "ndjson", "tsv", "csv", "prom")

# Modes that print something, what each reads, and the codes that they may exit with.
MODES = [
    ("dyn-get k", "", (0,)),
    ("dyn-get k other", "", (0,)),
    ("dyn-get --all torn", "", (0,)),
    ("dyn-get --resolve newest torn", "", (0,)),
    ("dyn-get --sibling-dir DIR torn", "", (0,)),
    ("dyn-get --stat k", "", (0,)),
    ("dyn-get --replicas k", "", (0,)),
    ("dyn-get --where k", "", (0,)),
    ("dyn-get --batch -", "k\nother\n", (0,)),
    ("dyn-get --wait-until present k", "", (0,)),
    ("dyn-put --print-context fresh x", "", (0,)),
    ("dyn-del --dry-run --prefix k", "", (0,)),
    ("dyn-del --print-context doomed", "", (0,)),
    ("dyn-update --print counted -- cat", "", (0,)),
    ("dyn-copy --dry-run k copied", "", (0,)),
    ("dyn-incr number", "", (0,)),
    ("dyn-lock --show by-hand", "", (0,)),
    ("dyn-watch --current --once k", "", (0,)),
    ("dyn-keys", "", (0,)),
    ("dyn-ring status", "", (0,)),
    ("dyn-ring check", "", (0, 1)),
    ("dyn-ring cleanup", "", (0, 1)),
    ("dyn-ring show", "", (0,)),
    ("dyn-ring show --partition 1", "", (0,)),
    ("dyn-ring show --node n1", "", (0,)),
    ("dyn-ring where k", "", (0,)),
    ("dyn-ring members", "", (0,)),
    ("dyn-ring rtt --count 1", "", (0,)),
    ("dyn-ring history", "", (0,)),
    ("dyn-ring diff 1 2", "", (0, 1)),
    ("dyn-ring transfers", "", (0, 1)),
    ("dyn-repair list", "", (0, 1)),
    ("dyn-repair status", "", (0, 1)),
    ("dyn-repair status --partitions", "", (0, 1)),
    ("dyn-repair hints list", "", (0, 1)),
    ("dyn-repair gc --dry-run", "", (0, 1)),
    ("dyn-stats", "", (0,)),
    ("dyn-top --once --interval 100ms", "", (0,)),
    ("dyn-keygen DIR", "", (0,)),
    ("dyn-merkle-diff n1 n2", "", (0, 1)),
    ("dyn-merkle-diff n1 n2 --summary", "", (0, 1)),
    ("dyn-cluster list", "", (0,)),
    ("dyn-cluster env", "", (0,)),
]

# One column has no TAB.
ONE_COLUMN = {"dyn-ring check", "dyn-cluster env"}


class Formats(Tools):
    nodes = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for key in ("k", "other"):
            cls.tool("dyn-put", key, "value")
        for value in ("a", "b"):
            cls.tool("dyn-put", "--blind", "torn", value)

    def run_in(self, mode, stdin, form, number):
        for key in ("doomed", "counted"):
            self.ok("dyn-put", key, "x")
        if "by-hand" in mode:  # only now, because its lease runs out
            self.ok("dyn-put", ".lock/by-hand", "value")
        words = mode.replace("DIR", f"siblings-{form}-{number}").split()
        end = words.index("--") if "--" in words else len(words)
        return self.tool(*words[:end], "--format", form, *words[end:], stdin=stdin)

    def check(self, mode, form, text):
        lines = text.splitlines()
        if form in ("json", "ndjson"):
            self.assertTrue(lines)
            for line in lines:
                self.assertIsInstance(json.loads(line), dict)
        elif form == "tsv":
            self.assertFalse([line for line in lines if line.startswith("{")], text)
            if mode not in ONE_COLUMN:
                self.assertFalse([line for line in lines if "\t" not in line], text)
        elif form == "csv":
            self.assertTrue(text.startswith("key,"), text)
        elif form == "prom":
            self.assertRegex(text, r"(?m)^# TYPE ")

    def test_are_obeyed_or_refused(self):
        for number, (mode, stdin, codes) in enumerate(MODES):
            for form in FORMATS:
                with self.subTest(mode=mode, format=form):
                    done = self.run_in(mode, stdin, form, number)
                    if done.returncode == 2:
                        self.assertNotEqual(form, "human", done.stderr)
                        self.assertRegex(done.stderr.decode(), r"--format.*human, json")
                        continue
                    self.assertIn(done.returncode, codes, done.stderr)
                    self.check(mode, form, done.stdout.decode())

    def test_of_every_tool_are_in_the_table(self):
        named = {mode.split()[0] for mode, _, _ in MODES}
        tools = {path.name for path in pathlib.Path(
            self.environment["PATH"].split(":")[0]).glob("dyn-*")}
        # Those that write a file or a report of their own say which formats they take.
        own = {"dyn-bench": ["run"], "dyn-dump": [], "dyn-load": [], "dyn-merge": []}
        self.assertEqual(tools - named - {"dyn-http", "dyn-redis"}, set(own))  # which print no data
        for tool, verb in own.items():
            usage = self.ok(tool, "--help").decode()
            formats = re.search(r"--format FORMAT +[^:]*:\s([a-z, \n]+)", usage).group(1)
            taken = [word.strip() for word in formats.split(",")]
            for form in FORMATS:
                if form not in taken:
                    refused = self.tool(tool, *verb, "--format", form)
                    self.assertEqual(refused.returncode, 2)
                    self.assertIn(", ".join(taken).encode(), refused.stderr)


if __name__ == "__main__":
    unittest.main()
