#!/usr/bin/python3
"""The engine keeps the free space that it needs: to reuse what was deleted, and to repair itself.

Usage: small_disks_test.py DYNAMOD [unittest options]
"""

import contextlib
import pathlib
import random
import shutil
import signal
import subprocess

import dynamod_test
from damage_test import FrailClient, Gone, SmallDiskTest, become_private
from dynamod_test import Failure, wait_until
from support.blocks import overwrite
from support.engines import ENGINE, TABLES, salvages_of

VALUE_BYTES = 50_000
REFILL_TIMEOUT = 150  # seconds


def value_of(key):
    """It cannot be compressed."""
    return random.Random(key).randbytes(VALUE_BYTES)


def resize(disk, size):
    subprocess.run(["mount", "-o", f"remount,size={size}", disk], check=True)


class Refills(SmallDiskTest):
    def put_until_full(self, client):
        """Returns the number of live keys."""
        while True:
            key = b"k%d" % (len(self.live) + len(self.deleted))
            try:
                client.ask("put", key=key, value=value_of(key))
            except Failure as failure:
                self.assertRegex(str(failure), "^storage_full")
                return len(self.live)
            self.live.append(key)

    def test_fill_delete_half_and_fill_again_five_times_with_default_options(self):
        resize(self.disk, "400m")
        defaults = pathlib.Path(self.parent, "defaults.conf")
        defaults.write_text(f"engine = {ENGINE}\n", encoding="ascii")
        node = self.daemon("n1", "--copies", "1")
        node.config = defaults
        client = self.client(node.start())
        self.live, self.deleted = [], []
        wait_until(lambda: self.put_until_full(client) * VALUE_BYTES > 100 << 20,
                   lambda: f"a quarter of the disk holds values; {len(self.live)} keys fit", pause=0.2)
        capacity = len(self.live)
        for refill in range(1, 6):
            random.Random(refill).shuffle(self.live)
            for _ in range(len(self.live) // 2):
                self.deleted.append(self.live.pop())
                client.ask("del", key=self.deleted[-1])
            wait_until(lambda: self.put_until_full(client) >= 0.9 * capacity,
                       lambda: f"refill {refill}: {len(self.live)} keys fit, at first {capacity}",
                       seconds=REFILL_TIMEOUT, pause=0.2)
        self.assertEqual(node.stop(), 0)
        client = self.client(node.start())
        for key in self.live:
            self.assertEqual(client.value(key), [value_of(key)], key)
        for key in self.deleted:
            self.assertFalse(any(client.value(key)), key)
        self.assertEqual(salvages_of(node), [])


class FullReplica(SmallDiskTest):
    def test_a_burst_of_large_deletes_does_not_end_a_full_replica(self):
        resize(self.disk, "200m")
        full, coordinator, _ = self.form("--min-free", "8MiB")
        client, at_full = self.client(coordinator), self.client(full)
        keys = []
        while not at_full.ask("status")["writes_refused"]:
            keys.append(b"k%d" % len(keys))
            with contextlib.suppress(Failure):
                client.ask("put", key=keys[-1], value=random.Random(keys[-1]).randbytes(1_000_000), w=3)
        # So it finds all deletes at once.
        full.process.send_signal(signal.SIGSTOP)
        client.send_batch([("del", {"key": key}) for key in keys])
        self.assertEqual(set(client.codes(len(keys))), {0})
        full.process.send_signal(signal.SIGCONT)
        wait_until(lambda: full.ended() or "accepts writes again" in full.log().rpartition("refuses writes")[2],
                   full.said, seconds=REFILL_TIMEOUT)
        self.assertFalse(full.ended(), full.said())
        self.assertEqual(salvages_of(full), [])


class HalfFull(SmallDiskTest):
    def count_served(self, node, keys):
        """A get may fail, but no answer may be wrong."""
        self.assertFalse(node.ended(), node.log())
        served = 0
        with contextlib.closing(FrailClient(node)) as client, contextlib.suppress(Gone):
            for key in keys:
                with contextlib.suppress(Failure):
                    self.assertEqual(client.value(key), [value_of(key)], key)
                    served += 1
        return served

    def test_a_node_that_is_60_percent_full_outlives_a_bad_block(self):
        resize(self.disk, "1g")
        node = self.single("--partitions", "64", "--cache-size", "24MiB", "--min-free", "8MiB")
        client = self.client(node)
        keys = [b"k%d" % number for number in range(1500)]
        for key in keys:
            client.ask("put", key=key, value=value_of(key))
        self.assertEqual(node.stop(), 0)
        resize(self.disk, shutil.disk_usage(self.disk).used * 10 // 6)
        table = max(pathlib.Path(node.shard).glob(TABLES), key=lambda path: path.stat().st_size)
        data = table.read_bytes()
        middle = data[len(data) // 2:][:2 * VALUE_BYTES]
        piece = next(piece for key in keys if (piece := value_of(key)[100:132]) in middle)
        overwrite(table, data.index(piece), bytes(len(piece)))
        node.start()
        wait_until(lambda: self.count_served(node, keys) >= len(keys) - 1 and salvages_of(node),
                   lambda: f"all other records are served\n{node.said()}")
        client = self.client(node)
        wait_until(lambda: not client.ask("status")["writes_refused"], "it takes writes")
        client.ask("put", key=b"later", value=b"v")
        node.kill()
        self.assertGreaterEqual(self.count_served(node.start(), keys), len(keys) - 1)


if __name__ == "__main__":
    become_private()  # where disks are mounted, and gone when this run is
    dynamod_test.main()
