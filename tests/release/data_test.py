#!/usr/bin/env python3
"""What the first release (commit 2473fb6) wrote is read whole by today's programs.

    usage: data_test.py BIN PROGRAM [TEST...]

data/ was made by make_data.py with that release's programs: three data directories, n1 killed with
SIGKILL, n2 stopped, n3 killed before the others were written to; a dump, a saved tree, a saved
ring, contexts, and all records as the release itself read them. PROGRAM is data.cc.
"""
import json
import lzma
import pathlib
import shutil
import signal
import sys
import tarfile
import unittest

from nodes import Nodes, address, eventually

if len(sys.argv) < 3:
    sys.exit(__doc__)
BIN, PROGRAM = (pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(2))
DATA = pathlib.Path(__file__).resolve().parent / "data"
PLAN = (DATA / "plan").read_text().strip()


def unpack_files(scratch):
    for file in DATA.iterdir():
        if file.name.endswith(".tar.xz"):
            continue
        if file.suffix == ".xz":
            (scratch / file.stem).write_bytes(lzma.decompress(file.read_bytes()))
        else:
            shutil.copy(file, scratch)


class Released(unittest.TestCase):
    """The tests go on with the nodes as the one before has left them."""

    @classmethod
    def setUpClass(cls):
        cls.nodes = Nodes(BIN)
        cls.addClassCleanup(cls.nodes.close)
        with tarfile.open(DATA / "directories.tar.xz") as archive:
            archive.extractall(cls.nodes.scratch)
        unpack_files(cls.nodes.scratch)
        for number in (1, 2):
            cls.nodes.start(number)

    def every_record_is_there(self, *numbers):
        self.nodes.ok(PROGRAM, "check", self.nodes.scratch, *map(address, numbers))

    def test_1_directories_hold_every_record_hint_and_delete(self):
        self.assertGreaterEqual(self.nodes.hints(1, 2), 37)  # keys that were written without n3
        self.every_record_is_there(1, 2)
        self.assertEqual(self.nodes.ok("dyn-merkle-diff", "@released.dump"), "")

    def test_2_the_ring_is_what_it_was_with_what_was_staged(self):
        ring = json.loads(self.nodes.ok("dyn-ring", "status", "--format", "json"))
        self.assertEqual([node["name"] for node in ring["nodes"]], ["n1", "n2", "n3"])
        self.assertEqual([(one["kind"], one["name"]) for one in ring["staged"]], [("set", "n1")])
        plan = json.loads(self.nodes.ok("dyn-ring", "plan", "--format", "json"))
        self.assertEqual(plan["plan"], PLAN)

    def test_3_a_saved_ring_is_planned_on(self):
        plan = json.loads(self.nodes.ok("dyn-ring", "plan", "--simulate", "released.ring", "--join",
                                        "n4,cellar", "--format", "json"))
        self.assertEqual([(node["name"], node["owns_before"], node["owns_after"])
                          for node in plan["nodes"]],
                         [("n1", 4, 3), ("n2", 4, 2), ("n3", 4, 3), ("n4", 0, 4)])

    def test_4_hints_come_home_and_trees_are_what_was_saved(self):
        self.nodes.start(3)
        eventually(lambda: self.nodes.hints(1, 2) == 0, "all hints are delivered")
        eventually(lambda: self.nodes.run("dyn-repair", "run").returncode == 0,
                   "the same everywhere")
        for node in ("n1", "n2", "n3"):
            for more in ((), ("--verify-tree",)):
                self.assertEqual(
                    self.nodes.ok("dyn-merkle-diff", "@released.tree", node, *more), "")
        self.every_record_is_there(3)

    def test_5_a_dump_is_loaded(self):
        self.nodes.ok("dyn-load", "released.dump")
        self.every_record_is_there(1, 2, 3)
        # And into a cluster that knows nothing of it.
        self.nodes.start(4, "--partitions", "8", "--copies", "1")
        self.nodes.ok("dyn-load", "--seed", address(4), "released.dump")
        self.every_record_is_there(4)
        # It has no index, and can begin a chain all the same.
        self.nodes.ok("dyn-dump", "--since", "released.dump", "-o", "later.dump")
        self.nodes.ok("dyn-merkle-diff", "@later.dump")

    def test_6_contexts_cover_what_they_covered(self):
        for line in (DATA / "contexts").read_text().splitlines():
            key, siblings, context = line.split()
            self.nodes.ok("dyn-put", "-C", context, key, "today")
            got = self.nodes.run("dyn-get", "--all", "-0", key).stdout.split(b"\0")
            self.assertEqual(len([value for value in got if value]), int(siblings), key)

    def test_7_a_plan_of_then_is_committed(self):
        self.nodes.ok("dyn-ring", "commit", "--plan", PLAN, "--wait")


