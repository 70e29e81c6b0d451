#!/usr/bin/env python3
"""Starts that the surroundings prevent, and the tools as process 1.

    usage: starts_test.py BIN [TEST...]
"""
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import unittest

from harness import BIN, Tools
from support.engines import ENGINES

NAMESPACES = subprocess.run("unshare -rmpf mount -t tmpfs x /mnt", shell=True, capture_output=True).returncode == 0


class Starts(Tools):
    nodes = 1
    daemon_options = ("--partitions", "4")

    def fails(self, code, text, script):
        done = self.shell(script)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, done.stderr.decode())

    def test_wrong_files_are_found_before_anything_is_made(self):
        self.shell('echo "peer $(dyn-keygen key)" >access; dyn-keygen other; install -m 444 key open; echo x y >bad')
        for key, access, text in (("none", "access", "none"), ("key", "none", "none"), ("key", "bad", "bad"),
                                  ("other", "access", "does not name"), ("open", "access", "other users")):
            for check in ("", "--check-config"):
                self.fails(2, text, f"dynamod --listen 127.0.0.1:0 --data-dir new/data --key {key} --access {access} {check}")
        self.fails(6, "not a data directory", "dynamod --check-config --data-dir .")
        self.ok(*"dynamod --check-config --data-dir new/data --key key --access access".split())
        self.assertFalse(pathlib.Path(self.scratch, "new").exists())

    @unittest.skipUnless(NAMESPACES, "no namespaces")
    def test_no_inodes(self):
        for engine in ENGINES:
            for inodes in (1, 3, 9, {"bdb": 30, "rocksdb": 13}[engine]):
                with self.subTest(engine=engine, inodes=inodes):
                    self.fails(8, "no inodes",
                               f"mkdir -p disk; unshare -rm sh -c 'mount -t tmpfs -o size=400m,nr_inodes={inodes} x disk "
                               f"&& exec timeout 60 dynamod --engine {engine} --data-dir disk/data --listen 127.0.0.1:0'")

    @unittest.skipUnless(NAMESPACES, "no namespaces")
    def test_a_full_disk_is_named_with_the_next_step(self):
        for engine in ENGINES:
            for kibibytes in (4, 12, 20, 28):
                with self.subTest(engine=engine, kibibytes=kibibytes):
                    self.fails(8, "free space on that disk",
                               f"mkdir -p disk; unshare -rm sh -c 'mount -t tmpfs -o size={kibibytes}k x disk && exec "
                               f"timeout 60 dynamod --engine {engine} --data-dir disk/data --listen 127.0.0.1:0'")

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_files_of_root(self):
        self.ok("dyn-put", "key", "value")
        self.ok("dyn-cluster", "stop")
        self.addCleanup(self.ok, "dyn-cluster", "start")
        os.chmod(self.scratch, 0o755)
        shutil.copy(BIN / "dynamod", self.scratch)
        for name in (".", "lock", "identity", "ring", "shard-000", "shard-000/format", "shard-000/objects-0001*",
                     "shard-000/log.*", "shard-000/*"):
            with self.subTest(name):
                self.fails(8, "belongs to root", f"rm -rf copy; cp -a {self.directory}/n1 copy; chown -R 65534 copy;"
                           f"chown 0 copy/{name}; timeout 20 setpriv --reuid 65534 ./dynamod --data-dir copy "
                           "--listen 127.0.0.1:0")

    def test_a_ring_that_old_releases_cannot_read_has_a_newer_format(self):
        ring, copy = (pathlib.Path(self.directory, "n1", name) for name in ("ring", "ring.copy"))
        self.assertTrue(ring.read_bytes().startswith(b"dynamo-ring 1 "))
        self.ok("dyn-ring", "replication", "--copies", "2")
        self.ok("dyn-ring", "discard")
        for _ in range(2):
            self.ok("dyn-cluster", "stop")
            self.assertEqual((ring.read_bytes()[:14], copy.read_bytes()[:14]), (b"dynamo-ring 2 ", b"dynamo-ring 1 "))
            # As releases 0.8 to 0.12 leave it.
            shutil.copy(copy, ring)
            self.ok("dyn-cluster", "start")


@unittest.skipUnless(NAMESPACES, "no namespaces")
class FirstProcess(Tools):
    nodes = 1
    daemon_options = ("--partitions", "4")

    def test_every_tool_that_waits_ends_on_sigterm(self):
        lines = ["get k", "get --batch -", "put k -", "del k", "incr k", "keys", "dump -o dump", "load -", "watch k",
                 "merge k --with cat", "update k -- cat", "lock k -- true", "ring wait", "top", "stats", "repair status",
                 "merkle-diff n1 n2", "bench canary", "http --listen ./socket"]
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        waits = {f"dyn {line}": f"127.0.0.1:{silent.getsockname()[1]}" for line in lines} | dict.fromkeys(
            ("dyn lock job -- sleep 600", "dyn update k -- sleep 600", "dyn watch j", "dyn stats --watch",
             "dyn keygen --public fifo"), self.environment["DYN_SEEDS"])
        os.mkfifo(f"{self.scratch}/fifo")
        outers = [subprocess.Popen(["unshare", "-rpf", "--mount-proc", "--kill-child", *line.split()], cwd=self.scratch,
                                   env=self.environment | {"DYN_SEEDS": seed, "DYN_TIMEOUT": "1h"},
                                   stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) for line, seed in waits.items()]
        for outer in outers:
            self.enterContext(outer)
            self.addCleanup(outer.kill)

        def terminate_all():
            # Again and again: the first lets a tool wait for its requests.
            running = [outer for outer in outers if outer.poll() is None]
            for outer in running:
                child = pathlib.Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text().split()
                subprocess.run(["kill", f"-{signal.SIGTERM}", *child], capture_output=True)
            return not running

        self.eventually(lambda: self.tool("dyn-lock", "job", "--show").returncode == 0, "they run")
        self.eventually(terminate_all, lambda: [outer.args for outer in outers if outer.poll() is None])
        self.assertNotIn(2, [outer.returncode for outer in outers])
        self.exits(1, "dyn-lock", "job", "--show")


if __name__ == "__main__":
    unittest.main()
