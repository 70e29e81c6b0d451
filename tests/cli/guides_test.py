#!/usr/bin/env python3
"""The tasks of the guides, typed as their pages say, against a cluster on this machine.

tests/hosts has those that need hosts with addresses of their own, and days_test.py the worst days.

    usage: guides_test.py BIN [TEST...]
"""
import datetime
import json
import pathlib
import re
import shlex
import shutil
import sys
import unittest

from harness import Daemon, Tools

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "hosts"))

from page import blocks, commands, steps  # noqa: E402

KEYS = {f"key:{number}": f"value {number}" for number in range(200)}


def comparable(line):
    """Masks what differs between runs: nodes, ids, numbers with their units, sides and column widths."""
    line = re.sub(r"\b[hn]\d\b|\b[0-9a-f]{8}\b|[\d.]+(?: (?:[KMG]i)?B\b)?|^[<>]", "_", line)
    return " ".join(line.split())


class Guide(Tools):
    """The tests of a class go on with the cluster that the one before has left."""
    daemon_options = ("--partitions", "16", "--durability", "os")

    def types(self, title, example=None, places=None):
        """Types the examples of a task, or one of them, and returns all that they print.

        `places` are texts to replace. A command exits 0 unless a comment says otherwise, and prints
        what is shown after it.
        """
        chosen = blocks(title) if example is None else [blocks(title)[example]]
        typed = [step for block in chosen for step in steps(block)]
        self.assertTrue(typed, title)
        script = ""
        for command, _ in typed:
            status = 1 if "# exits 1" in command else 0
            script += f"{self.placed(command, places)}\ntest $? = {status} || exit 1\n"
        done = self.shell(f"exec 2>&1\n{script}")
        said = done.stdout.decode()
        self.assertEqual(done.returncode, 0, f"{script}{said}")
        for _, shown in typed:
            self.assertEqual(set(map(comparable, shown)) - set(map(comparable, said.splitlines())), set(), said)
        return said

    def placed(self, command, places):
        for old, new in (places or {}).items():
            command = command.replace(old, new)
        return re.sub(r"\bh(\d)\b", r"n\1", command)

    def fill(self):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"{key}\t{value}\n" for key, value in KEYS.items()))

    def values(self, prefix, *options):
        found = map(json.loads, self.ok("dyn-get", "--prefix", prefix, *options).splitlines())
        return {one["key"]: one["value"] for one in found}

    def healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "the cluster is healthy")


class RingGuide(Guide):
    nodes = 4

    def tearDown(self):
        self.assertEqual(self.values("key:"), KEYS)

    def add(self):
        return self.ok("dyn-cluster", "add").decode().strip()

    def members(self):
        status = json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        return {node["name"]: node for node in status["nodes"]}

    def copies(self, name):
        owners = json.loads(self.ok("dyn-ring", "show", "--format", "json"))["owners"]
        return sum(name in names for names in owners)

    def limits(self):
        rows = self.ok("dyn-stats", "--all", "moves.limit", "--format", "tsv").splitlines()
        return {int(row.split()[-1]) for row in rows}

    def test_1_a_node_gets_a_smaller_share(self):
        self.fill()
        self.assertEqual(self.copies("n2"), 12)
        self.types("Rebalance a node that is fuller")
        self.assertEqual(self.copies("n2"), 7)
        self.exits(1, "dyn-ring", "rebalance")

    def test_2_a_change_is_limited_and_undone(self):
        self.ok("dyn-ring", "leave", "n2")
        self.types("Undo a change", 0)
        self.exits(1, "dyn-ring", "plan")
        self.ok("dyn-ring", "throttle", "--moves", "pause")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"large:{number}\t{'x' * 20_000}\n" for number in range(500)))
        self.ok("dyn-ring", "leave", "n2")
        self.ok("dyn-ring", "commit")
        self.assertIn(b"paused", self.exits(1, "dyn-ring", "check"))
        self.types("Undo a change", 1)
        self.assertEqual(self.copies("n2"), 7)
        self.ok("dyn-ring", "set", "n2", "--weight", "100")
        self.ok("dyn-ring", "commit")
        self.types("Slow down a join or leave", 0)
        self.assertEqual(self.limits(), {5 << 20})
        self.types("Watch a change")
        self.assertEqual(self.copies("n2"), 12)
        self.types("Slow down a join or leave", 1)
        self.assertEqual(self.limits(), {0})

    def test_2_a_node_goes_out_and_in(self):
        self.types("Take a node out for a while", 0)
        self.assertEqual(self.copies("n4"), 0)
        self.types("Heal without an operator", 0)
        self.types("Take a node out for a while", 1)
        self.assertEqual(self.copies("n4"), 12)

    def test_3_zones_are_set(self):
        self.types("Set zones")
        self.assertEqual([self.copies(name) for name in ("n1", "n2", "n3", "n4")], [16, 16, 8, 8])

    def test_4_nodes_come_and_go(self):
        self.types("Add a node", places={"h5": self.add()})
        self.types("Correct a change")
        self.assertEqual(self.members()["n5"]["weight"], 50)
        self.types("Replace a live node", places={"h2": "n5", "10.0.0.5:7100": self.add()})
        self.assertEqual(self.members().keys(), {"n1", "n2", "n3", "n4", "n6"})
        self.types("Remove a node")
        self.types("Add a machine with several nodes", places={"h5:7100": self.add(), "h5:7110": self.add()})
        self.assertEqual(self.members().keys(), {"n1", "n3", "n4", "n6", "n7", "n8"})


