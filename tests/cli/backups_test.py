#!/usr/bin/env python3
"""Folders of dumps, what a second load says, and nodes that are removed with the last copies.

    usage: backups_test.py BIN [TEST...]
"""
import datetime
import fcntl
import json
import lzma
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

from harness import BIN, Tools, with_wrong_clock
from support import LocalCluster


class BackupTools(Tools):
    nodes = 1
    daemon_options = ("--partitions", "8", "--durability", "os")

    def another(self):
        """Starts an empty cluster, and returns the option that names it."""
        cluster = LocalCluster(BIN, tempfile.mkdtemp(dir=self.scratch), 1)
        self.addCleanup(cluster.clean)
        cluster.start(*self.daemon_options)
        return f"--seed={cluster.addresses[0]}"

    def says(self, code, *words, stdin=b""):
        done = self.tool(*words, stdin=stdin)
        self.assertEqual(done.returncode, code, done)
        return done.stderr.decode()

    def collect(self, *there):
        self.ok("dyn-repair", *there, "gc", "--wait", "60s")

    def dump_into(self, folder, *options):
        told = json.loads(self.ok("dyn-dump", "--into", folder, "--format", "json", *options))
        return pathlib.Path(self.scratch, told["file"])

    def listed(self, code, folder, field):
        return [dump[field] for dump in json.loads(self.exits(code, "dyn-load", "--verify", folder, "--format", "json"))["dumps"]]


class Folders(BackupTools):
    def add(self, folder, value, *options):
        self.ok("dyn-put", "note", value)
        return self.dump_into(folder, *options)

    def test_each_state_can_be_restored(self):
        files = [self.add("states", value) for value in "ab"] + [self.add("states", "c", "--full-every", "1ms")]
        self.ok("gzip", files[0])
        self.assertEqual(self.listed(0, "states", "kind"), ["full", "incremental", "full"])
        zone = datetime.timezone(datetime.timedelta(hours=-5))
        first = datetime.datetime.fromtimestamp(self.listed(0, "states", "wall_ms")[0] / 1000 + 0.0005, zone)
        there = self.another()
        for value, at in ((b"a", ("--at", first.isoformat())), (b"b", ("--at", files[1].name[:22])), (b"c", ())):
            self.exits(1, "dyn-merkle-diff", there, "--values", "@states")
            self.assertEqual(self.says(0, "dyn-load", "-q", there, "states", *at), "")
            self.assertEqual(self.ok("dyn-get", there, "note"), value)
        self.ok("dyn-merkle-diff", there, "--values", "@states")
        self.assertEqual(self.ok("dyn-keys", there), b"note\n")
        self.assertIn("the first one is of", self.says(2, "dyn-load", "states", "--at", "2020-01-01 12:00"))
        for time in ("monday", "2040-02-30", "2040-01-01 25:00", "2040-01-01 12", "28-12-26"):
            self.assertIn("is no time", self.says(2, "dyn-load", "states", "--at", time))
        self.assertIn("another cluster", self.says(2, "dyn-dump", there, "--into", "states", "--keep", "1"))
        self.assertIn("another prefix", self.says(2, "dyn-dump", "--into", "states", "--prefix", "n"))

    def test_only_whole_chains_go_and_only_for_verified_ones(self):
        old = [self.add("kept", value, "--keep", "2") for value in "ab"]
        damaged = self.add("kept", "damaged", "--keep", "2", "--full")
        damaged.write_bytes(damaged.read_bytes()[:-1])
        other, killed = damaged.with_name("notes.txt"), damaged.with_name(f"{damaged.name}.partial")
        other.touch()
        killed.touch()
        self.assertIn("nothing was loaded", self.says(8, "dyn-load", "kept"))
        after = self.add("kept", "d", "--keep", "2")
        self.assertEqual(self.listed(8, "kept", "state"), ["sound", "sound", "damaged", "sound"])
        last = self.add("kept", "e", "--keep", "2", "--full")
        self.assertEqual(sorted(old[0].parent.iterdir()), [after, last, other])

    def test_a_gap_is_never_sound(self):
        files = [self.add("gap", value) for value in "abcd"]
        self.assertIn(": sound", self.says(0, "dyn-load", "--verify", files[2]))
        files[1].unlink()
        self.assertEqual(self.listed(7, "gap", "state"), ["sound", "gap", "orphaned"])
        self.assertNotIn("sound", self.says(7, "dyn-load", "--verify", files[3]))
        self.assertIn("--at", self.says(2, "dyn-load", "gap"))
        self.assertIn("a new chain begins", self.says(0, "dyn-dump", "-q", "--into", "gap"))
        self.assertIn("cannot be restored without it", self.says(0, "dyn-dump", "-q", "-o", files[2]))
        for name, content in (("empty.dump", b""), ("wed", b"DYNDUMP2H"), ("a.dump.xz", b"\xfd7zXZ\0...")):
            files[0].with_name(name).write_bytes(content)
            self.assertIn("it may be the latest", self.says(8, "dyn-load", "gap"))
            self.assertIn(name, self.says(0, "dyn-dump", "-q", "--into", "gap"))
            self.add("gap", name)
            self.assertIn(name, self.says(0, "dyn-load", "-q", "gap"))

    def test_one_dump_at_a_time(self):
        folder = os.open(self.add("locked", "a").parent, os.O_RDONLY)
        self.addCleanup(os.close, folder)
        fcntl.flock(folder, fcntl.LOCK_EX)
        self.assertIn("another dyn-dump", self.says(6, "dyn-dump", "--into", "locked"))
        self.assertIn("goes with --into", self.says(2, "dyn-dump", "-o", "x", "--keep", "1"))


