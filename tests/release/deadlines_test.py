#!/usr/bin/python3 -B
"""Nodes, tools and data of the last release without deadlines, together with today's.

    usage: deadlines_test.py BIN COMMIT

Exits 77 without the commit.
"""
import pathlib
import signal
import subprocess
import unittest

from builds import releases_from_arguments
from nodes import Nodes, address, eventually

NODES = (1, 2, 3)


class Deadlines(unittest.TestCase):
    today: pathlib.Path
    earlier: pathlib.Path

    def start(self, number, programs, *options):
        self.nodes.bin = programs
        seeds = ("--seeds", "127.24.73.1:27501") if number > 1 else ("--partitions", "4")
        self.nodes.start(number, *seeds, *options)

    def form(self, programs, *options):
        self.nodes = Nodes(self.today)
        self.addCleanup(self.nodes.close)
        for number in NODES:
            self.start(number, programs, *options)
        self.nodes.ok("dyn-ring", "join", "--seed", address(1), address(2), address(3))
        self.nodes.ok("dyn-ring", "commit", "--seed", address(1), "--wait")

    def restart(self, number, programs):
        self.nodes.end(number, signal.SIGKILL)
        self.start(number, programs)
        eventually(lambda: self.nodes.run("dyn-ring", "check").returncode == 0, "healthy")

    def formats(self):
        return {path.read_text().split()[3] for path in self.nodes.scratch.glob("n?/shard-000/format")}

    def use_all_keys(self, tokens):
        """With the tools of both releases, through each node."""
        for tools in (self.earlier, self.today):
            for number in NODES:
                def ok(tool, *words):
                    return self.nodes.ok(tools / tool, "--seed", address(number), *words)
                tokens.append(int(ok("dyn-lock", "job", "--", "printenv", "DYN_LOCK_TOKEN")))
                for prefix in ("plain:", "strong:"):
                    ok("dyn-incr", f"{prefix}count")
                    self.assertEqual(ok("dyn-get", f"{prefix}count"), str(len(tokens)))
                    ok("dyn-put", "--create", "--ttl", "1h", f"{prefix}seat", "taken")
                    ok("dyn-del", f"{prefix}seat")
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_format_7_stays_until_the_last_node_is_upgraded(self):
        self.form(self.earlier)
        # With N=2 one node forwards each key.
        self.nodes.ok("dyn-ring", "replication", "--copies", "2")
        self.nodes.ok("dyn-ring", "commit", "--wait")
        self.nodes.ok("dyn-ring", "prefix", "strong:", "--consistent")
        tokens = []
        for number, programs in ((1, self.today), (2, self.today), (1, self.earlier), (3, self.today),
                                 (1, self.today)):
            self.use_all_keys(tokens)
            self.assertEqual(self.formats(), {"7"})
            self.restart(number, programs)
        self.use_all_keys(tokens)
        # The file has the sum of formats 10 and 8.
        self.assertIn("18", self.formats())

    def test_a_late_put_of_an_old_tool_replaces_nothing_after_a_pause(self):
        self.form(self.today, "--loops", "2")
        old = self.enterContext(subprocess.Popen(
            [self.earlier / "dyn-put", "--batch", "-", "--format", "tsv", "--timeout", "2s", "--quiet"],
            env=self.nodes.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        old.stdin.write(b"key\tfirst\n")
        eventually(lambda: self.nodes.run("dyn-get", "key").stdout == b"first", "it is connected")
        self.nodes.daemons[1].process.send_signal(signal.SIGSTOP)
        self.assertIn(b"maybe", old.communicate(b"key\told\n")[0])
        self.nodes.ok("dyn-put", "--seed", address(2), "key", "new")
        self.nodes.daemons[1].process.send_signal(signal.SIGCONT)
        eventually(lambda: self.nodes.run("dyn-repair", "run").returncode == 0, "all copies agree")
        self.assertEqual(self.nodes.ok("dyn-get", "-r", "3", "key"), "new")


if __name__ == "__main__":
    Deadlines.today, Deadlines.earlier = releases_from_arguments(__doc__)
    unittest.main()
