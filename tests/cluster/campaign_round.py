"""One round of the damage campaign: a cluster is filled, damaged, started and judged."""
import collections
import os
import pathlib
import random
import re
import shutil
import subprocess

import slow_disk
from campaign_files import CACHES, DISKS, MIRRORED, PAGE, Disk, files_of, kind_of
from campaign_judge import CONSISTENT, LOST, History, Judge, live_values
from cluster import Cluster, Node, Stuck, eventually
from support import clean_environment
from support.engines import salvages_of
from ledger import FAILED
from wire import CONTEXT, Ring

KEYS = {b"plain:": 1300, b"large:": 30, b"counter:": 40, b"expiring:": 80, CONSISTENT: 12}
BATCH = 100
TIMEOUT = 60  # seconds
SCOPES = {"everything": 32, "one key": 20, "one partition": 12, "one node": 14, "caches": 7,
          "logs": 8, "one bit a file": 7, "metadata": 12, "catalogs": 8, "read errors": 10,
          "running copy": 10, "bad blocks": 25, "failing calls": 30, "failing blocks": 35}
OUTAGES = ("failing blocks", "failing calls")  # campaign_outage.py plays these
# Any other kind of file has weight 1.
WEIGHTS = {"objects.db": 12, "sst": 12, "log": 4, "keys": 3, "hints.db": 2, "notes.db": 2}


def labels_of(histories):
    """How the live values of the ordinary keys begin: with the key and the version."""
    return {b"%s#%d " % (one.key, one.last) for one in histories
            if one.values[-1] and one.key.startswith((b"plain:", b"large:"))}


def labels_in(dump):
    return set(re.findall(rb"(?:plain|large):\d+#\d+ ", dump))


class Plan:
    """What the seed decides before anything runs."""

    def __init__(self, chance, engine, scope=None):
        self.engine = engine
        self.nodes, self.copies = chance.choice(((1, 1), (1, 1), (3, 3), (3, 3), (3, 3), (3, 3),
                                                 (5, 3), (5, 3), (3, 1)))
        self.loops = chance.choice((1, 2))
        self.stop = chance.choice(("clean", "clean", "kill -9", "kill -9", "running"))
        [drawn] = chance.choices(list(SCOPES), SCOPES.values())
        self.scope = scope or drawn
        self.down = chance.random() < 0.35 and self.nodes > 1 and self.scope != "one node"
        self.gc = chance.random() < 0.4
        self.cache = chance.choice(("1MiB", "64MiB"))
        if self.scope == "running copy":
            # A copy that is behind tombstone GC is dropped, whatever its files hold.
            self.stop, self.gc = "running", False
        if self.scope in OUTAGES:
            # Without other copies, nothing makes up for what a move leaves out.
            self.nodes, self.copies = chance.choice(((1, 1), (1, 1), (2, 1), (3, 3)))
            self.move = chance.choice((None, "join", "leave", "leave"))
            self.down, self.cache = False, "2MiB"
        if self.scope == "failing blocks":
            # The daemon waits for an error at one place to pass. It does not for errors at four.
            self.block = chance.choice(("first", "first", "first, second, middle and last", "any"))
            if self.copies > 1 and chance.random() < 0.5:
                self.block = "bad"

    def is_harmless(self):
        return (self.scope in ("caches", "read errors", *OUTAGES)
                or self.scope == "one bit a file" and self.engine == "bdb"
                or self.scope == "logs" and self.stop == "clean"
                or self.scope == "one node" and self.copies == 3)


