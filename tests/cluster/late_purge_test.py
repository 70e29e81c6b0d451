"""dyn-repair gc when one owner gets the order to remove a tombstone late.

    usage: late_purge_test.py BIN
"""
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from cluster import Cluster, eventually
from relay import Relay, RelayedNode

BIN = pathlib.Path(sys.argv.pop(1))
# A PurgeOrder on the wire: [type, partition, fence, [[position and key, digest]], time].
ORDER = re.compile(rb"\x95\x12..\x91\x92\xc4\x0c.{8}gone\xc4\x10", re.DOTALL)


class LatePurge(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.relay = Relay()
        self.addCleanup(self.relay.close)
        self.cluster = Cluster(BIN / "dynamod", directory, "--purge-interval", "1h")
        self.addCleanup(self.cluster.stop)
        self.cluster.form([RelayedNode(self.cluster, number, self.relay, for_clients=False)
                           for number in (1, 2, 3)])
        self.ok("dyn-ring", "wait")

    def command(self, tool, *words):
        return [BIN / tool, "--seed", self.cluster.nodes[0].client_address, "--timeout", "30s", *words]

    def ok(self, *words):
        return subprocess.check_output(self.command(*words))

    def counts(self):
        """Returns (kept, reduced) of each node."""
        replies = (self.cluster.must(node, "gc") for node in self.cluster.nodes)
        return sorted((reply["records"], reply["reduced"]) for reply in replies)

    def test_a_tombstone_that_anti_entropy_brings_back_is_removed_too(self):
        self.ok("dyn-put", "gone", "v")
        self.ok("dyn-del", "gone")
        eventually(lambda: self.counts() == [(1, 0)] * 3, "all owners have the tombstone")

        self.relay.trigger = ORDER
        gc = self.enterContext(subprocess.Popen(
            self.command("dyn-repair", "gc", "--wait", "100s", "--format", "json"), stdout=subprocess.PIPE))
        self.addCleanup(gc.kill)
        eventually(lambda: self.counts() == [(1, 0), (1, 1), (1, 1)], "two owners have it again")
        self.relay.heal()

        nodes = json.loads(gc.communicate()[0])["nodes"]
        self.assertEqual((gc.returncode, [node["kept"] for node in nodes]), (0, [0, 0, 0]))
        self.assertEqual(self.ok("dyn-keys", "--tombstones"), b"")
        self.assertEqual(self.cluster.defects(), [])


if __name__ == "__main__":
    unittest.main()
