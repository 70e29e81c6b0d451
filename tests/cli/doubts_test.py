#!/usr/bin/env python3
"""The tools when a node answers, but fails the request that would tell of a loss.

    usage: doubts_test.py BIN [TEST...]
"""
import pathlib
import tempfile
import threading
import unittest

import msgpack
import zmq

from harness import BIN, Daemon, Programs, eventually, free_base_port

UNKNOWN_OP, STORAGE, NOT_PERMITTED = 4, 50, 60


class Proxy(threading.Thread):
    """Passes requests on to a daemon, except those for which `errors` has a code."""

    def __init__(self, address, daemon):
        super().__init__()
        self.errors, self.daemon_address, self.ends = {}, daemon, threading.Event()
        self.context = zmq.Context()
        self.front = self.context.socket(zmq.ROUTER)
        self.front.bind(f"tcp://{address}")
        self.backs = {}
        self.message, self.failures = "it broke", 0
        self.start()

    def stop(self):
        self.ends.set()
        self.join()
        self.context.destroy(linger=0)

    def run(self):
        while not self.ends.is_set():
            ready = zmq.select([self.front, *self.backs.values()], [], [], 0.1)[0]
            for client, back in self.backs.items():
                if back in ready:
                    self.front.send_multipart([client, *back.recv_multipart()])
            if self.front in ready:
                client, magic, header, body = self.front.recv_multipart()
                parts = msgpack.unpackb(body) if msgpack.unpackb(header)[2] == "batch" else [header, body]
                for header, body in zip(parts[::2], parts[1::2]):
                    self.take(client, magic, header, body)

    def take(self, client, magic, header, body):
        _, request, op, *_ = msgpack.unpackb(header)
        if code := self.errors.get(op):
            self.failures += 1
            error = {"code": code, "name": "", "message": self.message, "retryable": False, "applied": "no", "node": ""}
            self.front.send_multipart([client, magic, msgpack.packb([1, request, code, {}]), msgpack.packb(error)])
            return
        if client not in self.backs:
            self.backs[client] = self.context.socket(zmq.DEALER)
            self.backs[client].connect(f"tcp://{self.daemon_address}")
        self.backs[client].send_multipart([magic, header, body])


class FailedQueries(unittest.TestCase):
    # With the exit status when nothing is lost.
    ASK_FOR_LOSSES = {"dyn-repair run": 0, "dyn-repair scrub": 0, "dyn-merkle-diff @dump": 0,
                      "dyn-get --replicas absent": 1}

    def setUp(self):
        scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        base = free_base_port(2)
        own, public = f"127.0.0.1:{base}", f"127.0.0.1:{base + 10}"
        self.proxy = Proxy(public, own)
        self.addCleanup(self.proxy.stop)
        daemon = Daemon("n1", scratch / "log", [BIN / "dynamod", "--name", "n1", "--data-dir", scratch / "n1",
                                                "--partitions=8", "--listen", own, "--advertise", public])
        self.addCleanup(daemon.kill)
        daemon.start()
        self.tools = Programs(BIN, scratch, DYN_SEEDS=public, DYN_TIMEOUT="20s")
        eventually(lambda: self.tools.run("dyn-ring", "check").returncode == 0, "it is healthy")
        self.tools.ok("dyn-put", "k", "v")
        self.tools.ok("dyn-dump", "-o", "dump")

    def says(self, line, code, text):
        done = self.tools.run(*line.split())
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, (done.stdout + done.stderr).decode(), line)

    def test_a_failed_query_for_losses_is_not_taken_for_no_loss(self):
        for errors in ({"lost": STORAGE}, {"lost": NOT_PERMITTED, "stats": STORAGE}):
            self.proxy.errors = errors
            for line in self.ASK_FOR_LOSSES:
                with self.subTest(line, errors=errors):
                    self.says(line, 7, "cannot tell whether data is lost: it broke")
            self.tools.ok("dyn-get", "--replicas", "k")

    def test_an_older_daemon_and_a_limited_client_are_no_failure(self):
        for code in (UNKNOWN_OP, NOT_PERMITTED):
            self.proxy.errors = {"lost": code}
            for line, status in self.ASK_FOR_LOSSES.items():
                with self.subTest(line, code=code):
                    self.tools.ok(*line.split(), code=status)

    def test_a_node_that_does_not_tell_its_statistics_is_not_healthy(self):
        self.proxy.errors = {"stats": STORAGE}
        self.says("dyn-ring check", 1, "n1 does not tell whether data is lost: it broke")
        self.says("dyn-ring cleanup", 1, "n1")


if __name__ == "__main__":
    unittest.main()
