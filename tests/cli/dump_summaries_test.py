#!/usr/bin/env python3
"""What the summaries say, with every kind of key: the root of a dump, and the changes of a load.

    usage: dump_summaries_test.py BIN [TEST...]
"""
import hashlib
import json
import pathlib
import time
import unittest

from backups_test import BackupTools

PREFIXES = ("plain/", "last/", "strong/")
CHECKSUM_BYTES = 16


class EveryKind(BackupTools):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for rule in (("last/", "--last-write-wins", "--commit"), ("strong/", "--consistent")):
            cls.tool("dyn-ring", "prefix", *rule).check_returncode()

    def json(self, *words, stdin=b""):
        return json.loads(self.ok(*words, "--format", "json", stdin=stdin))

    def write(self, value):
        for prefix in PREFIXES:
            for key in ("value", "doomed"):
                self.ok("dyn-put", prefix + key, value)
            self.ok("dyn-put", "--ttl", "10h", prefix + "session", value)
        self.ok("dyn-put", "--blind", "plain/siblings", value)
        for key in ("plain/counter", "strong/counter"):
            self.ok("dyn-incr", key)
        self.ok("dyn-lock", "job", "--", "true")

    def delete(self):
        self.ok("dyn-del", *(prefix + "doomed" for prefix in PREFIXES))

    def restart(self):
        """Later writes have a new actor, so tombstone GC has clocks to compact."""
        self.ok("dyn-cluster", "restart", "n1")
        self.eventually(lambda: self.tool("dyn-get", "strong/value").returncode == 0, "a quorum")


class DumpRoots(EveryKind):
    def full_dumps(self):
        """Returns the root of a dump that follows no other, and the summaries of two that do; or None
        if the GC of consistent keys has changed a tombstone meanwhile."""
        root = self.json("dyn-dump", "-o", "alone")["root"]
        summaries = [self.json("dyn-dump", "--into", "all", "--full") for _ in range(2)]
        return (root, summaries) if self.json("dyn-dump", "-o", "alone")["root"] == root else None

    def test_full_dumps_of_an_unchanged_cluster_have_one_root(self):
        roots = []
        for changes in ([lambda: self.write("first")], [self.restart, lambda: self.write("second"), self.collect],
                        [self.delete], [self.collect]):
            for change in changes:
                change()
            root, summaries = self.eventually(self.full_dumps, "a moment without GC")
            roots.append(root)
            for summary in summaries:
                verified = self.json("dyn-load", "--verify", summary["file"])
                self.assertEqual((summary["root"], verified["root"]), (root, root))
            following = self.json("dyn-dump", "--into", "all")["file"]
            self.assertEqual(self.json("dyn-load", "--verify", following)["since"]["root"], root)
            self.ok("dyn-load", "--verify", summaries[-1]["file"], following)
        self.assertEqual(len(set(roots[:3])), 3)
        self.assertEqual(set(self.listed(0, "all", "state")), {"sound"})

    def test_a_wrong_content_root_is_damage(self):
        self.ok("dyn-put", "strong/value", "x")
        self.ok("dyn-dump", "-o", "older")
        self.ok("dyn-dump", "--since", "older", "--full", "-o", "newer")
        file = pathlib.Path(self.scratch, "newer")
        dump = bytearray(file.read_bytes())
        trailer = int.from_bytes(dump[-CHECKSUM_BYTES - 8:-CHECKSUM_BYTES], "big")
        dump[dump.index(b"content_root", trailer) + 20] ^= 1
        dump[-CHECKSUM_BYTES:] = hashlib.sha256(dump[trailer:-CHECKSUM_BYTES]).digest()[:CHECKSUM_BYTES]
        file.write_bytes(dump)
        self.assertIn("does not match its records", self.says(8, "dyn-load", "--verify", "newer"))


class LoadCounts(EveryKind):
    def changes(self, name, *there):
        """Loads the dump, compares the counts with those of its dry run, and returns the listed keys."""
        dry_run = self.tool("dyn-load", *there, "--dry-run", "--format", "json", name)
        keys, announced = dry_run.stdout.decode().split(), json.loads(dry_run.stderr.splitlines()[-1])
        loaded = self.json("dyn-load", *there, name)
        self.assertEqual((loaded["changed"], loaded["kept_away"]), (len(keys), announced["kept_away"]), keys)
        return set(keys)

    def test_an_expired_value_is_no_change(self):
        ttl = 5
        keys = [f"{prefix}brief" for prefix in PREFIXES]
        while True:
            began = time.monotonic()
            self.ok("dyn-put", "--batch", "-", "--format", "tsv", "--ttl", f"{ttl}s",
                    stdin="".join(f"{key}\tx\n" for key in keys))
            self.ok("dyn-dump", *(f"--prefix={key}" for key in keys), "-o", "brief")
            if time.monotonic() - began < ttl:
                break
            ttl *= 2
        self.eventually(lambda: all(self.tool("dyn-get", key).returncode == 1 for key in keys), "the expiry")
        for there in ((), (self.another(),)):
            for _ in range(2):
                self.assertEqual(self.changes("brief", *there), set())
                self.collect(*there)

    def test_what_tombstone_gc_has_removed_is_no_change(self):
        self.write("first")
        self.restart()
        self.write("second")
        self.delete()
        self.ok("dyn-dump", "-o", "before")
        self.collect()
        self.assertEqual(self.changes("before"), set())
        self.ok("dyn-del", "plain/value", "last/value")
        self.assertEqual(self.changes("before"), set())
        self.collect()
        self.assertEqual(self.changes("before"), {"plain/value", "last/value"})
        there = self.another()
        self.assertLessEqual({"plain/doomed", "strong/value", "plain/counter"}, self.changes("before", there))
        self.collect(there)
        self.assertEqual(self.changes("before", there), set())

    def test_a_value_that_loses_to_a_later_one_is_no_change(self):
        self.write("dumped")
        self.ok("dyn-dump", "-o", "early")
        there = self.another()
        self.ok("dyn-ring", there, "prefix", "last/", "--last-write-wins", "--commit")
        self.ok("dyn-ring", there, "prefix", "strong/", "--consistent")
        for key in ("plain/value", "last/value"):
            self.ok("dyn-put", there, key, "later")
        self.assertEqual(self.changes("early", there) & {"plain/value", "last/value"}, {"plain/value"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
