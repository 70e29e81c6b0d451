#!/usr/bin/python3
"""dynamod with few descriptors: it refuses connections, and goes on with those that it has.

Usage: limits_test.py DYNAMOD [unittest options]
"""

import os
import socket

import dynamod_test
from dynamod_test import Daemon, DaemonTest, wait_until

LIMIT = 200


class Limited(Daemon):
    """A daemon that may open LIMIT files, sockets and the like."""

    def command(self):
        return ["prlimit", f"--nofile={LIMIT}", *super().command()]

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


class Limits(DaemonTest):
    def limited(self):
        node = Limited(os.path.join(self.parent, "n1"), "--copies", "1")
        self.cleanup.callback(node.kill)
        return node

    def test_more_clients_than_descriptors_change_nothing_for_those_who_are_served(self):
        node = self.limited().start()
        self.assertIn(f"the limit of open files, {LIMIT}, is enough for", node.log())
        client = self.client(node)
        client.ask("put", key=b"before", value=b"v")

        crowd = []
        for _ in range(2 * LIMIT):
            crowd.append(socket.create_connection(("127.0.0.1", node.client_port)))
            self.cleanup.callback(crowd[-1].close)
        wait_until(lambda: "refuses new connections" in node.log(), "a line that says so")
        self.assertIn("LimitNOFILE", node.log())

        # Every partition has a file, and the log goes through several.
        value = b"x" * 500_000
        for i in range(100):
            client.ask("put", key=b"key%d" % i, value=value)
        self.assertLess(node.descriptors(), LIMIT)
        self.assertEqual(client.value(b"key7"), [value])

        for one in crowd:
            one.close()
        self.assertEqual(self.client(node).value(b"before"), [b"v"])
        self.assertEqual(node.stop(), 0, node.log())


if __name__ == "__main__":
    dynamod_test.main()
