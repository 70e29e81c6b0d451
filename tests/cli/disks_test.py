#!/usr/bin/env python3
"""What users see after disk damage, and dyn-repair salvage. Real daemons, real files.

    usage: disks_test.py BIN [TEST...]
"""
import hashlib
import json
import os
import pathlib
import re
import shutil
import unittest

from harness import Tools
from support import rocks_files
from support.blocks import PAGE, flip, overwrite, record_blocks, zero
from support.engines import ENGINE, LOGS, TABLES, only_for

CORRECTS_A_BYTE = ENGINE == "bdb"
VALUES = {f"key:{number}": f"value {number} ".ljust(100, "x") for number in range(2000)}


class Disks(Tools):
    daemon_options = ("--engine", ENGINE, "--partitions", "4")

    def setUp(self):
        self.start()
        self.put(VALUES)
        self.becomes_healthy()
        self.ok("dyn-cluster", "stop")
        # A short log still has every write, and would make up for any lost page.
        for log in pathlib.Path(self.directory).rglob(f"shard-00?/{LOGS}"):
            log.unlink()
        self.start()
        self.becomes_healthy()
        self.ok("dyn-cluster", "stop")

    def start(self):
        self.ok("dyn-cluster", "start", "--nodes", str(self.nodes), "--wait", "60s")

    def put(self, values):
        lines = "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in values.items())
        self.eventually(lambda: self.tool("dyn-put", "--overwrite", "--batch", "-", stdin=lines).returncode == 0,
                        "all keys are written")

    def get(self, keys):
        """The values that are found. No key may read as absent."""
        done = self.tool("dyn-get", "--batch", "-", stdin="\n".join(keys) + "\n")
        items = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([item for item in items if "value" not in item and "error" not in item], [])
        return {item["key"]: item["value"] for item in items if "value" in item}

    def becomes_healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")
        self.eventually(lambda: self.tool("dyn-repair", "run").returncode == 0, "all copies are equal")

    def has_everything(self, values=VALUES):
        self.eventually(lambda: self.get(values) == values, "all keys are read")
        self.becomes_healthy()
        self.ok("dyn-dump", "-o", "all.dump")

    def data(self, node):
        return next(pathlib.Path(self.directory, node).rglob("shard-000")).parent

    def file(self, node, pattern):
        return max((self.data(node) / "shard-000").glob(pattern))

    def blocks(self, node, partition):
        return record_blocks(self.data(node) / "shard-000", partition)

    def flip_record(self, node, partition):
        block = self.blocks(node, partition)[0]
        flip(block.path, block.end - 50)
        return block

    def rocks_records(self, node):
        return [entry for entry in rocks_files.entries_of(self.data(node) / "shard-000")
                if entry.table == rocks_files.OBJECTS]

    def lost_partitions(self):
        listed = self.tool("dyn-repair", "lost", "--format", "json").stdout
        return [row["partition"] for row in json.loads(listed or "{}").get("partitions", ())]

    def are_files_intact(self):
        found = json.loads(self.tool("dyn-repair", "scrub", "--format", "json").stdout or "{}")
        return found.get("failed") == found.get("damaged_files") == 0

    def status(self):
        return json.loads(self.tool("dyn-repair", "status", "--format", "json").stdout)["nodes"]


