#!/usr/bin/env python3
"""Incremental dumps, the rules in dumps, and comparisons of dumps and of clusters.

    usage: chains_test.py BIN [TEST...]
"""
import json
import pathlib
import unittest

from harness import BIN, Tools
from support import LocalCluster

KEYS = 3000


class Chains(Tools):
    """The tests go on with the dumps that the one before has left."""
    daemon_options = ("--partitions", "8", "--durability", "os")

    def another(self, name):
        """Starts an empty cluster with other partitions, and returns its seed."""
        folder = pathlib.Path(self.scratch, name)
        folder.mkdir()
        cluster = LocalCluster(BIN, folder, 1)
        self.addClassCleanup(cluster.clean)
        cluster.start("--partitions", "4", "--durability", "os")
        return cluster.addresses[0]

    def says(self, code, *words):
        done = self.tool(*words)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout!r} {done.stderr!r}")
        return done.stderr.decode()

    def dump(self, name, *options, code=0):
        """Returns the number of its records."""
        return json.loads(self.exits(code, "dyn-dump", "-o", name, "--format", "json", *options))["records"]

    def forget_deletes(self):
        self.eventually(lambda: self.tool("dyn-repair", "gc").returncode == 0 and
                        not self.ok("dyn-keys", "--tombstones"), "the tombstones are gone", 120)

    def test_1_an_empty_cluster_gets_the_rules(self):
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        self.ok("dyn-ring", "prefix", "session:", "--ttl", "8h")
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"k{n}\tfirst\n" for n in range(KEYS)))
        for key in ("seat:1", "seat:2", "session:1"):
            self.ok("dyn-put", key, "first")
        for key in ("visits", "reset"):
            self.ok("dyn-incr", key, "40")
        self.assertEqual(self.dump("0.dump"), KEYS + 5)
        self.assertRegex(self.says(0, "dyn-load", "--verify", "0.dump"),
                         r"^DUMP 2\S+Z  cluster dynamo .* N=3 R=2 W=2\nRULE seat: consistent\nRULE session: ttl 8h\n")
        # The follower loads this version later than the source writes the next.
        self.ok("dyn-put", "seat:1", "second")
        type(self).follower = self.another("follower")
        self.ok("dyn-load", "--seed", self.follower, "0.dump")
        self.assertEqual(self.ok("dyn-ring", "prefix", "--seed", self.follower), self.ok("dyn-ring", "prefix"))

    def test_2_a_cluster_with_keys_is_warned(self):
        used = self.another("used")
        self.ok("dyn-put", "--seed", used, "seat:9", "taken")
        self.assertIn("seat: consistent: 1 key is stored", self.says(6, "dyn-load", "-s", used, "--rules", "apply", "0.dump"))
        self.assertIn("lacks rules of the dump: session: ttl 8h;",
                      self.says(0, "dyn-load", "-q", "-s", used, "--prefix", "session:", "0.dump"))

    def test_3_a_dump_has_only_what_changed_also_without_tombstones(self):
        self.ok("dyn-put", "k1", "second")
        self.ok("dyn-put", "new", "first")
        self.ok("dyn-incr", "visits", "2")
        for key in ("k2", "k3", "reset", "seat:2"):
            self.ok("dyn-del", key)
        self.forget_deletes()
        self.ok("dyn-put", "k3", "again")
        self.ok("dyn-incr", "reset", "7")
        self.assertEqual(self.dump("1.dump", "--since", "0.dump"), 8)
        self.assertEqual(self.dump("2.dump", "--since", "1.dump"), 0)
        # The old dump brings k2 back with the dot that the chain has seen deleted.
        self.ok("dyn-load", "--prefix", "k2", "0.dump")
        self.ok("dyn-cluster", "kill", "n2")
        self.ok("dyn-del", "new")
        self.assertEqual(self.dump("3.dump", "--since", "2.dump"), 2)
        self.ok("dyn-cluster", "restart", "n2")

    def test_4_a_missing_link_is_refused(self):
        for dumps in (("0.dump", "2.dump"), ("3.dump",), ("--restore", "all", "1.dump")):
            self.assertIn("a link is missing", self.says(2, "dyn-load", "--seed", self.follower, *dumps))
        self.assertIn("a link is missing", self.says(2, "dyn-load", "--seed", self.another("empty"), "1.dump"))
        self.ok("sh", "-c", "mkdir alone && cp 3.dump alone")
        self.assertIn("not in the same directory", self.says(2, "dyn-dump", "--since", "alone/3.dump", "-o", "x"))
        self.assertIn("cannot replace it", self.says(2, "dyn-dump", "--since", "3.dump", "-o", "0.dump"))
        self.assertIn("another cluster", self.says(2, "dyn-dump", "-s", self.follower, "--since", "3.dump", "-o", "x"))

    def test_5_a_chain_loads_to_the_state_of_a_full_dump(self):
        self.assertEqual(len(self.exits(1, "dyn-merkle-diff", "--with-cluster", self.follower, "--keys").split()), 6)
        for dump in ("1.dump", "2.dump", "3.dump"):
            self.ok("dyn-load", "--seed", self.follower, dump)
        whole = self.another("whole")
        self.ok("dyn-load", "--seed", whole, "3.dump", "1.dump", "0.dump", "2.dump")
        for seed in (self.follower, whole):
            self.ok("dyn-merkle-diff", "--with-cluster", seed)
            self.assertEqual([self.ok("dyn-get", "--seed", seed, key) for key in ("k2", "k3", "reset", "visits", "seat:1")],
                             [b"first", b"again", b"7", b"42", b"second"])
        self.assertIn(" 0 changed", self.says(0, "dyn-load", "0.dump", "1.dump", "2.dump", "3.dump"))
        self.dump("full.dump")
        self.ok("dyn-merkle-diff", "--seed", "127.0.0.1:1", "@3.dump", "@full.dump")
        self.assertEqual(self.exits(1, "dyn-merkle-diff", "@0.dump", "@1.dump", "--prefix", "k", "--format", "tsv").count(b"\n"), 3)

    def test_6_a_full_link_ends_the_need_for_the_others(self):
        self.ok("dyn-del", "k4")
        self.forget_deletes()
        self.ok("gzip", "0.dump", "1.dump")
        self.dump("alone/4.dump", "--since", "3.dump", "--full")
        self.ok("dyn-put", "k5", "second")
        self.assertEqual(self.dump("alone/5.dump", "--since", "alone/4.dump"), 1)
        self.ok("dyn-load", "--seed", self.follower, "alone/4.dump", "alone/5.dump")
        self.ok("dyn-merkle-diff", "--with-cluster", self.follower)

    def test_7_a_damaged_index_or_record_is_noticed(self):
        path = pathlib.Path(self.scratch, "alone/5.dump")
        intact = path.read_bytes()
        for at in (intact.index(b"second"), len(intact) - 40):
            path.write_bytes(intact[:at] + bytes([intact[at] ^ 1]) + intact[at + 1:])
            self.assertIn("5.dump", self.says(8, "dyn-dump", "--since", "alone/5.dump", "-o", "x"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
