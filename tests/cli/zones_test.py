#!/usr/bin/env python3
"""Machines with several nodes: no two copies of a key are on one, so that a whole machine may stop.

    usage: zones_test.py BIN [TEST...]
"""
import json
import signal
import subprocess
import unittest

from harness import Tools


class Zones(Tools):
    """Three machines with two nodes each: n1 and n4 are z1, n2 and n5 are z2, n3 and n6 are z3."""
    nodes = 6
    start_options = ("--zones", "3")
    daemon_options = ("--partitions", "32", "--durability", "os")

    def healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")

    def spread(self):
        """In how many zones partitions have copies."""
        ring = json.loads(self.ok("dyn-ring", "show", "--format", "json"))
        zones = {node["name"]: node["zone"] for node in ring["nodes"]}
        return {len({zones[name] for name in owners}) for owners in ring["owners"]}

    def both(self, what, *names):
        """At the same time, as when the machine fails."""
        self.ok("bash", "-c", " & ".join(f"dyn-cluster {what} {name}" for name in names) + "; wait")

    def begin(self, prefix, *words):
        load = subprocess.Popen(
            ["dyn-bench", "run", "--load", "--keys", "200", "--rate", "200", "--verify", "--prefix",
             prefix, "--format", "json", *words], env=self.environment, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE)
        self.addCleanup(load.kill)
        return load

    def end(self, load):
        load.send_signal(signal.SIGINT)
        return self.report(load)

    def report(self, load):
        out, said = load.communicate(timeout=120)
        self.assertEqual(load.returncode, 0, said)
        return json.loads(out.splitlines()[-1])

    def requests_at(self, node):
        out = self.ok("dyn-stats", "--node", node, "get.latency.count", "--format", "tsv").split()
        return float(out[-1]) if out else 0

    def test_1_a_machine_that_dies_takes_no_acknowledged_write_with_it(self):
        self.assertEqual(self.spread(), {3})
        load = self.begin("before:", "--for", "24h")
        self.eventually(lambda: self.requests_at("n1") and self.requests_at("n4"), "requests")
        self.both("kill", "n1", "n4")
        during = self.report(self.begin("during:", "--for", "3s"))
        self.assertEqual((during["errors"], during["verify"]["lost"]), (0, 0), during)
        self.assertIn(b"zone z1 is down (2 nodes)", self.exits(1, "dyn-ring", "check"))
        self.both("restart", "n1", "n4")
        self.healthy()
        self.assertEqual(self.end(load)["verify"]["lost"], 0)

    def test_2_no_request_fails_while_a_machine_is_rebooted(self):
        load = self.begin("reboot:", "--for", "24h")
        self.eventually(lambda: self.requests_at("n2") and self.requests_at("n5"), "requests")
        drained = json.loads(self.ok("dyn-ring", "drain", "n2", "n5", "--format", "json"))
        self.assertEqual((drained["nodes"], drained["partitions"], drained["copies_left"]),
                         (["n2", "n5"], 32, 2))
        self.both("kill", "n2", "n5")
        self.ok("dyn-put", "one more", "x")
        self.both("restart", "n2", "n5")
        self.healthy()
        report = self.end(load)
        self.assertEqual((report["errors"], report["verify"]["lost"]), (0, 0), report)

    def test_3_a_machine_is_added_in_one_plan(self):
        nodes = [self.ok("dyn-cluster", "add").decode().strip() for _ in range(2)]
        self.ok("dyn-ring", "join", "--zone", "z4", *nodes)
        plan = json.loads(self.ok("dyn-ring", "plan", "--format", "json"))
        self.assertEqual((plan["moves"], plan["zones_distinct"]), (plan["moves_minimum"], True))
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(self.spread(), {3})
        self.healthy()

    def gains(self, plan):
        """The nodes that would receive partitions."""
        return {node["name"] for node in plan["nodes"] if node["owns_after"] > node["owns_before"]}

    def test_4_a_machine_is_emptied_and_no_partition_moves_twice(self):
        # One node after the other, the second would first be given what the first had.
        def is_saved_at_rest():
            # The node that is asked may hear of the end of the last change a gossip round later.
            self.ok("dyn-ring", "save", "ring.saved")
            return self.tool("dyn-ring", "plan", "--simulate", "ring.saved", "--leave", "n2").returncode == 0
        self.eventually(is_saved_at_rest, "a saved ring without a change under way")
        before = json.loads(self.ok("dyn-ring", "save", "ring.saved", "--format", "json"))["ring"]
        one = json.loads(self.ok("dyn-ring", "plan", "--simulate", "ring.saved", "--leave", "n2",
                                 "--format", "json"))
        self.assertIn("n5", self.gains(one))

        self.ok("dyn-ring", "leave", "n2", "n5")
        plan = json.loads(self.ok("dyn-ring", "plan", "--format", "json"))
        self.assertEqual(plan["moves"], plan["moves_minimum"])
        self.assertFalse(self.gains(plan) & {"n2", "n5"})
        self.ok("dyn-ring", "commit", "--wait")
        # It is one new ring, in which each copy of the two has one new owner.
        after = json.loads(self.ok("dyn-ring", "save", "ring.saved", "--format", "json"))["ring"]
        self.assertEqual(after, before + 1)
        changed = json.loads(self.exits(1, "dyn-ring", "diff", str(before), str(after),
                                        "--format", "json"))
        came = [name for one in changed["partitions"]
                for name in set(one["after"]) - set(one["before"])]
        self.assertEqual(len(came), plan["moves"])
        self.assertFalse(set(came) & {"n2", "n5"})
        self.both("kill", "n2", "n5")
        self.healthy()
        self.assertEqual(self.spread(), {3})


if __name__ == "__main__":
    unittest.main()