class Loops(unittest.TestCase):
    def test_directories_hold_every_record_and_hint_with_any_number_of_loops(self):
        nodes = Nodes(BIN)
        self.addCleanup(nodes.close)
        with tarfile.open(DATA / "directories.tar.xz") as archive:
            archive.extractall(nodes.scratch)
        unpack_files(nodes.scratch)
        for loops in ("3", "1"):
            for number in (1, 2):
                nodes.start(number, "--loops", loops)
            self.assertGreaterEqual(nodes.hints(1, 2), 37)
            nodes.ok(PROGRAM, "check", nodes.scratch, address(1), address(2))
            for number in (1, 2):
                nodes.end(number)


class Format3(unittest.TestCase):
    """Counters and values that end, as the first release that had them left them: n1 killed."""

    def test_directories_hold_what_was_written(self):
        nodes = Nodes(BIN)
        self.addCleanup(nodes.close)
        with tarfile.open(DATA / "format3.tar.xz") as archive:
            archive.extractall(nodes.scratch)
        for number in (1, 2):
            nodes.start(number)
        self.assertEqual([nodes.ok("dyn-get", key) for key in ("session", "plain", "visits")],
                         ["alice", "carol", "42"])
        nodes.ok("dyn-get", "over", code=1)
        ends = json.loads(nodes.ok("dyn-get", "--stat", "--format", "json", "session"))
        self.assertGreater(ends["versions"][0]["ends_ms"], 4_000_000_000_000)
        # An addition cannot be sent again.
        eventually(lambda: nodes.run("dyn-put", "--overwrite", "probe", "1").returncode == 0,
                   "both nodes take writes")
        self.assertEqual(nodes.ok("dyn-incr", "visits"), "43\n")


class Format9(unittest.TestCase):
    """As af97ff07 left it: n1 on RocksDB and n2 killed, both with writes that n3 has missed."""
    VALUES = {"plain": "second", "strong:1": "second", "cache:1": "second", "session": "alice",
              "visits": "42"}
    ENGINES = {1: "rocksdb", 2: "bdb", 3: "bdb"}

    def setUp(self):
        self.nodes = Nodes(BIN)
        self.addCleanup(self.nodes.close)
        with tarfile.open(DATA / "format9.tar.xz") as archive:
            archive.extractall(self.nodes.scratch)

    def formats(self):
        return [int((self.nodes.scratch / f"n{number}/shard-000/format").read_text().split()[3])
                for number in self.ENGINES]

    def start(self, *numbers):
        for number in numbers:
            self.nodes.start(number, "--engine", self.ENGINES[number])
        eventually(lambda: self.nodes.run("dyn-get", "strong:1").returncode == 0, "a quorum")
        self.assertEqual({key: self.nodes.ok("dyn-get", key) for key in self.VALUES}, self.VALUES)
        self.nodes.ok("dyn-get", "deleted", code=1)

    def downgrade(self, number, code=0):
        self.nodes.ok("dynamod", "--data-dir", f"n{number}", "--engine", self.ENGINES.get(number, "bdb"),
                      "--downgrade", code=code)

    def test_calls_are_stored_when_all_members_are_upgraded_and_a_downgrade_removes_them(self):
        self.start(1, 2)
        self.nodes.ok("dyn-put", "plain", "second")
        self.assertEqual(self.formats(), [9, 8, 8], "the release of n3 is unknown")
        self.start(3)
        eventually(lambda: self.nodes.run("dyn-put", "-w", "3", "plain", "second").returncode == 0
                   and self.formats() == [19, 18, 18], "records name their calls")
        self.downgrade(1, code=6)
        self.downgrade(4, code=2)
        for number in self.ENGINES:
            self.nodes.end(number, signal.SIGKILL)
            self.downgrade(number)
        self.assertEqual(self.formats(), [9, 8, 8])
        self.start(1, 2, 3)
        self.assertIn("0 damaged", self.nodes.run("dyn-repair", "scrub").stderr.decode())


