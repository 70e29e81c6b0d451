#!/usr/bin/env python3
"""Every data tool on every kind of key, between restarts, tombstone GC, backups and ring changes.

    usage: [DYN_MODEL_MINUTES=N] [DYN_MODEL_SEED=N] model_test.py BIN

Exit codes, output and a watcher's lines are compared with a model of one state per key. The
clock of each tool is wrong in another way. Without DYN_MODEL_MINUTES one fixed sequence runs; with it,
new ones until the time is over.
"""
import collections
import itertools
import json
import os
import random
import subprocess
import time
import unittest

import hypothesis
from hypothesis import stateful, strategies

from harness import Tools, with_wrong_clock

KINDS = ("plain/", "counter/", "lww/", "expiring/", "strong/", ".lock/")
CONSISTENT = ("strong/", ".lock/")
NODES = ("n1", "n2", "n3", "n4")
ADD_ONE = ("awk", "{n=$1} END {printf \"%d\", n+1}")
CLOCK_ERRORS = (86400, 0, -86400, 5400, 3)  # seconds; the TTLs are one hour and two
State = collections.namedtuple("State", "value is_counter expires", defaults=(None, False, False))

kinds = strategies.sampled_from(KINDS + ("counter/",))
pairs = strategies.sampled_from(list(itertools.permutations(KINDS, 2)))
numbers = strategies.integers(1, 999)
nodes = strategies.sampled_from(NODES)