class Accidents(BackupTools):
    def fill(self, prefix, count, value="x"):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"{prefix}{n}\t{value}\n" for n in range(count)))

    def count(self, prefix):
        return int(self.ok("dyn-keys", "--count", "--prefix", prefix))

    def test_a_dump_that_was_still_running_is_not_the_state_of_that_time(self):
        self.fill("run/", 200)
        self.dump_into("running", "--prefix", "run/")
        self.ok("dyn-del", "--prefix", "run/1", "--yes")
        later = self.dump_into("running", "--prefix", "run/", "--full", "--max-rate", "200")
        began, ended = (self.listed(0, "running", field) for field in ("wall_ms", "ended_ms"))

        def restore(wall_ms, code=0):
            at = datetime.datetime.fromtimestamp(wall_ms / 1000 + 0.0005, datetime.UTC).isoformat()
            return self.says(code, "dyn-load", "-q", "--restore", "deleted", "--at", at, "running")
        for at in (began[1], ended[1]):
            self.assertEqual((restore(at), self.count("run/")), ("", 89))
        self.assertIn("still running", restore(ended[1] - 1))
        self.assertEqual(self.count("run/"), 200)
        self.ok("gzip", later)
        self.assertIn("still running", restore(ended[1] - 1))
        min(later.parent.iterdir()).unlink()
        self.assertIn("was still running", restore(ended[1] - 1, 2))

    def test_keep_holds_back_the_dumps_before_a_fall(self):
        def nightly(*more):
            return self.says(0, "dyn-dump", "-q", "--into", "my falls", "--prefix", "fall/", "--keep", "2", *more)
        self.fill("fall/", 300)
        self.assertEqual(nightly(), "")
        self.ok("dyn-del", "--prefix", "fall/1", "--yes")
        self.assertEqual(nightly("--full"), "")
        self.ok("dyn-del", "--prefix", "fall/", "--yes")
        for more in ((), ("--full",), ("--full",), ("--full",), ("--full",)):
            warning = nightly(*more)
            self.assertIn("fallen from 300", warning)
        self.assertEqual(self.listed(0, "my falls", "live_keys"), [300, 189, 0, 0, 0])
        self.assertIn("fallen from 300", self.says(0, "dyn-load", "-q", "--verify", "my falls"))
        self.ok(*shlex.split(re.search("dyn-load [^;]*", warning)[0]))
        self.assertEqual(self.count("fall/"), 300)
        self.assertIn("--accept-fall", nightly("--full"))
        self.assertEqual(nightly("--full", "--accept-fall") + nightly(), "")
        self.assertEqual(self.listed(0, "my falls", "live_keys"), [300, 300, 300])

    def test_a_dump_of_an_older_release_does_not_tell_its_end(self):
        folder = pathlib.Path(self.scratch, "old")
        folder.mkdir()
        old = pathlib.Path(__file__).resolve().parents[1] / "release/data/released.dump.xz"
        (folder / "released.dump").write_bytes(lzma.decompress(old.read_bytes()))
        self.assertEqual(self.listed(0, "old", "live_keys"), [None])
        self.assertIn("does not tell whether it had ended", self.says(0, "dyn-load", "-q", "--verify", "--at", "2099-01-01", "old"))

    def test_a_stale_folder_fails_the_monitor(self):
        dump = self.dump_into("stale")
        for name in ("stale", dump):
            for hours, text in ((0, None), (3, "ago"), (-3, "in the future")):
                done = self.tool(*with_wrong_clock(hours * 3600), "dyn-load", "-q", "--verify", "--max-age", "2h", name)
                self.assertEqual(done.returncode, 7 if text else 0, done)
                self.assertIn(text or "", done.stderr.decode())
        self.assertIn("goes with --verify", self.says(2, "dyn-load", "--max-age", "1h", "stale"))

    def test_a_full_disk_has_a_way_out(self):
        if subprocess.run("unshare -rm mount -t tmpfs x /mnt", shell=True, capture_output=True, check=False).returncode:
            self.skipTest("no namespaces")
        self.fill("big/", 100, "v" * 3000)
        done = self.shell("""mkdir disk; unshare -rm sh -c 'mount -t tmpfs -o size=1100k x disk
            for keep in 3 3 3 3 2 2; do dyn-dump -q --into disk --prefix big/ --full --keep $keep; echo $?; done
            ls disk | wc -l; dyn-load -q --verify disk >/dev/null'""")
        self.assertEqual((done.returncode, done.stdout.split()), (0, b"0 0 0 8 8 0 2".split()), done)
        self.assertRegex(done.stderr.decode(), "a smaller --keep.*\n.*has removed 1 older dump; run the command again")

    def test_rules_go_where_their_keys_go(self):
        for rule in (("from/", "--ttl", "5h"), ("from/a/seat/", "--consistent"), ("from/b/", "--last-write-wins")):
            self.ok("dyn-ring", "prefix", *rule, "--commit")
        for key in ("from/a/1", "from/a/seat/1"):
            self.ok("dyn-put", key, "x")
        self.ok("dyn-dump", "-o", "ruled")
        there = self.another()
        self.ok("dyn-load", there, "--prefix", "from/a/", "--to-prefix", "to/", "--rules", "apply", "ruled")
        rules = json.loads(self.ok("dyn-ring", there, "prefix", "--format", "json"))["rules"]
        self.assertEqual([(rule["prefix"], rule["ttl_ms"], rule["consistency"]) for rule in rules],
                         [("to/", 5 * 3600_000, "ordinary"), ("to/seat/", 0, "open")])
        self.assertEqual(self.ok("dyn-get", there, "to/seat/1"), b"x")


