#!/usr/bin/env python3
"""What callers and operators see of a cluster whose disks get more puts than they can take.

    usage: shedding_test.py BIN [TEST...]
"""
import re
import tempfile
import unittest

from harness import BIN, LocalCluster, eventually
from overload import BURST_VALUE, SLOW_DISKS, burst_on_slow_disks

SHEDS = rb"n\d sheds load: the disk of n\d is the limit"
NOT_APPLIED = 5


class Shedding(unittest.TestCase):
    def setUp(self):
        self.cluster = LocalCluster(BIN, self.enterContext(tempfile.TemporaryDirectory()), 3,
                                    DYN_TIMEOUT="20s", **SLOW_DISKS)
        self.addCleanup(self.cluster.clean)
        self.cluster.start("--partitions", "8")

    def prints(self, pattern, *words):
        """Returns the first run of the tool that prints it."""
        def run():
            done = self.cluster.run(*words)
            return re.search(pattern, done.stdout) and done
        return eventually(run, f"{words} prints {pattern}", 60, 0.2)

    def test_a_burst_is_refused_and_named_and_loses_nothing(self):
        metrics = ("dyn-stats", "--all", "overload.*", "--format", "prom")
        with burst_on_slow_disks(self.cluster) as puts:
            refusal = re.compile(rb"overloaded: the disk of n\d is the limit; not applied")
            refused = eventually(lambda: [put for put in puts.copy().values() if refusal.search(put.stderr)],
                                 "a put is refused", 60, 0.2)
            self.assertEqual({put.returncode for put in refused}, {NOT_APPLIED})
            self.assertEqual(self.prints(SHEDS, "dyn-ring", "check").returncode, 1)
            self.prints(SHEDS, "dyn-top", "--once")
            told = self.prints(rb'dynamo_overload_disk{node="n\d"} 1\n', *metrics).stdout
            self.assertRegex(told, rb'dynamo_overload_refused_for_disk_total{node="n\d"} [1-9]')
            eventually(lambda: any(put.returncode == 0 for put in puts.copy().values()), "a put succeeds")

        self.prints(rb"^healthy\n", "dyn-ring", "check")
        gauges = re.findall(rb"dynamo_overload_(?:disk|link|processor){.*} (.*)", self.cluster.ok(*metrics))
        self.assertEqual(gauges, [b"0"] * 9)
        self.cluster.ok("dyn-put", "afterwards", stdin=BURST_VALUE)
        stored = set(self.cluster.ok("dyn-keys").decode().split())
        for key, put in puts.items():
            if put.returncode == 0:
                self.assertEqual(self.cluster.ok("dyn-get", key), BURST_VALUE, key)
            elif put.returncode == NOT_APPLIED:
                self.assertNotIn(key, stored)


if __name__ == "__main__":
    unittest.main()
