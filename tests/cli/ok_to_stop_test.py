#!/usr/bin/env python3
"""dyn-ring ok-to-stop, and what check says of nodes that are alone or have other options.

    usage: ok_to_stop_test.py BIN [TEST...]
"""
import concurrent.futures
import json
import pathlib
import tempfile
import unittest

from harness import BIN, Daemon, Programs, Tools, eventually, free_base_port


class OkToStop(Tools):
    daemon_options = ("--partitions", "4", "--durability", "os")

    def healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")

    def test_one_of_three_may_go(self):
        self.healthy()
        self.assertEqual(self.ok("dyn-ring", "ok-to-stop", "n1", "--wipe"), b"n1 may be wiped\n")
        self.assertIn(b"too few", self.exits(1, "dyn-ring", "ok-to-stop", "n1", "n2"))
        self.exits(2, "dyn-ring", "ok-to-stop", "n9")
        self.ok("dyn-cluster", "kill", "n3")
        self.addCleanup(self.ok, "dyn-cluster", "restart", "n3")
        self.assertIn(b"n3 does not answer", self.exits(1, "dyn-ring", "ok-to-stop", "n1"))
        self.ok("dyn-ring", "ok-to-stop", "n3", "--wipe")

    def test_of_two_drains_one_succeeds(self):
        for _ in range(3):
            self.healthy()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                codes = list(pool.map(lambda node: self.tool("dyn-ring", "drain", node).returncode, ("n1", "n2")))
            nodes = json.loads(self.ok("dyn-ring", "status", "--format", "json"))["nodes"]
            self.assertEqual((sorted(codes), [node["drained"] for node in nodes[:2]]), ([0, 6], [code == 0 for code in codes]))
            self.ok("dyn-ring", "undrain", "n1", "n2")

    def test_a_node_that_starts_alone_is_not_ready(self):
        self.addCleanup(self.ok, "dyn-cluster", "start")
        self.ok("bash", "-ec", "dyn-cluster stop; dyn-cluster restart n1")
        self.assertIn(b"takes no writes", self.exits(1, "dyn-ring", "probe", f"127.0.0.1:{self.base}"))
        self.assertIn("writes fail;", json.loads(self.exits(1, "dyn-ring", "check", "--format", "json"))["effect"])


class Wipes(Tools):
    nodes = 4
    daemon_options = ("--partitions", "4", "--durability", "os")

    def test_nodes_are_wiped_as_soon_as_it_allows_without_a_loss(self):
        self.ok("bash", "-ec", r"printf 'k%d\tv\n' {1..2000} | dyn-put --batch - --format tsv")
        for node in ("n1", "n2", "n3"):
            self.eventually(lambda node=node: self.tool("dyn-ring", "ok-to-stop", node, "--wipe").returncode == 0, node, 120)
            self.ok("bash", "-ec", f"dyn-cluster kill {node}; rm -r cluster/{node}/shard-*; dyn-cluster restart {node}")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")
        self.assertEqual(self.ok("dyn-keys", "--count"), b"2000\n")
        self.ok("bash", "-ec", "dyn-ring leave n4; dyn-ring throttle pause; dyn-ring commit")
        self.assertIn(b"not handed over", self.exits(1, "dyn-ring", "ok-to-stop", "n4"))
        self.ok("bash", "-ec", "dyn-ring throttle auto; dyn-ring wait; dyn-ring ok-to-stop n4 --wipe")
        self.ok("bash", "-ec", "for n in {1..9}; do dyn-ring prefix $n --ttl 1h --commit; done; dyn-ring ok-to-stop n4")


class OtherOptions(unittest.TestCase):
    def test_what_differs_from_the_ring_is_named(self):
        scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        address = f"127.0.0.1:{free_base_port(1)}"
        tools = Programs(BIN, scratch, DYN_SEEDS=address, DYN_TIMEOUT="20s")
        words = [BIN / "dynamod", "--data-dir", scratch / "data", "--name", "a", "--listen", address, "--partitions", "4"]
        daemon = Daemon("a", scratch / "log", [*words, "--zone", "cellar"])
        self.addCleanup(daemon.kill)
        daemon.start().stop()
        daemon.words = [*words, "--zone", "attic", "--weight", "50"]
        daemon.start()
        eventually(lambda: tools.run("dyn-ring", "check").returncode == 0, "healthy")
        advice = "dyn-ring set a --zone attic --weight 50"
        for text in (daemon.said(), *(tools.run("dyn-ring", *verb).stderr.decode() for verb in (["check"], ["apply", address]))):
            self.assertIn(advice, text)
        tools.ok("bash", "-ec", f"{advice}; dyn-ring commit --wait")
        self.assertEqual(json.loads(tools.ok("dyn-ring", "check", "--format", "json"))["notes"],
                         ["the ring has one node, so each key has 1 of 3 copies"])
        tools.ok(*words, "--check-config", "--cluster", "dynamo")
        self.assertIn(b"belongs to cluster 'dynamo'", tools.run(*words, "--check-config", "--cluster", "other").stderr)


if __name__ == "__main__":
    unittest.main()