class SecondLoads(BackupTools):
    def test_a_forgotten_delete_is_counted_before_it_is_undone(self):
        for key in "123":
            self.ok("dyn-put", f"gone/{key}", "x")
        self.ok("dyn-dump", "--prefix", "gone/", "-o", "monday")
        self.ok("dyn-del", "gone/1", "gone/2")
        self.collect()
        self.ok("dyn-dump", "--since", "monday", "-o", "deletes")
        self.ok("dyn-dump", "--prefix", "gone/", "-o", "tuesday")
        self.assertRegex(self.says(1, "dyn-load", "--dry-run", "monday"), "2 keys .* will come back")
        for first, second, warning in (("monday", "tuesday", "will stay"), ("tuesday", "monday", "will come back")):
            there = self.another()
            self.assertEqual(self.says(0, "dyn-load", "-q", there, first), "")
            self.assertRegex(self.says(0, "dyn-load", "-q", there, second), f"2 keys .* {warning}")
            self.assertEqual(self.says(0, "dyn-load", "-q", there, "deletes"), "")
            self.ok("dyn-merkle-diff", there, "--values", "@tuesday")

    def test_writes_of_the_target_and_of_a_third_cluster_stay(self):
        there, third = self.another(), self.another()
        for where, value in (((), "old"), ((there,), "own"), ((third,), "third"), ((), "new")):
            self.ok("dyn-put", *where, "--blind" if where else "--overwrite", "both", value)
            self.ok("dyn-load", there, stdin=self.ok("dyn-dump", *where, "--prefix", "both"))
        item = json.loads(self.ok("dyn-get", there, "--batch", "-", stdin="both"))
        self.assertEqual({one["value"] for one in item["values"]}, {"own", "third", "new"})

    def test_a_restore_has_the_expiry_of_the_dump(self):
        self.ok("dyn-put", "ttl/never", "x")
        self.ok("dyn-put", "--ttl", "5h", "ttl/later", "x")
        self.ok("dyn-incr", "ttl/counter", "7")
        self.ok("dyn-ring", "prefix", "ttl/", "--ttl", "1h")
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-dump", "--prefix", "ttl/", "-o", "ttl")
        self.ok("dyn-incr", "ttl/counter", "100")
        self.ok("dyn-put", "ttl/never", "x")
        self.ok("dyn-del", "ttl/later")
        self.assertIn("3 of 3 keys differ", self.says(1, "dyn-merkle-diff", "--values", "@ttl"))
        self.assertIn("has the prefix 'tll/'", self.says(7, "dyn-load", "--restore", "all", "--prefix", "tll/", "ttl"))
        self.ok("dyn-load", "--restore", "all", "ttl")
        self.ok("dyn-merkle-diff", "--values", "@ttl")
        self.assertEqual(self.ok("dyn-incr", "ttl/counter"), b"8\n")
        self.collect()
        self.assertEqual(self.ok("dyn-get", "ttl/counter"), b"8")

    def test_tombstone_gc_is_no_change(self):
        for value in "123456":
            self.ok("dyn-put", "calm/note", value)
            self.ok("dyn-incr", "calm/counter")
            self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-put", "calm/gone", "x")
        self.ok("dyn-del", "calm/gone")
        self.ok("dyn-dump", "--prefix", "calm/", "-o", "calm")
        self.collect()
        self.ok("dyn-merkle-diff", "@calm")
        self.assertEqual(self.says(0, "dyn-load", "-q", "--dry-run", "calm"), "")

    def test_consistent_keys_do_not_become_ordinary(self):
        self.ok("dyn-ring", "prefix", "seat/", "--consistent")
        self.ok("dyn-put", "seat/1", "anna")
        self.ok("dyn-cluster", "kill", "n1")
        self.ok("cp", "-r", f"{self.directory}/n1/shard-000", "shard")
        self.ok("dyn-repair", "salvage", f"{self.directory}/n1", "-o", "node")
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-repair", "salvage", "shard", "-o", "ringless")
        there, skipping = self.another(), self.another()
        self.ok("dyn-put", there, "probe", "x")
        for name in ("node", "ringless", "-"):
            self.assertRegex(self.says(6, "dyn-load", there, name, stdin=self.ok("dyn-dump")), "seat/.*nothing was loaded")
        self.ok("dyn-load", there, "--rules", "apply", "node")
        self.ok("dyn-load", skipping, "--rules", "skip", "node")
        self.ok("dyn-merkle-diff", there, "--values", "--prefix", "seat/", "@node")
        self.assertIn("only node has the rule seat/", self.says(1, "dyn-merkle-diff", skipping, "--values", "@node"))

    def test_the_place_of_another_run_is_refused(self):
        there = self.another()
        token = self.ok("dyn-watch", "--print-token").strip()
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"place/{n}\tx\n" for n in range(40)))
        seen = self.ok("dyn-watch", "--once", "--since", token, "--prefix", "place/", "--format", "ndjson")
        token = json.loads(seen.splitlines()[0])["token"]
        self.ok("dyn-watch", "--once", "--since", token, "place/38", "place/39")
        self.assertIn("other keys", self.says(2, "dyn-watch", "--since", token, "--prefix", "p"))
        self.assertIn("another cluster", self.says(2, "dyn-watch", there, "--since", token, "--prefix", "place/"))
        cursor = self.says(0, "dyn-keys", "--prefix", "place/", "--limit", "5").split()[-1]
        self.ok("dyn-keys", "--prefix", "place/", "--cursor", cursor)
        for other in ((), (there, "--prefix", "place/")):
            self.assertIn("not a cursor", self.says(2, "dyn-keys", *other, "--cursor", cursor))
        self.ok("dyn-dump", "--prefix", "place/", "-o", "place")
        cut = pathlib.Path(self.scratch, "place").read_bytes()[:2000]
        self.exits(8, "dyn-load", "--resume", "progress", stdin=cut)
        for other in (there, "--restore=all"):
            self.assertIn("another load", self.says(2, "dyn-load", other, "--resume", "progress", "place"))
        self.assertIn("loaded earlier", self.says(0, "dyn-load", "--resume", "progress", "place"))


