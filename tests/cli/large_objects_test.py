#!/usr/bin/env python3
"""A key whose siblings together are larger than a frame can be read, moved, dumped and resolved.

    usage: large_objects_test.py BIN [TEST...]
"""
import hashlib
import http.client
import json
import pathlib
import random
import socket
import subprocess
import unittest

import msgpack
from harness import Tools
from support.engines import ENGINE

import dynamo_client

MIB = 1 << 20


def digests(values):
    return sorted(hashlib.sha256(value).hexdigest() for value in values)


class LargeKey(Tools):
    value_bytes = 8_000_000
    loops = 1

    @classmethod
    def setUpClass(cls):
        cls.daemon_options = ("--partitions", "4", "--durability", "os", "--max-value", "8MiB",
                              "--engine", ENGINE, "--loops", str(cls.loops), "--client-memory", "32MiB")
        super().setUpClass()
        cls.values = []

    def new_value(self):
        self.values.append(random.randbytes(self.value_bytes // 2).hex().encode())
        return self.values[-1]

    def address(self, name):
        return self.nodes_listed()[name]["address"]

    def client(self, name):
        client = dynamo_client.Client(self.address(name), timeout_ms=60_000)
        self.addCleanup(client.close)
        return client

    def healthy(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "it is healthy", 300)

    def is_whole(self, *options, key="big"):
        folder = pathlib.Path(self.scratch, "siblings")
        done = self.tool("dyn-get", "--sibling-dir", folder, *options, key)
        self.assertIn(done.returncode, (0, 3), done.stderr)
        files = list(folder.iterdir())
        self.assertEqual(digests(file.read_bytes() for file in files), digests(self.values))
        for file in files:
            file.unlink()

    def is_whole_at(self, name):
        client = self.client(name)
        copies = client.wait(client.submit("peek", {"key": b"big"}, {"long": True}))["copies"]
        self.assertEqual(digests(version["value"] for version in copies[0]["versions"]),
                         digests(self.values))

    def replace(self, name, *options):
        address = self.ok("dyn-cluster", "add").decode().split()[-1]
        self.ok("dyn-ring", "replace", name, address, *options)
        self.assertEqual(self.tool("dyn-ring", "commit", "--wait", timeout=600).returncode, 0)
        self.healthy()

    def forget(self):
        """Leaves no trace of the key, so that a load brings it back."""
        self.ok("dyn-del", "-w", "3", "big")
        self.eventually(lambda: self.tool("dyn-repair", "gc").returncode == 0
                        and self.ok("dyn-keys", "--tombstones") == b"", "the tombstone is gone", 300)

    def merge_sibling(self, client, key, birth, value):
        """Adds a version as a coordinator would that has seen no other."""
        state = msgpack.packb([1, [[b"w" * 16, birth, 1, 1]], [[0, 1, False, birth, value]]])

        def is_merged():
            try:
                return client.ask("merge", key=key, state=state, w=3)
            except dynamo_client.Failure as failure:
                # A node that stores a large object may be suspected for a moment.
                if failure.retryable:
                    return None
                raise

        self.eventually(is_merged, "the version is merged", 300)


class LargeObjects(LargeKey):
    loops = 2

    def test_1_concurrent_writes_add_up_on_every_replica(self):
        names = ["n1", "n2", "n3"]
        # A value does not fit into the socket of a paused node, so no coordinator sees another's.
        for name in names:
            self.ok("dyn-cluster", "pause", name)
        for name in names:
            self.ok("dyn-cluster", "resume", name)
            self.ok("dyn-put", "--seed", self.address(name), "--blind", "-w", "1", "big", "-",
                    stdin=self.new_value())
            self.ok("dyn-cluster", "kill", name)
        self.ok("dyn-cluster", "start")
        self.is_whole("-r", "3")
        self.healthy()
        for name in names:
            self.is_whole_at(name)
        self.exits(6, "dyn-put", "--blind", "big", "one more")

    def test_2_the_tools_show_it(self):
        self.assertEqual(self.ok("dyn-keys", "--conflicts-only"), b"big\n")
        self.ok("dyn-merkle-diff", "--all-replicas")
        self.ok("dyn-get", "--replicas", "big")
        for words in (("dyn-get", "--prefix", "b"), ("dyn-watch", "--current", "--once", "big")):
            with self.subTest(words):
                done = self.tool(*words, "--format", "ndjson")
                self.assertIn(done.returncode, (0, 3), done.stderr)
                self.assertTrue(all(value in done.stdout for value in self.values))

    def gateway(self, *words):
        server = self.enterContext(subprocess.Popen([*words, "--listen", "127.0.0.1:0"], text=True,
                                                    env=self.environment, stdout=subprocess.PIPE))
        self.addCleanup(server.terminate)
        host, port = server.stdout.readline().strip().split("//")[-1].split(":")
        return host, int(port)

    def test_3_the_gateways_show_it(self):
        web = http.client.HTTPConnection(*self.gateway("dyn-http"), timeout=60)
        self.addCleanup(web.close)
        web.request("GET", "/keys/big")
        self.assertEqual(digests(one["value"].encode() for one in json.load(web.getresponse())),
                         digests(self.values))

        # Where the last write wins, the older siblings are stored but not shown.
        self.ok("dyn-ring", "prefix", "last:", "--last-write-wins", "--commit")
        client = self.client("n1")
        for birth, value in enumerate(self.values, 1):
            self.merge_sibling(client, b"last:big", birth, value)
        with socket.create_connection(self.gateway("dyn-redis", "--prefix", "last:"), 60) as redis:
            redis.sendall(b"*2\r\n$6\r\nSTRLEN\r\n$3\r\nbig\r\n")
            self.assertEqual(redis.recv(100), b":%d\r\n" % self.value_bytes)
            redis.sendall(b"*2\r\n$3\r\nDEL\r\n$3\r\nbig\r\n")
            self.assertEqual(redis.recv(100), b":1\r\n")

    def test_4_a_client_without_long_frames_is_told_why_it_cannot_read(self):
        client = self.client("n1")
        single = client.submit("get", {"key": b"big"}, {"timeout_ms": 60_000})
        for request in (single, *client.submit_batch([("state", {"key": b"big"}, {"timeout_ms": 60_000})])):
            with self.assertRaisesRegex(dynamo_client.Failure, "too_large.*client of 0.18"):
                client.wait(request)

    def test_5_dumps_and_salvages_bring_it_back(self):
        # More siblings than one coordinator allows.
        client = self.client("n1")
        for birth in range(1, 101):
            self.merge_sibling(client, b"many", birth, b"%d" % birth)
        self.ok("dyn-dump", "-o", "all.dump")
        self.ok("dyn-merkle-diff", "--values", self.address("n1"), "@all.dump")
        self.ok("dyn-cluster", "kill", "n2")
        self.ok("dyn-repair", "salvage", self.nodes_listed()["n2"]["data"], "-o", "n2.dump")
        self.ok("dyn-cluster", "restart", "n2")
        self.healthy()
        for dump in ("all.dump", "n2.dump"):
            self.ok("dyn-del", "-w", "3", "many")
            self.forget()
            self.ok("dyn-load", dump)
            self.is_whole()
            self.assertEqual(len(client.get(b"many")["versions"]), 100)
        self.ok("dyn-load", "all.dump")
        self.is_whole()

    def test_6_it_moves_and_is_rebuilt(self):
        self.replace("n1")
        self.is_whole_at("n4")
        self.ok("dyn-cluster", "kill", "n2")
        self.ok("dyn-cluster", "wipe", "n2")
        self.ok("dyn-cluster", "restart", "n2")
        self.healthy()
        self.is_whole_at("n2")

    def test_7_a_put_resolves_it(self):
        self.ok("dyn-merge", "--with", "sh -c 'echo $#' -", "big")
        self.assertEqual(self.ok("dyn-get", "big").strip(), b"3")
        self.healthy()


class LargestObjects(LargeKey):
    value_bytes = 8 * MIB

    def test_an_object_at_the_limit_moves_and_is_dumped_and_loaded(self):
        # Each piece of a load makes the replicas rewrite the whole object.
        self.environment["DYN_TIMEOUT"] = "5m"
        client = self.client("n1")
        for birth in range(1, 17):
            self.merge_sibling(client, b"big", birth, self.new_value())
        with self.assertRaisesRegex(dynamo_client.Failure, "object_full"):
            self.merge_sibling(client, b"big", 17, b"one more")
        self.healthy()
        self.replace("n1")
        self.is_whole_at("n4")
        self.ok("dyn-dump", "-o", "all.dump")
        self.ok("dyn-cluster", "kill", "n2")
        self.ok("dyn-repair", "salvage", self.nodes_listed()["n2"]["data"], "-o", "n2.dump")
        self.ok("dyn-merkle-diff", "@all.dump", "@n2.dump")
        self.ok("dyn-cluster", "restart", "n2")
        self.healthy()
        self.forget()
        self.assertEqual(self.tool("dyn-load", "all.dump", timeout=600).returncode, 0)
        self.is_whole()


if __name__ == "__main__":
    unittest.main()
