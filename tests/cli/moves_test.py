#!/usr/bin/env python3
"""Limits of moves, what they do not hold up, and plans; against real daemons.

    usage: moves_test.py BIN [TEST...]
"""
import json
import pathlib
import shutil
import signal
import subprocess
import unittest

from harness import BIN, Daemon, Tools, free_base_port


class Loaded(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os")

    def json(self, *words, code=0):
        return json.loads(self.exits(code, *words, "--format", "json").splitlines()[-1])

    def load(self, keys, size):
        self.ok("dyn-put", "-w", str(self.nodes), "--batch", "-", "--format", "tsv",
                stdin="".join(f"k{number}\t{'v' * size}\n" for number in range(keys)))


class MoveLimits(Loaded):
    def test_a_limit_is_planned_shown_and_kept(self):
        self.load(8000, 1000)
        self.ok("dyn-ring", "join", self.ok("dyn-cluster", "add").decode().strip())
        self.ok("dyn-ring", "throttle", "--moves", "16KiB")
        self.ok("dyn-cluster", "kill", "n4")
        self.ok("dyn-cluster", "restart", "n4")
        # Three quarters of the values, and their versions.
        self.assertAlmostEqual(self.json("dyn-ring", "plan")["eta_s"], 6000 * 1070 / 16384, delta=20)
        self.ok("dyn-ring", "commit")
        self.eventually(lambda: b"moves, limited to 16.0 KiB/s, measured" in self.ok("dyn-ring", "transfers"), "a rate")
        self.eventually(lambda: b"KiB/s" in self.ok("dyn-top", "--once"), "a rate")
        self.assertNotIn(b"repairs", self.ok("dyn-top", "--once"))

        self.ok("dyn-ring", "throttle", "--moves", "pause")
        self.ok("dyn-repair", "run", "--keys-from", "-", stdin="".join(f"k{number}\n" for number in range(50)))
        self.assertIn(b"moves are paused", self.tool("dyn-repair", "run", "--detach").stderr)
        self.assertIn("dyn-ring throttle --moves auto", self.json("dyn-ring", "check", code=1)["next"])
        self.ok("dyn-ring", "throttle", "--moves", "auto")
        self.ok("dyn-ring", "wait")
        self.ok("dyn-merkle-diff", "--all-replicas")


class MovedBytes(Loaded):
    """A fourth node gains three partitions, which move side by side."""
    daemon_options = ("--partitions", "4", "--durability", "os")
    copies_of_value = 1

    def progress(self):
        return self.json("dyn-ring", "transfers").get("progress", {})

    def stat(self, name):
        return float(self.ok("dyn-stats", "--node", "n4", "--format", "tsv", name).split()[-1])

    def join(self):
        address = self.ok("dyn-cluster", "add").decode().strip()
        self.eventually(lambda: self.tool("dyn-ring", "join", address).returncode == 0, "a join")

    def test_progress_follows_the_bytes_and_a_plan_the_last_rate(self):
        self.load(8000, 1000)
        self.join()
        self.assertEqual(self.json("dyn-ring", "plan")["eta_rate"], 16 << 20)
        self.ok("bash", "-ec", "dyn-ring throttle --moves 512KiB; dyn-ring commit")
        expected = self.copies_of_value * 6000 * 1070
        self.eventually(lambda: self.stat("moves.bytes") + self.stat("registers.moved_bytes") > expected / 5, "a fifth")
        self.ok("dyn-ring", "throttle", "--moves", "32KiB")
        made = self.eventually(lambda: (made := self.progress())["left_ms"] and made, "a time")
        self.assertEqual(made["done"], 0)
        self.assertAlmostEqual(made["total_bytes"], expected, delta=expected / 5)
        self.assertTrue(15 <= made["percent"] <= 75, made)
        # Not the pace since the commit, which is many times higher.
        self.assertGreaterEqual(made["left_ms"] + 1, (made["total_bytes"] - made["done_bytes"]) * 1000 / 32768)

        self.ok("bash", "-ec", "dyn-ring throttle --moves auto; dyn-ring wait; dyn-cluster restart n4")
        self.join()
        self.assertEqual(self.json("dyn-ring", "plan")["eta_rate"], self.stat("moves.last.rate"))


class MovedRegisters(MovedBytes):
    copies_of_value = 2

    def load(self, keys, size):
        self.ok("dyn-ring", "prefix", "k", "--consistent")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"k{number}\t{'v' * size}\n" for number in range(keys)))


