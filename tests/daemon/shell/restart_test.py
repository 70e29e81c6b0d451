#!/usr/bin/python3
"""What systemd hears from a daemon that starts itself again after damage, and how it stops one.

Usage: restart_test.py DYNAMOD STALLING-DISK [unittest options]
"""

import os
import pathlib
import random
import signal
import socket
import subprocess
import sys

import dynamod_test
from dynamod_test import PATIENCE, DaemonTest
from support import clean_environment
from support.blocks import flip

STALLING_DISK = None  # a library to be loaded before the C library
STATES = (b"READY=1", b"RELOADING=1", b"STOPPING=1")


class Restarts(DaemonTest):
    def setUp(self):
        """Starts a node with a table that is large enough to be damaged in its middle."""
        super().setUp()
        self.triggers = pathlib.Path(self.parent)
        self.systemd = self.cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.systemd.bind(str(self.triggers / "notify"))
        self.systemd.settimeout(PATIENCE)
        # The sanitizers want to come first, and need not here.
        self.node = self.daemon("n1", "--copies", "1", "--engine", "rocksdb", environment={
            "LD_PRELOAD": STALLING_DISK, "STALLING_DISK": str(self.triggers),
            "NOTIFY_SOCKET": str(self.triggers / "notify"), "WATCHDOG_USEC": "4000000",
            "ASAN_OPTIONS": "verify_asan_link_order=0"}).start()
        client, chance = self.client(self.node), random.Random(1)
        client.send_batch([("put", {"key": b"k%d" % number, "value": chance.randbytes(1000)})
                           for number in range(300)])
        self.assertEqual(set(client.codes(300)), {0})
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual([self.next_state(), self.next_state()], [b"READY=1", b"STOPPING=1"])
        self.node.start()
        self.assertEqual(self.next_state(), b"READY=1")

    def next_state(self):
        while (message := self.systemd.recv(100)) not in STATES:
            pass
        return message

    def meet_damage(self):
        table = max(pathlib.Path(self.node.directory).glob("shard-000/*.sst"),
                    key=lambda path: path.stat().st_size)
        flip(table, table.stat().st_size // 2)
        scrub = subprocess.Popen(
            [pathlib.Path(dynamod_test.DYNAMOD).with_name("dyn-repair"), "scrub", "--seed",
             f"127.0.0.1:{self.node.client_port}"],
            env=clean_environment(DYN_TIMEOUT="20s"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.cleanup.callback(scrub.wait)
        self.cleanup.callback(scrub.kill)

    def test_a_restart_is_a_reload_after_which_the_watchdog_is_fed_and_a_stop_works(self):
        self.meet_damage()
        self.assertEqual([self.next_state(), self.next_state()], [b"RELOADING=1", b"READY=1"])
        while self.systemd.recv(100) != b"WATCHDOG=1":
            pass
        self.node.process.send_signal(signal.SIGTERM)
        self.assertEqual(self.next_state(), b"STOPPING=1")
        self.assertEqual(self.node.process.wait(PATIENCE), 0)

    def test_a_stop_during_the_restart_ends_the_process_and_the_damage_stays_noted(self):
        # It holds the daemon where it writes the note of the damage.
        (self.triggers / "hang-fsync").touch()
        self.meet_damage()
        self.assertEqual(self.next_state(), b"RELOADING=1")
        self.node.process.send_signal(signal.SIGTERM)
        (self.triggers / "hang-fsync").unlink()
        self.assertEqual(self.node.process.wait(PATIENCE), 0)
        self.assertTrue(pathlib.Path(self.node.directory, "shard-suspect").exists())


if __name__ == "__main__":
    STALLING_DISK = os.path.abspath(sys.argv.pop(2))
    dynamod_test.main()
