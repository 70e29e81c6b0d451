#!/usr/bin/env python3
"""Changes of the ring that follow each other, their end, and their limits; against real daemons.

    usage: targets_test.py BIN [TEST...]
"""
import fcntl
import os
import pathlib
import subprocess
import time
import unittest

from moves_test import Loaded


class Changing(Loaded):
    def ring(self, *words):
        return self.ok("dyn-ring", *words)

    def join(self, count=1):
        addresses = [self.ok("dyn-cluster", "add").decode().strip() for _ in range(count)]
        self.eventually(lambda: self.tool("dyn-ring", "join", *addresses).returncode == 0, "a join")

    def stat(self, node, name):
        return float(self.ok("dyn-stats", "--node", node, "--format", "tsv", name).split()[-1])

    def states(self):
        return {row["node"]: row["blocker"] for row in self.json("dyn-ring", "transfers")["transfers"]}

    def expect_all_keys(self, count):
        keys = "".join(f"k{number}\n" for number in range(count))
        self.assertEqual(self.ok("dyn-get", "--batch", "-", stdin=keys).count(b'"value"'), count)


class NewTargets(Changing):
    def test_three_changes_are_under_way_and_a_fourth_waits(self):
        self.load(4000, 1000)
        self.ring("throttle", "--moves", "pause")
        self.join()
        self.ring("commit")
        self.assertEqual(self.states(), {"n4": "the moves of n4 are paused"})
        self.join()
        plan = self.json("dyn-ring", "plan")
        self.assertEqual(plan["moves"], sum(node["owns_after"] for node in plan["nodes"][3:]),
                         "the copies of both joiners are still to be made")
        self.ring("commit", "--plan", plan["plan"])
        self.ring("set", "n5", "--weight", "1")
        self.ring("commit")
        self.ring("set", "n5", "--weight", "1000")
        refused = self.tool("dyn-ring", "commit")
        self.assertEqual(refused.returncode, 6)
        self.assertIn(b"3 changes are under way", refused.stderr)
        self.exits(1, "dyn-ring", "ok-to-stop", "n1")
        self.expect_all_keys(4000)

        self.ring("cancel")
        self.assertEqual([node["weight"] for node in self.json("dyn-ring", "status")["nodes"]], [100] * 5)
        self.ring("throttle", "--moves", "auto")
        self.ring("wait")
        self.ok("dyn-merkle-diff", "--all-replicas")

        self.ring("throttle", "--moves", "pause")
        self.join()
        self.ring("commit")
        self.ok("dyn-cluster", "kill", "n6")
        spare = self.ok("dyn-cluster", "add").decode().strip()
        self.eventually(lambda: self.tool("dyn-ring", "replace", "n6", spare, "--lost").returncode == 0, "silence")
        self.ring("commit")
        self.ring("leave", "n7")
        self.assertEqual(self.json("dyn-ring", "plan")["moves"], 0, "the old owners still have everything")
        self.ring("throttle", "--moves", "auto")
        self.ring("commit", "--wait")
        self.expect_all_keys(4000)


class SlowestJoiner(Changing):
    def test_the_change_waits_for_it(self):
        self.load(2000, 1000)
        self.join(3)
        self.ring("leave", "n1", "n2", "n3")
        self.ring("throttle", "--moves", "pause", "--node", "n6")
        self.ring("commit")
        self.eventually(lambda: min(self.stat(node, "moves.records") for node in ("n4", "n5")) == 2000, "two copies")
        # Rounds of gossip, in which their notes would have ended the change.
        rounds = self.stat("n4", "gossip.sent") + 3
        self.eventually(lambda: self.stat("n4", "gossip.sent") >= rounds, "gossip")
        self.assertEqual(self.json("dyn-ring", "status")["moving"], 8)
        self.assertEqual(self.states()["n4"], "waits for n6: the moves of n6 are paused")
        self.ring("throttle", "--moves", "auto")
        self.ring("wait")
        self.assertEqual(self.stat("n6", "partitions.rebuilding"), 0)


