#!/usr/bin/env python3
"""dyn-ring out, in and heal, and who has asked for them; against real daemons.

    usage: heal_test.py BIN [TEST...]
"""
import concurrent.futures
import getpass
import itertools
import json
import pathlib
import threading
import unittest

from targets_test import Changing


class Members(Changing):
    def status(self):
        return self.json("dyn-ring", "status")

    def out(self):
        return [node["name"] for node in self.status()["nodes"] if node["out"]]

    def refusal(self, *words):
        done = self.tool("dyn-ring", *words)
        return done.stderr.decode() if done.returncode == 6 else ""

    def is_healthy(self):
        return self.tool("dyn-ring", "check").returncode == 0


class OutAndIn(Members):
    nodes = 4

    def test_a_node_that_is_down_goes_out_and_brings_no_deleted_value_back(self):
        self.ok("bash", "-ec", """dyn-ring prefix one/ --consistent; dyn-ring prefix last/ --last-write-wins --commit
                                  dyn-ring prefix ends/ --ttl 9h --commit""")
        keys = [f"{kind}{number}" for kind in ("k", "one/", "last/", "ends/") for number in range(40)]
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"{key}\tv\n" for key in keys))
        self.ok("dyn-incr", "-w", "3", "count", "7")
        self.ok("dyn-repair", "run")
        self.ok("dyn-cluster", "kill", "n4")
        self.assertIn("is not out", self.refusal("in", "n4"))
        self.assertIn("only 2 members would hold partitions", self.refusal("out", "n4", "n3"))
        self.assertEqual(self.status()["staged"], [])
        self.ring("out", "n4", "--note", "its fan")
        self.ring("commit", "--wait")
        state = self.json("dyn-ring", "check", code=1)
        self.assertEqual(state["degraded_partitions"], 0)
        self.assertIn("n4 is out and does not answer; until it is back, no tombstone is removed", state["reasons"][0])
        self.ok("dyn-del", "--batch", "-", stdin="\n".join(keys[::2]))
        self.ok("dyn-incr", "count", "1")
        self.assertNotEqual(self.tool("dyn-repair", "gc", "--wait", "2s").returncode, 0)

        self.ok("dyn-cluster", "restart", "n4")
        self.eventually(self.is_healthy, "health")
        self.assertEqual((self.status()["nodes"][3]["state"], self.status()["nodes"][3]["partitions"]), ("out", 0))
        self.exits(1, "dyn-ring", "rebalance")
        self.ok("dyn-repair", "gc")
        self.assertEqual(self.ring("heal", "--after", "2s"), b"", "an operator has taken it out")
        self.ring("in", "n4")
        self.ring("commit", "--wait")
        self.assertEqual([node["partitions"] for node in self.status()["nodes"]], [6] * 4)
        self.assertEqual(sorted(self.ok("dyn-keys").decode().split()), sorted(["count", *keys[1::2]]))
        self.assertEqual(self.ok("dyn-get", "count"), b"8")

        caller = f"{getpass.getuser()}@127.0.0.1"
        changes = [change for ring in self.json("dyn-ring", "history")["history"] for change in ring["changes"]]
        self.assertEqual([(one["kind"], one["note"], one["caller"]) for one in changes[-2:]],
                         [("out", "its fan", caller), ("in", "", caller)])
        logs = "".join(path.read_text() for path in pathlib.Path(self.directory).rglob("*log") if path.is_file())
        for command in (f"{caller}: stage out n4", f"{caller}: commit p-", "127.0.0.1: gc", "127.0.0.1: repair run"):
            self.assertIn("command from " + command, logs)


