#!/usr/bin/env python3
"""dyn-copy and dyn-load --to-prefix, with every kind of key.

    usage: copy_test.py BIN [TEST...]
"""
import json
import signal
import subprocess
import unittest

from harness import Tools, eventually
from support.engines import ENGINE
from waiting_test import BUSY, BehindProxy

RULES = (("lww/", "--last-write-wins", "--commit"), ("ttl/", "--ttl", "2h", "--commit"), ("strong/", "--consistent"))


def fill(ok, prefix):
    """One key of each kind that an ordinary prefix can have."""
    ok("dyn-put", f"{prefix}plain", stdin=b"two\nlines\0\xff")
    ok("dyn-put", "--allow-empty", f"{prefix}empty")
    ok("dyn-put", "--ttl", "1h", f"{prefix}expiring", "soon")
    ok("dyn-incr", "--ttl", "3h", f"{prefix}counter", "-42")
    ok("dyn-incr", f"{prefix}zero", "0")
    for value, ttl in (("a", ()), ("b", ("--ttl", "1h")), ("c", ("--ttl", "5h"))):
        ok("dyn-put", "--blind", *ttl, f"{prefix}siblings", value)


def contents(ok, prefix):
    """By the rest of each key: its values, their expiries, and whether it is a counter."""
    found = {}
    for item in map(json.loads, ok("dyn-get", "--prefix", prefix).splitlines()):
        versions = json.loads(ok("dyn-get", "--stat", "--format", "json", item["key"]))["versions"]
        found[item["key"].removeprefix(prefix)] = (
            sorted(ok("dyn-get", "--all", item["key"]).splitlines()),
            sorted({version.get("ends_ms") or 0 for version in versions if not version["tombstone"]}),
            "is_counter" in item)
    return found


