#!/usr/bin/python3 -B
"""Strongly consistent keys beside nodes of the last release without shared rounds and pages.

    usage: registers_test.py BIN COMMIT

Exits 77 without the commit.
"""
import concurrent.futures
import pathlib
import signal
import threading
import unittest

from builds import releases_from_arguments
from nodes import PATIENCE, Nodes, address, eventually

COUNTER = "strong:count"
VALUES = "".join(f"strong:key{number:04}\tvalue {number}\n" for number in range(1000))


class MixedRegisters(unittest.TestCase):
    today: pathlib.Path
    earlier: pathlib.Path

    def start(self, number, programs):
        self.nodes.bin = programs
        seeds = ("--seeds", "127.24.73.1:27501") if number > 1 else ("--partitions", "8")
        self.nodes.start(number, *seeds)

    def change_ring(self, *words):
        self.nodes.ok("dyn-ring", *words, "--seed", address(1))
        self.nodes.ok("dyn-ring", "commit", "--seed", address(1), "--wait", "--timeout", f"{PATIENCE}s")

    def add_until(self, is_over, tools, number):
        """Returns the totals that it was told, and how many additions may be applied."""
        totals, unknown = [], 0
        while not is_over.is_set():
            done = self.nodes.run(tools / "dyn-incr", "--seed", address(number), COUNTER)
            # The earlier release refuses or times out if it is overloaded.
            self.assertIn(done.returncode, (0, 4, 5), done.stderr)
            if done.returncode == 0:
                totals.append(int(done.stdout))
            unknown += done.returncode == 4
        return totals, unknown

    def await_additions(self):
        def total():
            return int(self.nodes.run("dyn-get", COUNTER).stdout or 0)
        before = total()
        eventually(lambda: total() >= before + 100, "the callers make progress")

    def check_values(self):
        keys = "".join(line.split("\t")[0] + "\n" for line in VALUES.splitlines())
        got = self.nodes.ok("dyn-get", "--batch", "-", "--format", "tsv", stdin=keys.encode())
        self.assertEqual([line.split("\t")[:2] for line in got.splitlines()],
                         [line.split("\t") for line in VALUES.splitlines()])

    def play(self, *releases):
        """The fourth node joins, and then the third leaves, while twelve callers add to one key."""
        self.nodes = Nodes(self.today)
        self.addCleanup(self.nodes.close)
        for number, programs in enumerate(releases, 1):
            self.start(number, programs)
        self.change_ring("join", address(2), address(3))
        self.nodes.ok("dyn-ring", "prefix", "strong:", "--consistent")
        self.nodes.ok("dyn-put", "--batch", "-", "--format", "tsv", stdin=VALUES.encode())
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            callers = [pool.submit(self.add_until, is_over, tools, number)
                       for tools in (self.earlier, self.today) for number in (1, 2) * 3]
            try:
                self.await_additions()
                self.change_ring("join", address(4))
                self.await_additions()
                self.change_ring("leave", "n3")
                self.await_additions()
            finally:
                is_over.set()
        totals = sorted(total for caller in callers for total in caller.result()[0])
        unknown = sum(caller.result()[1] for caller in callers)
        print(f"{len(totals)} additions were acknowledged, and {unknown} may be applied")
        self.assertEqual(totals, sorted(set(totals)))
        self.nodes.end(3, signal.SIGKILL)
        self.nodes.end(2, signal.SIGKILL)
        self.assertIn(int(self.nodes.ok("dyn-get", COUNTER)), range(totals[-1], len(totals) + unknown + 1))
        self.check_values()

    def test_a_new_node_joins_an_old_majority(self):
        self.play(self.earlier, self.today, self.earlier, self.today)

    def test_an_old_node_joins_a_new_majority(self):
        self.play(self.today, self.earlier, self.today, self.earlier)


if __name__ == "__main__":
    MixedRegisters.today, MixedRegisters.earlier = releases_from_arguments(__doc__)
    unittest.main()
