#!/usr/bin/env python3
"""Dumps, listings and loads by runs, and the sizes of partitions; against real daemons.

    usage: runs_test.py BIN [TEST...]
"""
import json
import pathlib
import re
import signal
import subprocess
import unittest

from harness import BIN, LocalCluster, Tools, eventually

KEYS = 20000


class Source(Tools):
    daemon_options = ("--partitions", "8")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.fill()

    @classmethod
    def must(cls, *words, stdin=b""):
        done = cls.tool(*words, stdin=stdin)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout

    @classmethod
    def fill(cls):
        cls.must("dyn-put", "-w", "3", "--batch", "-", "--format", "tsv",
                 stdin="".join(f"k{number}\t{number:0100}\n" for number in range(KEYS)))

    def json(self, *words, code=0):
        return json.loads(self.exits(code, *words, "--format", "json").splitlines()[-1])

    def total(self, name, *words):
        rows = self.tool("dyn-stats", "--all", "--format", "tsv", *words).stdout.decode().splitlines()
        return sum(float(row.split("\t")[-1]) for row in rows if row.split("\t")[-2] == name)

    def received(self, *words):
        """The bytes that a tool receives."""
        self.ok("env", "ASAN_OPTIONS=detect_leaks=0", "strace", "-f", "-s", "0", "-e", "trace=recvfrom", "-o", "calls", *words)
        return sum(map(int, re.findall(r"= (\d+)$", (pathlib.Path(self.scratch) / "calls").read_text(), re.M)))