class KeyCopies(Tools):
    daemon_options = ("--partitions", "8", "--durability", "os", "--engine", ENGINE)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for rule in RULES:
            assert cls.tool("dyn-ring", "prefix", *rule).returncode == 0

    def setUp(self):
        self.assertEqual(self.shell("dyn-keys | dyn-del --batch -").returncode, 0)

    def says(self, code, text, line):
        done = self.tool(*line.split())
        self.assertEqual(done.returncode, code, done)
        self.assertRegex(done.stderr.decode(), text)

    def summary(self, code, line):
        told = json.loads(self.exits(code, "dyn-copy", "--format", "json", *line.split()))
        return [told[name] for name in ("copied", "unchanged", "conflicts", "failed")]

    def test_every_kind_arrives_as_it_is(self):
        fill(self.ok, "a/")
        before = contents(self.ok, "a/")
        self.assertEqual(len(before["siblings"][1]), 3)
        self.assertEqual(len(self.ok("dyn-copy", "--prefix", "--move", "--dry-run", "a/", "b/").splitlines()), 6)
        self.assertEqual(contents(self.ok, "b/"), {})
        self.assertEqual(self.summary(0, "--prefix a/ b/"), [6, 0, 0, 0])
        self.assertEqual(self.summary(0, "--prefix a/ b/"), [0, 6, 0, 0])
        self.assertEqual([contents(self.ok, prefix) for prefix in ("a/", "b/")], [before, before])
        for source, target in (("a/", "b/"), ("b/", "c/"), ("c/", "a/")):
            self.assertEqual(self.summary(0, f"--prefix --move {source} {target}"), [6, 0, 0, 0])
            self.assertEqual([contents(self.ok, prefix) for prefix in (source, target)], [{}, before])
        self.assertEqual(self.ok("dyn-incr", "a/counter"), b"-41\n")
        self.says(1, "no key has the prefix", "dyn-copy --prefix c/ d/")
        self.says(1, "no such key", "dyn-copy a/ d/")

    def test_a_value_moves_through_every_kind_of_prefix(self):
        self.ok("dyn-put", "--ttl", "1h", "a/k", "v")
        before = contents(self.ok, "a/")
        way = ("a/", "lww/a/", "lww/b/", "strong/a/", ".lock/a/", "ttl/", "strong/b/", "lww/a/", "a/")
        for source, target in zip(way, way[1:]):
            self.ok("dyn-copy", "--move", f"{source}k", f"{target}k")
            self.assertEqual([contents(self.ok, prefix) for prefix in (source, target)], [{}, before])
        self.ok("dyn-incr", "a/n", "5")
        self.ok("dyn-copy", "a/n", "strong/n")
        self.assertEqual(self.ok("dyn-incr", "strong/n"), b"6\n")

    def test_a_target_with_another_value_is_left_alone(self):
        fill(self.ok, "a/")
        self.ok("dyn-put", "b/plain", "older")
        self.ok("dyn-put", "b/expiring", "soon")
        self.ok("dyn-put", "b/zero", "0")
        self.ok("dyn-incr", "b/counter", "7")
        self.ok("dyn-incr", "b/siblings", "7")
        source, target = contents(self.ok, "a/"), contents(self.ok, "b/")
        self.says(3, "b/plain: the target has another value.*--overwrite", "dyn-copy -q --move a/plain b/plain")
        self.says(7, "5 left alone", "dyn-copy -q --prefix --dry-run a/ b/")
        self.assertEqual(self.summary(7, "--prefix --move a/ b/"), [1, 0, 5, 0])
        self.assertEqual(contents(self.ok, "b/"), target | {"empty": source["empty"]})
        self.assertEqual(contents(self.ok, "a/").keys(), target.keys())
        self.assertEqual(self.summary(7, "--prefix --move --overwrite a/ b/"), [4, 0, 1, 0])
        self.assertEqual(self.summary(0, "--move --overwrite a/counter b/counter"), [1, 0, 0, 0])
        self.assertEqual(contents(self.ok, "b/"), source)

    def test_a_repeated_move_replaces_no_total_by_later_additions(self):
        for source, target in (("a/", "b/"), ("strong/a/", "strong/b/"), ("c/", "strong/c/"),
                               ("strong/d/", "d/"), ("strong/e/", "lww/e/")):
            self.ok("dyn-incr", f"{source}n", "100")
            self.ok("dyn-incr", f"{source}equal")
            self.ok("dyn-copy", "--prefix", "--move", source, target)
            self.ok("dyn-incr", f"{source}n")
            self.ok("dyn-incr", f"{source}equal")
            for options in ("", "--overwrite", "--overwrite --dry-run"):
                self.says(7, "^(?!.*--overwrite).*Move counters", f"dyn-copy -q --prefix --move {options} {source} {target}")
            for key, totals in (("n", b"1100"), ("equal", b"11")):
                self.says(3, "^(?!.*--overwrite).*Move counters", f"dyn-copy --move {source}{key} {target}{key}")
                self.assertEqual(self.ok("dyn-get", source + key, target + key), totals)

    def test_a_prefix_that_is_listed_with_its_values(self):
        """Its keys are too many for a listing from the index."""
        fill(self.ok, "a/kinds/")
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin="".join(f"a/{n}\t{n}\n" for n in range(17_000)))
        self.assertEqual(self.summary(0, "--prefix a/ b/"), [17_006, 0, 0, 0])
        self.assertEqual(contents(self.ok, "b/kinds/"), contents(self.ok, "a/kinds/"))
        self.assertEqual(self.ok("dyn-get", "b/16999"), b"16999")

    def test_half_of_the_siblings_are_completed(self):
        for key, value in (("from", "x"), ("from", "y"), ("to", "x")):
            self.ok("dyn-put", "--blind", key, value)
        self.ok("dyn-copy", "from", "to")
        self.assertCountEqual(self.ok("dyn-get", "--all", "to").split(), (b"x", b"y"))

    def test_what_the_target_cannot_hold_is_refused_before_any_write(self):
        self.ok("dyn-ring", "prefix", "deep/si", "--last-write-wins", "--commit")
        fill(self.ok, "a/")
        keys = self.ok("dyn-keys")
        for line, reason in (
                ("--prefix a/ lww/", "last-write-wins"), ("--prefix a/ strong/", "3 siblings"),
                ("--prefix a/ .lock/", "3 siblings"), ("--prefix a/ ttl/", "never expires"),
                ("--prefix a/ deep/", "3 siblings"), ("a/counter lww/n", "counter"), ("a/plain a/plain", "same key"),
                ("--prefix a/ a/b/", "overlap"), ("--prefix a/p a/", "overlap"), ("--prefix a/ a/", "overlap")):
            self.says(6, reason, f"dyn-copy --move --overwrite {line}")
        self.says(6, "held lock", "dyn-lock job -- dyn-copy --move .lock/job .lock/other")
        self.assertEqual(self.ok("dyn-keys"), keys)

    def test_a_node_is_down_and_the_ring_changes(self):
        fill(self.ok, "a/")
        self.ok("dyn-put", "lww/a/k", "v")
        before = contents(self.ok, "a/")
        self.ok("dyn-cluster", "kill", "n3")
        self.eventually(lambda: b"n3" in self.tool("dyn-ring", "check").stdout, "n3 is missed")
        self.ok("dyn-copy", "--prefix", "--move", "a/", "b/")
        self.ok("dyn-copy", "--prefix", "--move", "lww/a/", "lww/b/")
        self.ok("dyn-cluster", "restart", "n3", "--wait", "60s")
        self.ok("dyn-ring", "join", self.ok("dyn-cluster", "add").decode().strip())
        self.ok("dyn-ring", "commit")
        self.ok("dyn-copy", "--prefix", "--move", "b/", "c/")
        self.ok("dyn-ring", "wait")
        self.assertEqual([contents(self.ok, prefix) for prefix in ("a/", "b/", "c/")], [{}, {}, before])
        self.assertEqual(self.ok("dyn-keys", "--prefix", "lww/"), b"lww/b/k\n")

    def test_a_load_to_another_prefix_says_what_it_has_not_copied(self):
        fill(self.ok, "a/")
        self.ok("dyn-dump", "--prefix", "a/", "-o", "dump")
        load = "dyn-load -q dump --prefix a/ --to-prefix"
        self.ok("dyn-put", "b/plain", "older")
        self.says(7, "b/plain: the target has another value(?s:.*)1 kept other values", f"{load} b/")
        self.says(0, "1 kept other values", f"{load} b/ --restore deleted")
        self.assertEqual(self.ok("dyn-get", "b/plain"), b"older")
        self.says(0, "^$", f"{load} b/ --restore all")
        self.assertEqual(contents(self.ok, "b/"), contents(self.ok, "a/"))
        self.ok("dyn-put", "strong/plain", "older")
        self.says(7, "4 of 6 keys restored, 1 failed, 1 kept", f"{load} strong/")
        self.says(7, "siblings.*without that rule\n", f"{load} lww/")
        self.assertEqual(contents(self.ok, "lww/").keys(), {"plain", "empty", "expiring"})

    def test_of_equal_siblings_the_last_expiry_arrives(self):
        for number, ttls in enumerate(((None, "1h"), ("1h", None), ("2h", "1h"), ("1h", "2h"))):
            for ttl in ttls:
                self.ok("dyn-put", "--blind", *(("--ttl", ttl) if ttl else ()), f"equal/{number}", "v")
        self.ok("dyn-dump", "--prefix", "equal/", "-o", "dump")
        for kind in ("lww/", "strong/", "b/"):
            self.ok("dyn-copy", "--prefix", "equal/", f"{kind}copied/")
            load = f"dyn-load dump --prefix equal/ --to-prefix {kind}loaded/"
            self.says(0, "4 of 4 keys restored", load)
            self.says(0, "0 of 4 keys restored, 0 failed, 4 unchanged, in", load)
            self.assertEqual(contents(self.ok, f"{kind}loaded/"), contents(self.ok, f"{kind}copied/"))
        self.assertEqual(self.ok("dyn-get", "--ttl", "lww/loaded/0", "lww/loaded/1"), b"-1\n-1\n")

    def test_a_load_says_why_it_has_restored_nothing(self):
        self.ok("dyn-put", "old/deleted", "v")
        self.ok("dyn-del", "old/deleted")
        self.ok("dyn-put", "--ttl", "5s", "old/short", "v")
        self.ok("dyn-dump", "--prefix", "old/", "-o", "dump")
        self.eventually(lambda: self.tool("dyn-get", "old/short").returncode == 1, "the value expires")
        self.says(0, r"1 expired \(such as 'new/short'\), 1 deleted in the dump",
                  "dyn-load dump --prefix old/ --to-prefix new/")


