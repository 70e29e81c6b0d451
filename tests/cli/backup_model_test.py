#!/usr/bin/env python3
"""The model of the tools with a second cluster: loads commute, and lost keys never read as absent.

    usage: [DYN_MODEL_MINUTES=N] [DYN_MODEL_SEED=N] backup_model_test.py BIN [TEST...]

Dumps, links and salvages are loaded in any order, again, and killed half-way, between restarts and
tombstone GC on both sides. In the end any set of the source's nodes is removed as lost.
"""
import collections
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import tempfile
import time
import unittest

from harness import BIN
from support import LocalCluster, eventually

KINDS = ("plain/", "siblings/", "counter/", "lww/", "expiring/", "strong/", "strong/counter/")
# Keys that end in 0 are never deleted, so no forgotten tombstone excuses them.
KEYS = [f"{kind}{number}" for kind in KINDS for number in range(3)]
ABSENT = (frozenset(), False)
MINUTES = float(os.environ.get("DYN_MODEL_MINUTES", 0))
Backup = collections.namedtuple("Backup", "number kind files since state")


class Cluster(LocalCluster):
    def __init__(self, scratch, nodes):
        scratch.mkdir()
        super().__init__(BIN, scratch, nodes, timeout=120, DYN_TIMEOUT="20s")
        self.names = [f"n{number + 1}" for number in range(nodes)]

    def succeeds(self, *words):
        eventually(lambda: self.run(*words).returncode == 0, str(words), 60, 0.1)

    def settle(self):
        for words in (("dyn-ring", "check"), ("dyn-repair", "hints", "flush"), ("dyn-repair", "run")):
            self.succeeds(*words)

    def restart(self, *names):
        for name in names:
            self.ok("dyn-cluster", "restart", name, "--wait", "60s")
        self.settle()

    def collect(self):
        assert self.run("dyn-repair", "gc", "--wait", "10s").returncode in (0, 1)
        self.settle()

    def state(self):
        """Returns the values of each key and whether they expire; None for an error."""
        found = {}
        lines = self.run("dyn-get", "--batch", "-", stdin="\n".join(KEYS).encode()).stdout
        for item in map(json.loads, lines.splitlines()):
            values = frozenset(one.get("value") for one in item.get("values", [item])) - {None}
            found[item["key"]] = None if "error" in item else (values, "ttl" in item)
        return found


