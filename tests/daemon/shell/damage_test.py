#!/usr/bin/python3
"""What a disk can do to a node: flipped bits, lost files, a sync that fails, no room left.

Usage: damage_test.py DYNAMOD FAILING-DISK [unittest options]
"""

import glob
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import time

import dynamod_test
from dynamod_test import (PATIENCE, Client, Daemon, DaemonTest, Failure, once_quorum,
                          wait_until)

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "cluster"))

import slow_disk  # noqa: E402
from private import become_private  # noqa: E402
from support import fill_disk, free_bytes  # noqa: E402
from support.blocks import record_blocks, zero  # noqa: E402
from support.engines import CATALOG, ENGINE, LOGS, TABLES, only_for  # noqa: E402

KEYS = 120
FAILING_DISK = None  # a library to be loaded before the C library


class Gone(Exception):
    """The daemon ended, or started itself again, before it answered."""


class FrailClient(Client):
    """One that notices the end of the daemon it asked."""

    def __init__(self, daemon):
        super().__init__(daemon.client_port)
        self.daemon = daemon
        self.starts = daemon.starts()

    def receive(self):
        deadline = time.monotonic() + PATIENCE
        while not self.socket.poll(50):
            if self.daemon.ended() or self.daemon.starts() > self.starts:
                raise Gone
            if time.monotonic() > deadline:
                raise AssertionError("no answer")
        return self.socket.recv_multipart()


class Damaged(Daemon):
    """A daemon whose end is taken for granted, and begun anew as a supervisor would."""

    def __init__(self, *arguments, **named):
        super().__init__(*arguments, **named)
        self.ends = []

    def starts(self):
        return self.log().count("ready: ")

    def supervise(self):
        """Starts it when it is not running, unless it refuses."""
        while self.process is None or self.process.poll() is not None:
            if self.process is not None:
                self.ends.append(self.process.returncode)
            try:
                self.start()
            except AssertionError:
                if "did not start" not in str(sys.exc_info()[1]):
                    raise

    @property
    def shard(self):
        return os.path.join(self.directory, "shard-000")

    @property
    def note(self):
        return os.path.join(self.directory, "shard-suspect")

    def aside(self):
        return sorted(glob.glob(os.path.join(self.directory, "shard-000.damaged-*")))

    def files(self, pattern):
        return sorted(glob.glob(os.path.join(self.shard, pattern)))


def flip(path, chance, places=None):
    """Flips a bit at `places`, or at as many places as a page has pages."""
    size = os.path.getsize(path)
    if places is None:
        places = [page + chance.randrange(min(8192, size - page)) for page in range(0, size, 8192)]
    with open(path, "r+b") as file:
        for place in places:
            file.seek(place)
            octet = file.read(1)[0]
            file.seek(place)
            file.write(bytes([octet ^ (1 << chance.randrange(8))]))


def value_of(i):
    return b"value %d " % i + bytes([i]) * (i * 40)


def large_value(i):
    """It takes its size on the disk, also with compression."""
    return random.Random(i).randbytes(20000)