class HeldCopies(BehindProxy):
    """The proxy refuses one kind of request, so a move of a prefix waits at that step."""

    def setUp(self):
        super().setUp()
        self.ok = self.tools.ok
        for rule in RULES:
            self.ok("dyn-ring", "prefix", *rule)

    def held(self, op, source, target):
        self.proxy.failures, self.proxy.errors = 0, {op: BUSY}
        move = self.enterContext(subprocess.Popen(["dyn-copy", "--prefix", "--move", source, target],
                                                  env=self.tools.environment, stderr=subprocess.PIPE, text=True))
        self.addCleanup(move.kill)
        eventually(lambda: self.proxy.failures > 0, f"it waits with its {op}")
        return move

    def finish(self, move, code):
        self.proxy.errors = {}
        said = move.communicate(timeout=120)[1]
        self.assertEqual(move.returncode, code, said)
        return said

    def test_a_write_between_the_copy_and_the_delete_survives(self):
        for prefix, op, code in (("a/", "del", 0), ("lww/", "merge", 0), ("strong/", "del", 7), (".lock/", "del", 7)):
            with self.subTest(prefix):
                self.ok("dyn-put", f"{prefix}from/k", "old")
                move = self.held(op, f"{prefix}from/", f"{prefix}to/")
                self.ok("dyn-put", f"{prefix}from/k", "new")
                self.finish(move, code)
                self.assertEqual(self.ok("dyn-get", f"{prefix}from/k", f"{prefix}to/k"), b"newold")

    def test_a_write_to_the_target_meanwhile_survives(self):
        for prefix, copied, code, values in (("a/", "x", 7, b"theirs"), ("b/", "xy", 0, b"x y theirs"),
                                             ("lww/", "x", 7, b"theirs"), ("strong/", "x", 7, b"theirs")):
            with self.subTest(prefix):
                for value in copied:
                    self.ok("dyn-put", "--blind", "--ttl", "1h", f"{prefix}from/k", value)
                move = self.held("put_ttl", f"{prefix}from/", f"{prefix}to/")
                self.ok("dyn-put", f"{prefix}to/k", "theirs")
                self.finish(move, code)
                self.assertCountEqual(self.ok("dyn-get", "--all", f"{prefix}to/k").split(), values.split())
                self.ok("dyn-get", f"{prefix}from/k", code=int(code == 0))

    def test_no_addition_to_a_moving_counter_is_lost(self):
        self.ok("dyn-incr", "from/n", "5")
        move = self.held("add", "from/", "to/")
        self.ok("dyn-incr", "--set", "6", "from/n")
        self.assertIn("source is not deleted", self.finish(move, 7))
        self.ok("dyn-copy", "--move", "--overwrite", "from/n", "to/n")
        move = self.held("del", "to/", "last/")
        self.ok("dyn-incr", "to/n")
        self.assertIn("may include counts that were copied", self.finish(move, 7))
        self.assertEqual(self.ok("dyn-get", "last/n", "to/n"), b"67")

    def test_a_move_that_is_killed_at_any_step_can_be_repeated(self):
        fill(self.ok, "0/")
        before = contents(self.ok, "0/")
        steps = [(op, how) for op in ("get", "put", "put_ttl", "add", "del") for how in (signal.SIGKILL, signal.SIGINT)]
        for number, (op, how) in enumerate(steps):
            source, target = f"{number}/", f"{number + 1}/"
            move = self.held(op, source, target)
            move.send_signal(how)
            move.wait(120)
            self.finish(move, -how)
            self.ok("dyn-copy", "--prefix", "--move", source, target)
            self.assertEqual([contents(self.ok, prefix) for prefix in (source, target)], [{}, before], op)


if __name__ == "__main__":
    unittest.main()