class LeavingNodes(Loaded):
    nodes = 4

    def names(self, *words, code=0):
        return [line.split()[0] for line in self.exits(code, *words, "--format", "tsv").decode().splitlines()]

    def test_they_are_shown_until_they_have_handed_over(self):
        self.ok("dyn-put", "-w", "3", "--batch", "-", "--format", "tsv",
                stdin="".join(f"k{number}\t{'v' * 1000}\n" for number in range(2000)))
        key = next(key for key in map("k{}".format, range(100))
                   if "n4" in self.ok("dyn-ring", "where", key, "--format", "tsv").decode().split()[3])
        self.ok("bash", "-ec", "dyn-ring throttle --moves pause; dyn-ring leave n4; dyn-ring commit")
        views = [("dyn-top", "--once"), ("dyn-stats", "--all", "hints.held"), ("dyn-repair", "status")]
        for view in views:
            self.assertEqual(self.names(*view), ["n1", "n2", "n3", "n4"], view)
        self.assertIn(b"n4\tother\tvalue", self.ok("dyn-get", key, "--replicas", "--format", "tsv"))
        self.ok("dyn-stats", "--node", "n4")
        self.ok("dyn-repair", "hints", "flush", "--node", "n4")

        self.ok("dyn-cluster", "kill", "n4")
        self.assertIn(b'dynamo_up{node="n4"} 0', self.exits(7, "dyn-stats", "--all", "--format", "prom"))
        self.assertIn(b"n4\tgone", self.ok("dyn-top", "--once", "--format", "tsv"))
        self.ok("bash", "-ec", "dyn-cluster restart n4; dyn-ring throttle --moves auto; dyn-ring wait")
        for view in views:
            self.eventually(lambda view=view: self.names(*view) == ["n1", "n2", "n3"], view)


class Pauses(Loaded):
    def test_they_hold_up_no_listing_no_diff_and_no_single_key(self):
        self.load(20000, 1)
        self.ok("dyn-cluster", "kill", "n1")
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-ring", "throttle", "pause")
        self.assertEqual(self.ok("dyn-keys", "--sorted", "--limit", "2"), b"k0\nk1\n")
        self.assertEqual(self.json("dyn-merkle-diff", "n1", "n2")["leaves_different"], 0)
        self.ok("dyn-repair", "run", "--scope", "key=k1")
        self.ok("dyn-repair", "rebuild-tree", "--check")
        self.assertIn(b"until dyn-ring throttle auto", self.tool("dyn-repair", "run", "--detach").stderr)


class PlansAcrossEngines(Loaded):
    nodes = 1
    daemon_options = (*Loaded.daemon_options, "--engine", "rocksdb")

    def test_a_node_that_does_not_compress_needs_room_for_all_values(self):
        self.load(1000, 10000)
        self.ok("dyn-cluster", "restart", "n1")
        for engine, is_whole in (("rocksdb", False), ("bdb", True)):
            address, scratch = f"127.0.0.1:{free_base_port(1)}", pathlib.Path(self.scratch)
            daemon = Daemon(engine, scratch / f"{engine}.log", [
                BIN / "dynamod", "--engine", engine, "--data-dir", scratch / engine, "--name", engine,
                "--listen", address, "--seeds", f"127.0.0.1:{self.base + 1}"])
            self.addCleanup(daemon.kill)
            daemon.start()
            self.ok("dyn-ring", "join", address)
            receives = {node["name"]: node["receives"] for node in self.json("dyn-ring", "plan")["nodes"]}
            self.assertEqual(receives[engine] >= 1000 * 10000, is_whole, receives)


