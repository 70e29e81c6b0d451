#!/usr/bin/python3
"""The loop goes on while its disk syncs, and says nothing that the loss of power could take back.

Usage: syncs_test.py DYNAMOD [unittest options]
"""

import os
import pathlib
import signal
import sys

import dynamod_test
from dynamod_test import DaemonTest, once_quorum, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "cluster"))

import slow_disk  # noqa: E402

FOREVER_MS = 3_600_000


class Syncs(DaemonTest):
    options = ()

    def cluster(self, count, *options):
        environment = slow_disk.environment(os.path.dirname(dynamod_test.DYNAMOD), writes=True)
        # A step of tombstone GC would wait for the disk.
        options = ("--copies", str(count), "--purge-interval", "1h", *self.options, *options)
        nodes = [self.daemon("n1", *options, environment=environment).start()]
        nodes += [self.daemon(f"n{number}", "--seeds", f"127.0.0.1:{nodes[0].peer_port}", *options,
                              environment=environment).start() for number in range(2, count + 1)]
        if count > 1:
            self.join(nodes)
        wait_until(lambda: self.check(nodes[0]).returncode == 0, "the ring is at rest")
        for node in nodes:
            client = self.client(node)
            wait_until(lambda: once_quorum(lambda: client.ask("put", key=b"old", value=b"v", w=count)),
                       "all nodes store")
        return nodes

    def begin(self, node, op, **body):
        """Returns a client whose request the node has handled."""
        client = self.client(node)
        client.send_batch([(op, body), ("hello", {"client": "test"})])
        self.assertEqual(client.codes(1), [0])
        return client

    def test_only_what_depends_on_a_sync_waits_for_it(self):
        node, = self.cluster(1)
        slow_disk.delay(node.directory, FOREVER_MS)
        waiting = [self.begin(node, "put", key=b"new", value=b"v"), self.begin(node, "get", key=b"new")]
        other = self.client(node)
        self.assertEqual(other.value(b"old"), [b"v"])
        wait_until(lambda: other.stats()["storage.sync.p50"] > 0, "the sync has begun")
        self.assertEqual([client.socket.poll(0) for client in waiting], [0, 0])
        slow_disk.delay(node.directory, 0)
        self.assertEqual([client.codes(1) for client in waiting], [[0], [0]])

    def test_reads_that_evict_pages_do_not_wait_for_the_sync_of_one(self):
        node, = self.cluster(1, "--cache-size", "16MiB")
        reader = self.client(node)
        keys = [b"key%d" % number for number in range(300)]
        value = b"v" * 70_000
        for key in keys:
            reader.ask("put", key=key, value=value)
        slow_disk.delay(node.directory, FOREVER_MS)
        # So large a value goes to its table at once.
        writer = self.begin(node, "put", key=b"new", value=value)
        for key in keys:
            self.assertEqual(reader.value(key), [value])
        self.assertEqual(writer.socket.poll(0), 0)
        slow_disk.delay(node.directory, 0)
        self.assertEqual(writer.codes(1), [0])
        self.assertEqual(reader.value(b"new"), [value])
        self.assertNotIn("BDB", node.log())

    def test_a_node_serves_reads_while_it_saves_the_ring(self):
        node, = self.cluster(1)
        operator, reader = self.client(node), self.client(node)
        ring = reader.ask("status")["ring"]
        slow_disk.delay(node.directory, FOREVER_MS)
        operator.send_batch([("commit_rule", {"ring": ring, "prefix": b"a:", "ttl_ms": 1000}),
                             ("stats", {})])
        self.assertEqual(operator.codes(1), [0], "only the second is answered")
        self.assertEqual(reader.value(b"old"), [b"v"])
        self.assertEqual(operator.socket.poll(0), 0)
        slow_disk.delay(node.directory, 0)
        self.assertEqual(operator.codes(1), [0])
        self.assertEqual(reader.ask("status")["ring"], ring + 1)

    def test_a_vote_ends_although_each_save_takes_many_replica_timeouts(self):
        nodes = self.cluster(3, "--replica-timeout", "50ms", "--request-timeout", "60s")
        operator = self.client(nodes[0])
        ring = operator.ask("status")["ring"]
        for node in nodes:
            slow_disk.delay(node.directory, 300)
        operator.send_batch([("commit_rule", {"ring": ring, "prefix": b"a:", "ttl_ms": 1000})])
        wait_until(lambda: operator.socket.poll(0), "the vote ends")
        for node in nodes:
            slow_disk.delay(node.directory, 0)
        self.assertEqual(operator.codes(1), [0])

    def test_a_node_that_saves_its_first_ring_is_not_taken_for_one_without_its_data(self):
        first, = self.cluster(1)
        environment = slow_disk.environment(os.path.dirname(dynamod_test.DYNAMOD))
        new = self.daemon("n2", "--seeds", f"127.0.0.1:{first.peer_port}", "--gossip-interval", "50ms",
                          *self.options, environment=environment).start()
        slow_disk.delay(new.directory, 100)
        self.join([first, new])
        slow_disk.delay(new.directory, 0)
        wait_until(lambda: self.check(first).returncode == 0, "the ring is at rest")
        self.assertNotIn("refuses clients", new.log())

    def test_a_long_iteration_is_logged_with_what_it_did(self):
        environment = slow_disk.environment(os.path.dirname(dynamod_test.DYNAMOD), reads=True)
        node = self.daemon("n1", "--copies", "1", *self.options, environment=environment).start()
        client = self.client(node)
        wait_until(lambda: once_quorum(lambda: client.ask("put", key=b"k", value=b"v")), "it stores")
        node.stop()
        node.start()
        slow_disk.delay(node.directory, 400, "read")
        self.client(node).ask("scrub", partition=0, files=True)
        slow_disk.delay(node.directory, 0, "read")
        wait_until(lambda: "ms went to " in node.log(), "the warning")
        self.assertRegex(node.log(), r"an iteration of the loop took \d+ ms, .*; \d+ ms went to \w")
        self.assertIn("; if this repeats, see dynamo-troubleshooting(7)", node.log())

    def test_a_stop_answers_what_waits(self):
        node, = self.cluster(1)
        slow_disk.delay(node.directory, FOREVER_MS)
        client = self.begin(node, "put", key=b"new", value=b"v")
        node.process.send_signal(signal.SIGTERM)
        wait_until(lambda: "stops on SIGTERM" in node.log(), "it has the signal")
        slow_disk.delay(node.directory, 0)
        self.assertEqual(client.codes(1), [0])

    def test_a_disk_that_hangs_holds_up_no_write_and_is_named(self):
        nodes = self.cluster(3)
        slow_disk.delay(nodes[1].directory, FOREVER_MS)
        for number, node in enumerate(nodes):
            client = self.client(node)
            client.ask("put", key=b"k%d" % number, value=b"v", observe_r=0)
            self.assertEqual(client.value(b"k%d" % number), [b"v"])
        wait_until(lambda: "the disk of n2 is slow" in self.check(nodes[0]).stderr, "check names it")

    def test_a_disk_that_hangs_holds_up_no_consistent_key_and_fails_the_check(self):
        nodes = self.cluster(3)
        client = self.client(nodes[1])
        # The first register changes the data format. For that the whole node waits, and counts as down.
        client.ask("put", key=b".lock/first", value=b"v")
        slow_disk.delay(nodes[1].directory, FOREVER_MS)
        for number in range(8):
            self.assertEqual(client.ask("add", key=b".lock/k%d" % number)["total"], 1)
            self.assertEqual(client.value(b".lock/k%d" % number), [b"1"])

        def verdict():
            checked = self.check(nodes[0])
            return checked.returncode, "the disk of n2 is stuck" in checked.stdout + checked.stderr

        wait_until(lambda: verdict()[1], "check names the disk")
        self.assertEqual(verdict(), (1, True))
        slow_disk.delay(nodes[1].directory, 0)
        wait_until(lambda: self.check(nodes[0]).returncode == 0, "the disk counts again")

    def acknowledged_and_lost(self, durability):
        """All nodes lose power under load."""
        nodes = self.cluster(3, "--durability", durability)
        for number, node in enumerate(nodes):
            slow_disk.follow_writes(node.directory)
            slow_disk.delay(node.directory, (10, 40, 150)[number])
        clients = [self.client(node) for node in nodes]
        others = [self.client(node) for node in nodes]
        acknowledged = []
        for number in range(60):
            if number == 59 and durability == "os":
                # Its sync of every second must not come between the last write and the stop.
                for node in nodes:
                    slow_disk.delay(node.directory, FOREVER_MS)
            # Writes that nobody waits for keep each disk in a sync.
            for client in others:
                client.send_batch([("put", {"key": b"noise%d" % number, "value": b"v"})])
            key = b".lock/k%d" % number if number % 20 == 19 and durability == "sync" else b"k%d" % number
            clients[number % 3].ask("put", key=key, value=key, observe_r=number % 2)
            acknowledged.append(key)
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in nodes:
            node.kill()
            slow_disk.lose_power(node.directory)
            slow_disk.delay(node.directory, 0)
        for node in nodes:
            node.start()
        client = self.client(nodes[0])
        return [key for key in acknowledged
                if not wait_until(lambda: once_quorum(lambda: client.ask("get", key=key)), "a read")["versions"]]

    def test_loss_of_power_takes_no_acknowledged_write(self):
        self.assertEqual(self.acknowledged_and_lost("sync"), [])

    def test_but_it_does_without_syncs(self):
        self.assertNotEqual(self.acknowledged_and_lost("os"), [])


class SyncsOfSeveralLoops(Syncs):
    options = ("--loops", "2")


if __name__ == "__main__":
    dynamod_test.main()
