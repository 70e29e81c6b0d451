#!/usr/bin/python3
"""A daemon with several loops, and with another number of them at each start.

Usage: loops_test.py DYNAMOD [unittest options]
"""
import glob
import os
import pathlib
import subprocess

import dynamod_test
from dynamod_test import DaemonTest, wait_until

KEYS = [b"k%d" % number for number in range(200)]


class Loops(DaemonTest):
    def start(self, daemon, loops):
        daemon.options = ("--copies", "1", "--durability", "os", "--loops", str(loops))
        return self.client(daemon.start())

    def shards(self, daemon):
        return len(glob.glob(os.path.join(daemon.directory, "shard-*")))

    def test_another_number_of_loops_finds_values_deletes_counters_and_locks(self):
        daemon = self.daemon("n1")
        client = self.start(daemon, 1)
        for key in KEYS:
            client.ask("put", key=key, value=key)
            client.ask("put", key=b".lock/" + key, value=b"ann", if_absent=True)
        for round_, loops in enumerate((4, 3, 20, 1), 1):
            client.ask("del", key=KEYS[round_])
            daemon.kill()
            client = self.start(daemon, loops)
            self.assertEqual((self.shards(daemon), client.stats()["storage.shards"]), (loops, loops))
            self.assertEqual(client.ask("add", key=b"visits", by=1)["total"], round_)
            for number, key in enumerate(KEYS):
                live = [version["value"] for version in client.ask("get", key=key)["versions"]
                        if not version["tombstone"]]
                self.assertEqual(live, [] if 1 <= number <= round_ else [key])
                self.assertEqual(client.value(b".lock/" + key), [b"ann"])

    def test_a_kill_while_the_data_moves_loses_nothing(self):
        daemon = self.daemon("n1")
        client = self.start(daemon, 2)
        for key in KEYS:
            client.ask("put", key=key, value=key * 20_000)
        daemon.kill()
        for loops in (3, 1, 4):
            daemon.options = ("--loops", str(loops))
            with subprocess.Popen(daemon.command(), stderr=subprocess.PIPE, text=True) as moving:
                next(line for line in moving.stderr if "divides" in line or "ready" in line)
                moving.kill()
        client = self.start(daemon, 3)
        for key in KEYS:
            self.assertTrue(client.value(key) == [key * 20_000], key)

    def test_a_watcher_hears_of_the_keys_of_every_loop(self):
        client = self.start(self.daemon("n1"), 4)
        begun = client.ask("watch")
        for key in KEYS:
            client.ask("put", key=key, value=b"x")
        changes = client.ask("watch", feed=begun["feed"], after=begun["last"])["changes"]
        self.assertCountEqual([change["key"] for change in changes], KEYS)

    def test_requests_for_keys_run_on_the_loops_and_do_not_halt_them(self):
        daemon = self.daemon("n1")
        client = self.start(daemon, 2)
        names = [path.read_text().strip() for path
                 in pathlib.Path(f"/proc/{daemon.process.pid}/task").glob("*/comm")]
        self.assertCountEqual([name for name in names if name.startswith("loop-")],
                              ["loop-0", "loop-1"])

        def few_halts():
            before = client.stats()["loop.halts"]
            for key in KEYS:
                client.ask("put", key=key, value=b"x")
            return client.stats()["loop.halts"] - before < len(KEYS) / 10

        wait_until(few_halts, "puts without halts")

    def test_a_lone_node_without_one_of_its_shards_reports_its_partitions_lost(self):
        daemon = self.daemon("n1")
        self.start(daemon, 2)
        daemon.kill()
        os.rename(os.path.join(daemon.directory, "shard-001"), os.path.join(self.parent, "away"))
        client = self.client(daemon.start())
        wait_until(lambda: client.stats()["partitions.lost"] == 4, "half of the partitions lost")
        self.assertIn("shard 1 ", daemon.log())

    def test_a_number_out_of_range_is_refused(self):
        for loops in ("0", "65", "many"):
            self.assertIn("--loops", self.refusal(self.daemon("n1", "--loops", loops), 2))


if __name__ == "__main__":
    dynamod_test.main()