class Machine(stateful.RuleBasedStateMachine):
    runs = itertools.count()
    counts = collections.Counter()

    def __init__(self, test):
        super().__init__()
        self.test = test
        run = next(self.runs)
        self.keys = {kind: f"{kind}{run}" for kind in KINDS}
        self.states = dict.fromkeys(KINDS, State())
        self.history = {kind: {None} for kind in KINDS}
        self.down = self.exported = None
        self.has_dump = self.is_replaced = False
        self.token = 0
        self.clock_errors = itertools.cycle(CLOCK_ERRORS)
        self.lines = f"{test.scratch}/watched"
        since = test.ok("dyn-watch", "--print-token").decode().strip()
        with open(self.lines, "wb") as out:
            self.watcher = subprocess.Popen(
                [*with_wrong_clock(86400), "dyn-watch", "-q", "--since", since, "--format", "ndjson",
                 *self.keys.values()],
                env=test.environment, stdout=out, stderr=subprocess.DEVNULL)

    def teardown(self):
        try:
            self.heal()
        finally:
            self.watcher.kill()
            self.watcher.wait()

    def become(self, kind, state, replaces=True):
        if state.value is not None and kind == "expiring/":
            state = state._replace(expires=True)
        self.states[kind] = state
        self.history[kind].add(state.value)
        self.is_replaced |= replaces

    def run(self, code, tool, *words):
        """Exit 5 promises that nothing was applied, so the tool is run again."""
        done = []

        def is_answered():
            done[:] = [self.test.tool(*with_wrong_clock(next(self.clock_errors)), tool, *words)]
            return done[0].returncode != 5
        self.test.eventually(is_answered, f"{tool} {words}")
        self.counts[tool] += 1
        assert done[0].returncode == code, (tool, words, done[0])
        return done[0].stdout.decode()

    def write(self, code, tool, kind, *words):
        return self.run(code, tool, "-w", "3", self.keys[kind], *words)

    # ------------------------------------------------------------------------------------- tools

    @stateful.rule(kind=kinds, value=numbers, expires=strategies.booleans())
    def put(self, kind, value, expires):
        self.write(0, "dyn-put", kind, str(value), *(("--ttl", "1h") if expires else ()))
        self.become(kind, State(value, False, expires))

    @stateful.rule(kind=kinds, value=numbers)
    def create(self, kind, value):
        is_absent = self.states[kind].value is None
        self.write(0 if is_absent else 3, "dyn-put", kind, "--create", str(value))
        if is_absent:
            self.become(kind, State(value))

    @stateful.rule(kind=kinds, value=numbers)
    def put_with_context(self, kind, value):
        self.run(int(self.states[kind].value is None), "dyn-get", "-C", "seen", self.keys[kind])
        with open(f"{self.test.scratch}/seen") as file:
            outdated = file.read().strip()
        self.write(0, "dyn-put", kind, "-C", "seen", str(value))
        self.become(kind, State(value))
        if kind in CONSISTENT:
            self.write(3, "dyn-put", kind, "-C", outdated, "0")

    @stateful.rule(kind=kinds)
    def delete(self, kind):
        self.write(int(self.states[kind].value is None), "dyn-del", kind)
        self.become(kind, State())

    @stateful.rule(kind=kinds, by=numbers, expires=strategies.booleans())
    def add(self, kind, by, expires):
        old = self.states[kind]
        words = (str(by), *(("--ttl", "1h") if expires else ()))
        if kind == "lww/" or not (old.value is None or old.is_counter or kind in CONSISTENT):
            self.write(6, "dyn-incr", kind, *words)
            return
        total = (old.value or 0) + by
        assert self.write(0, "dyn-incr", kind, *words) == f"{total}\n"
        self.become(kind, State(total, kind not in CONSISTENT, old.expires or expires), False)

    @stateful.rule(kind=kinds, total=numbers)
    def set_counter(self, kind, total):
        if self.write(6 if kind == "lww/" else 0, "dyn-incr", kind, "--set", str(total)):
            self.become(kind, State(total, kind not in CONSISTENT))

    @stateful.rule(kind=kinds)
    def update(self, kind):
        old = self.states[kind]
        self.write(0, "dyn-update", kind, "--", *ADD_ONE)
        self.become(kind, State((old.value or 0) + 1, False, old.expires))

    @stateful.rule(kind=kinds, expires=strategies.booleans())
    def change_ttl(self, kind, expires):
        old = self.states[kind]
        code = 1 if old.value is None else 6 if old.is_counter and old.expires else 0
        self.write(code, "dyn-update", kind, *(("--ttl", "1h") if expires else ("--persist",)))
        if code == 0:
            self.become(kind, old._replace(expires=expires))

    @stateful.rule(kind=kinds, value=numbers)
    def expire(self, kind, value):
        self.write(0, "dyn-put", kind, "--ttl", "100ms", str(value))
        self.become(kind, State(value))
        self.run(0, "dyn-get", "--wait-until", "absent", self.keys[kind])
        self.become(kind, State())

    @stateful.rule(kind=kinds)
    def merge(self, kind):
        self.write(int(self.states[kind].value is None), "dyn-merge", kind, "--with", "false")

    def outcome_of_copy(self, source, target, overwrites, moves=False):
        """Returns the exit code, and what arrives."""
        state, old = self.states[source], self.states[target]
        if source == target or (state.is_counter and target == "lww/"):
            return 6, None
        if state.value is None:
            return 1, None
        if target == "expiring/" and not state.expires:
            return 6, None
        moves_total = moves and (state.is_counter or source in CONSISTENT)
        state = state._replace(is_counter=state.is_counter and target not in CONSISTENT)
        if overwrites or old.value is None:
            return 0, state
        # The model does not know which key was written last, nor whether two expiries are equal.
        if moves_total and self.latest(source, "wall_ms") > self.latest(target, "wall_ms"):
            return 3, None
        expiries = {self.latest(kind, "ends_ms") for kind in (source, target)}
        return (0, state) if old == state and len(expiries) == 1 else (3, None)

    def latest(self, kind, field):
        versions = json.loads(self.run(0, "dyn-get", "--stat", "--format", "json", self.keys[kind]))["versions"]
        return max(version.get(field) or 0 for version in versions if not version["tombstone"])

    @stateful.rule(pair=strategies.tuples(kinds, kinds), moves=strategies.booleans(), overwrites=strategies.booleans())
    def copy(self, pair, moves, overwrites):
        source, target = pair
        code, state = self.outcome_of_copy(source, target, overwrites, moves)
        self.write(code, "dyn-copy", source, self.keys[target], *("--move",) * moves, *("--overwrite",) * overwrites)
        if code == 0:
            self.become(target, state)
            if moves:
                self.become(source, State())

    def move_command(self, source, target):
        return "dyn-copy", "-w", "3", "--move", "--overwrite", self.keys[source], self.keys[target]

    @stateful.rule(pair=pairs, value=numbers, sends=strategies.integers(4, 16))
    def kill_a_move(self, pair, value, sends):
        source, target = pair
        if source == "counter/" and target != "lww/":
            self.write(0, "dyn-incr", source, "--set", str(value), "--ttl", "1h")
            self.become(source, State(value, True, True))
        else:
            self.put(source, value, True)
        state = self.outcome_of_copy(source, target, True)[1]
        words = self.move_command(source, target)
        # The leak sanitizer cannot run under a tracer.
        killed = self.test.tool("env", "ASAN_OPTIONS=detect_leaks=0", "strace", "-f", "-o", "/dev/null",
                                "-e", f"inject=sendto:signal=KILL:when={sends}", *words)
        self.counts["killed move"] += killed.returncode < 0
        self.test.eventually(lambda: self.test.tool(*words).returncode in (0, 1), "the move is finished")
        self.become(target, state)
        self.become(source, State())

    @stateful.rule(pair=pairs, value=numbers)
    def move_beside_a_writer(self, pair, value):
        source, target = pair
        self.heal()
        self.put(source, value, True)
        words = self.move_command(source, target)
        with subprocess.Popen(words, env=self.test.environment, stderr=subprocess.DEVNULL) as move:
            self.put(source, value + 1, True)
        assert move.returncode in (0, 3), move.returncode
        moved = int(self.run(0, "dyn-get", self.keys[target]))
        assert moved in (value, value + 1)
        self.become(target, State(moved, False, True))
        if moved == value + 1 and move.returncode == 0:
            self.become(source, State())
        self.counts["move beside a writer"] += 1

    @stateful.rule()
    def lock(self):
        name = self.keys[".lock/"].removeprefix(".lock/")
        is_free = self.states[".lock/"].value is None
        # What another tool has written there would be taken over after the default TTL.
        token = self.run(0, "dyn-lock", name if is_free else "other", "-c", "echo $DYN_LOCK_TOKEN")
        if is_free:
            assert int(token) > self.token
            self.token = int(token)
            self.history[".lock/"].add("held")
            self.is_replaced = True

    @stateful.rule()
    def list_keys(self):
        live = {self.keys[kind] for kind, state in self.states.items() if state.value is not None}
        self.test.eventually(
            lambda: set(self.run(0, "dyn-keys").split()) & set(self.keys.values()) == live, "listed")

    # ------------------------------------------------------------------------------------ events

    def heal(self):
        if self.down:
            self.test.ok("dyn-cluster", "restart", self.down, "--wait", "60s")
            self.down = None
            self.test.becomes_equal()

    @stateful.rule(node=nodes)
    def restart(self, node):
        self.heal()
        self.down = node
        self.heal()
        self.counts["restart"] += 1

    @stateful.rule(node=nodes)
    def kill(self, node):
        self.heal()
        self.test.ok("dyn-cluster", "kill", node)
        self.down = node
        # A write that is forwarded to it before that has an unknown outcome.
        self.test.eventually(lambda: self.test.is_known_down(node), f"{node} is missed")
        self.counts["kill"] += 1

    @stateful.rule()
    def collect_tombstones(self):
        self.heal()
        assert self.test.tool("dyn-repair", "gc", "--wait", "20s").returncode in (0, 1)
        self.test.becomes_equal()
        # Without its tombstone a key comes back from an older dump, as dyn-load(1) says.
        self.has_dump &= not self.is_replaced
        self.counts["gc"] += 1

    @stateful.precondition(lambda self: not self.has_dump)
    @stateful.rule()
    def dump(self):
        self.run(0, "dyn-dump", "-o", "backup")
        self.has_dump, self.is_replaced = True, False

    @stateful.precondition(lambda self: self.has_dump)
    @stateful.rule()
    def load(self):
        self.run(0, "dyn-load", "backup")

    @stateful.rule()
    def export(self):
        self.exported = (self.read(), dict(self.states))

    @stateful.precondition(lambda self: self.exported)
    @stateful.rule()
    def import_again(self):
        lines, states = self.exported
        self.test.ok("dyn-put", "-w", "3", "--overwrite", "--batch", "-", stdin=lines)
        for kind, state in states.items():
            if state.value is not None:
                self.become(kind, state)

    @stateful.rule(node=nodes, weight=strategies.sampled_from(("0.5", "1", "2")))
    def change_ring(self, node, weight):
        self.heal()
        if self.test.tool("dyn-ring", "set", node, "--weight", weight).returncode == 0:
            self.test.eventually(
                lambda: self.test.tool("dyn-ring", "commit", "--wait").returncode in (0, 1), "committed")
        self.test.becomes_equal()
        self.counts["ring change"] += 1

    # ------------------------------------------------------------------------------------ checks

    def read(self):
        return self.test.ok(*with_wrong_clock(next(self.clock_errors)), "dyn-get", "--batch", "-",
                            stdin="\n".join(self.keys.values())).decode()

    @stateful.invariant()
    def reads_show_the_model(self):
        for kind, item in zip(KINDS, map(json.loads, self.read().splitlines())):
            got = State(item["value"] and int(item["value"]), "is_counter" in item, "ttl" in item)
            assert (got, item["siblings"] > 1) == (self.states[kind], False), (item, self.states[kind])

    @stateful.invariant()
    def the_watcher_shows_only_real_states_and_the_last(self):
        kind_of = {key: kind for kind, key in self.keys.items()}
        last = dict.fromkeys(KINDS)

        def has_last():
            with open(self.lines) as file:
                for item in (json.loads(line) for line in file if line.endswith("\n")):
                    kind, value = kind_of[item["key"]], item["value"]
                    last[kind] = value and ("held" if value.startswith("{") else int(value))
                    assert last[kind] in self.history[kind] and item["siblings"] <= 1, item
            return last == {kind: state.value for kind, state in self.states.items()}
        self.test.eventually(has_last, f"the watcher shows {self.states}")


