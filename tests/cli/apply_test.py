#!/usr/bin/env python3
"""dyn-ring apply and probe, and the tools when they reach only their seed.

    usage: apply_test.py BIN [TEST...]
"""
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness import BIN, Daemon, Programs, eventually, free_base_port


class Daemons(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.base = free_base_port(6)
        self.tools = Programs(BIN, self.scratch, DYN_SEEDS=self.address(0))

    def address(self, number, offset=0):
        return f"127.0.0.1:{self.base + 10 * number + offset}"

    def start(self, number, *options, at=None, seeds=(0, 1)):
        words = [BIN / "dynamod", "--name", f"n{number}", "--data-dir", self.scratch / f"n{number}", "--partitions=8",
                 "--listen", self.address(number if at is None else at), *options,
                 "--seeds", ",".join(self.address(seed, 1) for seed in seeds)]
        daemon = Daemon(f"n{number}", self.scratch / f"n{number}.log", words)
        self.addCleanup(daemon.kill)
        return daemon.start()

    def says(self, code, text, *words):
        done = self.tools.run(*words)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, (done.stdout + done.stderr).decode(), words)

    def apply(self, *numbers):
        return "dyn-ring", "apply", *map(self.address, numbers)

    def members(self):
        return json.loads(self.tools.ok("dyn-ring", "members", "--format", "json"))["nodes"]


class Apply(Daemons):
    def test_it_removes_nothing_and_commits_nothing_else(self):
        daemons = [self.start(number) for number in range(4)]
        self.says(1, "not ready", "dyn-ring", "probe")
        self.says(4, self.address(5), *self.apply(0, 1, 5), "--wait-for=200ms")
        self.says(6, "only its first seed", *self.apply(1, 2, 3))
        self.says(4, "both lead to n0", *self.apply(0, 1), f"localhost:{self.base}", "--wait-for=200ms")
        self.says(1, "a cluster would be created", *self.apply(0, 1, 2), "--dry-run")
        self.says(1, "not ready", "dyn-ring", "probe")
        with subprocess.Popen(self.apply(0, 1, 2), env=self.tools.environment, stderr=subprocess.PIPE) as killed:
            self.assertTrue(any(b"created" in line for line in killed.stderr))
            killed.kill()
        self.tools.ok(*self.apply(2, 1, 0, 0))
        self.says(0, '"changed":false,"unlisted":["n2"]', *self.apply(0, 1), "--format=json")

        self.says(0, '"changes":[]', *self.apply(0, 1, 2), "--dry-run", "--format=json")
        self.says(1, f"add n3 {self.address(3)}", *self.apply(0, 1, 2, 3), "--dry-run")
        self.says(1, "nothing is staged", "dyn-ring", "plan")

        self.tools.ok("dyn-ring", "leave", "n2")
        for options in ((), ("--dry-run",)):
            self.says(6, "another change is staged", *self.apply(0, 1, 2, 3), *options)
        self.tools.ok("dyn-ring", "discard")
        # Until it has asked its seeds again, n3 refuses for another reason.
        eventually(lambda: b"belongs to a cluster" in self.tools.run(*self.apply(3)).stderr, "n3 knows the cluster")
        self.says(6, "belongs to a cluster", *self.apply(3))
        self.start(4, seeds=[4])
        self.says(6, "different clusters", *self.apply(0, 4))
        self.says(6, "too few copies", *self.apply(0), "--remove-others")
        self.tools.ok(*self.apply(0, 1, 2, 3))
        self.assertEqual(len(self.members()), 4)

        daemons[3].stop()
        self.says(6, "cannot hand over", *self.apply(0, 1, 2), "--remove-others")
        self.says(0, "n0 is ready", "dyn-ring", "probe")
        self.start(3, at=5)
        self.says(0, "set n3", *self.apply(0, 1, 2, 5))
        eventually(lambda: self.tools.run("dyn-ring", "check").returncode == 0, "healthy")
        self.tools.ok("dyn-ring", "drain", "n0", "--timeout=20s")
        self.says(1, "drained", "dyn-ring", "probe")

    def test_it_accepts_no_loss(self):
        daemons = [self.start(number, "--copies=1") for number in range(3)]
        self.tools.ok(*self.apply(0, 1, 2))
        before = [node["id"] for node in self.members()]
        daemons[2].kill()
        shutil.rmtree(self.scratch / "n2")
        self.start(2)
        self.says(6, "--replace-lost", *self.apply(0, 1, 2))
        self.says(6, "too few copies", *self.apply(0, 1, 2), "--replace-lost")
        self.assertEqual([node["id"] for node in self.members()], before)

    def test_a_plan_warns_of_quorums_without_a_spare_node(self):
        for number in range(3):
            self.start(number)
        self.tools.ok(*self.apply(0, 1, 2))
        for option, note in (("--write-quorum=3", "none of the 3 nodes to spare: writes"), ("--copies=5", "N=5 exceeds")):
            self.tools.ok("dyn-ring", "replication", option)
            for name in ("human", "json", "tsv"):
                self.says(0, note, "dyn-ring", "plan", "-q", "--format", name)


class Aliases(Daemons):
    def test_one_daemon_under_two_names_is_no_quorum(self):
        daemons = [self.start(0), self.start(1, "--advertise", f"localhost:{self.base}"), self.start(2)]
        self.tools.ok(*self.apply(0, 1, 2))
        self.tools.ok("dyn-put", "k", "v", "-w3", "--timeout=20s")
        self.says(0, "k", "dyn-keys", "--timeout=20s")
        for daemon in daemons[1:]:
            daemon.kill()
        self.says(4, "1 of its 3 owners", "dyn-keys")
        self.says(4, "1 of its 3 owners", "dyn-keys", "--sorted")
        read = self.tools.ok("dyn-get", "--batch", "-", "--in-flight=20", "--timeout=200ms", stdin=b"k\n" * 300, code=7)
        self.assertNotIn(b'"value"', read)


class OnlySeed(Daemons):
    def test_each_tool_works_through_the_seed_or_says_why_not(self):
        daemons = [self.start(number, "--advertise", self.address(number + 3)) for number in range(3)]
        self.tools.ok(*self.apply(0, 1, 2))
        for line in ("dyn-put k v", "dyn-get k", "dyn-incr n", "dyn-update k -- rev", "dyn-lock job -- true",
                     "dyn-del n", "dyn-stats", "dyn-top --once --interval 10ms", "dyn-ring probe", "dyn-ring wait"):
            self.tools.ok("env", "DYN_TIMEOUT=20s", *line.split())
        self.tools.ok("dyn-get", "--batch", "-", "--timeout=20s", stdin=b"k\n" * 2000)
        for line in ("dyn-ring check", "dyn-keys", "dyn-keys --sorted", "dyn-get --prefix k", "dyn-get --replicas k",
                     "dyn-del --prefix k --yes", "dyn-dump -o dump", "dyn-watch k", "dyn-stats --all",
                     "dyn-repair status", "dyn-repair run", "dyn-merkle-diff n0 n1", "dyn-ring remove n1 --lost",
                     "dyn-ring remove n0 --lost", "dyn-ring leave n1", "dyn-ring drain n1", "dyn-ring rtt"):
            with self.subTest(line):
                done = self.tools.run(*line.split())
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(b"only n0 can be reached", done.stdout + done.stderr)
                self.assertNotIn(b"dyn-ring remove", done.stdout + done.stderr)
        daemons[2].kill()
        eventually(lambda: b"n0 does not hear n2" in self.tools.run("dyn-ring", "check").stdout, "n2 is missed")


if __name__ == "__main__":
    unittest.main()