class RocksDb(unittest.TestCase):
    """As 4d7ecbe4 left the only copy: killed with two loops, and without lists of its tables' keys."""
    ROWS = {f"k{number}": f"value {step}" for step in (1, 2, 3) for number in range(0, 600, step)
            if number != 1} | {"visits": "42", ".lock/consistent": "value 3"}

    def setUp(self):
        self.nodes = Nodes(BIN)
        self.addCleanup(self.nodes.close)
        with tarfile.open(DATA / "rocksdb.tar.xz") as archive:
            archive.extractall(self.nodes.scratch)

    def opens_whole(self):
        nodes = self.nodes
        nodes.start(1, "--engine", "rocksdb", "--loops", "2")
        eventually(lambda: nodes.run("dyn-ring", "check").returncode == 0, "healthy", seconds=60)
        rows = nodes.ok("dyn-get", "--batch", "-", "--format", "tsv", stdin="\n".join(self.ROWS).encode())
        self.assertEqual(dict(row.split("\t") for row in rows.splitlines()), self.ROWS)
        nodes.ok("dyn-get", "k1", code=1)
        nodes.ok("dyn-repair", "scrub")

    def test_the_directory_opens_whole_and_is_not_rebuilt(self):
        for end in (signal.SIGKILL, signal.SIGTERM, signal.SIGTERM):
            self.opens_whole()
            self.assertNotIn("rebuilt", self.nodes.daemons[1].log())
            self.nodes.end(1, end)

    def test_a_salvage_misses_nothing(self):
        self.nodes.ok("dyn-repair", "salvage", "n1", "-o", "saved.dump")
        self.opens_whole()
        self.nodes.ok("dyn-merkle-diff", "@saved.dump")