class DamageTest(DaemonTest):
    def daemon(self, name, *options, environment=None):
        one = Damaged(os.path.join(self.parent, name), *options, environment=environment)
        self.cleanup.callback(one.kill)
        return one

    def form(self, *options, copies=3, before_commit=lambda: None):
        options = ("--gossip-interval", "50ms", "--exchange-interval", "20ms",
                   "--probe-interval", "50ms", *options)
        first = self.daemon("n1", "--copies", str(copies), *options).start()
        seed = f"127.0.0.1:{first.peer_port}"
        nodes = [first] + [self.daemon(f"n{i}", "--seeds", seed, *options).start()
                           for i in (2, 3)]
        client = self.client(first)
        for node in nodes[1:]:
            hello = self.client(node).ask("hello", client="test")
            client.ask("stage", kind=1, node_id=hello["node_id"], name=hello["node"], zone="",
                       weight=100, client_address=hello["client_address"],
                       peer_address=hello["peer_address"], note="")
        before_commit()
        client.ask("commit", plan=client.ask("plan")["plan"])
        for node in nodes:
            other = self.client(node)
            wait_until(lambda: other.ask("hello", client="test")["ring"] == 2, "the ring")
        return nodes

    def fill(self, node, first=0, end=KEYS, w=3):
        def put():
            client.ask("put", key=b"k%d" % i, value=value_of(i), w=w)
            return True

        client = self.client(node)
        for i in range(first, end):
            wait_until(lambda: once_quorum(put), "a quorum")

    def is_whole(self, node, keys=range(KEYS)):
        """Whether the node itself holds everything. What it answers meanwhile must be right."""
        node.supervise()
        client = FrailClient(node)
        try:
            for i in keys:
                key = b"k%d" % i
                for version in client.ask("get", key=key, r=1)["versions"]:
                    self.assertEqual(version["value"], value_of(i))
                peek = client.ask("peek", key=key)
                own = [copy for copy in peek["copies"] if not copy["hint_for"]]
                if peek["rebuilding"] or not own or own[0]["damaged"]:
                    return False
                values = [version["value"] for version in own[0]["versions"]]
                self.assertEqual(values, [value_of(i)])
            return True
        except (Gone, Failure):
            return False
        finally:
            client.close()

    def becomes_whole(self, node, keys=range(KEYS)):
        wait_until(lambda: self.is_whole(node, keys), "the node that holds everything again")
        self.assertFalse(os.path.exists(node.note), node.log())


class DamageAtTheStart(DamageTest):
    """No supervisor helps: the first start has to end in a node that serves."""

    def stopped_node(self, loops):
        nodes = self.form()
        self.fill(nodes[0])
        node = nodes[1]
        node.stop()
        node.options = (*node.options, "--loops", loops)
        node.start().stop()
        return node

    def damage(self, node, shard, partition):
        for block in record_blocks(pathlib.Path(node.directory, shard), partition):
            zero(block)

    def recovers_with(self, node, loops):
        node.options = (*node.options[:-1], loops)
        node.start()
        self.becomes_whole(node)
        self.assertEqual(node.ends, [])
        self.assertNotIn("nothing is lost", node.log())

    def test_in_records_that_move_to_a_new_shard(self):
        node = self.stopped_node("1")
        self.damage(node, "shard-000", 5)
        self.recovers_with(node, "2")

    def test_in_two_shards_that_are_merged(self):
        node = self.stopped_node("3")
        self.damage(node, "shard-001", 4)
        self.damage(node, "shard-002", 6)
        self.recovers_with(node, "1")

    def test_in_the_second_shard_while_the_first_is_gone(self):
        node = self.stopped_node("2")
        self.damage(node, "shard-001", 4)
        shutil.rmtree(node.shard)
        self.recovers_with(node, "2")


