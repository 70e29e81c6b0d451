#!/usr/bin/python3 -B
"""A node was down during an upgrade, and returns with its old release after new features were used.

    usage: missed_node_test.py BIN COMMIT

The others cannot know its release meanwhile, and to refuse writes would cost their availability.
Exits 77 without the commit.
"""
import pathlib
import unittest

from builds import releases_from_arguments
from nodes import Nodes, address, eventually

KEYS = 20


class MissedNode(unittest.TestCase):
    today: pathlib.Path
    earlier: pathlib.Path

    def start(self, number, programs):
        self.nodes.bin = programs
        seeds = ("--seeds", "127.24.73.1:27501") if number > 1 else ("--partitions", "4")
        self.nodes.start(number, *seeds)

    def read(self, *options):
        return [self.nodes.run("dyn-get", *options, f"{kind}:{number}").stdout.strip()
                for number in range(KEYS) for kind in ("session", "plain", "deleted", "visits")]

    def test_nothing_is_lost(self):
        nodes = self.nodes = Nodes(self.today)
        self.addCleanup(nodes.close)
        for number in (1, 2, 3):
            self.start(number, self.earlier)
        for number in (2, 3):
            nodes.ok("dyn-ring", "join", "--seed", address(1), address(number))
        nodes.ok("dyn-ring", "commit", "--seed", address(1), "--wait")
        for number in range(KEYS):
            for kind in ("session", "plain", "deleted"):
                nodes.ok("dyn-put", "-w", "3", f"{kind}:{number}", "old")
        nodes.end(3)
        for number in (1, 2):
            nodes.end(number)
            self.start(number, self.today)
        eventually(lambda: nodes.run("dyn-put", "probe", "1").returncode == 0, "two nodes serve")
        for number in range(KEYS):
            nodes.ok("dyn-put", "--ttl", "1h", f"session:{number}", "new")
            nodes.ok("dyn-put", f"plain:{number}", "new")
            nodes.ok("dyn-del", f"deleted:{number}")
            nodes.ok("dyn-incr", f"visits:{number}", "7")
        expected = [b"new", b"new", b"", b"7"] * KEYS

        self.start(3, self.earlier)
        eventually(lambda: b"n3 runs an older release" in nodes.run("dyn-ring", "check").stdout,
                   "the operator is told why hints stay")
        self.assertEqual(self.read("--seed", address(1)), expected)
        # It cannot read the others' states, and must not answer with its own alone.
        nodes.ok("dyn-get", "--seed", address(3), "--timeout", "2s", "session:0", code=4)

        nodes.end(3)
        self.start(3, self.today)
        eventually(lambda: nodes.run("dyn-ring", "check").returncode == 0, "the cluster is healthy")
        nodes.ok("dyn-repair", "run")
        nodes.end(1)
        nodes.end(2)
        self.assertEqual(self.read("-r", "1"), expected)


def main():
    MissedNode.today, MissedNode.earlier = releases_from_arguments(__doc__)
    unittest.main()


if __name__ == "__main__":
    main()