class Release17(unittest.TestCase):
    """As 9fd86d5d left a cluster of one node for each engine, killed, and four dumps of each."""
    ENGINES = {1: "bdb", 2: "rocksdb"}

    def setUp(self):
        self.nodes = Nodes(BIN)
        self.addCleanup(self.nodes.close)
        with tarfile.open(DATA / "release17.tar.xz") as archive:
            archive.extractall(self.nodes.scratch)

    def start(self, number, *options):
        self.nodes.environment["DYN_SEEDS"] = address(number)
        self.nodes.start(number, *options)
        eventually(lambda: self.nodes.run("dyn-ring", "check").returncode == 0, "healthy", seconds=60)

    def summaries(self, number):
        """What the release's dyn-dump has printed, the oldest first."""
        return json.loads((self.nodes.scratch / f"summaries{number}.json").read_text())

    def holds_generation(self, last):
        """See write_generation() in make_data.py."""
        value = f"value {last}"
        expected = {f"k{key}": [f"value {number}"] for number in range(1, last + 1) for key in range(0, 300, number)}
        expected |= {"plain": [value], "cache:1": [value], "strong:1": [value], "large": [f"large {last} " * 10_000],
                     "siblings": [f"value {number}" for number in range(1, last + 1)]}
        for prefix in ("", "strong:"):
            expected |= {f"{prefix}gone:{last}": [value], f"{prefix}session": [value],
                         f"{prefix}visits": [str(10 * last)]}
            ends = json.loads(self.nodes.ok("dyn-get", "--stat", "--format", "json", f"{prefix}session"))
            self.assertGreater(ends["versions"][0]["ends_ms"], 4_000_000_000_000)
            for key in ("expired", *(f"gone:{number}" for number in range(1, last))):
                self.nodes.ok("dyn-get", prefix + key, code=1)
        self.nodes.ok("dyn-get", "deleted", code=1)
        items = self.nodes.run("dyn-get", "--batch", "-", stdin=self.nodes.ok("dyn-keys").encode()).stdout
        self.assertEqual({item["key"]: sorted(one["value"] for one in item.get("values", [item]))
                          for item in map(json.loads, items.splitlines())}, expected)
        self.nodes.ok("dyn-lock", "job", "--", "true")

    def test_the_directories_open_whole_and_are_not_rebuilt(self):
        for number, engine in self.ENGINES.items():
            for end in (signal.SIGKILL, signal.SIGTERM):
                self.start(number, "--engine", engine, "--loops", "2")
                self.holds_generation(4)
                self.nodes.ok("dyn-repair", "scrub")
                self.assertNotIn("rebuilt", self.nodes.daemons[number].log())
                self.nodes.end(number, end)

    def test_a_salvage_misses_nothing(self):
        for number in self.ENGINES:
            self.nodes.ok("dyn-repair", "salvage", f"n{number}", "-o", "saved.dump")
            self.start(number + 2, "--partitions", "8", "--copies", "1")
            self.nodes.ok("dyn-load", "--rules", "apply", "saved.dump")
            self.holds_generation(4)

    def test_the_dumps_verify_with_their_roots_and_load_one_after_the_other(self):
        for number in self.ENGINES:
            self.nodes.ok("dyn-load", "--verify", f"dumps{number}")
            self.start(number + 2, "--partitions", "8", "--copies", "1")
            for generation, then in enumerate(self.summaries(number), 1):
                now = json.loads(self.nodes.ok("dyn-load", "--verify", "--format", "json", then["file"]))
                self.assertEqual((now["root"], now["records"], now["incremental"]),
                                 (then["root"], then["records"], generation % 2 == 0))
                self.nodes.ok("dyn-load", then["file"])
                self.holds_generation(generation)

    def test_the_chain_of_dumps_goes_on(self):
        for number, engine in self.ENGINES.items():
            self.start(number, "--engine", engine, "--loops", "2")
            self.nodes.ok("dyn-put", "strong:today", "x")
            self.nodes.ok("dyn-dump", "--since", self.summaries(number)[-1]["file"], "-o", f"dumps{number}/today.dump")
            self.start(number + 2, "--partitions", "8", "--copies", "1")
            self.nodes.ok("dyn-load", f"dumps{number}")
            self.assertEqual(self.nodes.ok("dyn-get", "strong:today"), "x")
            self.nodes.ok("dyn-del", "strong:today")
            self.holds_generation(4)


