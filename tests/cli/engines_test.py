#!/usr/bin/env python3
"""Nodes on RocksDB, beside those on Berkeley DB; and the index of keys on both. Real daemons.

    usage: engines_test.py BIN [TEST...]
"""
import json
import pathlib
import subprocess
import sys
import unittest

from harness import BIN, Tools, free_base_port
from overload import full_memtables

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import slow_disk  # noqa: E402

ROWS = "".join(f"k:{number:04}\t{'%x' % 7 ** (number % 50 + 90)}\n" for number in range(2000)).encode()
KEYS = b"".join(row.split(b"\t")[0] + b"\n" for row in ROWS.splitlines())


class Filled(Tools):
    nodes = 1

    def data(self):
        [identity] = pathlib.Path(self.directory).glob("n1/**/identity")
        return identity.parent

    def fill(self):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", "--overwrite", stdin=ROWS)

    def rows(self):
        return self.ok("dyn-get", "--batch", "-", "--format", "tsv", stdin=KEYS)

    def listed(self, *words):
        return self.ok("dyn-keys", "--sorted", "--prefix", "k:", *words)

    def told(self, text):
        return pathlib.Path(self.directory, "n1.log").read_bytes().count(text)

    def start(self):
        self.ok("dyn-cluster", "start")

    def daemon(self, *options):
        process = subprocess.Popen(["dynamod", "--engine", "rocksdb", *options], env=self.environment,
                                   cwd=self.scratch, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


class RocksNode(Filled):
    daemon_options = ("--engine", "rocksdb", "--partitions", "8")

    def test_every_kind_of_key_outlives_a_kill_and_other_loops(self):
        self.fill()
        self.ok("dyn-ring", "prefix", "lww:", "--last-write-wins")
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-ring", "prefix", "one:", "--consistent")
        for key in ("lww:a", "one:a"):
            self.ok("dyn-put", key, "v")
        self.ok("dyn-put", "--ttl", "1h", "ends", "v")
        self.ok("dyn-incr", "count")
        self.assertEqual(self.listed(), KEYS)
        self.ok("dyn-cluster", "kill", "n1")
        self.addCleanup(self.start)
        for loops in ("2", "1"):
            daemon = self.daemon("--data-dir", self.data(), "--listen", f"127.0.0.1:{self.base}", "--loops", loops)
            self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "it serves")
            self.assertEqual(self.rows(), ROWS)
            self.assertEqual([self.ok("dyn-get", key) for key in ("lww:a", "one:a", "ends", "count")],
                             [b"v", b"v", b"v", b"1"])
            self.assertEqual(self.listed("--reverse").split(), KEYS.split()[::-1])
            self.ok("dyn-lock", "lock", "--", "true")
            daemon.kill()
            daemon.wait()

    def test_the_other_engine_refuses_its_directory(self):
        self.ok("dyn-cluster", "stop")
        self.addCleanup(self.start)
        done = self.tool("dynamod", "--data-dir", self.data(), "--listen", f"127.0.0.1:{free_base_port(1)}")
        self.assertEqual(done.returncode, 6)
        self.assertIn(b"start with --engine rocksdb", done.stderr)

    def test_then_a_bad_block_is_reported_and_the_rest_is_served(self):
        self.fill()
        self.ok("dyn-cluster", "stop")
        self.ok("dyn-repair", "salvage", self.data(), "-o", "whole.dump")
        table = max(self.data().glob("shard-000/*.sst"))
        with open(table, "r+b") as file:
            file.seek(table.stat().st_size // 3)
            file.write(b"garbage")
        self.exits(7, "dyn-repair", "salvage", self.data(), "-o", "rest.dump")
        self.start()
        self.tool("dyn-repair", "scrub")
        self.eventually(lambda: b"lost" in self.tool("dyn-ring", "check").stdout, "the loss is reported")
        done = self.tool("dyn-get", "--batch", "-", "--format", "tsv", stdin=KEYS)
        self.assertNotIn(done.returncode, (0, 1))
        served = set(done.stdout.splitlines())
        self.assertTrue(served <= set(ROWS.splitlines()) and len(served) > 1900, len(served))


class EngineChange(Filled):
    nodes = 3
    daemon_options = ("--partitions", "8", "--durability", "os")

    def test_a_node_is_replaced_by_one_with_the_other_engine(self):
        self.fill()
        address = f"127.0.0.1:{free_base_port(1)}"
        self.daemon("--name", "rocks", "--data-dir", "rocks", "--listen", address,
                    "--seeds", f"127.0.0.1:{self.base + 1}")
        self.eventually(lambda: self.tool("dyn-ring", "replace", "n3", address).returncode == 0, "it is staged")
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-cluster", "kill", "n3")
        self.ok("dyn-merkle-diff", "n1", "rocks")
        self.ok("dyn-cluster", "kill", "n2")
        self.assertEqual(self.rows(), ROWS)
        self.assertEqual(self.listed(), KEYS)


class OutgrownCache(Filled):
    daemon_options = ("--partitions", "8", "--durability", "os", "--cache-size", "4MiB")

    def test_berkeley_db_names_the_other_engine_once(self):
        self.fill()
        self.assertEqual(self.told(b"--engine rocksdb"), 0)
        # Under the sanitizers this takes longer than ok() waits.
        subprocess.run(["dyn-bench", "load", "--keys", "300000", "--in-flight", "256"], env=self.environment, check=True)
        self.assertEqual(self.told(b"--engine rocksdb"), 1)


class StuckTables(Filled):
    daemon_options = ("--engine", "rocksdb", "--partitions", "8", "--cache-size", "4MiB")

    def test_writes_are_slowed_and_then_refused_while_reads_go_on(self):
        self.fill()
        self.ok("dyn-cluster", "stop")
        subprocess.run(["dyn-cluster", "-q", "start"], env={**self.environment, **slow_disk.environment(BIN)},
                       check=True)
        slow_disk.delay(self.directory, 3_600_000, "table")
        value, stored = bytes(range(256)) * 1000, []
        while (put := self.tool("dyn-put", "--overwrite", f"big:{len(stored)}", stdin=value)).returncode == 0:
            stored.append(f"big:{len(stored)}")
            self.assertLess(len(stored), 200, "the memtables have no bound")
        self.assertIn(b"overloaded: the disk of n1 is the limit", put.stderr)
        self.assertEqual(self.told(b"is behind, so writes are slowed"), 1)
        self.assertEqual(self.rows(), ROWS)
        slow_disk.delay(self.directory, 0, "table")
        self.eventually(lambda: self.tool("dyn-put", "later", "v").returncode == 0, "it takes writes again")
        self.ok("dyn-cluster", "restart", "n1")
        for key in stored:
            self.assertEqual(self.ok("dyn-get", key), value)


class FullMemtables(Filled):
    daemon_options = ("--engine", "rocksdb", "--partitions", "8", "--durability", "os", "--cache-size", "24MiB",
                      "--loops", "1")

    def test_they_stay_within_the_cache_and_no_commit_fails(self):
        with full_memtables(self) as stored_bytes:
            self.assertIn(stored_bytes >> 20, range(16, 25))
            [node] = json.loads(self.tool("dyn-ring", "status", "--format", "json").stdout)["nodes"]
            self.assertFalse(node["writes_refused"], "that would say that the disk is full")
        self.eventually(lambda: self.tool("dyn-put", "later", "v").returncode == 0, "it takes writes again")
        self.assertEqual(self.told(b"commit failed"), 0)


class KeptIndex(Filled):
    daemon_options = ("--partitions", "8", "--durability", "os")

    def test_it_is_dropped_after_a_release_without_it_has_run(self):
        self.fill()
        self.assertEqual(self.listed(), KEYS)
        for is_older in (False, True):
            self.ok("dyn-cluster", "stop")
            if is_older:
                (self.data() / "lock").write_text("1\n")
            self.start()
            self.ok("dyn-cluster", "stop")
            has_index = any(b"\xff\xffkk:1999" in file.read_bytes() for file in self.data().glob("shard-000/trees*"))
            self.assertEqual(has_index, not is_older)
            self.start()
        self.assertEqual(self.listed(), KEYS)


if __name__ == "__main__":
    unittest.main()