class Run:
    def __init__(self, seed, scratch, counts, nodes=(1, 1, 3, 5)):
        self.random = random.Random(seed)
        self.scratch = pathlib.Path(scratch)
        self.counts = counts
        self.source = Cluster(self.scratch / "source", self.random.choice(nodes))
        self.target = Cluster(self.scratch / "target", self.random.choice((1, 3)))
        self.values = itertools.count(1)
        self.backups, self.cut_off = [], []
        self.latest = Backup(-1, "none", [], None, dict.fromkeys(KEYS, ABSENT))
        self.linked = -1
        self.deleted, self.excused = set(), set()
        self.has_salvage = False

    def start(self):
        options = ("--durability", "os", "--purge-interval", "1h", "--partitions")
        self.source.start(*options, "8", *(("--copies", "2") if len(self.source.names) == 5 else ()))
        self.target.start(*options, "4")
        self.source.ok("dyn-ring", "prefix", "strong/", "--consistent")
        self.source.ok("dyn-ring", "prefix", "lww/", "--last-write-wins")
        self.source.ok("dyn-ring", "prefix", "expiring/", "--ttl", "9h")
        self.source.ok("dyn-ring", "commit", "--wait")
        self.source.settle()

    def clean(self):
        self.source.clean()
        self.target.clean()

    def write(self):
        for key in self.random.sample(KEYS, self.random.choice((2, 10, len(KEYS)))):
            value = next(self.values)
            if not key.endswith("0") and self.random.random() < 0.2:
                self.source.run("dyn-del", key)
                self.deleted.add(key)
            elif "counter/" in key:
                self.source.succeeds("dyn-incr", key, value)
            else:
                is_blind = key.startswith("siblings/") and self.random.random() < 0.5
                self.source.succeeds("dyn-put", "--blind" if is_blind else "--overwrite", key, value)
        self.source.succeeds("dyn-lock", "backup", "-c", "true")
        self.source.settle()

    def restart_source(self):
        for _ in range(self.random.choice((1, 2, 7)) if len(self.source.names) == 1 else 1):
            self.source.restart(self.random.choice(self.source.names))
            self.write()

    def restart_target(self):
        self.target.restart(self.random.choice(self.target.names))

    def collect_source(self):
        self.source.collect()

    def collect_target(self):
        self.target.collect()

    def dump(self, may_link=True):
        number, state = len(self.backups), self.source.state()
        file = self.scratch / f"{number}.dump"
        older = [backup for backup in self.backups if backup.kind != "salvage"]
        kind = self.random.choice(("full", "link", "link", "full link")) if older and may_link else "full"
        words = () if kind == "full" else ("--since", older[-1].files[-1])
        self.source.ok("dyn-dump", "-o", file, *words, *(("--full",) if kind == "full link" else ()))
        chain, since = (older[-1].files, older[-1].number) if kind == "link" else ([], None)
        self.backups.append(Backup(number, kind, [*chain, file], since, state))

    def salvage(self):
        number, state = len(self.backups), self.source.state()
        files = [self.scratch / f"{number}-{name}.dump" for name in self.source.names]
        for name, file in zip(self.source.names, files, strict=True):
            self.source.ok("dyn-cluster", "kill", name)
            self.source.ok("dyn-repair", "salvage", f"{self.source.directory}/{name}", "-o", file)
            self.source.restart(name)
        self.backups.append(Backup(number, "salvage", files, None, state))

    def heed(self, backup, said):
        self.has_salvage |= backup.kind == "salvage"
        # A salvage cannot tell that a key is gone.
        if b"warning" in said or backup.kind == "salvage":
            self.excused |= self.deleted
        if b"versions of both" in said:
            assert self.has_salvage, said
            self.excused |= {key for key in KEYS if key.startswith(("plain/", "siblings/", "expiring/"))}

    def load(self, backup=None):
        backup = backup or self.random.choice(self.backups)
        is_alone = backup.kind == "link" and backup.since <= self.linked and self.random.random() < 0.7
        files = backup.files[-1:] if is_alone else self.random.sample(backup.files, len(backup.files))
        for named in [[file] for file in files] if backup.kind == "salvage" else [files]:
            done = self.target.run("dyn-load", "--rules", "apply", *named)
            assert done.returncode == 0, done
            self.heed(backup, done.stderr)
        self.latest = max(self.latest, backup, key=lambda one: one.number)
        self.cut_off = [one for one in self.cut_off if one.number > self.latest.number]
        if backup.kind != "salvage":
            self.linked = max(self.linked, backup.number)
        if backup is self.latest and not (is_alone or self.has_salvage or self.cut_off):
            self.excused = {key for key in self.excused if backup.state[key] == ABSENT}
        self.check()
        if not self.has_salvage:
            self.target.ok("dyn-load", "--dry-run", *files)
        if not self.excused and not self.cut_off and self.latest.kind != "salvage":
            self.target.ok("dyn-merkle-diff", "--values", f"@{self.latest.files[-1]}")

    def follow(self):
        self.dump()
        self.load(self.backups[-1])

    def kill_load(self):
        backup = self.random.choice(self.backups)
        note = self.scratch / "progress"
        files = backup.files[:1] if backup.kind == "salvage" else backup.files
        load = subprocess.Popen(["dyn-load", "--rules", "apply", "--max-rate", "10", "--resume", note, *files],
                                env=self.target.environment, stderr=subprocess.PIPE)
        eventually(lambda: note.exists() or load.poll() is not None, "some progress", 60, 0.02)
        load.kill()
        self.heed(backup, load.communicate()[1])
        note.unlink(missing_ok=True)
        self.target.settle()
        self.cut_off += [backup] if backup.number > self.latest.number else []

    def check(self):
        state = self.target.state()
        for key in sorted(set(KEYS) - self.excused):
            allowed = [backup.state[key] for backup in (self.latest, *self.cut_off)]
            assert state[key] in allowed, f"{key} is {state[key]}, not {allowed}"
            self.counts["checked keys"] += 1

    def remove_nodes(self):
        source = self.source
        self.dump(may_link=False)
        backup = self.backups[-1]
        gone = self.random.sample(source.names, self.random.randrange(1, len(source.names)))
        for name in gone:
            source.ok("dyn-cluster", "kill", name)
        force = ("--without-majority",) if 2 * len(gone) >= len(source.names) else ()
        source.succeeds("dyn-ring", "remove", *gone, "--lost", *force)
        accept = re.findall(rb"--accept-loss=\d+", source.ok("dyn-ring", "plan"))[:1]
        source.ok("dyn-ring", "commit", "--wait", *accept)
        state = source.state()
        for key in KEYS:
            assert state[key] in (None, backup.state[key]), (
                f"without {gone} {key} is {state[key]}, not {backup.state[key]}")
        if source.run("dyn-repair", "lost").returncode != 0:
            source.ok("dyn-ring", "check", code=1)
            source.ok("dyn-dump", "-o", backup.files[0], code=7)
            source.succeeds("dyn-load", *backup.files)
            source.succeeds("dyn-repair", "lost", "accept", "--yes")
            self.counts["loss"] += 1
        eventually(lambda: source.state() == backup.state, lambda: f"restored: {source.state()}", 60, 0.1)

    def play(self, steps):
        self.write()
        self.dump()
        weights = {self.write: 4, self.restart_source: 3, self.restart_target: 1, self.collect_source: 2,
                   self.collect_target: 3, self.dump: 2, self.salvage: self.random.choice((0, 1)),
                   self.load: self.random.choice((0, 4, 4)), self.follow: 4, self.kill_load: 1}
        for step in self.random.choices(list(weights), list(weights.values()), k=steps):
            print(step.__name__, end=" ", flush=True)
            step()
            self.counts[step.__name__] += 1
            self.check()
        if len(self.source.names) > 1:
            self.remove_nodes()
            self.counts["removal"] += 1