class Format5(unittest.TestCase):
    """Every kind of key, as 8f0e366 left it: n1 killed with two loops, n2 with a shard set aside."""
    VALUES = {"plain": "second", "strong:1": "second", "cache:1": "second", "session": "alice",
              "large": "large " * 10_000, "visits": "42"}

    def setUp(self):
        self.nodes = Nodes(BIN)
        self.addCleanup(self.nodes.close)
        with tarfile.open(DATA / "format5.tar.xz") as archive:
            archive.extractall(self.nodes.scratch)

    def holds_everything(self):
        self.nodes.start(1, "--loops", "2")
        self.nodes.start(2)
        eventually(lambda: self.nodes.run("dyn-get", "strong:1").returncode == 0, "a quorum")
        self.assertEqual({key: self.nodes.ok("dyn-get", key) for key in self.VALUES}, self.VALUES)
        self.nodes.ok("dyn-get", "deleted", code=1)
        eventually(lambda: self.nodes.run("dyn-ring", "check").returncode == 0, "healthy")

    def test_directories_open_as_they_are(self):
        formats = {path: path.read_bytes() for path in self.nodes.scratch.glob("n?/*/format")}
        self.holds_everything()
        self.assertIn("0 damaged", self.nodes.run("dyn-repair", "scrub").stderr.decode())
        self.assertEqual({path: path.read_bytes() for path in formats}, formats)

    def test_a_change_of_a_consistent_key_makes_format_8(self):
        self.holds_everything()
        self.nodes.ok("dyn-lock", "job", "--", "true")
        self.nodes.ok("dyn-put", "strong:1", "second")
        for number in (1, 2):
            self.nodes.end(number)
            formats = self.nodes.scratch.glob(f"n{number}/shard-00?/format")
            self.assertIn("8", [word for path in formats for word in path.read_text().split()])
        self.holds_everything()

    def test_another_quorum_makes_format_7(self):
        self.holds_everything()
        self.nodes.ok("dyn-ring", "replication", "--read-quorum", "1")
        self.nodes.ok("dyn-ring", "commit", "--wait")
        for number in (1, 2):
            self.nodes.end(number)
            self.assertIn("7", (self.nodes.scratch / f"n{number}/shard-000/format").read_text().split())
        self.holds_everything()

    def test_a_wrong_byte_in_each_table_costs_nothing(self):
        for path in self.nodes.scratch.glob("n?/shard-00?/objects-*.db"):
            data = bytearray(path.read_bytes())
            data[2 * 4096 - 20] ^= 1
            path.write_bytes(data)
        self.holds_everything()

    def test_directories_and_the_shard_that_was_set_aside_are_salvaged(self):
        aside = next(self.nodes.scratch.glob("n2/shard-000.damaged-*"))
        self.nodes.ok("dyn-repair", "salvage", aside, "-o", "aside.dump", code=7)
        for node in ("n1", "n2"):
            self.nodes.ok("dyn-repair", "salvage", node, "-o", f"{node}.dump")
        self.nodes.start(4, "--partitions", "8", "--copies", "1")
        self.nodes.environment["DYN_SEEDS"] = address(4)
        self.nodes.ok("dyn-load", "aside.dump", code=7)
        self.assertEqual([self.nodes.ok("dyn-get", key) for key in ("deleted", "visits")],
                         ["first", "40"])
        self.nodes.ok("dyn-load", "n1.dump")
        self.assertEqual({key: self.nodes.ok("dyn-get", key) for key in self.VALUES}, self.VALUES)
        self.nodes.ok("dyn-get", "deleted", code=1)


class Salvaged(unittest.TestCase):
    def test_directories_of_the_first_release_give_every_record(self):
        nodes = Nodes(BIN)
        self.addCleanup(nodes.close)
        with tarfile.open(DATA / "directories.tar.xz") as archive:
            archive.extractall(nodes.scratch)
        unpack_files(nodes.scratch)
        # After a kill, the log of that release cannot show that nothing is missing.
        for number, node, code in ((4, "n1", 7), (5, "n2", 0)):
            nodes.ok("dyn-repair", "salvage", node, "-o", f"{node}.dump", code=code)
            nodes.start(number, "--partitions", "8", "--copies", "1")
            nodes.ok("dyn-load", "--seed", address(number), f"{node}.dump", code=code)
            nodes.ok(PROGRAM, "check", nodes.scratch, address(number))


if __name__ == "__main__":
    unittest.main(argv=sys.argv, verbosity=2)
