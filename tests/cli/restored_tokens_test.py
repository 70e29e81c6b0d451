#!/usr/bin/env python3
"""Strongly consistent keys and locks in a cluster that loads the dump of one whose fencing tokens were far ahead.

    usage: restored_tokens_test.py BIN [TEST...]
"""
import unittest

from backups_test import BackupTools


class RestoredTokens(BackupTools):
    nodes = 2

    @classmethod
    def setUpClass(cls):
        """A removal without a majority puts the tokens 35 years ahead of the clock."""
        super().setUpClass()
        for words in (("dyn-ring", "prefix", "strong/", "--consistent"), ("dyn-cluster", "kill", "n2")):
            cls.tool(*words).check_returncode()

    def setUp(self):
        if b"n2" in self.tool("dyn-ring", "status", "--format", "tsv").stdout:
            self.eventually(lambda: self.tool("dyn-ring", "remove", "n2", "--lost", "--without-majority").returncode == 0,
                            "n2 to count as down")
            self.ok("dyn-ring", "commit", "--accept-loss", "8", "--wait")
            self.ok("dyn-repair", "lost", "accept", "--yes")
        self.eventually(lambda: self.tool("dyn-lock", "job", "--", "true").returncode == 0, "a lock")

    def token(self, *there):
        return int(self.ok("dyn-lock", *there, "job", "--", "printenv", "DYN_LOCK_TOKEN"))

    def test_a_second_load_undoes_no_write(self):
        for key in ("changed", "deleted", "followed"):
            self.ok("dyn-put", "strong/" + key, "old")
        first = self.dump_into("chain")
        there = self.another()
        self.ok("dyn-load", there, first)
        for key in ("changed", "deleted", "followed"):
            self.ok("dyn-put", "strong/" + key, "later in the source")
        self.dump_into("chain")
        self.ok("dyn-put", there, "strong/changed", "new")
        self.ok("dyn-del", there, "strong/deleted")
        for dumps, followed in ((first, b"old"), ("chain", b"later in the source"), (first, b"later in the source")):
            self.ok("dyn-load", there, dumps)
            self.assertEqual(self.ok("dyn-get", there, "strong/changed"), b"new")
            self.exits(1, "dyn-get", there, "strong/deleted")
            self.assertEqual(self.ok("dyn-get", there, "strong/followed"), followed)
            self.ok("dyn-load", there, "--dry-run", dumps)

    def test_a_chain_deletes_and_creates_a_key_after_gc(self):
        there = self.another()
        for value in (b"first", None, b"second"):
            if value:
                self.ok("dyn-put", "strong/again", value)
            else:
                self.ok("dyn-del", "strong/again")
                self.collect()
            self.ok("dyn-load", there, self.dump_into("standby"))
            self.assertEqual(self.exits(0 if value else 1, "dyn-get", there, "strong/again"), value or b"")
        self.ok("dyn-del", "strong/again")

    def test_tokens_go_on_for_a_lock_that_the_dump_lacks(self):
        self.ok("dyn-put", "plain", "value")
        self.ok("dyn-dump", "--prefix", "plain", "-o", "plain.dump")
        last = self.token()
        there = self.another()
        self.assertLess(self.token(there), last)
        self.assertEqual(self.says(0, "dyn-load", "-q", there, "plain.dump"), "")
        self.assertGreater(self.token(there), last)
        self.assertEqual(self.ok("dyn-keys", there), b"plain\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