class Loads(Source):
    engine = "bdb"

    @classmethod
    def fill(cls):
        cls.must("dyn-ring", "prefix", "last:", "--last-write-wins")
        cls.must("dyn-ring", "prefix", "seat:", "--consistent")
        super().fill()
        for key in ("last:1", "seat:1", "gone", "twice"):
            cls.must("dyn-put", "-w", "3", key, "one")
        cls.must("dyn-put", "-w", "3", "--blind", "twice", "two")
        cls.must("dyn-put", "-w", "3", "--ttl", "1h", "brief", "one")
        cls.must("dyn-put", "-w", "3", "large", stdin="v" * 100000)
        cls.must("dyn-incr", "-w", "3", "visits", "42")
        cls.must("dyn-del", "-w", "3", "gone")
        cls.must("dyn-dump", "-o", "dump")

    def target(self, *options):
        folder = pathlib.Path(self.scratch) / self.id().rsplit(".", 1)[-1]
        folder.mkdir()
        cluster = LocalCluster(BIN, str(folder), 3, spare=1, DYN_TIMEOUT="20s")
        self.addCleanup(cluster.clean)
        cluster.start("--partitions", "16", "--engine", self.engine, *options, wait=60)
        self.seed = ("--seed", f"127.0.0.1:{cluster.base}")
        return cluster

    def begin_load(self, *options):
        load = subprocess.Popen(["dyn-load", *self.seed, "--format", "json", *options, "dump"], cwd=self.scratch,
                                env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(load.kill)
        eventually(lambda: self.total("merge.run_records", *self.seed) > 0, "runs arrive", 60, 0.02)
        return load

    def assert_loaded(self, load=None):
        if load:
            told, errors = load.communicate(timeout=120)
            self.assertEqual(load.returncode, 0, errors)
            self.assertEqual(json.loads(told)["failed"], 0)
        self.ok("dyn-dump", *self.seed, "-o", "again")
        self.ok("dyn-merkle-diff", "--values", "@dump", "@again")

    def test_every_kind_of_key_reaches_every_owner_and_outlives_a_kill(self):
        cluster = self.target("--loops", "2")
        told = self.json("dyn-load", *self.seed, "dump")
        self.assertEqual(told["changed"], told["records"])
        self.assertGreater(self.total("merge.run_records", *self.seed), 3 * 0.9 * KEYS)
        for name in ("n1", "n2", "n3"):
            cluster.ok("dyn-cluster", "kill", name)
        for name in ("n1", "n2", "n3"):
            cluster.ok("dyn-cluster", "restart", name)
        self.ok("dyn-merkle-diff", *self.seed, "--all-replicas")
        self.assert_loaded()
        self.assertEqual(cluster.ok("dyn-get", "visits").strip(), b"42")
        self.assertEqual(self.json("dyn-load", *self.seed, "dump")["changed"], 0)


class LoadedRunsOnRocks(Loads):
    engine = "rocksdb"


class LoadedRuns(Loads):
    def test_newer_values_and_deletes_stay_and_a_watch_hears_of_the_rest(self):
        cluster = self.target()
        self.ok("dyn-load", *self.seed, "--prefix", "k77", "dump")
        cluster.ok("dyn-put", "-w", "3", "k77", "newer")
        cluster.ok("dyn-del", "-w", "3", "k770")
        heard = pathlib.Path(self.scratch) / "heard"
        with heard.open("wb") as output:
            watch = subprocess.Popen(["dyn-watch", *self.seed, "--prefix", "k1234"], env=self.environment, stdout=output)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)

        def is_watching():
            cluster.ok("dyn-put", "k1234x", "v")
            return b"k1234x" in heard.read_bytes()

        self.eventually(is_watching, "it watches")
        self.assertEqual(self.json("dyn-load", *self.seed, "--rules", "apply", "dump")["kept_away"], 1)
        self.assertGreater(self.total("merge.run_records", *self.seed), KEYS)
        self.assertEqual(cluster.ok("dyn-get", "k77").strip(), b"newer")
        self.exits(1, "dyn-get", *self.seed, "k770")
        eventually(lambda: all(b"k1234%d" % digit in heard.read_bytes() for digit in range(10)), "it hears all", 60, 0.1)

    def test_keys_that_get_another_prefix_come_in_runs_too(self):
        cluster = self.target()
        told = self.json("dyn-load", *self.seed, "--prefix", "k", "--to-prefix", "copy:", "dump")
        self.assertEqual(told["changed"], KEYS)
        self.assertGreater(self.total("merge.run_records", *self.seed), 3 * 0.8 * KEYS)
        self.assertEqual(sorted(cluster.ok("dyn-keys").split()), sorted(b"copy:%d" % number for number in range(KEYS)))
        self.assertEqual(cluster.ok("dyn-get", "copy:77").strip(), b"%0100d" % 77)
        self.ok("dyn-merkle-diff", *self.seed, "--all-replicas")

    def test_an_owner_is_killed_meanwhile(self):
        cluster = self.target()
        load = self.begin_load("--max-rate", "8000")
        cluster.ok("dyn-cluster", "kill", "n2")
        load.wait(120)
        cluster.ok("dyn-cluster", "restart", "n2")
        eventually(lambda: self.total("hints.held", *self.seed) == 0, "hints are delivered", 60, 0.2)
        # A strongly consistent key leaves no hint; anti-entropy brings its record.
        differences = self.tool("dyn-merkle-diff", *self.seed, "--all-replicas")
        self.assertIn(differences.returncode, (0, 1), differences.stderr)
        self.assertEqual([line for line in differences.stdout.splitlines() if b"seat:1" not in line], [])
        self.assert_loaded(load)

    def test_a_node_joins_meanwhile(self):
        cluster = self.target()
        cluster.ok("dyn-ring", "join", cluster.ok("dyn-cluster", "add").decode().strip())
        load = self.begin_load("--max-rate", "6000")
        cluster.ok("dyn-ring", "commit", "--wait")
        self.assert_loaded(load)

    def test_a_killed_load_is_resumed(self):
        self.target()
        load = self.begin_load("--max-rate", "4000", "--resume", "note")
        self.eventually((pathlib.Path(self.scratch) / "note").exists, "it has noted its progress")
        load.kill()
        load.communicate()
        self.assertGreater(self.json("dyn-load", *self.seed, "--resume", "note", "dump")["passed_over"], 0)
        self.assert_loaded()

    def test_it_ends_when_a_quorum_is_lost_meanwhile(self):
        cluster = self.target()
        load = self.begin_load("--max-rate", "2000")
        cluster.ok("dyn-cluster", "kill", "n2")
        cluster.ok("dyn-cluster", "kill", "n3")
        errors = load.communicate(timeout=120)[1]
        self.assertEqual(load.returncode, 4, errors)
        self.assertIn(b"records are loaded", errors)


