#!/usr/bin/python3
"""A stalled loop ends the daemon; an idle, paused or hard-working one does not.

Usage: watchdog_test.py DYNAMOD STALLING-DISK [unittest options]
"""

import os
import pathlib
import select
import signal
import socket
import sys
import time

import dynamod_test
from dynamod_test import PATIENCE, DaemonTest, wait_until

STALLING_DISK = None  # a library to be loaded before the C library


class Watchdog(DaemonTest):
    def start(self, name, *options):
        """Returns a daemon with a timeout of 2 s, whose messages to systemd this test receives."""
        self.triggers = pathlib.Path(self.parent, name + "-triggers")
        self.triggers.mkdir()
        self.systemd = self.cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.systemd.bind(str(self.triggers / "notify"))
        self.systemd.settimeout(PATIENCE)
        if "--stall-timeout" not in options:
            options += ("--stall-timeout", "2s")
        # The sanitizers want to come first, and need not here.
        return self.daemon(name, "--copies", "1", *options, environment={
            "LD_PRELOAD": STALLING_DISK, "STALLING_DISK": str(self.triggers),
            "NOTIFY_SOCKET": str(self.triggers / "notify"), "WATCHDOG_USEC": "400000",
            "ASAN_OPTIONS": "verify_asan_link_order=0"}).start()

    def hold_up_a_put(self, node, *triggers):
        client = self.client(node)
        client.ask("put", key=b"before", value=b"v")
        for trigger in triggers:
            (self.triggers / trigger).touch()
        client.send_batch([("put", {"key": b"k", "value": b"v"})])
        return client

    def wait_for_feeds(self, count):
        """One comes every 100 ms."""
        while count > 0:
            count -= self.systemd.recv(100) == b"WATCHDOG=1"

    def is_silent(self):
        """Takes one message to systemd; whether none came in the time of ten feeds."""
        return not (select.select([self.systemd], [], [], 1)[0] and self.systemd.recv(100))

    def test_a_stalled_loop_ends_the_process_and_the_next_start_checks_the_data(self):
        for trigger, loops, who in (("spin", "1", "the main loop"),
                                    ("hang", "2", "the loop of shard [01]")):
            with self.subTest(trigger=trigger):
                node = self.start(trigger, "--loops", loops)
                self.hold_up_a_put(node, trigger)
                self.assertEqual(node.process.wait(PATIENCE), 8)
                self.assertRegex(node.log(), f"error: {who} has made no progress for 2 s")
                self.assertIn("a loop has stalled",
                              pathlib.Path(node.directory, "shard-suspect").read_text("utf-8"))
                node.environment = None
                self.assertEqual(self.client(node.start()).value(b"before"), [b"v"])

    def test_it_ends_even_if_the_note_cannot_be_written(self):
        node = self.start("n1")
        self.hold_up_a_put(node, "hang-fsync", "hang")
        self.assertEqual(node.process.wait(PATIENCE), 8)
        self.assertIn("has made no progress", node.log())

    def test_a_long_step_that_writes_goes_on(self):
        node = self.start("n1", "--loops", "2")
        client = self.hold_up_a_put(node, "work")
        self.wait_for_feeds(40)
        self.assertGreater((self.triggers / "work").stat().st_size, 0)
        (self.triggers / "work").unlink()
        self.assertEqual(client.codes(1), [0])

    def test_idle_loops_and_a_paused_process_are_not_stalled(self):
        node = self.start("n1", "--loops", "2")
        self.wait_for_feeds(30)
        client = self.hold_up_a_put(node, "work")
        wait_until(lambda: (self.triggers / "work").stat().st_size > 0, "the step")
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(3)  # the pause is the fault, and has to be longer than the timeout
        node.process.send_signal(signal.SIGCONT)
        (self.triggers / "work").unlink()
        self.assertEqual(client.codes(1), [0])
        self.wait_for_feeds(15)

    def test_with_timeout_0_a_stall_only_starves_the_watchdog_of_systemd(self):
        node = self.start("n1", "--stall-timeout", "0")
        client = self.hold_up_a_put(node, "hang")
        wait_until(self.is_silent, "no more feeds")
        (self.triggers / "hang").unlink()
        self.assertEqual(client.codes(1), [0])
        self.wait_for_feeds(1)


if __name__ == "__main__":
    STALLING_DISK = os.path.abspath(sys.argv.pop(2))
    dynamod_test.main()
