#!/usr/bin/python3
"""With --durability one the coordinator syncs each write at once, and the other replicas do not.

Usage: durable_write_test.py DYNAMOD [unittest options]
"""

import os
import pathlib
import re
import time

import dynamod_test
from dynamod_test import PATIENCE, DaemonTest, once_quorum, wait_until
from synced_names_test import ENVIRONMENT, TracedDaemon

# The regular sync of each second cannot make so many before the deadline.
PUTS = 3 * PATIENCE


def log_syncs(node):
    trace = pathlib.Path(node.log_path + ".trace").read_text(encoding="utf-8")
    return len(re.findall(r"sync\(\d+<.*/(?:log\.\d+|\d+\.log)>", trace))


class DurableWrite(DaemonTest):
    def traced(self, name, *options):
        node = TracedDaemon(os.path.join(self.parent, name), "--copies", "2", "--durability", "one",
                            *options, environment=ENVIRONMENT)
        self.cleanup.callback(node.kill)
        return node.start()

    def count_syncs(self, *options):
        coordinator = self.traced("n1", *options)
        replica = self.traced("n2", "--seeds", f"127.0.0.1:{coordinator.peer_port}", *options)
        self.join([coordinator, replica])
        client = self.client(coordinator)
        wait_until(lambda: once_quorum(lambda: client.ask("put", key=b"first", value=b"v")), "W=2")
        self.assertEqual(client.ask("status")["durability"], "one")
        others, began = log_syncs(replica), time.monotonic()
        for number in range(PUTS):
            before = log_syncs(coordinator)
            # Alternately a write on a condition, and a plain one.
            client.ask("put", key=b"k%d" % number, value=b"v", observe_r=number % 2)
            wait_until(lambda: log_syncs(coordinator) > before, "a sync",
                       seconds=began + PATIENCE - time.monotonic())
        self.assertLess(log_syncs(replica) - others, PUTS * 0.9)

    def test_only_the_coordinator_syncs_each_write(self):
        self.count_syncs()

    def test_also_with_several_loops(self):
        self.count_syncs("--loops", "2")


if __name__ == "__main__":
    dynamod_test.main()