class RepairGuide(Guide):
    daemon_options = (*Guide.daemon_options, "--exchange-interval", "24h", "--exchange-pass", "8760h",
                      "--purge-interval", "1h")

    def set_back(self):
        """Gives n2 the disk that it had before the keys were written."""
        self.ok("dyn-cluster", "kill", "n2")
        shutil.rmtree(f"{self.directory}/n2")
        shutil.copytree(f"{self.scratch}/old", f"{self.directory}/n2")
        self.ok("dyn-cluster", "restart", "n2")
        self.healthy()

    def differing(self):
        return set(self.tool("dyn-merkle-diff", "-q", "--all-replicas", "--keys").stdout.decode().split())

    def test_1_hints_are_delivered(self):
        self.ok("dyn-cluster", "kill", "n2")
        shutil.copytree(f"{self.directory}/n2", f"{self.scratch}/old")
        for key in ("cart:7", "cart:8", "other"):
            self.ok("dyn-put", key, "milk")
        self.eventually(lambda: b"n2" in self.tool("dyn-repair", "hints", "list").stdout, "n2 has hints")
        self.ok("dyn-cluster", "restart", "n2")
        self.types("Deliver hints after an outage")
        self.assertEqual(self.differing(), set())

    def test_2_differences_are_found_and_repaired(self):
        self.set_back()
        self.types("Find out whether replicas differ")
        self.types("Compare two nodes")
        self.types("Look at the replicas of one key")
        self.assertEqual(self.differing(), {"cart:7", "cart:8", "other"})
        self.types("Repair all replicas")

    def test_3_each_scope_repairs_its_keys(self):
        [scopes] = commands("Repair one node, prefix or key")
        for command, left in zip(scopes.splitlines(), (set(), {"other"}, {"cart:8", "other"}), strict=True):
            self.set_back()
            self.exits(1, *shlex.split(self.placed(command, None)), "--dry-run")
            self.ok(*shlex.split(self.placed(command, None)))
            self.assertEqual(self.differing(), left)
        # No machine is too slow for this limit.
        self.types("Watch, pause or cancel a repair", places={"50ms": "1m"})
        self.assertEqual(self.differing(), set())

    def test_4_the_cluster_is_maintained(self):
        self.types("Check the background repair")
        self.types("Verify the disks")
        self.assertIn("REBUILDING", self.types("A disk has damaged data"))
        self.ok("dyn-del", "other")
        self.assertIn("WAITS FOR", self.types("Remove tombstones"))
        self.assertNotIn(b"other", self.ok("dyn-keys", "--tombstones"))