class AllReplicas(Loaded):
    daemon_options = (*Loaded.daemon_options, "--exchange-interval", "1h", "--exchange-pass", "24h")

    def test_the_others_are_compared_while_an_owner_is_down(self):
        self.load(100, 1)
        self.assertEqual(self.json("dyn-merkle-diff", "--all-replicas")["copies"], 16)
        data = next(path.parent for path in pathlib.Path(self.directory).glob("**/identity") if "n3" in path.parts)
        self.ok("dyn-cluster", "kill", "n3")
        shutil.copytree(data, f"{self.scratch}/old")
        self.ok("dyn-cluster", "restart", "n3")
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "n3 is back")
        self.ok("dyn-put", "-w", "3", "late", "v")
        self.ok("dyn-cluster", "kill", "n3")
        shutil.rmtree(data)
        shutil.copytree(f"{self.scratch}/old", data)
        self.ok("dyn-cluster", "restart", "n3")
        self.assertRegex(self.exits(1, "dyn-merkle-diff", "--all-replicas"), b"^< late +only n1, n1 against n3\n$")

        self.ok("dyn-cluster", "kill", "n1")
        for node in ((), ("n2",)):
            done = self.tool("dyn-merkle-diff", "--all-replicas", *node, "--keys", "-q")
            self.assertEqual((done.returncode, done.stdout), (7, b"late\n"))
            self.assertIn(b"n1 does not answer, so its copies of 8 partitions were not compared", done.stderr)
        self.assertEqual(self.json("dyn-merkle-diff", "--all-replicas", code=7)["left_out"], [{"node": "n1", "partitions": 8}])
        self.exits(5, "dyn-merkle-diff", "--all-replicas", "n1")


class RebuildingReplica(Loaded):
    daemon_options = ("--partitions", "16", "--durability", "os")

    def test_the_others_are_compared_and_ctrl_c_ends_the_wait(self):
        self.load(8000, 1000)
        self.ok("dyn-ring", "throttle", "pause")
        self.ok("dyn-cluster", "kill", "n1")
        for shard in pathlib.Path(self.directory).glob("**/n1/**/shard-*"):
            shutil.rmtree(shard)
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-ring", "throttle", "pause")  # a restart ends it
        done = self.tool("dyn-merkle-diff", "--all-replicas", "--format", "json")
        self.assertEqual(done.returncode, 7, done.stderr)
        self.assertIn(b"n1 is being rebuilt, so its copies of", done.stderr)
        summary = json.loads(done.stdout)
        (left_out,) = summary["left_out"]
        self.assertEqual((left_out["node"], summary["copies"] + left_out["partitions"]), ("n1", 32))
        self.assertGreaterEqual(summary["copies"], 16)

        with subprocess.Popen([BIN / "dyn-merkle-diff", "n1", "n2"], env=self.environment, stderr=subprocess.PIPE) as tool:
            self.assertIn(b"waiting for n1", tool.stderr.readline())
            tool.send_signal(signal.SIGINT)
            self.assertEqual(tool.wait(20), -signal.SIGINT)


class ComparedAsOf(Loaded):
    daemon_options = AllReplicas.daemon_options

    def test_it_is_told_only_while_all_members_know_it(self):
        self.assertIsNone(self.json("dyn-repair", "status")["compared_ms"])
        self.ok("dyn-repair", "run")
        self.assertIn(b"everything was compared as of 2", self.tool("dyn-repair", "status").stderr)
        self.assertIn(b"compared as of 2", self.ok("dyn-ring", "report", "--html", "-"))
        self.ok("dyn-cluster", "kill", "n3")
        self.assertIsNone(self.json("dyn-repair", "status", "--node", "n1")["compared_ms"])


if __name__ == "__main__":
    unittest.main()
