#!/usr/bin/python3
"""dynamod with few descriptors, and with clients that ask for more than its memory holds.

Usage: limits_test.py DYNAMOD [unittest options]
"""

import os
import pathlib
import socket
import subprocess

import dynamod_test
from dynamod_test import Client, Daemon, DaemonTest, wait_until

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

    def test_a_node_with_a_key_pair_has_sockets_for_hundreds_of_peers(self):
        peers = 400  # each takes three sockets, and libzmq's default is 1,023
        key, access = (pathlib.Path(self.parent, name) for name in ("node.key", "access"))
        keygen = pathlib.Path(dynamod_test.DYNAMOD).with_name("dyn-keygen")
        public = subprocess.run([keygen, key], check=True, capture_output=True, text=True).stdout.strip()
        access.write_text(f"peer {public} cluster\n")
        # Nothing listens at this port, on any address of the loopback network.
        unused = self.cleanup.enter_context(socket.socket())
        unused.bind(("0.0.0.0", 0))
        seeds = ",".join(f"127.0.{1 + at // 200}.{1 + at % 200}:{unused.getsockname()[1]}" for at in range(peers))
        node = self.daemon("n1", "--key", str(key), "--access", str(access), "--seeds", seeds).start()
        wait_until(lambda: node.log().count("cannot reach") >= peers, "a line for each peer")
        self.assertNotIn("no descriptors left", node.log())

    def test_large_values_are_read_only_as_fast_as_the_client_fetches_them(self):
        gets = [("get", {"key": b"large"})] * 400
        for loops in ("1", "2"):
            node = self.daemon("n" + loops, "--copies", "1", "--loops", loops).start()
            other = self.client(node)
            other.ask("put", key=b"large", value=b"x" * 1_000_000)
            for together in (1, len(gets)):
                with self.subTest(loops=loops, together=together):
                    before = other.stats()
                    client = Client(node.client_port, most_queued=1)
                    self.cleanup.callback(client.close)
                    for first in range(0, len(gets), together):
                        client.send_batch(gets[first:first + together])

                    def more(name, before=before, other=other):
                        return other.stats().get(name, 0) - before.get(name, 0)

                    wait_until(lambda: more("get.count") + more("requests.in_progress")
                               >= len(gets), "all requests at the node")
                    self.assertLess(more("get.count"), len(gets) / 4)
                    self.assertEqual(client.codes(len(gets)), [0] * len(gets))
            node.kill()


if __name__ == "__main__":
    dynamod_test.main()