class BackupGuide(Guide):
    def test_1_a_nightly_dump_has_yesterdays_keys(self):
        self.fill()
        folder = {"/backup": "backup"}
        crontab, _ = commands("Back up every night")
        nightly = self.placed(crontab.splitlines()[-1].split(maxsplit=5)[5], folder)
        self.ok("sh", "-c", nightly)
        self.types("Back up every night", 1, folder)
        # The page's times are in minutes; this one lies between two dumps that are seconds apart.
        before = datetime.datetime.now().replace(microsecond=0) + datetime.timedelta(seconds=1)
        self.eventually(lambda: datetime.datetime.now() > before + datetime.timedelta(seconds=1), "it has passed")
        self.ok("dyn-del", "--prefix", "key:19", "--yes")
        self.ok("sh", "-c", nightly)
        self.types("Get yesterday's keys back", places=folder | {"2027-01-03 18:00": str(before)})
        self.assertEqual(self.values("key:"), KEYS)

    def test_2_the_cluster_is_watched(self):
        self.healthy()
        self.types("Check the health")
        self.assertIn("put.count", self.types("Watch load and latency"))
        self.ok("dyn-put", "cart:7", "milk")
        self.assertIn("coordinates", self.types("Requests are slow"))
        self.ok("sh", "-ec", *commands("Export metrics to Prometheus"))
        self.assertIn('dynamo_up{node="n3"} 1', pathlib.Path(self.scratch, "dynamo.prom").read_text())

    def test_3_the_keys_move_to_more_partitions(self):
        self.ok("dyn-ring", "prefix", "cache:", "--last-write-wins", "--commit")
        directory, port = f"{self.scratch}/second", str(self.base + 40)
        self.addCleanup(self.tool, "dyn-cluster", "--dir", directory, "clean")
        self.ok("dyn-cluster", "--dir", directory, "start", "--nodes", "1", "--base-port", port, "--",
                "--partitions", "32")
        second = {"new1": f"127.0.0.1:{port}"}
        self.types("Move to more partitions", 0, second)
        self.ok("dyn-del", "cart:7")
        self.types("Move to more partitions", 1, second)
        self.assertEqual(self.values("key:", "--seed", second["new1"]), KEYS)

    def test_4_lost_partitions_are_restored(self):
        self.types("Back up once")
        self.types("See what has changed since a backup")
        self.ok("dyn-cluster", "stop")
        self.types("Quarantined files", places={"/var/lib/dynamo": f"{self.directory}/n1", "/backup/": ""})
        self.ok("dyn-load", "--verify", "saved.dump")
        for shard in pathlib.Path(self.directory).glob("n*/shard-*"):
            shutil.rmtree(shard)
        self.tool("dyn-cluster", "start")
        self.eventually(lambda: all(
            node["lost"] == 16 and node["rebuilding"] == 0
            for node in json.loads(self.tool("dyn-repair", "status", "--format", "json").stdout)["nodes"]),
            "all partitions are lost and rebuilt")
        self.types("Lost partitions")
        self.assertEqual(self.values("key:"), KEYS)
        self.healthy()
        self.types("Restore a whole cluster")


class InstallGuide(Guide):
    nodes = 1

    def test_three_daemons_become_a_cluster(self):
        self.ok("dyn-cluster", "clean")
        ports = {f":{7100 + offset}": f":{self.base + offset}" for offset in (0, 1, 10, 20)}
        for number, command in enumerate(commands("Create a cluster")[0].splitlines()):
            words = shlex.split(self.placed(command, ports | {"--data-dir ": f"--data-dir {self.scratch}/"}))
            self.assertEqual(words.pop(), "&")
            words[0] = shutil.which(words[0], path=self.environment["PATH"])
            daemon = Daemon(words[2], pathlib.Path(self.scratch, f"{number}.log"), words)
            self.addCleanup(daemon.kill)
            daemon.start()
        self.types("Create a cluster", 1, ports)
        self.assertIn(b"healthy: 3 of 3 nodes up", self.ok("dyn-ring", "status"))

    def test_the_daemon_accepts_the_key_pairs_and_limits(self):
        self.ok("sh", "-ec", commands("Make key pairs")[0])
        [limits] = blocks("Limit a client to prefixes")
        with open(f"{self.scratch}/access", "a") as access:
            for number, line in enumerate(limits.splitlines()):
                public = self.ok("dyn-keygen", f"{number}.key").decode().strip()
                print(re.sub(r"\w+\.\.\.\w+", public, line), file=access)
        self.ok("dynamod", "--check-config", "--data-dir", "unused", "--key", "cluster.key", "--access", "access")


if __name__ == "__main__":
    unittest.main(verbosity=2)
