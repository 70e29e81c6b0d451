#!/usr/bin/env python3
"""The tools while partitions are lost, against real daemons whose shards were taken away.

    usage: lost_test.py BIN [TEST...]
"""
import json
import pathlib
import shutil
import unittest

from harness import Tools
from support.engines import ENGINE

KINDS = {"plain": b"a", "cache:1": b"b", "expiring": b"c", "counter": b"5", "strong:1": b"d",
         "strong:counter": b"7"}


class Losses(Tools):

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    def json_of(self, code, *words):
        return json.loads(self.exits(code, *words, "--format", "json"))

    def lost(self):
        listed = self.tool("dyn-repair", "lost", "--format", "json").stdout
        return [row["partition"] for row in json.loads(listed)["partitions"]]

    def lose(self, *names):
        """Stops all nodes, removes the shards of some, and waits for the end of their rebuilds."""
        self.ok("dyn-cluster", "stop")
        for name in names:
            for shard in pathlib.Path(self.directory, name).rglob("shard-*"):
                shutil.rmtree(shard)
        self.ok("dyn-cluster", "start", "--nodes", str(self.nodes), "--wait", "60s")
        self.eventually(self.is_settled, "all partitions are lost and rebuilt")

    def is_settled(self):
        nodes = json.loads(self.tool("dyn-repair", "status", "--format", "json").stdout)["nodes"]
        return all(node["lost"] == 16 and node["rebuilding"] == 0 for node in nodes)

    def says_lost(self, code, *words, stdin=b""):
        done = self.tool(*words, stdin=stdin)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout!r} {done.stderr!r}")
        self.assertIn(b"dyn-repair lost", done.stdout + done.stderr, words)
        return done.stdout


class LostOnOneNode(Losses):
    """All data is gone. The steps follow each other, so they are one test."""
    nodes = 1
    daemon_options = ("--engine", ENGINE, "--partitions", "16")

    def test_unknown_is_never_absent_until_the_loss_is_accepted(self):
        self.fill()
        self.lose("n1")
        self.health_fails()
        self.missing_keys_are_errors()
        self.ok("dyn-put", "new:1", "x")
        self.ok("dyn-put", "new:2", "y")
        self.watches_go_on()
        self.listings_are_partial()
        self.ok("dyn-cluster", "restart", "n1")
        self.says_lost(8, "dyn-get", "plain")
        self.the_dump_is_restored()
        self.the_loss_is_accepted()

    def fill(self):
        self.ok("dyn-ring", "prefix", "strong:", "--consistent")
        self.ok("dyn-ring", "prefix", "cache:", "--last-write-wins")
        self.ok("dyn-ring", "commit", "--wait")
        for key in ("plain", "cache:1", "strong:1"):
            self.ok("dyn-put", key, KINDS[key].decode())
        self.ok("dyn-put", "--ttl", "1h", "expiring", "c")
        self.ok("dyn-incr", "counter", "5")
        self.ok("dyn-incr", "strong:counter", "7")
        self.ok("dyn-dump", "-o", "good.dump")
        self.ok("dyn-lock", "job", "--", "true")
        self.ok("dyn-put", "after-the-dump", "x")
        self.assertEqual(self.ok("dyn-repair", "lost"), b"")
        self.ok("dyn-repair", "lost", "accept")
        self.assertIsNone(self.json_of(0, "dyn-repair", "status")["nodes"][0]["scrub_age_ms"])
        self.ok("dyn-repair", "scrub")
        self.assertGreaterEqual(self.json_of(0, "dyn-repair", "status")["nodes"][0]["scrub_age_ms"], 0)

    def health_fails(self):
        self.assertEqual(self.exits(1, "dyn-ring", "check"),
                         b"16 partitions are lost: keys may be missing; next: dyn-repair lost\n")
        self.assertFalse(json.loads(self.tool("dyn-top", "--once", "--format", "json").stdout)["healthy"])
        self.assertIn(b"degraded: 16 partitions are lost", self.tool("dyn-ring", "status").stdout)
        self.assertIn(b"16 partitions are lost", self.ok("dyn-ring", "report", "--html", "-"))
        self.ok("dyn-ring", "wait")
        for command in ("lost", "status", "scrub"):
            self.says_lost(1, "dyn-repair", command)
        row = self.exits(1, "dyn-repair", "lost", "--partition", "3", "--format", "tsv")
        self.assertRegex(row, rb"\A3\t\d{4}-\S+Z\tn1\t0\n\Z")
        metrics = self.ok("dyn-stats", "--format", "prom").decode()
        for line in ('dynamo_partitions_lost{node="n1"} 16', "dynamo_partitions_lost gauge",
                     "dynamo_scrub_age_seconds gauge", "dynamo_storage_lost_partitions_total counter"):
            self.assertIn(line, metrics)

    def missing_keys_are_errors(self):
        for key in KINDS:
            for words in (("dyn-get", key), ("dyn-get", "--replicas", key),
                          ("dyn-get", "--wait-until", "absent", key),
                          ("dyn-put", "--create", key, "x"), ("dyn-del", "--if-present", key),
                          ("dyn-update", key, "--", "echo", "x"), ("dyn-merge", key, "--with", "cat")):
                self.says_lost(8, *words)
        self.says_lost(8, "dyn-incr", "strong:counter")
        self.says_lost(8, "dyn-lock", "job", "--", "touch", "locked")
        self.assertFalse(self.path("locked").exists())
        self.says_lost(8, "dyn-lock", "job", "--show")
        item = json.loads(self.says_lost(7, "dyn-get", "--batch", "-", stdin="plain\n"))
        self.assertNotIn("value", item)

    def watches_go_on(self):
        for watched in (("plain", "new:1"), ("--prefix", "new:1")):
            done = self.tool("dyn-watch", "--current", "--once", *watched)
            self.assertEqual((done.returncode, done.stdout), (7, b"value     new:1  x\n"))
            self.assertEqual(done.stderr.count(b"dyn-repair lost"), 1, done.stderr)

    def listings_are_partial(self):
        self.assertEqual(sorted(self.says_lost(7, "dyn-keys").split()), [b"new:1", b"new:2"])
        self.assertEqual(self.says_lost(7, "dyn-keys", "--count"), b"2\n")
        self.assertEqual(self.says_lost(7, "dyn-get", "--prefix", "new:1", "--format", "tsv"),
                         b"new:1\tx\n")
        self.says_lost(7, "dyn-get", "--prefix", "new:", "--to-dir", "files")
        self.assertEqual(self.path("files/2").read_text(), "y")
        self.ok("dyn-load", "--from-dir", "files", "--prefix", "strong:file:")
        self.assertEqual(self.ok("dyn-get", "strong:file:2"), b"y")
        self.says_lost(7, "dyn-del", "--prefix", "new:2", "--yes")
        self.says_lost(8, "dyn-get", "new:2")

        good = self.path("good.dump").read_bytes()
        told = self.json_of(7, "dyn-dump", "-o", "good.dump")
        self.assertEqual((told["records"], told["unread_partitions"]), (4, 16))
        self.assertEqual(self.path("good.dump").read_bytes(), good)
        self.exits(7, "dyn-load", "--verify", "good.dump.incomplete")

    def the_dump_is_restored(self):
        self.assertIn(b"plain", self.says_lost(7, "dyn-merkle-diff", "@good.dump", "--keys").split())
        self.assertEqual(set(self.exits(1, "dyn-load", "--dry-run", "good.dump").decode().split()),
                         set(KINDS))
        self.ok("dyn-load", "good.dump")
        self.assertEqual({key: self.ok("dyn-get", key).strip() for key in KINDS}, KINDS)
        self.says_lost(8, "dyn-get", "after-the-dump")

    def the_loss_is_accepted(self):
        self.assertIn(b"--yes", self.tool("dyn-repair", "lost", "accept").stderr)
        self.exits(6, "dyn-repair", "lost", "accept")
        for words in (("acept",), ("--yes",), ("--partition", "16")):
            self.exits(2, "dyn-repair", "lost", *words)
        told = self.json_of(0, "dyn-repair", "lost", "accept", "--yes", "--partition", "0")
        self.assertEqual((told["accepted"], self.lost()), ([0], list(range(1, 16))))
        self.ok("dyn-dump", "--partition", "0")
        self.ok("dyn-repair", "lost", "accept", "--yes")
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-repair", "lost")
        self.ok("dyn-ring", "check")
        self.exits(1, "dyn-get", "after-the-dump")
        self.ok("dyn-lock", "job", "--", "true")
        self.ok("dyn-dump", "-o", "good.dump")


