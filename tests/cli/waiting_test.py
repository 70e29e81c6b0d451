#!/usr/bin/env python3
"""Bulk work waits out an overload, and a tool that was given a key does not.

    usage: waiting_test.py BIN [TEST...]
"""
import concurrent.futures
import pathlib
import signal
import subprocess
import tempfile
import unittest

from doubts_test import Proxy
from harness import BIN, Daemon, Programs, eventually, free_base_port

BUSY = 33
# More than one call makes attempts within its timeout.
MANY_REFUSALS = 24


class BehindProxy(unittest.TestCase):
    """One daemon, whose proxy refuses the chosen requests as overloaded."""

    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        base = free_base_port(2)
        own, public = f"127.0.0.1:{base}", f"127.0.0.1:{base + 10}"
        self.proxy = Proxy(public, own)
        self.proxy.message = "overloaded: the disk of n1 is the limit; not applied"
        self.addCleanup(self.proxy.stop)
        daemon = Daemon("n1", self.scratch / "log", [
            BIN / "dynamod", "--name", "n1", "--data-dir", self.scratch / "n1", "--partitions=8",
            "--durability=os", "--listen", own, "--advertise", public])
        self.addCleanup(daemon.kill)
        daemon.start()
        self.tools = Programs(BIN, self.scratch, DYN_SEEDS=public, DYN_TIMEOUT="4s")
        eventually(lambda: self.tools.run("dyn-ring", "check").returncode == 0, "it is healthy")


class RefusedItems(BehindProxy):
    def setUp(self):
        super().setUp()
        self.tools.ok("dyn-put", "k", "v")

    def outlasts(self, op, *words, stdin=b""):
        """The tool succeeds although requests of this kind are refused for longer than its timeout."""
        self.proxy.failures, self.proxy.errors = 0, {op: BUSY}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(self.tools.ok, *words, stdin=stdin)
            eventually(lambda: running.done() or self.proxy.failures >= MANY_REFUSALS, "it tries again")
            self.proxy.errors = {}
            running.result()
        self.assertGreaterEqual(self.proxy.failures, MANY_REFUSALS)

    def test_a_put_of_one_key_says_that_it_was_not_applied(self):
        self.proxy.errors = {"put": BUSY}
        done = self.tools.run("dyn-put", "other", "v")
        self.assertEqual(done.returncode, 5, done)
        self.assertIn(b"overloaded", done.stderr)
        self.assertIn(self.proxy.failures, range(2, MANY_REFUSALS))

    def test_a_batch_waits(self):
        self.outlasts("put", "dyn-put", "--format", "tsv", "--batch", "-", stdin=b"new\tv\n")
        self.assertEqual(self.tools.ok("dyn-get", "new"), b"v")

    def test_a_dump_and_its_load_wait(self):
        self.outlasts("keys", "dyn-dump", "--prefix", "k", "-o", "dump")
        self.outlasts("merge", "dyn-load", "--to-prefix", "copy:", "dump")
        self.assertEqual(self.tools.ok("dyn-get", "copy:k"), b"v")

    def test_a_load_that_is_interrupted_while_it_waits_says_so(self):
        self.tools.ok("dyn-dump", "-o", "dump")
        self.proxy.errors = {"merge": BUSY}
        with subprocess.Popen(["dyn-load", "--to-prefix", "copy:", "dump"], env=self.tools.environment,
                              cwd=self.scratch, stderr=subprocess.PIPE) as load:
            eventually(lambda: self.proxy.failures > 0, "it is refused")
            load.send_signal(signal.SIGINT)
            self.assertIn(b"dyn-load: interrupted", load.communicate(timeout=60)[1])

    def test_a_folder_waits(self):
        self.outlasts("get", "dyn-get", "--prefix", "", "--to-dir", "folder")
        self.assertEqual((self.scratch / "folder/k").read_bytes(), b"v")


if __name__ == "__main__":
    unittest.main()