class DamagedDisks(Disks):
    # All tests damage the same disks.
    daemon_options = (*Disks.daemon_options, "--set-aside-limit", "100")

    def test_one_byte_on_each_node(self):
        for number in (1, 2, 3):
            self.flip_record(f"n{number}", number)
        self.start()
        self.has_everything()

    def test_one_byte_beside_the_records_on_each_node(self):
        for files in {"bdb": ("trees*.db", "log.*"), "rocksdb": ("*.keys", "MANIFEST-*")}[ENGINE]:
            for node in ("n1", "n2", "n3"):
                path = self.file(node, files)
                flip(path, min(PAGE + 5000, path.stat().st_size - 20))
            self.start()
            self.has_everything()
            self.ok("dyn-cluster", "stop")

    def test_a_lost_page_on_each_node(self):
        for number in (1, 2, 3):
            zero(self.blocks(f"n{number}", number)[1])
        self.start()
        self.has_everything()

    def test_one_byte_on_two_nodes_while_the_third_was_down(self):
        self.start()
        self.ok("dyn-cluster", "kill", "n3")
        late = {f"late:{number}": "written without n3" for number in range(200)}
        self.put(late)
        self.ok("dyn-cluster", "stop")
        for node in ("n1", "n2"):
            self.flip_record(node, 0)
        self.start()
        if not CORRECTS_A_BYTE:
            # Hints have the late writes, but no node can know that they are all.
            self.eventually(self.are_files_intact, "the files are replaced")
            self.eventually(lambda: self.get(VALUES | late) == VALUES | late, "all keys are read")
            self.assertIn(self.lost_partitions(), ([], [0]))
            self.tool("dyn-repair", "lost", "accept", "--yes")
        self.has_everything(VALUES | late)

    def test_one_byte_on_one_node_while_another_is_down(self):
        served = VALUES
        if not CORRECTS_A_BYTE:  # an incomplete copy counts for reads once both others were asked
            waiting = {entry.key.decode() for entry in self.rocks_records("n1") if entry.partition == 0}
            served = {key: value for key, value in VALUES.items() if key not in waiting}
        self.flip_record("n1", 0)
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-cluster", "restart", "n2")
        self.eventually(lambda: self.get(VALUES).items() >= served.items(), "the keys are read")
        self.start()
        self.has_everything()

    def test_a_page_in_the_wrong_place(self):
        first, *_, last = self.blocks("n1", 0)
        overwrite(first.path, first.start // PAGE * PAGE,
                  last.path.read_bytes()[last.start // PAGE * PAGE:][:PAGE])
        self.start()
        self.assertLessEqual(self.get(VALUES).items(), VALUES.items())
        self.has_everything()
        self.assertIn({"bdb": "is in the wrong place", "rocksdb": first.path.name}[ENGINE],
                      pathlib.Path(self.nodes_listed()["n1"]["log"]).read_text())

    def test_the_ring_file_on_all_nodes(self):
        for node in ("n1", "n2", "n3"):
            flip(self.data(node) / "ring", 60)
        self.start()
        self.has_everything()

    def test_a_scrub_reports_and_repairs_and_the_node_stays(self):
        self.start()
        self.has_everything()
        before = self.nodes_listed()["n2"]["pid"]
        zero(self.blocks("n2", 3)[1])
        found = json.loads(self.exits(1, "dyn-repair", "scrub", "--format", "json"))
        self.assertEqual(found["damaged_files"], 1)
        self.ok("dyn-repair", "scrub")
        self.assertEqual(self.nodes_listed()["n2"]["pid"], before)
        self.has_everything()

    def test_one_bad_page_costs_only_its_records(self):
        zero(self.blocks("n1", 2)[1])
        self.start()
        self.tool("dyn-repair", "scrub")
        self.has_everything()
        # If another owner begins the comparison and sends the records, only it counts them.
        damaged, *others = self.status()
        self.assertIn(damaged["taken"] or max(node["given"] for node in others), range(1, PAGE // 100))
        self.assertEqual(self.ok("dyn-merkle-diff", "--verify-tree", "n1", "n2"), b"")


class LostLogs(Disks):
    daemon_options = (*Disks.daemon_options, "--purge-interval", "50ms")

    def test_after_tombstone_gc_intact_records_stay_and_deleted_ones_stay_away(self):
        deleted = [key for key in VALUES if key.endswith("7")]
        kept = {key: value for key, value in VALUES.items() if key not in deleted}
        self.start()
        self.becomes_healthy()
        self.ok("dyn-del", "--batch", "-", stdin="\n".join(deleted) + "\n")
        self.ok("dyn-repair", "gc", "--wait", "100s")
        self.ok("dyn-cluster", "kill", "n1")
        self.ok("dyn-cluster", "stop")
        for log in self.data("n1").rglob(LOGS):
            log.unlink()
        for node in ("n2", "n3"):
            for path in [*self.data(node).rglob(LOGS), self.blocks(node, 1)[0].path]:
                path.unlink()
        self.start()
        self.eventually(lambda: self.get(kept) == kept, "all keys are read")
        self.assertEqual([key for key, value in self.get(deleted).items() if value is not None], [])


class DamagedOnlyCopy(Disks):
    nodes = 1

    def lost_keys(self):
        return self.tool("dyn-repair", "lost", "--keys").stdout.decode().split()

    @only_for("rocksdb")
    def test_a_bad_block_costs_exactly_its_records_and_they_come_back_from_a_dump(self):
        self.start()
        self.has_everything()
        self.ok("dyn-cluster", "stop")
        newest = {entry.key.decode(): entry.extent for entry in self.rocks_records("n1")}
        block = self.flip_record("n1", 1)
        intact = {key: value for key, value in VALUES.items() if newest[key] != block}
        self.start()
        self.eventually(lambda: self.get(VALUES) == intact and self.lost_partitions() == [1],
                        "the other keys are read, and one partition is lost")
        self.exits(8, "dyn-get", min(VALUES.keys() - intact.keys()))
        self.is_restored_from_the_dump()

    @only_for("bdb")
    def test_1_one_byte_costs_nothing(self):
        self.flip_record("n1", 0)
        self.start()
        self.has_everything()

    @only_for("bdb")
    def test_2_a_damaged_value_is_lost_by_name_and_comes_back_from_a_dump(self):
        self.start()
        self.has_everything()
        self.ok("dyn-cluster", "stop")
        table, at, end = self.blocks("n1", 1)[0]
        value = list(re.finditer(rb"value (\d+) x", table.read_bytes()[at:end]))[-1]
        key = f"key:{value[1].decode()}"
        overwrite(table, at + value.start(), b"some garbage")
        self.start()
        self.exits(8, "dyn-get", key)
        self.eventually(lambda: self.lost_keys() == [key], "the key is listed")
        self.assertEqual(set(VALUES) - set(self.get(VALUES)), {key})
        self.is_restored_from_the_dump()

    def is_restored_from_the_dump(self):
        self.exits(1, "dyn-ring", "check")
        self.exits(7, "dyn-dump", "-o", "partial.dump")
        self.exits(7, "dyn-repair", "run")
        self.ok("dyn-load", "all.dump")
        self.ok("dyn-repair", "lost", "accept", "--yes")
        self.has_everything()


class Salvages(Disks):
    nodes = 1
    daemon_options = (*Disks.daemon_options, "--loops", "2")

    def fingerprint(self, directory):
        return {path: (path.stat().st_mtime_ns, hashlib.md5(path.read_bytes()).digest())
                for path in directory.rglob("*") if path.is_file()}

    def salvage(self, code, directory):
        pathlib.Path(self.scratch, "saved.dump").unlink(missing_ok=True)
        before = self.fingerprint(directory)
        done = self.tool("dyn-repair", "salvage", directory, "-o", "saved.dump")
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertEqual(self.fingerprint(directory), before)
        return done.stderr.decode()

    def saved_values(self):
        dump = pathlib.Path(self.scratch, "saved.dump").read_bytes()
        return {value[:100].decode() for value in re.findall(rb"value \d+ x+", dump)}

    def copy(self):
        """The cluster's own files stay whole."""
        copy = pathlib.Path(self.scratch, "copy")
        shutil.rmtree(copy, ignore_errors=True)
        return shutil.copytree(self.data("n1"), copy, ignore=shutil.ignore_patterns("ballast"))

    def test_every_kind_of_key_is_saved_after_a_kill_and_nothing_deleted(self):
        self.start()
        self.ok("dyn-ring", "prefix", "strong:", "--consistent")
        self.ok("dyn-ring", "prefix", "cache:", "--last-write-wins")
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-put", "strong:1", "a")
        self.ok("dyn-put", "cache:1", "b")
        self.ok("dyn-put", "--ttl", "1h", "expiring", "c")
        self.ok("dyn-put", "large", stdin=os.urandom(200_000))
        self.ok("dyn-incr", "counter", "5")
        self.ok("dyn-lock", "job", "--", "true")
        self.ok("dyn-del", "key:7")
        self.ok("dyn-cluster", "kill", "n1")
        self.assertIn("nothing is missing", self.salvage(0, self.data("n1")))
        self.assertEqual(self.saved_values(), set(VALUES.values()) - {VALUES["key:7"]})
        self.start()
        self.assertEqual(self.ok("dyn-merkle-diff", "@saved.dump"), b"")

    def test_what_cannot_be_read_is_named_and_the_rest_is_saved(self):
        shard = self.copy() / "shard-001"
        zero(record_blocks(shard, 2)[1])
        said = self.salvage(7, shard)
        self.assertRegex(said, r"partition 2\b.*keys may be missing")
        saved = len(self.saved_values())
        self.salvage(0, self.data("n1") / "shard-001")
        self.assertIn(len(self.saved_values()) - saved, range(1, PAGE // 100))
        self.start()
        self.ok("dyn-dump", "-o", "good.dump")
        self.exits(7, "dyn-repair", "salvage", shard, "-o", "good.dump")
        self.ok("dyn-load", "--verify", "good.dump")
        self.exits(7, "dyn-load", "--verify", "good.dump.incomplete")

    def test_a_missing_shard_is_noticed(self):
        for missing, named in (("shard-000", "0-1"), ("shard-001", "2-3")):
            copy = self.copy()
            shutil.rmtree(copy / missing)
            self.assertIn(f"2 partitions ({named})", self.salvage(7, copy))

    def test_tables_alone_are_enough(self):
        saved = set()
        for shard in self.data("n1").glob("shard-00?"):
            tables = pathlib.Path(self.scratch, f"tables-of-{shard.name}")
            tables.mkdir()
            for table in shard.glob(TABLES):
                shutil.copy(table, tables)
            self.salvage(7, tables)
            saved |= self.saved_values()
        self.assertEqual(saved, set(VALUES.values()))

    def test_bad_input_is_refused_with_the_next_step(self):
        def refused(code, directory, *words):
            done = self.tool("dyn-repair", "salvage", directory, *words)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertFalse(pathlib.Path(self.scratch, "no.dump").exists())
            return done.stderr.decode()

        data = self.data("n1")
        self.assertIn("-o FILE", refused(2, data))
        self.assertIn("No such file", refused(2, "nowhere", "-o", "no.dump"))
        self.assertIn("holds no shard", refused(2, self.directory, "-o", "no.dump"))
        self.assertIn("write the dump elsewhere", refused(2, data, "-o", data / "no.dump"))
        
        self.start()
        self.assertIn("stop it first", refused(6, data, "-o", "no.dump"))


class RegularScrubs(Disks):
    daemon_options = (*Disks.daemon_options, "--scrub-interval", "2s")

    def test_damage_that_no_request_meets_is_repaired(self):
        self.start()
        damaged = self.blocks("n3", 1)[1]
        zero(damaged)
        self.eventually(lambda: not damaged.path.exists(), "the file is replaced")
        self.eventually(lambda: all(node["scrub_age_ms"] is not None for node in self.status()),
                        "all nodes are scrubbed")
        self.has_everything()


if __name__ == "__main__":
    unittest.main(verbosity=2)
