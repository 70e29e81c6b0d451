#!/usr/bin/python3
"""A directory is synced after a file in it was created or renamed, as fsync(2) requires.

Usage: synced_names_test.py DYNAMOD TOOLS-DIRECTORY [unittest options]
"""

import os
import pathlib
import re
import subprocess
import sys

import dynamod_test
from dynamod_test import PATIENCE, Daemon, DaemonTest, wait_until
from support import clean_environment
from support.engines import LOGS

TOOLS = None
# The leak sanitizer cannot run under a tracer.
ENVIRONMENT = {"LSAN_OPTIONS": "detect_leaks=0"}


def strace(output):
    # With -D the traced program stays the child of this process.
    return ["strace", "-D", "-f", "-y", "-o", output, "-e",
            "trace=/^(openat|mkdir|mkdirat|rename|renameat2?|fsync|fdatasync)$"]


def is_synced(trace, event, directory):
    """Whether `directory` was synced after the last call that matches `event`."""
    calls = pathlib.Path(trace).read_text(encoding="utf-8")
    last = list(re.finditer(event, calls))[-1]
    synced = rf"fsync\(\d+<{re.escape(os.path.realpath(directory))}>"
    return re.search(synced, calls[last.end():]) is not None


class TracedDaemon(Daemon):
    def command(self):
        return strace(self.log_path + ".trace") + super().command()

    def has_synced(self, event, directory):
        return is_synced(self.log_path + ".trace", event, directory)


class SyncedNames(DaemonTest):
    def traced(self, *options):
        node = TracedDaemon(os.path.join(self.parent, "n1"), "--copies", "1", *options,
                            environment=ENVIRONMENT)
        self.cleanup.callback(node.kill)
        return node.start(), os.path.join(node.directory, "shard-000")

    def put_until_second_log(self, node, shard):
        """Returns a pattern for the call that created it."""
        client = self.client(node)
        first = max(pathlib.Path(shard).glob(LOGS))
        while (newest := max(pathlib.Path(shard).glob(LOGS))) == first:
            client.ask("put", key=os.urandom(8), value=bytes(1_000_000))
        # The last put may have been answered before the file was created.
        client.ask("put", key=b"last", value=b"value")
        return re.escape(newest.name) + ".*O_CREAT"

    def test_a_first_start_syncs_its_directories(self):
        node, shard = self.traced()
        self.assertTrue(node.has_synced(r'mkdir.*/n1"', self.parent))
        self.assertTrue(node.has_synced(r'mkdir.*/shard-000".* = 0', node.directory))
        self.assertTrue(node.has_synced(r"high-water.*O_CREAT", shard))

    def test_a_new_log_file_is_synced_before_a_put_in_it_is_acknowledged(self):
        node, shard = self.traced()
        creation = self.put_until_second_log(node, shard)
        self.assertTrue(node.has_synced(creation, shard))

    def test_a_new_log_file_is_synced_in_the_background_with_durability_os(self):
        node, shard = self.traced("--durability", "os")
        creation = self.put_until_second_log(node, shard)
        wait_until(lambda: node.has_synced(creation, shard), "the sync")

    def test_puts_do_not_sync_the_directory(self):
        node, _ = self.traced()
        client = self.client(node)
        trace = pathlib.Path(node.log_path + ".trace")
        before = trace.read_text(encoding="utf-8").count("fsync(")
        for i in range(100):
            client.ask("put", key=b"k%d" % i, value=b"value")
        self.assertLess(trace.read_text(encoding="utf-8").count("fsync(") - before, 10)

    def test_tools_sync_the_directory_of_their_output(self):
        node = self.single()
        trace = os.path.join(self.parent, "trace")
        seeds = {"DYN_SEEDS": f"127.0.0.1:{node.client_port}"}
        for event, tool, *arguments in ((r"rename.*backup", "dyn-dump", "-o", "backup"),
                                        (r"new\.key.*O_CREAT", "dyn-keygen", "new.key")):
            with self.subTest(tool=tool):
                subprocess.run([*strace(trace), os.path.join(TOOLS, tool), *arguments],
                               cwd=self.parent, env=clean_environment(**ENVIRONMENT, **seeds),
                               check=True, capture_output=True, timeout=PATIENCE)
                self.assertTrue(is_synced(trace, event, self.parent))


if __name__ == "__main__":
    TOOLS = os.path.abspath(sys.argv.pop(2))
    dynamod_test.main()