class BackupModel(unittest.TestCase):
    def begin(self, seed, counts, **options):
        print(f"\nseed {seed}", flush=True)
        run = Run(seed, self.enterContext(tempfile.TemporaryDirectory(prefix="dyn-backups-")), counts, **options)
        self.addCleanup(run.clean)
        run.start()
        return run

    def test_loads_agree_with_the_model(self):
        end, counts = time.monotonic() + 60 * MINUTES, collections.Counter()
        for seed in itertools.count(int(os.environ.get("DYN_MODEL_SEED", random.randrange(10**6) if MINUTES else 1))):
            self.begin(seed, counts).play(40 if MINUTES else 25)
            self.doCleanups()
            if time.monotonic() >= end:
                break
        print(dict(counts))
        self.assertGreater(counts["checked keys"], 200)

    def test_the_standby_recipe_follows_through_restarts(self):
        run = self.begin(0, collections.Counter(), nodes=(3 if MINUTES else 1,))
        page = (pathlib.Path(__file__).parents[2] / "man/dynamo-cookbook.7").read_text()
        recipe = re.search(r"# standby DIR.*?(?=\.Ed)", page, re.DOTALL)[0]
        for link in range(200 if MINUTES else 4):
            run.restart_source()
            if link % 3 == 1:
                run.collect_target()
            if link % 5 == 2:
                run.collect_source()
                run.restart_target()
            done = run.source.run("sh", "-c", recipe, "standby", run.scratch, run.target.addresses[0])
            self.assertEqual((done.returncode, done.stderr), (0, b""), link)
            run.source.ok("dyn-merkle-diff", "--values", "--with-cluster", run.target.addresses[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
