"""A round of the campaign in which disks fail for a while, and no byte changes.

The stores are large enough for a level of several files. Clients write meanwhile, and partitions
may move. A daemon may exit 8, and is started again. Afterwards nothing may be lost or salvaged.
"""
import contextlib
import itertools
import random
import subprocess
import threading

import slow_disk
from campaign_judge import History, StrictJudge
from campaign_round import BATCH, KEYS, TIMEOUT, Round
from cluster import Node, eventually
from support.engines import salvages_of
from wire import Ring

# On so small a disk the tables of RocksDB and the logs of Berkeley DB are small too.
DISK_BYTES = 96 << 20
# Level 0 has at most eight tables, so the others are in a level of several files.
MIN_TABLES = 11
LARGE_KEYS = 240
BLOCK = 4096
# The calls that fail, with their weights.
CALLS = {"open": 5, "rename": 2, "unlink": 1, "stat": 1, "ftruncate": 1}
SUFFIXES = {"bdb": ("*", "*", "*", ".db"), "rocksdb": ("*", "*", ".sst", ".log")}


class OutageRound(Round):
    def __init__(self, given, directory, seed):
        super().__init__(given, directory, seed)
        slow_disk.set_size(directory, DISK_BYTES)
        self.cluster.options += ["--min-free", "1MiB"]
        self.set_option("--durability", self.chance.choice(("os", "sync")))
        self.judge = StrictJudge()
        self.ring = self.leaving = None
        self.has_bad_blocks = vars(self.plan).get("block") == "bad"
        self.late_numbers = itertools.count()

    # ------------------------------------------------------------------------------------- data

    def tables_of(self, node):
        pattern = "*.sst" if self.plan.engine == "rocksdb" else "objects-*.db"
        return [sorted(shard.glob(pattern)) for shard in node.shards()]

    def is_large(self, large_keys):
        if self.plan.engine == "bdb":
            return large_keys >= LARGE_KEYS
        return all(max(map(len, self.tables_of(node))) >= MIN_TABLES for node in self.nodes)

    def fill(self):
        self.ring = self.form()
        self.wait_healthy()
        self.wait_linked()
        for count in (600, 200):
            self.write(self.chance.sample(list(self.keys.values()), count))
        # How many it takes depends on timing, so they must not use up the seed's numbers.
        chance, self.chance = self.chance, random.Random(self.chance.random())
        for first in itertools.count(KEYS[b"large:"], 30):
            if self.is_large(first):
                break
            self.write([self.add_key(b"large:%d" % n, self.ring) for n in range(first, first + 30)])
        self.chance = chance
        self.wait_held([history for history in self.keys.values() if history.last])

    def write_late(self, node):
        """Only the writes that are acknowledged are judged."""
        size = random.choice((100, 3000, 20_000))
        values = {b"late:%d" % next(self.late_numbers): random.randbytes(size) for _ in range(30)}
        requests = [("put", {"key": key, "value": value}) for key, value in values.items()]
        requests += [("get", {"key": key}) for key in random.sample(list(self.keys), BATCH // 10)]
        outcomes = self.cluster.wire.ask_all(node, requests, 500)
        for (key, value), outcome in zip(values.items(), outcomes):
            if outcome.ok:
                self.keys[key] = History(key, self.ring.partition_of(key), [])
                self.keys[key].values.append(value)
            self.covered[f"writes during an outage: {outcome.status}"] += 1

    # ------------------------------------------------------------------------------------ moves

    def plan_move(self):
        if self.plan.move == "join" or len(self.nodes) == self.plan.copies:
            joining = Node(self.cluster, len(self.nodes) + 1)
            joining.environment = self.nodes[0].environment
            joining.options = ["--seeds", self.nodes[0].advertised_peer]
            self.cluster.nodes = [*self.nodes, joining]
            joining.must_start()
            self.succeed("dyn-ring", "join", joining.client_address)
            self.nodes = list(self.cluster.nodes)
        if self.plan.move == "leave":
            self.leaving = self.nodes[0]
            self.succeed("dyn-ring", "leave", self.leaving.name)
        return self.ask(self.nodes[0], "plan")["plan"]

    def wait_committed(self, plan, ring_before, is_acknowledged):
        """The node that commits may still be starting. A commit that it has acknowledged is not
        repeated: that one must not be lost."""
        def is_known():
            self.supervise()
            if not is_acknowledged:
                self.cluster.told(self.nodes[0], "commit", plan=plan)
            return all(self.cluster.told(node, "status").get("ring", 0) > ring_before
                       for node in self.nodes if node is not self.leaving)
        eventually(is_known, "all nodes have the new ring", TIMEOUT)

    def end_move(self):
        def has_ended():
            self.supervise()
            with contextlib.suppress(subprocess.TimeoutExpired):
                return self.tool("dyn-ring", "wait", seconds=3).returncode == 0
            return False
        eventually(has_ended, lambda: f"the move ends: {self.tool('dyn-ring', 'check')}", TIMEOUT)
        if self.leaving:
            # The cluster keeps it in its own list, to stop it and to read its log.
            self.nodes = [node for node in self.nodes if node is not self.leaving]
            self.leaving.member = self.leaving.up = False

    # ----------------------------------------------------------------------------------- outage

    def failing_blocks(self, outage):
        """Bad blocks stay, and are on one node; the others make up for them."""
        nodes = self.nodes
        if self.has_bad_blocks:
            nodes = [self.chance.choice(self.nodes[:self.plan.nodes])]
        for table in (table for node in nodes for shard in self.tables_of(node) for table in shard):
            # A compaction may delete it.
            with contextlib.suppress(FileNotFoundError):
                last = max(table.stat().st_size - 1, 0) // BLOCK
                blocks = {"first": [0], "first, second, middle and last": [0, 1, last // 2, last]}
                for block in blocks.get(self.plan.block, [random.randint(0, last)]):
                    slow_disk.bad_block(table, block * BLOCK, proven=self.has_bad_blocks)
                if not self.has_bad_blocks:
                    outage.callback(slow_disk.mend_blocks, table)
        return f"blocks fail in each table of {[node.name for node in nodes]}"

    def failing_calls(self, outage):
        chance = self.chance
        [call] = chance.choices(list(CALLS), CALLS.values())
        suffix = chance.choice(SUFFIXES[self.plan.engine]) if call == "open" else "*"
        first, count = chance.choice(((0, 2 ** 60), (chance.randrange(12), chance.choice((1, 3)))))
        outage.enter_context(
            slow_disk.failing_calls(self.cluster.directory, call, suffix, count, first))
        self.covered[f"failing call: {call}"] += 1
        return f"{call} of {suffix} fails" + f" {count} times from call {first} on" * (count < 10)

    def supervise(self):
        for node in self.nodes:
            if not node.ended():
                continue
            status = node.process.returncode
            if status == 0 and node is self.leaving:
                node.up = False
                continue
            if status != 8:
                self.fail(f"{node.name} exits {status}: {node.said()[-300:]}")
            self.covered["exits during an outage"] += 1
            node.start()

    def damage(self, _older):
        self.step = "during the outage"
        plan = self.plan_move() if self.plan.move else None
        ring_before = self.ask(self.nodes[0], "status")["ring"]
        seconds = self.chance.choice((1, 2, 3))
        with contextlib.ExitStack() as outage:
            if self.with_damage:
                of_calls = self.plan.scope == "failing calls"
                begin = self.failing_calls if of_calls else self.failing_blocks
                self.damages.append(f"{begin(outage)}; the outage takes {seconds} s")
            # In a thread, because a request may wait for the end of the outage.
            timer = threading.Timer(seconds, outage.close)
            timer.start()
            is_committed = plan is None or self.cluster.told(self.nodes[0], "commit", plan=plan)
            while timer.is_alive():
                self.supervise()
                if ready := [node for node in self.nodes if node.is_ready() and not node.ended()]:
                    self.write_late(random.choice(ready))
                timer.join(0.02)
        self.step = "after the outage"
        for node in self.nodes:
            if self.plan.stop == "kill -9" and not node.ended():
                self.stop([node], clean=False)
                node.start()
        self.wait_supervised()
        if plan:
            self.wait_committed(plan, ring_before, is_committed)
            self.end_move()

    def wait_supervised(self):
        """A daemon may be on its way out when the outage ends."""
        def all_serve():
            self.supervise()
            return all(node.wait_ready() and self.cluster.told(node, "hello")
                       for node in self.nodes if node is not self.leaving)
        eventually(all_serve, "all nodes serve", TIMEOUT)

    # ---------------------------------------------------------------------------------- verdict

    def examine(self):
        self.wait_supervised()
        ring = Ring(self.ask(self.nodes[0], "ring")["state"])
        for history in self.keys.values():
            history.owners = self.owners_of(history.key, ring)
        if self.plan.stop == "clean":
            self.stop(self.nodes)
        self.start()
        if self.scrub() and not self.has_bad_blocks:
            self.fail("a scrub finds damage")
        self.wait(self.is_settled, "the cluster settles")
        self.audit()
        for node in () if self.has_bad_blocks else self.cluster.nodes:
            if salvages := salvages_of(node):
                self.fail(f"{node.name} takes errors for damage: {salvages[0]}")
        if not self.found:
            self.write_again([])