class DumpedRuns(Source):
    def root(self, *options):
        return self.json("dyn-dump", "-o", "dump", *options)["root"]

    def test_they_make_the_same_dump_as_listings_also_with_an_owner_down(self):
        listed = self.root("--max-rate", "100000000")
        self.assertEqual(self.root(), listed)
        for way, back in (("kill", "restart"), ("pause", "resume")):
            self.ok("dyn-cluster", way, "n2")
            self.assertEqual(self.root(), listed)
            self.ok("dyn-cluster", back, "n2")

    def test_each_record_is_sent_once(self):
        self.eventually(lambda: self.tool("dyn-merkle-diff", "--all-replicas").returncode == 0, "the owners are equal")
        dump = ("dyn-dump", "-o", "dump")
        self.assertLess(self.received(*dump), 0.7 * self.received(*dump, "--max-rate", "100000000"))

    def test_an_owner_that_has_missed_writes_is_outvoted(self):
        self.ok("dyn-ring", "throttle", "pause")
        self.ok("dyn-cluster", "kill", "n3")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"k{number}\t{number:0100}\n" for number in range(0, KEYS, 4)))
        expected = self.root("--max-rate", "100000000")
        self.ok("dyn-cluster", "restart", "n3")
        self.ok("dyn-ring", "show", "--sizes")
        self.assertEqual(self.root(), expected)
        self.ok("dyn-ring", "throttle", "auto")