class DyingJoiner(Changing):
    def test_the_wait_says_that_its_copies_are_missing(self):
        self.load(2000, 1000)
        self.join(1)
        self.ring("throttle", "--moves", "pause")
        with subprocess.Popen(["dyn-ring", "commit", "--wait"], env=self.environment, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as commit:
            self.eventually(lambda: self.json("dyn-ring", "status")["moving"], "the commit")
            self.ok("dyn-cluster", "kill", "n4")
            self.assertIn(b"keeps its old setting", self.tool("dyn-ring", "throttle", "--moves", "auto").stderr)
            self.assertIn("n4 is down, and gets the copies that it lacks", commit.communicate()[1].decode())


class OutdatedPlans(Changing):
    # With few partitions, the leave is sometimes planned alike before and after the copies.
    daemon_options = ("--partitions", "64", "--durability", "os")

    def test_a_commit_plans_again_when_copies_have_arrived(self):
        self.load(2000, 1000)
        self.join(2)
        self.ring("commit", "--wait")
        self.ring("throttle", "--moves", "pause")
        self.join()
        self.ring("commit")
        self.ring("leave", "n6")
        # A full pipe holds the command when it prints its plan.
        reader, writer = os.pipe()
        os.write(writer, b"\n" * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
        with subprocess.Popen(["dyn-ring", "commit"], env=self.environment, stdout=subprocess.DEVNULL,
                              stderr=writer) as commit, open(reader, "rb") as errors:
            os.close(writer)
            self.eventually(lambda: "pipe_write" in pathlib.Path(f"/proc/{commit.pid}/wchan").read_text(), "the plan")
            self.ring("throttle", "--moves", "auto")
            self.ring("wait")
            said = errors.read().decode().strip()
        self.assertEqual(commit.returncode, 0, said)
        self.assertIn("the plan is made again", said)


class PausedLeave(Changing):
    def test_the_verdict_names_the_pause_of_a_leaving_node(self):
        self.load(2000, 1000)
        self.join()
        self.ring("commit", "--wait")
        self.ring("throttle", "--moves", "pause", "--node", "n4")
        self.ring("leave", "n4")
        self.ring("commit")
        self.eventually(lambda: b"n4 has left, and has paused its moves" in self.tool("dyn-ring", "check").stdout,
                        "the reason")
        self.ring("throttle", "--moves", "auto")
        self.ring("wait")
        self.expect_all_keys(2000)


class OneLimit(Changing):
    limit = 32 << 10
    # What is on its way before the other end has heard of the limit.
    first_bytes = 200 << 10

    def expect_limit_of(self, node, began):
        """A limit is a rate, so this compares with the clock; a slow machine only passes sooner."""
        self.eventually(lambda: self.stat(node, "peers.bytes_in") > self.first_bytes + 8 * self.limit, "data", 120)
        received = self.stat(node, "peers.bytes_in")
        self.assertLess(received, self.first_bytes + 2 * self.limit * (time.monotonic() - began))

    def test_1_it_holds_for_nodes_that_join_later_whatever_the_others_do(self):
        self.load(4000, 2000)
        self.ring("throttle", "--moves", "32KiB")
        self.assertIn(b"moves are limited to 32.0 KiB/s on each node", self.ring("status"))
        self.join(3)
        self.ring("throttle", "--moves", "auto", *(word for n in range(1, 6) for word in ("--node", f"n{n}")))
        began = time.monotonic()
        self.ring("commit")
        self.assertEqual([node["move_limit"] for node in self.json("dyn-ring", "status")["nodes"]], [0] * 5 + [self.limit])
        self.expect_limit_of("n6", began)

    def test_2_it_holds_for_a_node_that_was_down_when_the_change_ended(self):
        self.ok("dyn-cluster", "kill", "n6")
        self.ring("wait", "--timeout", "20s")
        began = time.monotonic()
        self.ok("dyn-cluster", "restart", "n6")
        self.expect_limit_of("n6", began)
        self.assertGreater(self.stat("n6", "partitions.rebuilding"), 0)
        self.ring("throttle", "--moves", "auto")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "health")
        self.ok("dyn-merkle-diff", "--all-replicas")


class OneLimitOfRegisters(OneLimit):
    test_2_it_holds_for_a_node_that_was_down_when_the_change_ended = None

    def load(self, keys, size):
        self.ring("prefix", "k", "--consistent")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"k{number}\t{'v' * size}\n" for number in range(keys)))


if __name__ == "__main__":
    unittest.main()