class FlippedBits(DamageTest):
    def test_in_any_file_cost_nothing_that_the_others_have(self):
        nodes = self.form("--set-aside-limit", "1000")
        self.fill(nodes[0])
        node = nodes[1]
        chance = random.Random(1)
        own_files = {
            "bdb": (("notes*.db", "stop"), ("hints*.db", "stop"), ("pages-in-flight", "kill")),
            "rocksdb": (("*.keys", "stop"), ("manifest-copy", "kill"), ("CURRENT", "kill"))}
        for pattern, end in ((TABLES, "stop"), (TABLES, "kill"), (LOGS, "kill"), (CATALOG, "stop"),
                             ("format", "kill"), ("high-water", "kill"), *own_files[ENGINE]):
            with self.subTest(file=pattern, end=end):
                getattr(node, end)()
                self.assertTrue(node.files(pattern))
                for path in node.files(pattern):
                    flip(path, chance, [9, 521] if pattern == "high-water" else None)
                self.becomes_whole(node)
        self.assertEqual(set(node.ends) - {0, -signal.SIGKILL}, set(), node.log())
        client = self.client(node)
        self.assertEqual(client.stats()["storage.set_aside"], len(node.aside()))

    def test_met_while_only_reads_come_do_not_end_the_process(self):
        nodes = self.form()
        self.fill(nodes[0])
        node = nodes[1]
        node.stop()
        for path in node.files(TABLES):
            flip(path, random.Random(2))
        node.start()
        self.becomes_whole(node)
        self.assertEqual(node.ends, [])
        if ENGINE == "bdb":  # it salvages a table while the others serve
            self.assertRegex(node.log(), r"objects-\d{4}\.db is damaged .*salvaged rows")
            self.assertNotIn("the storage engine is broken", node.log())
            self.assertEqual(node.aside(), [])
        else:
            self.assertRegex(node.log(), r"\d{6}\.sst")
            self.assertEqual(len(node.aside()), 1)

    @only_for("bdb")
    def test_in_the_catalog_make_the_daemon_start_itself_again(self):
        nodes = self.form()
        self.fill(nodes[0])
        node = nodes[1]
        starts = node.starts()
        flip(node.files("catalog.db")[0], random.Random(3), [8192 + 8000])
        client = self.client(node)
        client.send_batch([("scrub", {"files": True, "partition": 0, "first": b""})])
        wait_until(lambda: node.starts() > starts, "the second start")
        self.becomes_whole(node)
        self.assertIn("the storage engine is broken", node.log())
        self.assertEqual((node.aside(), node.ends), ([], []))

    @only_for("bdb")
    def test_that_only_a_write_meets_do_not_end_it(self):
        nodes = self.form(copies=2)
        self.fill(nodes[0], w=2)
        node, lost = nodes[1], nodes[2]
        node.stop()
        os.truncate(os.path.join(node.shard, "hints.db"), 1557)
        node.start()
        # What the lost node owns is kept for it by the others, as hints.
        lost.kill()
        client, held = self.client(nodes[0]), self.client(node)

        def holds_a_hint():
            for i in range(KEYS):
                once_quorum(lambda: client.ask("put", key=b"k%d" % i, value=value_of(i), w=1))
            return held.ask("status")["hints_held"] > 0

        wait_until(holds_a_hint, "a hint")
        self.assertIsNone(node.process.poll(), node.log())
        self.assertEqual(node.aside(), [])

    def test_and_kills_while_the_shard_is_rebuilt(self):
        nodes = self.form("--set-aside-limit", "1000")
        self.fill(nodes[0])
        node = nodes[1]
        node.kill()
        flip(node.files(CATALOG)[-1], random.Random(3))
        chance = random.Random(4)
        for _ in range(8):
            node.supervise()
            time.sleep(chance.random() * 0.05)
            node.kill()
        self.becomes_whole(node)
        self.assertEqual(node.aside(), [])
        # The others may lose theirs now: what was rebuilt is as good as what was not.
        for other in (nodes[0], nodes[2]):
            other.kill()
            flip(other.files(CATALOG)[-1], chance)
            self.becomes_whole(other)


class Refused(DamageTest):
    def damage(self, node):
        """Loses the end of the log, so that the shard needs a rebuild."""
        self.fill(node, 0, 5)
        node.kill()
        os.truncate(node.files(LOGS)[-1], 100)

    def test_to_set_aside_when_told_not_to(self):
        nodes = self.form("--set-aside-limit", "0")
        self.damage(nodes[1])
        self.assertRegex(self.refusal(nodes[1], 8), "--set-aside-limit is 0.*dyn-repair salvage")
        self.assertEqual(nodes[1].aside(), [])
        # The way out that the message names.
        shutil.move(nodes[1].shard, nodes[1].directory + "-moved")
        self.becomes_whole(nodes[1], range(5))

    def test_to_set_aside_once_more_on_a_disk_that_fails_again_and_again(self):
        nodes = self.form()
        node = nodes[1]
        for count in (1, 2):
            self.damage(node)
            node.start()
            self.assertEqual(len(node.aside()), count)
        self.damage(node)
        said = self.refusal(node, 8)
        self.assertIn("2 damaged shards were set aside within an hour", said)
        self.assertIn("is failing", said)
        # Those of an hour ago do not count.
        name = node.aside()[0]
        os.rename(name, node.shard + ".damaged-20200101T000000Z")
        node.start()
        self.assertEqual(len(node.aside()), 3)