class LostOnTwoOfThree(Losses):
    """The third copy is left, but it need not have been one of the W copies of a write."""
    nodes = 3
    daemon_options = ("--engine", ENGINE, "--partitions", "16")

    def test_the_loss_follows_the_ring_and_is_accepted_while_a_node_is_down(self):
        keys = [f"kept:{number}" for number in range(50)]
        self.ok("dyn-put", "-w", "3", "--batch", "-", "--format", "tsv",
                stdin="".join(f"{key}\tx\n" for key in keys))
        self.lose("n1", "n2")
        self.assertEqual(self.ok("dyn-get", *keys), b"x" * 50)
        self.assertEqual(self.exits(1, "dyn-ring", "check").count(b"are lost"), 1)
        self.says_lost(7, "dyn-merkle-diff", "n1", "n3")
        self.ok("dyn-ring", "drain", "n1")
        self.ok("dyn-ring", "undrain", "n1")

        self.ok("dyn-ring", "join", self.ok("dyn-cluster", "add").decode().strip())
        self.ok("dyn-ring", "commit", "--wait")
        self.eventually(self.is_settled, "the new member knows of the loss")
        self.assertEqual(sorted(self.says_lost(7, "dyn-keys").decode().split()), sorted(keys))
        for number in range(50):
            self.says_lost(8, "dyn-get", f"missing:{number}")

        self.ok("dyn-cluster", "kill", "n3")
        self.exits(1, "dyn-repair", "lost")
        self.assertEqual(len(self.json_of(7, "dyn-repair", "lost", "accept", "--yes")["accepted"]), 16)
        self.exits(7, "dyn-repair", "lost")
        self.exits(1, "dyn-get", "missing:0")
        self.ok("dyn-cluster", "restart", "n3")
        self.eventually(lambda: self.tool("dyn-repair", "lost").returncode == 0, "n3 has learned it")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "the ring is healthy")


if __name__ == "__main__":
    unittest.main()
