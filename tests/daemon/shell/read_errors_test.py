#!/usr/bin/python3
"""A read error is no proof of damage: when the disk reads again, every record is there.

Usage: read_errors_test.py DYNAMOD [unittest options]
"""

import contextlib
import os
import random

import dynamod_test
from damage_test import DamageTest, FrailClient, Gone, slow_disk
from dynamod_test import Failure, once_quorum, wait_until
from support.engines import salvages_of

# More than the cache holds, also when compressed.
VALUES = {b"k%d" % number: random.Random(number).randbytes(20_000) for number in range(300)}
OPTIONS = ("--cache-size", "2MiB", "--durability", "os")


class ReadErrors(DamageTest):
    def store_in_tables(self, nodes):
        client = self.client(nodes[0])
        for key, value in VALUES.items():
            wait_until(lambda: once_quorum(lambda: client.ask("put", key=key, value=value, w=len(nodes))),
                       "a quorum")
        for node in nodes:
            node.stop()
            node.environment = slow_disk.environment(os.path.dirname(dynamod_test.DYNAMOD), reads=True)
            node.start()
        wait_until(lambda: self.check(nodes[0]).returncode == 0, "healthy")

    def serves_everything(self, node):
        """A get may fail, but no answer may be wrong."""
        with contextlib.closing(FrailClient(node)) as client:
            try:
                for key, value in VALUES.items():
                    self.assertEqual(client.value(key), [value], key)
            except (Gone, Failure):
                return False
        return True

    def is_reported(self, node):
        self.assertFalse(self.serves_everything(node))
        checked = self.check(node)
        is_named = f"the storage engine of {node.name} " in checked.stdout + checked.stderr
        return checked.returncode != 0 and (is_named or node.ended())

    def has_lost_nothing(self, nodes):
        def has_recovered():
            for node in nodes:
                node.supervise()
            return all(map(self.serves_everything, nodes)) and self.check(nodes[0]).returncode == 0

        wait_until(has_recovered, lambda: f"all keys, and healthy: {self.check(nodes[0])}", pause=0.2)
        for node in nodes:
            self.assertEqual(salvages_of(node), [])
            self.assertLessEqual(set(node.ends), {8})

    def outlives_errors_of_gets(self, nodes):
        self.store_in_tables(nodes)
        with slow_disk.failing_reads(self.parent):
            wait_until(lambda: self.is_reported(nodes[0]), "check names the storage engine")
        self.has_lost_nothing(nodes)

    def test_of_the_only_copy_fail_the_check_and_lose_nothing(self):
        self.outlives_errors_of_gets([self.single(*OPTIONS)])

    def test_of_all_copies_fail_the_check_and_lose_nothing(self):
        self.outlives_errors_of_gets(self.form(*OPTIONS))

    def test_during_starts_after_a_kill_lose_nothing(self):
        node = self.single(*OPTIONS)
        self.store_in_tables([node])
        self.client(node).ask("put", key=b"logged", value=b"v")
        # Each start comes a little further.
        for period in (*range(1, 16), 20, 30, 50, 80):
            node.kill()
            with slow_disk.failing_reads(self.parent, period):
                node.launch()
                node.wait_ready()
                self.assertIn(node.process.poll(), (None, 8), node.said())
        self.has_lost_nothing([node])
        self.assertEqual(self.client(node).value(b"logged"), [b"v"])


if __name__ == "__main__":
    dynamod_test.main()