class FailingSync(DamageTest):
    def test_ends_the_daemon_at_once_and_loses_nothing_acknowledged(self):
        trigger = os.path.join(self.parent, "fail")
        # The sanitizers want to come first, and need not here.
        node = self.daemon("n1", "--copies", "1", environment={
            "LD_PRELOAD": FAILING_DISK, "FAILING_DISK_SYNC": trigger,
            "ASAN_OPTIONS": "verify_asan_link_order=0"})
        node.start()
        for attempt in range(3):
            client = FrailClient(node)
            acknowledged = []
            with self.assertRaises(Gone):
                for i in range(KEYS):
                    if i == KEYS // 2:
                        with open(trigger, "wb"):
                            pass
                    client.ask("put", key=b"k%d-%d" % (attempt, i), value=value_of(i))
                    acknowledged.append(i)
            client.close()
            self.assertEqual(node.process.wait(PATIENCE), 8)
            self.assertFalse(os.path.exists(trigger))
            self.assertEqual(len(acknowledged), KEYS // 2)
            self.assertEqual(node.log().count("fatal: the disk did not take "), attempt + 1)
            node.start()
            client = self.client(node)
            for i in acknowledged:
                self.assertEqual(client.value(b"k%d-%d" % (attempt, i)), [value_of(i)])
        self.assertFalse(os.path.exists(node.note))


class SlowCommit(DamageTest):
    def test_makes_a_node_with_several_loops_suspect_nobody(self):
        node = self.form("--loops", "2")[0]
        self.assertEqual(node.stop(), 0)
        node.environment = slow_disk.environment(os.path.dirname(dynamod_test.DYNAMOD), writes=True)
        self.fill(node.start(), 0, 20)
        client, other = self.client(node), self.client(node)
        before = other.stats().get("liveness.suspicions", 0)
        slow_disk.delay(self.parent, 500, "write")
        # For the statistics the main loop waits until the others have committed.
        requests = [("put", {"key": b"new%d" % i, "value": b"v"}) for i in range(20)]
        client.send_batch([*requests, ("stats", {})])
        self.assertEqual(client.codes(21), [0] * 21)
        slow_disk.delay(self.parent, 0, "write")
        after = other.stats()
        self.assertGreaterEqual(after["loop.commit.max"], 1_000_000)
        self.assertEqual(after.get("liveness.suspicions", 0), before, node.log())


class LostWrites(DamageTest):
    """The disk does not take what the kernel has taken already: a loop device over a file for which
    there is no room. The kernel tells it once, and whoever asks first hears it."""

    def setUp(self):
        super().setUp()
        self.below = os.path.join(self.parent, "below")
        self.disk = os.path.join(self.parent, "disk")
        image = os.path.join(self.below, "image")
        for path in (self.below, self.disk):
            os.mkdir(path)
        # Without a journal, whose own losses would end all writing. And with blocks that are
        # allocated at once: otherwise ext4 loses its own maps of files too, and cannot read them.
        for command in (["mount", "-t", "tmpfs", "-o", "size=96m", "tmpfs", self.below],
                        ["truncate", "-s", "1G", image],
                        ["mkfs.ext4", "-q", "-F", "-E", "nodiscard,lazy_itable_init=1",
                         "-O", "^has_journal", image],
                        ["mount", "-o", "loop,nodelalloc,nodioread_nolock", image, self.disk]):
            if subprocess.run(command, check=False, capture_output=True).returncode != 0:
                self.skipTest("needs the right to mount a loop device: " + " ".join(command))
            if command[0] == "mount":
                self.cleanup.callback(subprocess.run, ["umount", "-l", command[-1]], check=True)

    def daemon(self, name, *options, environment=None):
        one = super().daemon(os.path.join("disk", name) if name == "n2" else name, *options,
                             environment=environment)
        one.log_path = os.path.join(self.parent, name + ".log")
        return one

    def lose_writes(self, node, put):
        """Kills the node when the disk did not take a part of what it wrote last."""
        filler = os.path.join(self.below, "filler")

        def is_lost():
            put()
            fill_disk(filler)
            # Which hears of it, and tells nobody.
            lost = subprocess.run(["sync", "-f", self.disk], check=False, capture_output=True)
            os.remove(filler)
            return lost.returncode != 0

        wait_until(is_lost, "lost writes")
        node.kill()

    def test_cost_nothing_where_the_node_is_alone(self):
        # Its log is synced; of the tables, which take more than the cache has room for, the disk has
        # what the last checkpoint wrote.
        node = self.daemon("n2", "--copies", "1", "--cache-size", "2MiB").start()
        client = FrailClient(node)
        acknowledged = []

        def put():
            for _ in range(200):
                i = len(acknowledged)
                client.ask("put", key=b"%d" % i, value=large_value(i))
                acknowledged.append(i)

        self.lose_writes(node, put)
        client.close()
        node.start()
        if ENGINE == "bdb":  # RocksDB uses no table before it is synced, so it needs no rebuild
            self.assertIn("the rebuild has lost nothing", node.log())
        self.assertEqual(node.aside(), [])
        client = self.client(node)
        for i in acknowledged:
            self.assertEqual(client.value(b"%d" % i), [large_value(i)])


class SmallDiskTest(DamageTest):
    """n1 has a small disk of its own, log and all."""

    def setUp(self):
        super().setUp()
        self.disk = os.path.join(self.parent, "disk")
        os.mkdir(self.disk)
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m", "tmpfs", self.disk],
                                 check=False, capture_output=True)
        if mounted.returncode != 0:
            self.skipTest("needs the right to mount a small tmpfs (root)")
        self.cleanup.callback(subprocess.run, ["umount", "-l", self.disk], check=True)

    def daemon(self, name, *options, environment=None):
        one = super().daemon(os.path.join("disk", name) if name == "n1" else name, *options,
                             environment=environment)
        # What it says must find room when the disk has none.
        one.log_path = os.path.join(self.parent, name + ".log")
        return one