class Round:
    def __init__(self, given, directory, seed):
        self.binaries, self.with_damage = given.bin.resolve(), not given.no_damage
        self.chance = random.Random(seed)
        self.plan = plan = Plan(self.chance, given.engine, given.scope)
        self.cluster = Cluster(self.binaries / "dynamod", directory, "--durability", "os",
                               "--set-aside-limit", "1000", "--copies", str(plan.copies),
                               "--cache-size", plan.cache, "--engine", plan.engine,
                               "--purge-interval", "50ms" if plan.gc else "1h")
        self.set_option("--replica-timeout", "1s")
        self.cluster.loops_for = lambda node: plan.loops
        self.nodes = [Node(self.cluster, number + 1) for number in range(plan.nodes)]
        if plan.scope in ("read errors", "bad blocks", *OUTAGES):
            for node in self.nodes:
                node.environment = slow_disk.environment(self.binaries, reads=True)
        self.keys = {}
        self.judge = None
        self.step = "filling"
        self.damages, self.found = [], []
        self.covered = collections.Counter(f"{name}: {value}" for name, value in vars(plan).items())

    def run(self):
        try:
            self.damage(self.fill())
            self.examine()
        except (Stuck, subprocess.TimeoutExpired) as error:
            self.fail(f"stuck: {error}")
        finally:
            self.found += self.cluster.defects()
            self.cluster.stop()

    def fail(self, what):
        self.found.append(f"{self.step}: {what}")

    # ---------------------------------------------------------------------------------- cluster

    def set_option(self, name, value):
        self.cluster.options[self.cluster.options.index(name) + 1] = value

    def wait(self, condition, what):
        def checked():
            if ended := [node.name for node in self.cluster.up_nodes() if node.ended()]:
                raise Stuck(f"{ended} ended")
            return condition()
        return eventually(checked, what, TIMEOUT)

    def tool(self, name, *words, seconds=2 * TIMEOUT):
        seeds = ",".join(node.client_address for node in self.nodes)
        return subprocess.run([self.binaries / name, "--seed", seeds, "--timeout", "10s", *words],
                              capture_output=True, timeout=seconds, check=False,
                              env=clean_environment())

    def expect(self, status, *words):
        done = self.tool(*words)
        if done.returncode != status:
            self.fail(f"{' '.join(words)} exits {done.returncode}, not {status}: "
                      f"{done.stderr[-300:]}")
        return done.stdout

    def succeed(self, *words):
        self.wait(lambda: self.tool(*words).returncode == 0, " ".join(words))

    def wait_healthy(self):
        self.wait(lambda: self.tool("dyn-ring", "check").returncode == 0,
                  lambda: f"healthy: {self.tool('dyn-ring', 'check').stdout}")

    def ask(self, node, op, **body):
        """Asks until the node answers: it may be re-executing itself."""
        return self.wait(lambda: self.cluster.told(node, op, **body), f"{op} at {node.name}")

    def ask_each(self, requests, node=None, timeout_ms=10_000):
        outcomes = []
        for start in range(0, len(requests), BATCH):
            asked = node or random.choice(self.cluster.up_nodes())
            self.ask(asked, "hello")
            outcomes += self.cluster.wire.ask_all(asked, requests[start:start + BATCH], timeout_ms)
        return outcomes

    def stats(self, node):
        return {stat["name"]: stat["value"] for stat in self.ask(node, "stats")["stats"]}

    def stop(self, nodes, clean=True):
        for node in nodes:
            node.up = False
            (node.process.terminate if clean else node.kill)()
        for node in nodes:
            if node.process.wait(TIMEOUT) and clean:
                raise Stuck(f"{node.name} stops with {node.process.returncode}")

    def start(self):
        for node in self.nodes:
            if node.ended():
                node.start()
        for node in self.nodes:
            node.must_start()
        # A sloppy quorum may miss a write while its owners are taken for down.
        for node in self.nodes:
            self.wait(lambda: not any(peer["suspected"] for peer in self.ask(node, "status")["peers"]),
                      f"{node.name} reaches all nodes")

    # ------------------------------------------------------------------------------------- data

    def next_write(self, history):
        """(op, body, the value afterwards)"""
        key, chance, present = history.key, self.chance, history.values[-1]
        if key.startswith(b"counter:"):
            by = chance.randint(1, 1000)
            return "add", {"by": by}, b"%d" % (int(present or 0) + by)
        body = {"mode": CONTEXT, "context": history.context} if history.context else {}
        if key.startswith(CONSISTENT):
            body = {"overwrite": True}  # tombstone GC outdates a context
        if present and chance.random() < 0.35:
            return "del", body, None
        size = chance.choice((3000, 9000, 20_000, 70_000) if key.startswith(b"large:")
                             else (10, 100, 400))
        body["value"] = b"%s#%d " % (key, len(history.values)) + chance.randbytes(size)
        if key.startswith(b"expiring:"):
            expires = chance.random() < 0.4
            body["ttl_ms"] = 1 if expires else 86_400_000
            return "put_ttl", body, None if expires else body["value"]
        return "put", body, body["value"]

    def write(self, histories):
        left = [(history, *self.next_write(history)) for history in histories]

        def written():
            outcomes = self.ask_each([(op, {"key": one.key, **body}) for one, op, body, _ in left])
            for (history, op, _, value), outcome in zip(left, outcomes):
                if outcome.ok:
                    history.values.append(value)
                    history.context = outcome.body.get("context")
                elif outcome.status != FAILED and not history.key.startswith(CONSISTENT):
                    raise Stuck(f"{op} of {history.key}: {outcome.body or outcome.why}")
            left[:] = [write for write, outcome in zip(left, outcomes) if not outcome.ok]
            return not left
        self.wait(written, lambda: f"a write of {left[0][0].key}")

    def wait_held(self, histories, purged=False):
        """Waits until each running owner holds the last write, or has removed its tombstone."""
        for node in self.cluster.up_nodes():
            left = [history for history in histories if node in history.owners]

            def held():
                outcomes = self.ask_each([("peek", {"key": one.key}) for one in left], node)
                for history, outcome in zip(left, outcomes):
                    versions = [version for copy in outcome.body.get("copies", ())
                                if not copy["hint_for"] for version in copy["versions"]]
                    must_go = (purged and history.values[-1] is None
                               and history.key.startswith(b"plain:"))
                    if (outcome.ok and live_values(versions) == {history.values[-1]} - {None}
                            and not (must_go and versions)):
                        history.held[node] = history.last
                left[:] = [one for one in left if one.held.get(node) != one.last]
                return not left
            self.wait(held, lambda: f"{node.name} holds {left[0].key}")

    def note_hints(self, histories):
        for node in self.cluster.up_nodes():
            outcomes = self.ask_each([("peek", {"key": one.key}) for one in histories], node)
            for history, outcome in zip(histories, outcomes):
                if any(copy["hint_for"] and live_values(copy["versions"]) == {history.values[-1]}
                       for copy in outcome.body.get("copies", ())):
                    history.hints.add(node)
                    self.covered["hints"] += 1

    def restart_flushed(self, written):
        """Moves all writes into the tables; returns the files as they are then."""
        self.wait_held(written)
        self.stop(self.nodes)
        disks = {node: Disk(node) for node in self.nodes}
        for history in self.keys.values():
            history.flushed = history.last
        self.start()
        self.wait_healthy()
        self.wait_linked()
        return disks

    def wait_linked(self):
        """Links between nodes come up later than `check` passes; a write's outcome must be known."""
        for node in self.nodes:
            for number in range(24):
                self.ask(node, "put", key=b"probe:%d" % number, value=b"", overwrite=True,
                         w=self.plan.copies)

    def owners_of(self, key, ring):
        named = {node.name: node for node in self.nodes}
        return [named[owner["name"]] for owner in ring.owners_of(key)]

    def add_key(self, key, ring):
        self.keys[key] = History(key, ring.partition_of(key), self.owners_of(key, ring))
        return self.keys[key]

    def form(self):
        """Returns the ring. No key is written yet."""
        self.cluster.form(self.nodes)
        # Each changes the ring, which is refused while data moves.
        self.succeed("dyn-ring", "prefix", CONSISTENT.decode(), "--consistent")
        self.succeed("dyn-lock", "--ttl", "5s", "campaign", "--", "true")
        ring = Ring(self.ask(self.nodes[0], "ring")["state"])
        for key in (b"%s%d" % (prefix, n) for prefix, count in KEYS.items() for n in range(count)):
            self.add_key(key, ring)
        return ring

    def fill(self):
        """Returns the older copies of the files."""
        plan, chance = self.plan, self.chance
        self.form()
        everything = list(self.keys.values())
        first, second, third = (chance.sample(everything, count) for count in (1200, 600, 300))
        self.write(first)
        older = self.restart_flushed(first)
        self.write(second)
        if plan.gc:
            self.wait_held(second, purged=True)
        if plan.stop == "clean":
            self.wait_held(second)
        else:
            self.restart_flushed(second)  # or no page would differ from its older copy
        for history in everything:
            history.held = dict.fromkeys(history.owners, history.last)
        self.wait(self.is_settled, "no hints are left")
        if plan.down:
            self.stop([chance.choice(self.nodes)], plan.stop == "clean")
            if plan.copies == 1:  # other keys need their owner
                third = [one for one in third if one.key.startswith((b"plain:", b"large:"))]
        self.write(third)
        self.wait_held(third)
        if plan.down:
            self.note_hints(third)
        return older

    # ----------------------------------------------------------------------------------- damage

    def damage(self, older):
        self.step = "damaging"
        plan, chance, running = self.plan, self.chance, self.cluster.up_nodes()
        if plan.stop == "running":
            # Paused, so that the files are still as they were read when they are damaged.
            for node in running:
                node.pause()
                os.waitid(os.P_PID, node.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        else:
            self.stop(running, plan.stop == "clean")
        disks = {node: DISKS[plan.engine](node, older[node]) for node in self.nodes}
        for history in self.keys.values():
            for node, version in history.held.items():
                if history.values[version] and (plan.stop == "clean" or plan.engine == "rocksdb"):
                    assert disks[node].has_record(history.key), "the reader misses a record"
        target = chance.choice([history for history in self.keys.values() if history.last > 1])
        victims = [chance.choice(self.nodes)] if plan.scope == "one node" else self.nodes
        if self.with_damage and plan.scope not in ("read errors", "running copy"):
            for node in victims:
                self.damage_node(node, disks[node], target)
        for node in self.nodes:
            if node.paused:
                node.resume()
        if self.with_damage and plan.scope == "running copy":
            self.replace_by_copies({node: disks[node] for node in running})
        self.judge = Judge(disks, plan.stop == "clean")
        self.covered["outdated nodes"] += len(self.judge.outdated)
        if self.with_damage and plan.scope == "read errors":
            self.fail_reads()

    def replace_by_copies(self, disks):
        """Copies like cp -a: first the names, then file by file. The keys that are written
        meanwhile are not judged, since no copy need have them."""
        files = [(node, path) for node, disk in disks.items() for path in disk.before]
        self.chance.shuffle(files)
        bursts = self.chance.sample(files, self.chance.choice((1, 2, 5)))
        for node, path in files:
            name = path.relative_to(node.directory)
            if (node, path) in bursts:
                value = self.chance.randbytes(self.chance.choice((100, 20_000)))
                self.ask_each([("put", {"key": b"noise:%d" % n, "value": value, "overwrite": True})
                               for n in range(BATCH)])
                self.damages.append(f"puts of {len(value)} bytes before {node.name} {name} is copied")
            copy = pathlib.Path(node.parent, "copy", name)
            copy.parent.mkdir(parents=True, exist_ok=True)
            try:
                shutil.copy(path, copy)
            except FileNotFoundError:
                self.damages.append(f"{node.name} {name}: gone before it was copied")
        self.stop(disks, clean=False)
        for node, disk in disks.items():
            originals, copy = files_of(node), os.path.join(node.parent, "copy")
            shutil.copymode(node.directory, copy)
            shutil.rmtree(node.directory)
            os.rename(copy, node.directory)
            disk.note_copy(originals)

    def fail_reads(self):
        """Gets, scrubs and starts meet the errors. A daemon may exit 8, and is started again."""
        self.step = "while reads fail"
        if self.chance.random() < 0.6:
            self.start()
        period = self.chance.choice((1, 1, 3, 20))
        self.damages.append(f"one of {period} reads fails on all nodes")
        with slow_disk.failing_reads(self.cluster.directory, period):
            # Several times, because a node trusts its files less after a second failure.
            for node in 3 * self.nodes:
                if node.ended():
                    node.start()
                if node.wait_ready():
                    self.use_failing_node(node)
                if node.ended() and node.process.returncode != 8:
                    self.fail(f"{node.name} exits {node.process.returncode}")
        for node in self.nodes:
            # It may be on its way out.
            eventually(lambda: node.ended() or self.cluster.told(node, "hello"),
                       f"{node.name} answers or ends", TIMEOUT)

    def use_failing_node(self, node):
        histories = random.sample(list(self.keys.values()), BATCH)
        requests = [("get", {"key": one.key}) for one in histories]
        requests.append(("scrub", {"files": True, "partition": 0, "first": b""}))
        outcomes = self.cluster.wire.ask_all(node, requests, 1000)
        self.covered["requests that failed with the reads"] += sum(not one.ok for one in outcomes)
        if self.plan.nodes > self.plan.copies:
            return  # a sloppy quorum may miss a write while its owners are down
        for history, outcome in zip(histories, outcomes):
            if rule := self.judge.verdict(history, outcome, lost=(), settled=False):
                self.fail(f"{rule}: {self.judge.describe(history, outcome)}")

    def damage_metadata(self, node, disk):
        chance = self.chance
        for table in chance.sample(disk.tables, chance.randint(1, len(disk.tables))):
            parts = [(name, extents) for name, extents in disk.metadata_of(table).items() if extents]
            for name, extents in chance.sample(parts, chance.choice((1, 1, len(parts)))):
                done = disk.damage_extent(chance.choice(extents), chance)
                self.damages.append(f"{node.name} {table.relative_to(node.directory)}: {name}: {done}")
                self.covered[f"metadata: {name}"] += 1
            keys = table.with_suffix(".keys")
            if keys in disk.before and chance.random() < 0.2:
                done = disk.damage(keys, "deleted", chance, None)
                self.damages.append(f"{node.name} {keys.relative_to(node.directory)}: {done}")

    def damage_node(self, node, disk, target):
        scope, chance, blind = self.plan.scope, self.chance, {}

        def hit(path, ways=Disk.WAYS, page=None):
            for way in chance.sample(ways, len(ways)):
                # Only the list of versions shows that an intact page is old.
                if kind_of(path) == "page-versions" or (path.suffix == ".db" and "stale" in way):
                    if blind.setdefault(path.parent, path.suffix) != path.suffix:
                        continue
                if disk.may_damage(path) and (done := disk.damage(path, way, chance, page)):
                    self.damages.append(f"{node.name} {path.relative_to(node.directory)}: {done}")
                    self.covered.update((f"file: {kind_of(path)}", f"way: {way}"))
                    return

        files = collections.defaultdict(list)
        for path in disk.before:
            if not (node.paused and kind_of(path) in (*MIRRORED, "lock")):
                files[kind_of(path)].append(path)
        if scope == "one bit a file":
            for path in disk.tables + files["log"]:
                hit(path, ("bit",))
        elif scope == "bad blocks":
            kinds = chance.choices(list(files), [WEIGHTS.get(kind, 1) for kind in files],
                                   k=chance.choice((1, 2, 4)))
            # The daemon takes ten seconds to prove the first bad block of a file.
            is_new = len(kinds) == 1 and chance.random() < 0.2
            for kind in kinds:
                hit(chance.choice(files[kind]), ("new bad block" if is_new else "bad block",))
        elif scope == "metadata":
            self.damage_metadata(node, disk)
        elif scope == "catalogs":
            for kind in chance.choice(disk.CATALOGS):
                for path in files[kind]:
                    hit(path)
        elif scope in ("one key", "one partition"):
            places = sorted(disk.places.get(target.key, ()))
            if scope == "one key" and places:
                path, start, end = chance.choice(places)
                hit(path, Disk.PAGE_WAYS, chance.randrange(start, end) // PAGE)
            else:
                for path in disk.tables_of(target, chance):
                    hit(path)
            if chance.random() < 0.4:
                hit(chance.choice(files["log"]))
        else:
            kinds = {"caches": CACHES, "logs": ("log",)}.get(scope, files)
            kinds = [kind for kind in kinds if kind in files]
            for kind in chance.choices(kinds, [WEIGHTS.get(kind, 1) for kind in kinds],
                                       k=chance.choice((1, 2, 4, 8))):
                hit(chance.choice(files[kind]))

    # ---------------------------------------------------------------------------------- verdict

    def losses(self, node):
        if not self.stats(node).get("partitions.lost"):
            return []
        return self.ask(node, "lost")["partitions"]

    def lost_by_node(self):
        return [{loss["partition"] for loss in self.losses(node)} for node in self.nodes]

    def is_settled(self):
        busy = any(stats[name] for stats in map(self.stats, self.nodes)
                   for name in ("partitions.rebuilding", "repairs.in_progress", "hints.held"))
        lost = self.lost_by_node()
        return not busy and all(one == lost[0] for one in lost)

    def read(self, histories, settled=True, accepted=None):
        """Judges a get of each key. Only a cluster that has not settled may fail to answer."""
        answers, left, errors = {}, list(histories), set()

        def answered():
            outcomes = self.ask_each([("get", {"key": one.key}) for one in left],
                                     timeout_ms=5000 if settled else 300)
            for history, outcome in zip(left, outcomes):
                if outcome.ok or (outcome.why == LOST and accepted is None):
                    answers[history] = outcome
                else:
                    errors.add(outcome.why)
            left[:] = [history for history in left if history not in answers]
            return not left or not settled
        self.wait(answered, lambda: f"reads of {len(left)} keys, such as {left[0].key}: {errors}")
        lost = set().union(*self.lost_by_node(), accepted or ())
        broken = collections.defaultdict(list)
        for history, outcome in answers.items():
            if rule := self.judge.verdict(history, outcome, lost, settled, accepted is not None):
                broken[rule].append(self.judge.describe(history, outcome))
        for rule, keys in broken.items():
            self.fail(f"{rule}: {len(keys)} keys, such as {keys[0]}")
        return answers

    def settle(self):
        def settled():
            self.read(random.sample(list(self.keys.values()), 2 * BATCH), settled=False)
            return self.found or self.is_settled()
        self.wait(settled, "the cluster settles")

    def scrub(self):
        """Returns how much damage was found."""
        damaged = 0
        for node in self.nodes:
            # Releases that ignore `files` need a partition of their own.
            owned = next(one.partition for one in self.keys.values() if node in one.owners)
            reply = {"next": b""}
            while "damaged" not in reply or reply["next"]:
                reply = self.ask(node, "scrub", files=True, partition=owned, first=reply["next"])
                damaged += reply["damaged"]
        return damaged

    def audit(self):
        """Judges all keys and the tools; returns the lost partitions and the answers."""
        answers = self.read(self.keys.values())
        lost = set().union(*self.lost_by_node())
        if lost:
            self.expect(1, "dyn-ring", "check")
            self.expect(7, "dyn-dump")
            if self.plan.is_harmless() or not self.damages:
                self.fail(f"partitions {sorted(lost)} are lost to harmless damage")
            elif spared := [one for one in sorted(lost) if not self.judge.may_be_lost(one)]:
                self.fail(f"partitions {spared} are lost, though the damage has spared them")
        elif not self.found:
            self.wait_healthy()
            dump = self.expect(0, "dyn-dump")
            dumped, live = labels_in(dump), labels_of(self.keys.values())
            if dumped != live:
                self.fail(f"the dump lacks {sorted(live - dumped)[:3]}, and has "
                          f"{sorted(dumped - live)[:3]}")
        return lost, answers

    def examine(self):
        self.step = "while settling"
        self.set_option("--purge-interval", "50ms")
        self.start()
        # Either a client or the scrub is the first to meet the damage.
        if self.chance.random() < 0.6:
            self.read(self.keys.values(), settled=False)
        self.scrub()
        self.settle()
        self.step = "after the scrub"
        lost, answers = self.audit()
        if not self.found and self.scrub():
            self.fail("a second scrub finds damage")
        if self.plan.scope == "read errors":
            for node in self.nodes:
                if salvages := salvages_of(node):
                    self.fail(f"{node.name} takes read errors for damage: {salvages[0]}")
        if not self.found and (lost or self.plan.stop == "running"):
            self.step = "after a restart"
            self.stop(self.nodes, self.chance.random() < 0.5)
            self.start()
            self.settle()
            before, (lost, answers) = lost, self.audit()
            if lost != before:
                self.fail(f"partitions {sorted(lost)} are lost; before it, {sorted(before)}")
        if lost:
            self.covered["rounds with a reported loss"] += 1
            self.covered["keys of lost partitions that had to survive"] += sum(
                bool(one.partition in lost and one.values[-1] and self.judge.intact_on(one))
                for one in self.keys.values())
        if lost and not self.found:
            self.salvage_dropped(answers)
            self.accept(lost, answers)
        if not self.found:
            self.write_again([history for history, outcome in answers.items() if not outcome.ok])

    def salvage_dropped(self, answers):
        """What outdated nodes have dropped must be left in their quarantined shards."""
        dropped = labels_of(history for history, outcome in answers.items()
                            if not outcome.ok and self.judge.spared_on(history))
        # A node drops all its shards, but quarantines only the damaged ones.
        if not dropped or self.plan.loops > 1:
            return
        self.covered["dropped keys that had to be salvaged"] += len(dropped)
        for node in self.judge.outdated:
            for shard in pathlib.Path(node.directory).glob("shard-*.damaged-*"):
                dropped -= labels_in(self.tool("dyn-repair", "salvage", shard, "-o", "-").stdout)
        if dropped:
            self.fail(f"dropped: {len(dropped)} keys, such as {min(dropped)}")

    def accept(self, lost, answers):
        self.step = "after accept_loss"
        node = self.chance.choice(self.nodes)
        self.ask(node, "accept_loss", partitions=self.losses(node))
        self.wait(lambda: not any(self.lost_by_node()), "no partition is lost")
        self.wait_healthy()
        self.expect(0, "dyn-dump")
        for history, outcome in self.read(self.keys.values(), accepted=lost).items():
            before = answers[history]
            if before.ok and (live_values(before.body["versions"])
                              != live_values(outcome.body["versions"])):
                self.fail(f"changed: {self.judge.describe(history, outcome)}")

    def write_again(self, missing):
        self.step = "writing again"
        for history in missing[:20] + self.chance.sample(list(self.keys.values()), 20):
            if not history.key.startswith(b"counter:"):
                node = self.chance.choice(self.nodes)
                self.ask(node, "put", key=history.key, value=b"again", overwrite=True)
                if live_values(self.ask(node, "get", key=history.key)["versions"]) != {b"again"}:
                    self.fail(f"{history.key} does not read as it was written")
        self.expect(0, "dyn-lock", "--wait", "30s", "campaign", "--", "true")