class Heal(Members):
    nodes = 5

    def timer(self, stop):
        while not stop.wait(0.3):
            done = self.tool("dyn-ring", "heal", "--after", "3s", "-q")
            self.assertIn(done.returncode, (0, 6), done.stderr)

    def writer(self, stop):
        acknowledged = []
        for batch in itertools.takewhile(lambda _: not stop.wait(0.1), itertools.count()):
            keys = [f"{kind}{batch}-{number}" for kind in ("k", "one/") for number in range(5)]
            done = self.tool("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"{key}\tv\n" for key in keys))
            acknowledged += keys if done.returncode == 0 else []
        return acknowledged

    def has_all_copies_without(self, names):
        status = self.status()
        return ([node["name"] for node in status["nodes"] if node["out"]] == names and status["moving"] == 0
                and status["degraded_partitions"] == 0)

    def test_five_nodes_lose_two_and_get_them_back_and_nobody_types(self):
        self.ring("prefix", "one/", "--consistent")
        self.ring("set", "n3", "--weight", "500")
        first = self.status()["ring"]
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            timers = [pool.submit(self.timer, stop) for _ in range(2)]
            written = pool.submit(self.writer, stop)
            try:
                self.ok("dyn-cluster", "kill", "n1")
                self.eventually(lambda: self.has_all_copies_without(["n1"]), "the first copies", 120)
                self.ok("dyn-cluster", "kill", "n4")
                self.eventually(lambda: self.has_all_copies_without(["n1", "n4"]), "the second copies", 120)
                self.assertEqual(self.status()["ring"], first + 2, "two timers commit each change once")
                self.ok("dyn-cluster", "restart", "n1")
                self.ok("dyn-cluster", "restart", "n4")
                self.eventually(lambda: self.has_all_copies_without([]) and self.is_healthy(), "health", 120)
            finally:
                stop.set()
        for timer in timers:
            timer.result()
        keys = written.result()
        items = [json.loads(line) for line in self.ok("dyn-get", "--batch", "-", stdin="\n".join(keys)).splitlines()]
        self.assertGreater(len(keys), 100)
        self.assertEqual([item.get("value") for item in items], ["v"] * len(keys))
        status = self.status()
        self.assertEqual([change["kind"] for change in status["staged"]], ["set"])
        self.assertEqual({node["weight"] for node in status["nodes"]}, {100})


class HealRefusals(Members):
    nodes = 5

    def expect_refusal(self, reason, *options):
        ring = self.status()["ring"]
        self.eventually(lambda: reason in self.refusal("heal", "--after", "2s", "--dry-run", *options), reason)
        self.assertIn(reason, self.refusal("heal", "--after", "2s", *options))
        self.assertEqual((self.status()["ring"], self.status()["staged"]), (ring, []))

    def restart(self, *names):
        for name in names:
            self.ok("dyn-cluster", "restart", name)
        self.eventually(self.is_healthy, "health")

    def test_1_it_needs_a_time_and_has_nothing_to_do(self):
        self.exits(2, "dyn-ring", "heal")
        self.assertEqual(self.json("dyn-ring", "heal", "--after", "2s")["out"], [])

    def test_2_two_nodes_are_down(self):
        self.ok("bash", "-ec", "dyn-cluster kill n4; dyn-cluster kill n5")
        self.assertEqual(self.ring("heal", "--after", "1h"), b"")
        self.expect_refusal("n4, n5 are down, which is more than --max 1")
        self.expect_refusal("cannot move while n4, n5 are down", "--max", "2")
        self.restart("n4", "n5")

    def test_3_a_node_was_drained(self):
        self.ring("drain", "n5")
        self.ok("dyn-cluster", "kill", "n5")
        self.expect_refusal("n5 was drained")
        self.restart("n5")

    def test_4_a_dry_run_changes_nothing(self):
        self.ok("dyn-cluster", "kill", "n5")
        self.eventually(lambda: self.ring("heal", "--after", "2s", "--dry-run") == b"out\tn5\n", "silence")
        self.assertEqual((self.out(), self.status()["staged"]), ([], []))
        self.restart("n5")

    def test_5_a_zone_has_no_other_node(self):
        self.ok("bash", "-ec", """dyn-ring set n1 n2 --zone a; dyn-ring set n3 n4 --zone b; dyn-ring set n5 --zone c
                                  dyn-ring commit --wait; dyn-cluster kill n5""")
        self.expect_refusal("zone c has no other node")


if __name__ == "__main__":
    unittest.main()
