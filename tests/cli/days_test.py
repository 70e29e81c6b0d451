#!/usr/bin/env python3
"""The worst days of an operator, typed as the guides say, while a checked writer runs.

    usage: days_test.py BIN [TEST...]
"""
import contextlib
import fcntl
import json
import os
import pathlib
import pty
import re
import signal
import struct
import subprocess
import sys
import termios
import unittest

from harness import Tools

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "hosts"))

from page import commands  # noqa: E402

KEYS = {f"key:{number}": f"value {number}" for number in range(200)}


def typed(title, example=0):
    """The commands of one example of a task, with the names that dyn-cluster gives its nodes."""
    return re.sub(r"\bh(\d)\b", r"n\1", commands(title)[example]).splitlines()


class Day(Tools):
    """The tests of a class go on with the cluster that the one before has left."""

    def types(self, title, example=0, **places):
        """Returns all that the commands print. `places`: texts to replace."""
        said = ""
        for command in typed(title, example):
            for old, new in places.items():
                command = command.replace(old, new)
            done = self.shell(command)
            said += done.stdout.decode() + done.stderr.decode()
            self.assertEqual(done.returncode, 0, f"{command}: {said}")
        return said

    def says(self, code, *words):
        done = self.tool(*words)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout!r} {done.stderr!r}")
        return done.stdout.decode() + done.stderr.decode()

    def status(self):
        return json.loads(self.ok("dyn-ring", "status", "--format", "json"))

    def fill(self, *options):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv", *options,
                stdin="".join(f"{key}\t{value}\n" for key, value in KEYS.items()))

    def values(self, prefix, *options, code=0):
        lines = self.exits(code, "dyn-get", "--prefix", prefix, *options).splitlines()
        return {one["key"]: one["value"] for one in map(json.loads, lines)}

    def kill(self, *names):
        """Returns when no member hears them any more."""
        for name in names:
            self.ok("dyn-cluster", "kill", name)
        self.eventually(lambda: " hears " not in self.says(1, "dyn-ring", "check"), "all have noticed")

    def token(self):
        return int(self.ok("dyn-lock", "job", "--", "sh", "-c", "echo $DYN_LOCK_TOKEN"))

    @contextlib.contextmanager
    def checked_writer(self, *options, may_fail=False):
        """No write that is acknowledged in the block may be missing afterwards."""
        prefix = f"{self._testMethodName}:"
        with subprocess.Popen(["dyn-bench", "run", "--load", "--keys", "100", "--rate", "200", "--for", "24h",
                               "--verify", "--prefix", prefix, "--format", "json", *options],
                              env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as writer:
            try:
                self.eventually(lambda: len(self.ok("dyn-keys", "--prefix", prefix).split()) == 100, "it writes")
                yield
            finally:
                writer.send_signal(signal.SIGINT)
                out, said = writer.communicate(timeout=120)
        report = json.loads(out.splitlines()[-1])
        self.assertEqual(report["verify"]["lost"], 0, said)
        self.assertTrue(may_fail or report["errors"] == 0, report)


class ZoneDown(Day):
    nodes = 6
    start_options = ("--zones", "3")
    daemon_options = ("--partitions", "16", "--durability", "os")

    def screen(self, columns, lines):
        """Returns the lines of the first picture that dyn-top draws."""
        ours, theirs = pty.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", lines, columns, 0, 0))
        with subprocess.Popen(["dyn-top", "--interval", "100ms"], env=self.environment, stdout=theirs) as top:
            drawn = b""
            while drawn.count(b"\x1b[H") < 2:
                drawn += os.read(ours, 4096)
            top.kill()
        os.close(ours)
        os.close(theirs)
        return drawn.decode().split("\x1b[H\x1b[J")[1].splitlines()

    def test_1_a_plan_names_a_new_zone_and_the_rate(self):
        self.fill()
        self.ok("dyn-ring", "set", "n3", "--zone", "z33", "--weight", "50")
        self.ok("dyn-ring", "throttle", "2MiB")
        plan = self.says(0, "dyn-ring", "plan")
        for part in ("zone z33 is new; the ring has z1, z2, z3", "2.0 MiB/s, limited by dyn-ring throttle",
                     "the loss of any one zone would leave 2 of 3 copies"):
            self.assertIn(part, plan)
        self.ok("dyn-ring", "throttle", "auto")
        self.ok("dyn-ring", "discard")

    def test_2_a_node_that_returns_is_not_given_up(self):
        self.kill("n4")
        self.ok("dyn-ring", "remove", "n4", "--lost")
        self.assertIn("a majority of the members is up",
                      self.says(6, "dyn-ring", "remove", "n4", "--lost", "--without-majority"))
        self.ok("dyn-cluster", "restart", "n4")
        self.assertIn("n4 is staged as lost, but up again", self.says(6, "dyn-ring", "commit"))
        self.ok("dyn-ring", "discard")

    def test_3_the_verdict_has_one_cause_and_its_effect(self):
        with self.checked_writer(may_fail=True):
            self.kill("n3", "n6")
            self.assertEqual(self.status()["verdict"], "degraded: zone z3 is down (2 nodes); all keys can be "
                                                       "read and written, with 2 of 3 copies")
            for columns, lines, nodes in ((80, 24, "123456"), (60, 10, "36")):
                screen = self.screen(columns, lines)
                self.assertLess(len(screen), lines)
                self.assertLessEqual(max(map(len, screen)), columns)
                self.assertEqual("".join(sorted(re.findall(r"^ n(\d) ", "\n".join(screen), re.M))), nodes)
            self.assertNotIn("discard", self.types("A zone is down"))
        self.assertEqual(self.values("key:"), KEYS)
        self.assertNotIn("remove", self.ok("dyn-ring", "history").decode())


class MajorityGone(Day):
    daemon_options = ("--durability", "os")

    def test_1_the_last_node_goes_on_alone(self):
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        self.fill("-w", "3")
        self.ok("dyn-put", "seat:1", "anna")
        token = self.token()
        with self.checked_writer("-r", "1", "-w", "3", may_fail=True):
            self.kill("n2", "n3")
            self.assertRegex(self.status()["verdict"], "^degraded: reads fail without -r 1; writes fail .*no majority")
            self.assertIn(typed("The majority is gone for good")[1], self.says(1, "dyn-ring", "check"))
            self.assertEqual(self.values("key:", "-r", "1", code=7), KEYS)
            self.assertIn("only some owners answered", self.says(7, "dyn-keys", "-r", "1", "--count"))
            said = self.types("The majority is gone for good")
        self.assertIn("acknowledged writes may be missing: 256 partitions", said)
        self.assertRegex(said, "consistent keys lose their majority: 256 partitions .*seat:1")
        self.assertIn("saved:1", self.says(7, "dyn-load", "--dry-run", "--prefix", "seat:", "--to-prefix", "saved:",
                                           "rest.dump.incomplete"))
        self.assertEqual(self.values("key:"), KEYS)
        self.assertEqual(self.ok("dyn-get", "seat:1"), b"anna")
        self.assertGreater(self.token(), token)
        self.ok("dyn-ring", "check")

    def test_2_a_removed_node_is_shut_out_and_salvaged(self):
        self.ok("dyn-put", "key:1", "newer")
        self.ok("dyn-cluster", "restart", "n2")
        self.eventually(lambda: "dyn-repair salvage" in pathlib.Path(self.directory, "n2.log").read_text(),
                        "n2 says that it is shut out")
        self.ok("dyn-cluster", "kill", "n2")
        self.types("A removed node comes back",
                   **{"/var/lib/dynamo": f"{self.directory}/n2"})
        self.assertEqual(self.values("key:"), KEYS | {"key:1": "newer"})
        self.ok("dyn-ring", "check")


class Replication(Day):
    daemon_options = ("--partitions", "16", "--durability", "os", "--copies", "1")

    def holds_everything(self):
        self.assertEqual(self.values("key:"), KEYS)
        self.assertEqual([self.ok("dyn-get", key) for key in ("seat:1", "visits")], [b"anna", b"42"])

    def no_member_needs_old_owners(self):
        for node in self.nodes_listed().values():
            moves = json.loads(self.ok("dyn-ring", "transfers", "--seed", node["address"], "--format", "json"))
            self.assertEqual(moves["partitions"], [], node["name"])

    def test_1_one_copy_becomes_three(self):
        self.no_member_needs_old_owners()
        self.ok("dyn-ring", "prefix", "seat:", "--consistent")
        self.fill()
        self.ok("dyn-put", "seat:1", "anna")
        self.ok("dyn-incr", "visits", "42")
        with self.checked_writer():
            self.assertIn("moves 32/48 replicas (minimum 32)", self.types("Change N, R or W"))
            self.no_member_needs_old_owners()
        self.assertEqual(self.ok("dyn-ring", "replication"), b"N=3 R=2 W=2\n")
        self.ok("dyn-cluster", "kill", "n1")
        self.holds_everything()

    def test_2_a_read_of_one_waits_for_the_owner_that_is_down(self):
        self.ok("dyn-put", "missed", "by n1")
        self.ok("dyn-ring", "replication", "--read-quorum", "1", "--write-quorum", "3")
        self.kill()
        self.assertIn("cannot move while n1 is down", self.says(6, "dyn-ring", "commit"))
        self.ok("dyn-ring", "commit", "--accept-outage")
        self.assertEqual(self.status()["moving"], 16)
        self.ok("dyn-ring", "cancel")
        self.ok("dyn-cluster", "restart", "n1")
        self.ok("dyn-ring", "wait")
        self.assertEqual(self.ok("dyn-ring", "replication"), b"N=3 R=2 W=2\n")
        with self.checked_writer():
            self.types("Change N, R or W", 1)
        for name in ("n2", "n3"):
            self.ok("dyn-cluster", "kill", name)
        self.assertEqual(self.ok("dyn-get", "missed"), b"by n1")
        self.ok("dyn-cluster", "start")

    def test_3_three_copies_become_one(self):
        self.assertIn("not between 1 and N", self.says(2, "dyn-ring", "replication", "--read-quorum", "4"))
        self.assertIn("already", self.says(6, "dyn-ring", "replication", "--copies", "3"))
        with self.checked_writer():
            self.ok("dyn-ring", "replication", "--copies", "1")
            self.ok("dyn-ring", "commit", "--wait")
        self.eventually(lambda: self.tool("dyn-ring", "cleanup").returncode == 0, "the other copies are dropped")
        self.holds_everything()
        self.assertIn("replication N=1 R=1 W=1", self.says(0, "dyn-ring", "history"))


class Mistakes(Day):
    daemon_options = ("--partitions", "16", "--durability", "os")
    VALUES = {"cart:plain": b"milk", "cart:latest": b"second", "cart:seat": b"anna", "cart:ends": b"later",
              "cart:count": b"42"}

    def is_as_dumped(self, prefix="cart:"):
        self.assertEqual({key: self.ok("dyn-get", key.replace("cart:", prefix)) for key in self.VALUES}, self.VALUES)
        self.assertEqual(sorted(self.ok("dyn-get", "--all", prefix + "both").split()), [b"one", b"two"])
        self.assertGreater(int(self.ok("dyn-get", "--ttl", prefix + "ends")), 3000)

    def test_1_deleted_keys_of_every_kind_come_back_with_a_node_down(self):
        self.ok("dyn-ring", "prefix", "cart:seat", "--consistent")
        self.ok("dyn-ring", "prefix", "cart:latest", "--last-write-wins")
        self.ok("dyn-ring", "commit", "--wait")
        for words in (("cart:plain", "milk"), ("cart:latest", "first"), ("--blind", "cart:latest", "second"),
                      ("cart:seat", "anna"), ("--ttl", "1h", "cart:ends", "later"), ("cart:both", "one"),
                      ("--blind", "cart:both", "two"), ("cart:kept", "old"), ("other", "stays deleted")):
            self.ok("dyn-put", *words)
        self.ok("dyn-incr", "cart:count", "42")
        self.ok("dyn-dump", "-o", "monday.dump")
        self.ok("dyn-del", "--prefix", "cart:", "--yes")
        self.ok("dyn-del", "other")
        self.ok("dyn-put", "cart:kept", "new")
        self.assertIn("7 skipped for newer deletes", self.says(0, "dyn-load", "monday.dump"))
        self.ok("dyn-cluster", "kill", "n2")
        self.assertEqual(len(self.exits(1, "dyn-load", "--restore", "deleted", "--dry-run", "monday.dump").split()), 7)
        with self.checked_writer():
            self.assertIn("6 of 7 keys restored", self.types("Get deleted keys back"))
        self.ok("dyn-cluster", "restart", "n2")
        self.assertIn("0 of 7 keys restored", self.types("Get deleted keys back"))
        self.is_as_dumped()
        self.assertEqual(self.ok("dyn-get", "cart:kept"), b"new")
        self.exits(1, "dyn-get", "other")

    def test_2_overwritten_keys_come_back(self):
        for key in ("cart:plain", "cart:latest", "cart:seat", "cart:ends", "cart:both"):
            self.ok("dyn-put", "--overwrite", key, "wrong")
        self.assertEqual(self.ok("dyn-incr", "cart:count", "1000"), b"1042\n")
        with self.checked_writer():
            self.types("Get overwritten keys back")
        self.is_as_dumped()
        self.is_as_dumped("old/")

    def test_3_a_list_names_the_keys(self):
        done = self.tool("dyn-load", "--restore", "deleted", "--keys-from", "-", "monday.dump",
                         stdin="other\r\nnever\r\n")
        self.assertEqual(done.returncode, 7)
        self.assertIn(b"the dump lacks 1 key of the list, such as never", done.stderr)
        self.assertEqual(self.ok("dyn-get", "other"), b"stays deleted")

    def test_4_the_hottest_and_the_largest_keys_are_found(self):
        def sampled():
            said = self.types("Find hot keys and large keys")
            return "CLIENT" in said and said

        self.ok("dyn-put", "big/1", "x" * 100_000)
        with subprocess.Popen(["sh", "-c", "while dyn-get -q cart:plain; do :; done"], env=self.environment,
                              stdout=subprocess.DEVNULL) as reader:
            try:
                said = self.eventually(sampled, "a request falls into the second that dyn-top samples")
            finally:
                reader.kill()
        for row in (r"KEY\n +\d+ +100.0% +0% +cart:plain", r"CLIENT\n.* 127.0.0.1", r"PREFIX\n *97.7 KiB +1 +big/",
                    r"KEY\n *97.7 KiB +big/1"):
            self.assertRegex(said, row)


if __name__ == "__main__":
    unittest.main(verbosity=2)