class FullDisk(SmallDiskTest):
    def fill_disk(self, left):
        """Takes what is free but for `left` octets."""
        fill_disk(os.path.join(self.disk, f"filler-{time.monotonic_ns()}"), left)

    def make_room(self):
        for path in glob.glob(os.path.join(self.disk, "filler-*")):
            os.remove(path)

    def put_until(self, client, fails, prefix):
        """Puts until one `fails`; the numbers of those that were acknowledged."""
        acknowledged = []
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            i = len(acknowledged)
            try:
                client.ask("put", key=prefix + b"%d" % i, value=large_value(i))
            except Gone:
                self.assertTrue(fails)
                return acknowledged
            except Failure as failure:
                self.assertTrue(fails)
                self.assertRegex(str(failure), "^storage_full")
                return acknowledged
            acknowledged.append(i)
            if not fails:
                return acknowledged
        raise AssertionError("the disk does not fill up")

    def holds(self, node, prefix, acknowledged):
        client = FrailClient(node)
        self.cleanup.callback(client.close)
        for i in acknowledged:
            self.assertEqual(client.value(prefix + b"%d" % i), [large_value(i)])

    def test_refuses_writes_below_the_mark_and_takes_them_again(self):
        node = self.daemon("n1", "--copies", "1", "--min-free", "16MiB").start()
        client = self.client(node)
        self.fill_disk(40 << 20)
        acknowledged = self.put_until(client, True, b"a")
        self.assertGreater(len(acknowledged), 100)
        self.assertGreater(free_bytes(self.disk), 1 << 20, "the daemon stopped, not the disk")
        self.assertTrue(client.ask("status")["writes_refused"])
        self.holds(node, b"a", acknowledged)
        self.make_room()
        wait_until(lambda: not client.ask("status")["writes_refused"], "room")
        self.put_until(client, False, b"b")
        self.assertIsNone(node.process.poll())

    def test_to_the_brim_is_survived_and_so_is_a_kill_then(self):
        # Without a mark nothing is refused before the disk itself refuses it. That ends the daemon
        # where it was the log, for what is committed next might be lost.
        node = self.daemon("n1", "--copies", "1", "--min-free", "0").start()
        client = FrailClient(node)
        self.cleanup.callback(client.close)
        self.fill_disk(12 << 20)
        acknowledged = self.put_until(client, True, b"a")
        self.fill_disk(0)
        self.assertIn(node.process.poll(), (None, 8))
        for _ in range(3):
            node.kill()
            self.fill_disk(0)
            try:
                node.start()
                self.holds(node, b"a", acknowledged)
            except Gone:
                # Background work writes to the log too, and may come before the last read.
                self.assertEqual(node.process.poll(), 8, node.log())
                self.assertRegex(node.log().splitlines()[-1], "fatal: .*No space left on device")
            except AssertionError as error:
                # The ballast is for what a recovery needs at least; it may need more.
                self.assertEqual(node.process.poll(), 8, error)
                self.assertRegex(str(error), "No space left on device.*; free space on that disk")
        self.make_room()
        node.kill()
        node.start()
        self.holds(node, b"a", acknowledged)
        client = self.client(node)
        self.put_until(client, False, b"b")
        node.stop()
        node.start()
        self.holds(node, b"a", acknowledged)
        self.assertEqual(node.aside(), [])
        self.assertFalse(os.path.exists(node.note))

    def test_more_loops_than_there_is_room_for_leave_the_data_as_it_was(self):
        node = self.daemon("n1", "--copies", "1", "--min-free", "0").start()
        client = self.client(node)
        for i in range(1000):
            client.ask("put", key=b"a%d" % i, value=large_value(i))
        self.assertEqual(node.stop(), 0)
        # No room for the new shards; then none for the move. Berkeley DB allocates its logs ahead.
        for loops, mebibytes in zip(("8", "2"), {"bdb": (100, 60), "rocksdb": (1, 30)}[ENGINE]):
            self.fill_disk(mebibytes << 20)
            node.options = ("--min-free", "0", "--loops", loops)
            self.assertRegex(self.refusal(node, 8), "--loops")
            self.assertEqual(glob.glob(os.path.join(node.directory, "shard-*")), [node.shard])
            node.options = ("--min-free", "0")
            self.holds(node.start(), b"a", range(1000))
            self.assertEqual(node.stop(), 0)
            self.make_room()
        node.options = ("--min-free", "0", "--loops", "2")
        self.holds(node.start(), b"a", range(1000))

    def test_keeps_no_node_from_a_new_ring(self):
        nodes = self.form(before_commit=lambda: self.fill_disk(0))
        nodes[0].kill()
        nodes[0].start()
        self.assertEqual(self.client(nodes[0]).ask("hello", client="test")["ring"], 2)
        self.make_room()
        wait_until(lambda: not self.client(nodes[0]).ask("status")["writes_refused"], "room")
        self.fill(nodes[0], 0, 10, w=2)
        self.becomes_whole(nodes[0], range(10))


if __name__ == "__main__":
    become_private()  # where disks are mounted, and gone when this run is
    FAILING_DISK = os.path.abspath(sys.argv.pop(2))
    dynamod_test.main()
