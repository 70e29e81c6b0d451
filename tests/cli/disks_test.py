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

PAGE = 8192
LEAF = 5
VALUES = {f"key:{number}": f"value {number} ".ljust(100, "x") for number in range(2000)}


def overwrite(path, place, data):
    with open(path, "r+b") as file:
        file.seek(place)
        file.write(data)


def flip(path, place):
    with open(path, "rb") as file:
        file.seek(place)
        overwrite(path, place, bytes([file.read(1)[0] ^ 0x55]))


def leaves(path):
    """The offset and the bytes of each leaf."""
    data = path.read_bytes()
    return [(at, data[at:at + PAGE]) for at in range(0, len(data), PAGE) if data[at + 25] == LEAF]


def zero_leaf(path):
    overwrite(path, leaves(path)[1][0], bytes(PAGE))


class Disks(Tools):
    daemon_options = ("--partitions", "4")

    def setUp(self):
        self.start()
        self.put(VALUES)
        self.becomes_healthy()
        self.ok("dyn-cluster", "stop")
        # A short log still has every write, and would make up for any lost page.
        for log in pathlib.Path(self.directory).rglob("log.0*"):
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

    def table(self, node, partition):
        return self.file(node, f"objects-{partition:04}*.db")

    def status(self):
        return json.loads(self.tool("dyn-repair", "status", "--format", "json").stdout)["nodes"]


class DamagedDisks(Disks):

    def test_one_byte_on_each_node(self):
        for files in ("objects-000{}*.db", "trees*.db", "log.*"):
            for number in (1, 2, 3):
                flip(self.file(f"n{number}", files.format(number)), PAGE + 5000)
            self.start()
            self.has_everything()
            self.ok("dyn-cluster", "stop")

    def test_a_lost_page_on_each_node(self):
        for number in (1, 2, 3):
            zero_leaf(self.table(f"n{number}", number))
        self.start()
        self.has_everything()

    def test_one_byte_on_two_nodes_while_the_third_was_down(self):
        self.start()
        self.ok("dyn-cluster", "kill", "n3")
        late = {f"late:{number}": "written without n3" for number in range(200)}
        self.put(late)
        self.ok("dyn-cluster", "stop")
        for node in ("n1", "n2"):
            flip(self.table(node, 0), leaves(self.table(node, 0))[0][0] + PAGE - 50)
        self.start()
        self.has_everything(VALUES | late)

    def test_one_byte_on_one_node_while_another_is_down(self):
        flip(self.table("n1", 0), leaves(self.table("n1", 0))[0][0] + PAGE - 50)
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-cluster", "restart", "n2")
        self.eventually(lambda: self.get(VALUES) == VALUES, "all keys are read")

    def test_a_page_in_the_wrong_place(self):
        (first, _), (_, second) = leaves(self.table("n1", 0))[:2]
        overwrite(self.table("n1", 0), first, second)
        self.start()
        self.assertLessEqual(self.get(VALUES).items(), VALUES.items())
        self.has_everything()
        self.assertIn("is in the wrong place", pathlib.Path(self.nodes_listed()["n1"]["log"]).read_text())

    def test_the_ring_file_on_all_nodes(self):
        for node in ("n1", "n2", "n3"):
            flip(self.data(node) / "ring", 60)
        self.start()
        self.has_everything()

    def test_a_scrub_reports_and_repairs_and_the_node_stays(self):
        self.start()
        self.has_everything()
        before = self.nodes_listed()["n2"]["pid"]
        zero_leaf(self.table("n2", 3))
        found = json.loads(self.exits(1, "dyn-repair", "scrub", "--format", "json"))
        self.assertEqual(found["damaged_files"], 1)
        self.ok("dyn-repair", "scrub")
        self.assertEqual(self.nodes_listed()["n2"]["pid"], before)
        self.has_everything()

    def test_one_bad_page_costs_only_its_records(self):
        zero_leaf(self.table("n1", 2))
        self.start()
        self.tool("dyn-repair", "scrub")
        self.has_everything()
        self.assertIn(self.status()[0]["taken"], range(1, PAGE // 100))
        self.assertEqual(self.ok("dyn-merkle-diff", "--verify-tree", "n1", "n2"), b"")


class LostLogs(Disks):
    daemon_options = ("--partitions", "4", "--purge-interval", "50ms")

    def test_after_tombstone_gc_intact_records_stay_and_deleted_ones_stay_away(self):
        deleted = [key for key in VALUES if key.endswith("7")]
        kept = {key: value for key, value in VALUES.items() if key not in deleted}
        self.start()
        self.becomes_healthy()
        self.ok("dyn-del", "--batch", "-", stdin="\n".join(deleted) + "\n")
        self.ok("dyn-repair", "gc", "--wait", "100s")
        self.ok("dyn-cluster", "kill", "n1")
        self.ok("dyn-cluster", "stop")
        for log in self.data("n1").rglob("log.0*"):
            log.unlink()
        for node in ("n2", "n3"):
            for path in [*self.data(node).rglob("log.0*"), self.table(node, 1)]:
                path.unlink()
        self.start()
        self.eventually(lambda: self.get(kept) == kept, "all keys are read")
        self.assertEqual([key for key, value in self.get(deleted).items() if value is not None], [])


class DamagedOnlyCopy(Disks):
    nodes = 1

    def lost_keys(self):
        return self.tool("dyn-repair", "lost", "--keys").stdout.decode().split()

    def test_1_one_byte_costs_nothing(self):
        flip(self.table("n1", 0), leaves(self.table("n1", 0))[0][0] + PAGE - 50)
        self.start()
        self.has_everything()

    def test_2_a_damaged_value_is_lost_by_name_and_comes_back_from_a_dump(self):
        self.start()
        self.has_everything()
        self.ok("dyn-cluster", "stop")
        at, page = leaves(self.table("n1", 1))[0]
        value = list(re.finditer(rb"value (\d+) x", page))[-1]
        key = f"key:{value[1].decode()}"
        overwrite(self.table("n1", 1), at + value.start(), b"some garbage")
        self.start()
        self.exits(8, "dyn-get", key)
        self.eventually(lambda: self.lost_keys() == [key], "the key is listed")
        self.assertEqual(set(VALUES) - set(self.get(VALUES)), {key})
        self.exits(1, "dyn-ring", "check")
        self.exits(7, "dyn-dump", "-o", "partial.dump")
        self.exits(7, "dyn-repair", "run")
        self.ok("dyn-load", "all.dump")
        self.ok("dyn-repair", "lost", "accept", "--yes")
        self.has_everything()


class Salvages(Disks):
    nodes = 1
    daemon_options = ("--partitions", "4", "--loops", "2")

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
        
        zero_leaf(next(shard.glob("objects-0002*")))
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
        tables = pathlib.Path(self.scratch, "tables")
        tables.mkdir()
        for table in self.data("n1").glob("shard-00?/objects-*"):
            if len(leaves(table)) > 1:
                shutil.copy(table, tables)
        self.salvage(7, tables)
        self.assertEqual(self.saved_values(), set(VALUES.values()))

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
    daemon_options = ("--partitions", "4", "--scrub-interval", "2s")

    def test_damage_that_no_request_meets_is_repaired(self):
        self.start()
        damaged = self.table("n3", 1)
        zero_leaf(damaged)
        self.eventually(lambda: not damaged.exists(), "the file is replaced")
        self.eventually(lambda: all(node["scrub_age_ms"] is not None for node in self.status()),
                        "all nodes are scrubbed")
        self.has_everything()


if __name__ == "__main__":
    unittest.main(verbosity=2)