class ListedRuns(Source):
    BY_PAGES = ("--rate", "100000000")

    @classmethod
    def fill(cls):
        cls.must("dyn-ring", "prefix", "seat:", "--consistent")
        super().fill()
        for number in range(20):
            cls.must("dyn-put", "-w", "3", "--blind", f"k{number}", "another")
            cls.must("dyn-del", "-w", "3", f"k{100 + number}")
            cls.must("dyn-put", f"seat:{number}", "taken")
            cls.must("dyn-incr", "-w", "3", f"visits:{number}")

    def assert_same_as_by_pages(self):
        for options in (("--format", "tsv"), ("--conflicts-only",), ("--largest", "50"), ("--count",)):
            self.assertEqual(self.ok("dyn-keys", *options), self.ok("dyn-keys", *options, *self.BY_PAGES), options)

    def test_they_list_the_same_as_pages_also_with_an_owner_down(self):
        self.assert_same_as_by_pages()
        self.assertEqual(len(self.ok("dyn-keys", "--conflicts-only").split()), 20)
        for way, back in (("kill", "restart"), ("pause", "resume")):
            self.ok("dyn-cluster", way, "n2")
            self.assert_same_as_by_pages()
            self.ok("dyn-cluster", back, "n2")

    def test_each_key_is_sent_once(self):
        self.eventually(lambda: self.tool("dyn-merkle-diff", "--all-replicas").returncode == 0, "the owners are equal")
        self.assertLess(self.received("dyn-keys"), 0.3 * self.received("dyn-keys", *self.BY_PAGES))

    def test_an_owner_that_has_missed_writes_is_outvoted(self):
        self.ok("dyn-ring", "throttle", "pause")
        self.addCleanup(self.ok, "dyn-ring", "throttle", "auto")
        self.ok("dyn-cluster", "kill", "n3")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"new{number}\tv\n" for number in range(20)))
        self.ok("dyn-del", "--batch", "-", stdin="".join(f"k{number}\n" for number in range(200, 220)))
        expected = self.ok("dyn-keys", *self.BY_PAGES)
        self.ok("dyn-cluster", "restart", "n3")
        self.ok("dyn-ring", "show", "--sizes")
        self.assertEqual(self.ok("dyn-keys"), expected)

    def test_an_interrupted_listing_goes_on_at_its_cursor(self):
        listing = subprocess.Popen(["dyn-keys", "--format", "ndjson"], env=self.environment, stdout=subprocess.PIPE)
        self.addCleanup(listing.kill)
        with listing:
            lines = [listing.stdout.readline() for _ in range(KEYS // 4)]
            listing.send_signal(signal.SIGINT)
            *keys, last = (json.loads(line) for line in lines + listing.stdout.readlines())
        rest = self.ok("dyn-keys", "--cursor", last["cursor"]).decode().split()
        self.assertEqual([one["key"] for one in keys] + rest, self.ok("dyn-keys", *self.BY_PAGES).decode().split())


class ListedRunsOnRocks(ListedRuns):
    daemon_options = (*ListedRuns.daemon_options, "--engine", "rocksdb")


class ConsistentRuns(Tools):
    daemon_options = ("--partitions", "8")
    json, total = Source.json, Source.total

    def test_they_are_dumped_and_moved_without_a_request_for_each(self):
        rows = [f"seat:{number}\t{number:0100}\n" for number in range(3000)]
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(rows))
        self.ok("dyn-del", rows.pop().split()[0])
        self.ok("dyn-put", "--ttl", "1h", "seat:brief", "one")
        self.ok("dyn-incr", "seat:count", "42")
        self.ok("dyn-put", "-w", "3", "ordinary", "one")

        def root_of_single_reads():
            return self.json("dyn-dump", "-o", "dump", "--max-rate", "100000000")["root"]

        def dumps_runs():
            before = self.total("registers.requests")
            self.assertEqual(self.json("dyn-dump", "-o", "dump")["root"], expected)
            return self.total("registers.requests") == before

        expected = root_of_single_reads()
        self.eventually(dumps_runs, "a dump reads only runs")
        self.ok("dyn-ring", "join", self.ok("dyn-cluster", "add").decode().strip())
        self.ok("dyn-ring", "commit", "--wait")
        self.assertGreater(self.total("registers.moved"), len(rows) / 2)
        self.ok("dyn-cluster", "kill", "n2")
        self.assertEqual(root_of_single_reads(), expected)


class ConsistentRunsOnRocks(ConsistentRuns):
    daemon_options = (*ConsistentRuns.daemon_options, "--engine", "rocksdb")


class Sizes(Source):
    def test_they_are_exact_outlive_a_restart_and_decide_the_plan(self):
        sizes = self.json("dyn-ring", "show")["sizes"]
        self.assertEqual(sum(size["records"] for size in sizes), KEYS)
        self.assertAlmostEqual(sum(size["bytes"] for size in sizes) / KEYS, 170, delta=20)
        self.assertIn(b"DATA 20000 records, ", self.ok("dyn-ring", "show"))

        self.ok("dyn-put", "-w", "3", "large", stdin="v" * 900000)
        large = self.json("dyn-ring", "where", "large")["partition"]
        self.assertIn(b"largest partition %d: " % large, self.ok("dyn-ring", "show"))
        before = self.json("dyn-ring", "show", "--partition", str(large))
        self.assertEqual(before["records"], sizes[large]["records"] + 1)
        self.assertAlmostEqual(before["bytes"], sizes[large]["bytes"] + 900000, delta=100)
        for name in ("n1", "n2", "n3"):
            self.ok("dyn-cluster", "restart", name)
        self.eventually(lambda: self.tool("dyn-ring", "show", "--sizes").returncode == 0, "all sizes are known")
        rows = [row.split("\t") for row in self.ok("dyn-ring", "show", "--sizes", "--format", "tsv").decode().splitlines()]
        self.assertEqual(rows[large][:3], [str(large), str(before["records"]), str(before["bytes"])])

        self.ok("dyn-ring", "join", self.ok("dyn-cluster", "add").decode().strip())
        planned = self.json("dyn-ring", "plan", "--rate", "1KiB")["eta_s"]
        self.ok("dyn-ring", "commit", "--wait")
        gained = [int(rows[at][2]) for at, owners in enumerate(self.json("dyn-ring", "show")["owners"]) if "n4" in owners]
        self.assertAlmostEqual(planned, sum(gained) / 1024, delta=2)


class UnknownSizes(Tools):
    daemon_options = ("--partitions", "8", "--copies", "1", "--read-quorum", "1", "--write-quorum", "1")

    def test_they_are_not_taken_for_empty(self):
        self.ok("dyn-cluster", "kill", "n3")
        self.assertIn(b"partitions of unknown size", self.ok("dyn-ring", "show"))
        done = self.tool("dyn-ring", "show", "--sizes", "--format", "tsv")
        self.assertEqual(done.returncode, 7)
        self.assertIn(b"\t-\t-\tn3\n", done.stdout)
        self.assertIn(b"no owner has told the size", done.stderr)


if __name__ == "__main__":
    unittest.main()
