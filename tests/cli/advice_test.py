#!/usr/bin/env python3
"""A command that a message suggests works when it is pasted into a shell.

    usage: advice_test.py BIN [TEST...]
"""
import pathlib
import re
import unittest

from harness import Tools

AWKWARD = "anna's $cart (1)"


class Advice(Tools):
    nodes = 1

    def suggested(self, pattern, *words):
        message = self.tool(*words).stderr.decode()
        self.assertRegex(message, pattern)
        return re.search(pattern, message)[1]

    def paste(self, line):
        return self.ok("sh", "-ec", line).decode()

    def test_a_prefix_without_its_option_or_with_a_star(self):
        self.ok("dyn-put", f"{AWKWARD}:7", "milk")
        for words in ([AWKWARD], ["--prefix", f"{AWKWARD}*"]):
            option = self.suggested(r"write (--prefix [^;\n]*)", "dyn-keys", *words)
            self.assertEqual(self.paste(f"dyn-keys {option}"), f"{AWKWARD}:7\n")

    def test_a_folder_of_dumps_without_its_at_sign(self):
        self.ok("dyn-dump", "--into", AWKWARD)
        for others in ([], ["n1"], ["--all-replicas"], [f"@{AWKWARD}"]):
            side = self.suggested(r"write (@[^;\n]*)", "dyn-merkle-diff", AWKWARD, *others)
            self.paste(f"dyn-merkle-diff {side}")

    def test_a_missing_context_file(self):
        self.ok("dyn-put", "KEY", "old")
        put = ("dyn-put", "-C", f"{AWKWARD}.ctx", "KEY", "new")
        self.paste(self.suggested("; (dyn-get .*) writes one", *put))
        self.ok(*put)

    def test_a_key_file_that_others_can_read(self):
        file = pathlib.Path(self.scratch, f"{AWKWARD}.key")
        self.ok("dyn-keygen", file)
        file.chmod(0o644)
        self.paste(self.suggested("run (chmod .*), or", "dyn-keygen", "--public", file))
        self.ok("dyn-keygen", "--public", file)

    def test_the_directory_of_a_cluster_with_key_pairs(self):
        cluster = ("dyn-cluster", "--dir", f"{AWKWARD}.cluster")
        self.addCleanup(self.ok, *cluster, "clean")
        line = self.suggested("next: (.*)", *cluster, "start", "--nodes", "1", "--keys",
                              "--base-port", str(self.base + 10))
        self.assertIn(f":{self.base + 10}", self.paste(f"{line}; dyn-ring members"))

    def test_the_list_of_rules_explains_the_state_open(self):
        self.ok("dyn-ring", "prefix", "lock:", "--consistent")
        self.assertIn(b"open: the keys are strongly consistent", self.tool("dyn-ring", "prefix").stderr)
        self.assertEqual(self.tool("dyn-ring", "prefix", "--format", "tsv").stderr, b"")


if __name__ == "__main__":
    unittest.main()