class LastOwner(BackupTools):
    nodes = 3

    def test_it_serves_the_consistent_keys_that_repair_has_brought(self):
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        for key in ("seat:changed", "seat:deleted"):
            self.ok("dyn-put", key, "old")
        self.ok("dyn-cluster", "kill", "n1")
        for key in ("seat:changed", "seat:added"):
            self.ok("dyn-put", key, "new")
        self.ok("dyn-del", "seat:deleted")
        self.ok("dyn-cluster", "restart", "n1", "--wait", "60s")
        self.eventually(lambda: self.shell("dyn-repair run && dyn-merkle-diff n1 n2").returncode == 0, "repair")
        for node in ("n2", "n3"):
            self.ok("dyn-cluster", "kill", node)
        self.eventually(lambda: self.shell("dyn-ring remove n2 n3 --lost --without-majority").returncode == 0, "staged")
        self.ok("dyn-ring", "commit", "--accept-loss", "8", "--wait")
        self.ok("dyn-repair", "lost", "accept", "--yes")
        self.assertEqual([self.tool("dyn-get", f"seat:{key}").stdout for key in ("changed", "added", "deleted")],
                         [b"new", b"new", b""])


class RemovedOwners(BackupTools):
    nodes = 5
    daemon_options = (*BackupTools.daemon_options, "--copies", "2")

    def test_their_keys_are_lost_until_that_is_accepted(self):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"k{n}\tx\n" for n in range(100)))
        self.ok("dyn-dump", "--into", "backups")
        key = self.ok("dyn-keys", "--partition", "0").split()[0]
        gone = self.ok("dyn-ring", "show", "--format", "tsv").decode().split()[1].split(",")
        for name in gone:
            self.ok("dyn-cluster", "kill", name)
        self.eventually(lambda: self.tool("dyn-ring", "remove", *gone, "--lost").returncode == 0, "staged")
        plan = self.ok("dyn-ring", "plan").decode()
        self.assertRegex(plan, r"LOSS no copy is left: \d")
        self.ok("dyn-ring", "commit", "--wait", re.search(r"--accept-loss=\d+", plan)[0])
        for name in self.nodes_listed().keys() - gone:
            self.ok("dyn-cluster", "restart", name)
        self.exits(8, "dyn-get", key)
        self.exits(1, "dyn-ring", "check")
        self.exits(7, "dyn-dump", "--into", "backups", "--full", "--keep", "1")
        self.assertNotIn("come back", self.says(0, "dyn-load", "backups"))
        self.ok("dyn-repair", "lost", "accept", "--yes")
        self.eventually(lambda: self.tool("dyn-merkle-diff", "--values", "@backups").returncode == 0, "restored")


if __name__ == "__main__":
    unittest.main(verbosity=2)
