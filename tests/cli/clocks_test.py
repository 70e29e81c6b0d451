#!/usr/bin/env python3
"""The clock of a tool's host decides nothing, and one wrong clock among the nodes next to nothing.

    usage: clocks_test.py BIN [TEST...]
"""
import datetime
import json
import pathlib
import sys
import time
import unittest

from harness import Daemon, Tools, with_wrong_clock

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "redis"))

from gateway import OK, Gateways  # noqa: E402

HOUR = 3600
KEYS = ("plain", "last:k", "one:k")


class CallerClocks(Gateways):
    def expiries(self, key):
        got = json.loads(self.ok("dyn-get", "--stat", "--format", "json", "-r", "3", key))
        return {version["ends_ms"] for version in got["versions"] if not version["tombstone"]}

    def test_rewrites_keep_the_expiry_to_the_millisecond(self):
        for error in (HOUR, -HOUR):
            wrong = with_wrong_clock(error)
            for key in KEYS:
                self.ok("dyn-put", "--ttl", "30m", key, "1")
                before = self.expiries(key)
                self.ok(*wrong, "dyn-update", key, "--", "tr", "1", "2")
                self.assertEqual((self.ok("dyn-get", key), self.expiries(key)), (b"2", before))
                self.assertAlmostEqual(int(self.ok(*wrong, "dyn-get", "--ttl", key)), 1700, delta=100)
            self.ok("dyn-put", "--blind", "--ttl", "40m", "plain", "3")
            last = max(self.expiries("plain"))
            self.ok(*wrong, "dyn-merge", "plain", "--with", "cat")
            self.assertEqual(self.expiries("plain"), {last})

    def test_dumps_loads_and_diffs_go_by_the_cluster(self):
        fast, slow = with_wrong_clock(HOUR), with_wrong_clock(-HOUR)
        keys = [f"{key}:saved" for key in KEYS]
        for key in keys:
            self.ok("dyn-put", "--ttl", "30m", key, "saved")
        before = list(map(self.expiries, keys))
        began = time.time()
        self.ok(*slow, "dyn-dump", "--into", "folder")
        [dump] = pathlib.Path(self.scratch, "folder").glob("*.dump*")
        dated = datetime.datetime.strptime(dump.name[:17] + "Z", "%Y-%m-%dT%H%M%S%z")
        self.assertAlmostEqual(dated.timestamp(), began, delta=600)
        for key in keys:
            self.ok("dyn-del", key)
        self.ok(*fast, "dyn-dump", "-o", "later.dump")
        for other in ((), ("@later.dump",)):
            found = self.exits(1, *fast, "dyn-merkle-diff", "--values", f"@{dump}", *other)
            self.assertEqual(found.count(b":saved"), len(keys), found)
        self.ok(*fast, "dyn-load", "--restore", "deleted", str(dump))
        self.assertEqual(list(map(self.expiries, keys)), before)

    def test_a_lock_is_dated_and_shown_in_cluster_time(self):
        for error in (HOUR, -HOUR):
            shown = json.loads(self.ok(*with_wrong_clock(error), "dyn-lock", f"job{error}", "--",
                                       "dyn-lock", "--show", f"job{error}", "--format", "json"))
            self.assertTrue(shown["held"])
            self.assertAlmostEqual(datetime.datetime.fromisoformat(shown["since"]).timestamp(), time.time(),
                                   delta=600)

    def test_gateways_keep_and_show_the_expiry_of_the_cluster(self):
        callers = [self.connect(self.serve("one:", before=with_wrong_clock(error))) for error in (HOUR, -HOUR)]
        self.assertEqual(callers[0]("set", "hits", 0, "ex", 900), OK)
        [expiry] = self.expiries("one:hits")
        for count in range(1, 41):
            self.assertEqual(callers[count % 2]("incr", "hits"), (":", count))
        for caller in callers:
            self.assertEqual(int(caller("pexpiretime", "hits")[1]), expiry)
            self.assertAlmostEqual(int(caller("ttl", "hits")[1]), 800, delta=100)
            self.assertEqual(caller("set", "until", 1, "pxat", expiry), OK)
            self.assertEqual(self.expiries("one:until"), {expiry})


class NodeClocks(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os")

    def test_a_node_that_is_three_seconds_fast_is_named_and_follows_the_others(self):
        address = f"127.0.0.1:{self.base + 30}"
        fast = Daemon("fast", f"{self.scratch}/fast.log",
                      [*with_wrong_clock(3), "dynamod", "--data-dir", f"{self.scratch}/fast", "--name", "fast",
                       "--listen", address, "--seeds", f"127.0.0.1:{self.base + 1}", "--durability", "os"],
                      self.environment)
        self.addCleanup(fast.kill)
        fast.start()
        self.ok("dyn-ring", "join", address)
        self.ok("dyn-ring", "commit", "--wait")
        self.eventually(lambda: b"the clock of fast differs" in self.tool("dyn-ring", "check").stderr, "a note")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")
        for number in range(8):
            began = time.time()
            self.ok("dyn-put", "--seed", address, "--ttl", "1h", f"k{number}", "v")
            ended = time.time()
            [version] = json.loads(self.ok("dyn-get", "--stat", "--format", "json", f"k{number}"))["versions"]
            for written in (version["wall_ms"] / 1000, version["ends_ms"] / 1000 - HOUR):
                self.assertTrue(began - 0.25 <= written <= ended + 0.25, (began, written, ended))


if __name__ == "__main__":
    unittest.main()
