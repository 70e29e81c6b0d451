#!/usr/bin/python3 -B
"""A node and the tools of a release without long frames meet a key that is larger than a frame.

    usage: large_objects_test.py BIN COMMIT

Exits 77 without the commit.
"""
import pathlib
import signal
import unittest

from builds import releases_from_arguments
from nodes import Nodes, address, eventually

VALUES = [letter * 8_000_000 for letter in (b"a", b"b", b"c")]


class LargeObjects(unittest.TestCase):
    today: pathlib.Path
    earlier: pathlib.Path

    def setUp(self):
        self.nodes = Nodes(self.today)
        self.addCleanup(self.nodes.close)

    def start(self, number, programs):
        self.nodes.bin = programs
        seeds = ("--seeds", "127.24.73.1:27501") if number > 1 else ("--partitions", "4")
        self.nodes.start(number, "--max-value", "8MiB", *seeds)

    def values(self, *options):
        return sorted(self.nodes.run("dyn-get", "--all", *options, "big").stdout.split())

    def test_the_operator_is_told_to_upgrade(self):
        nodes = self.nodes
        for number in (1, 2, 3):
            self.start(number, self.earlier)
        for number in (2, 3):
            nodes.ok("dyn-ring", "join", "--seed", address(1), address(number))
        nodes.ok("dyn-ring", "commit", "--seed", address(1), "--wait")
        nodes.ok("dyn-get", "--context", "absent.context", "big", code=1)
        # A value does not fit into the socket of a paused node, so no coordinator sees another's.
        for daemon in nodes.daemons.values():
            daemon.process.send_signal(signal.SIGSTOP)
        for number, value in enumerate(VALUES, 1):
            nodes.daemons[number].process.send_signal(signal.SIGCONT)
            nodes.ok("dyn-put", "--seed", address(number), "--blind", "-w", "1", "big", "-", stdin=value)
            nodes.end(number, signal.SIGKILL)
        for number in (1, 2):
            self.start(number, self.today)
        self.start(3, self.earlier)
        eventually(lambda: self.values("--seed", address(1)) == VALUES, "a new client reads all values")

        refused = nodes.run(self.earlier / "dyn-get", "--seed", address(1), "big")
        self.assertEqual(refused.returncode, 2)
        self.assertIn(b"client of 0.18", refused.stderr)

        # This write replaces nothing, so it is replicated with all siblings.
        nodes.ok("dyn-del", "--seed", address(1), "--context", "absent.context", "big")
        eventually(lambda: b"n3 runs an older release, which cannot receive a key"
                   in nodes.run("dyn-ring", "check").stdout, "the operator is told")
        nodes.ok("dyn-ring", "check", code=1)
        nodes.ok("dyn-put", "-w", "3", "other", "value")

        nodes.end(3)
        self.start(3, self.today)
        eventually(lambda: nodes.run("dyn-ring", "check").returncode == 0, "the cluster is healthy")
        nodes.ok(self.earlier / "dyn-put", "--overwrite", "big", "small")
        self.assertEqual(self.values("-r", "3"), [b"small"])


def main():
    LargeObjects.today, LargeObjects.earlier = releases_from_arguments(__doc__)
    unittest.main()


if __name__ == "__main__":
    main()