class Model(Tools):
    nodes = len(NODES)
    daemon_options = ("--partitions", "8", "--durability", "os")

    def becomes_equal(self):
        self.eventually(lambda: self.tool("dyn-ring", "check").returncode == 0, "healthy")
        self.eventually(lambda: self.tool("dyn-repair", "hints", "flush").returncode == 0, "no hints")
        self.eventually(lambda: self.tool("dyn-repair", "run").returncode == 0, "equal copies")

    def is_known_down(self, node):
        seeds = self.environment["DYN_SEEDS"].split(",")
        probes = "".join(f"probe{number}\t\n" for number in range(4))
        return all(self.tool("dyn-put", "--seed", seed, "--overwrite", "-w", "3", "--format", "tsv",
                             "--batch", "-", stdin=probes).returncode == 0
                   for name, seed in zip(NODES, seeds) if name != node)

    def test_tools_agree_with_the_model(self):
        for rule in (("lww/", "--last-write-wins"), ("expiring/", "--ttl", "2h"), ("strong/", "--consistent")):
            self.ok("dyn-ring", "prefix", *rule)
            self.ok("dyn-ring", "commit", "--wait") if rule[0] != "strong/" else self.becomes_equal()
        minutes = float(os.environ.get("DYN_MODEL_MINUTES", 0))
        end = time.monotonic() + 60 * minutes
        seed = int(os.environ.get("DYN_MODEL_SEED", random.randrange(10**6) if minutes else 1))
        # Hypothesis begins with ten sequences of only a few steps.
        settings = hypothesis.settings(
            max_examples=24 if minutes else 14, stateful_step_count=50, deadline=None, database=None,
            phases=[hypothesis.Phase.generate], suppress_health_check=list(hypothesis.HealthCheck))
        while True:
            print(f"seed {seed}", flush=True)
            stateful.run_state_machine_as_test(hypothesis.seed(seed)(lambda: Machine(self)), settings=settings)
            seed += 1
            if time.monotonic() >= end:
                break
        print(dict(Machine.counts))
        self.assertGreater(Machine.counts.total(), 120, "the sequences are too short to find anything")


if __name__ == "__main__":
    unittest.main(verbosity=2)
