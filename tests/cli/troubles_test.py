#!/usr/bin/env python3
"""The operator's second problem: a change of the ring is held half-way, and something else happens.

    usage: [DYN_MODEL_MINUTES=N] [DYN_MODEL_SEED=N] troubles_test.py BIN [TEST...]

In that state every command and page runs. None may crash or hang, and a refused one changes
nothing. The verdict must agree with real reads and writes. Then only the printed next steps are
followed, and must lead to a healthy cluster with all data.
"""
import concurrent.futures
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request

from harness import BIN, Daemon, Programs, eventually, free_base_port
from modes_test import commands

MINUTES = float(os.environ.get("DYN_MODEL_MINUTES", 0))
MEMBERS = ["n1", "n2", "n3", "n4", "n5"]
# What is staged. The first member is stopped or lost before, if the change says so.
CHANGES = {
    "replace lost": "replace {first} {spare} --lost",
    "join": "join {spare}",
    "leave": "leave {first}",
    "remove lost": "remove {first} --lost",
    "replace": "replace {first} {spare}",
    "remove stopped": "remove {first}",
    "weight": "set {first} --weight 30",
    "more copies": "replication --copies 4",
    "fewer copies": "replication --copies 2",
    "quorums": "replication --read-quorum 1 --write-quorum 3",
    "cancelled join": "join {spare}",
    "out": "out {first}",
    "out stopped": "out {first}",
}
EVENTS = ("down", "full", "operator", "lost", "drained", "rule", "stacked")
LOOKS = """dyn-ring status; dyn-ring check; dyn-ring probe {address}; dyn-ring cleanup; dyn-ring where k1; dyn-ring show
    dyn-ring show --svg -; dyn-ring show --node {node}; dyn-ring members; dyn-ring rtt --count 1; dyn-ring history
    dyn-ring diff 2 3; dyn-ring report --html -; dyn-ring transfers; dyn-ring plan; dyn-ring save ring.saved
    dyn-ring ok-to-stop {node}; dyn-ring ok-to-stop {first} --wipe; dyn-ring prefix; dyn-ring replication
    dyn-ring heal --after 2s --dry-run; dyn-ring heal --after 9h
    dyn-ring throttle; dyn-ring apply --dry-run --wait-for 1s {address}; dyn-top --once --interval 10ms
    dyn-top --keys --once --interval 10ms; dyn-stats --all; dyn-stats --all --format prom; dyn-keys; dyn-keys --by-prefix
    dyn-get k1 --replicas; dyn-get k1 --where; dyn-put other v; dyn-del gone; dyn-incr other-count; dyn-merge k1 --with cat
    dyn-update k2 -- cat; dyn-copy k1 k1-copy; dyn-lock --show lock; dyn-dump -o now.dump; dyn-load --dry-run first.dump
    dyn-merkle-diff @first.dump; dyn-repair status; dyn-repair list; dyn-repair hints list; dyn-repair lost
    dyn-repair throttle; dyn-repair gc --dry-run; dyn-repair show 0; dyn-repair pause x; dyn-repair resume x
    dyn-repair cancel x; dyn-repair wait x; dyn-repair salvage {node} -o salvaged.dump; dyn-keys --sorted
    dyn-repair rebuild-tree --check; dyn-merkle-diff --all-replicas; dyn-repair run --scope key=k1"""
# They wait for a write, or for background work, which is paused. So they get Ctrl-C.
WAITS = "dyn-ring wait; dyn-repair run --dry-run; dyn-repair scrub; dyn-watch k1"
# Each with the command that takes it back.
ATTEMPTS = {
    "dyn-ring join {address}": "", "dyn-ring leave {node}": "dyn-ring discard",
    "dyn-ring remove {node}": "dyn-ring discard", "dyn-ring replace {node} {address}": "",
    "dyn-ring set {node} --weight 70": "dyn-ring discard", "dyn-ring rebalance": "dyn-ring discard",
    "dyn-ring out {node}": "dyn-ring discard", "dyn-ring in {first}": "dyn-ring discard",
    "dyn-ring commit": "", "dyn-ring discard": "", "dyn-ring cancel --accept-loss 9": "",
    "dyn-ring drain {node} --timeout 2s": "dyn-ring undrain {node}", "dyn-ring undrain {node}": "",
    "dyn-ring prefix k --consistent": "",
}
REFUSALS = (2, 6)


def lines_of(text):
    return [line.strip() for line in re.split(r"[;\n]", text)]


class Round:
    def __init__(self, test, seed, base):
        self.test, self.chance = test, random.Random(seed)
        # Any 91 seeds in a row have all pairs.
        self.change, self.event = list(CHANGES)[seed % len(CHANGES)], EVENTS[seed % len(EVENTS)]
        self.scratch = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.base = base
        self.nodes, self.emptied, self.story = {}, set(), [f"seed {seed}: {self.change}, then {self.event}"]
        self.tools = Programs(BIN, self.scratch, DYN_TIMEOUT="20s", DYN_SEEDS=",".join(map(self.address, range(1, 7))))

    def address(self, number, offset=0):
        return f"127.0.0.1:{self.base + 10 * number + offset}"

    def start(self, name, *options):
        number = int(name[1:])
        self.nodes[name] = daemon = Daemon(name, self.scratch / f"{name}.log", [
            BIN / "dynamod", "--data-dir", self.scratch / name, "--name", name, "--listen", self.address(number),
            "--seeds", ",".join(self.address(seed, 1) for seed in range(1, 6)), "--partitions", "8",
            "--durability", "os", "--cache-size", "16MiB", *options])
        self.test.addCleanup(daemon.kill)
        daemon.start()

    def restart(self, name, *options):
        self.nodes[name].stop()
        self.start(name, *options)

    def lose(self, name):
        self.nodes[name].kill()
        (self.scratch / name).rename(self.scratch / f"{name}.lost")
        self.emptied.add(name)

    def expect(self, condition, what):
        self.test.assertTrue(condition, "\n".join([*self.story, what]))

    def judged(self, line, code, error):
        self.expect(0 <= code <= 8 and not re.search(rb"Sanitizer|runtime error|internal", error), f"{line}: {code} {error}")

    def run(self, line, stdin=""):
        done = self.tools.run(*line.split(), stdin=stdin.encode())
        self.judged(line, done.returncode, done.stderr)
        return done

    def do(self, line, stdin=""):
        """Follows the advice of a refusal too."""
        self.story.append(line)
        done = eventually(lambda: b"again in 10 s" not in (done := self.run(line, stdin)).stderr and done, line, 60, 0.5)
        if option := re.search(r"add (--accept-loss=\d+|--accept-outage)", done.stderr.decode()):
            return self.do(f"{line} {option[1]}")
        self.expect(done.returncode not in REFUSALS, done.stderr.decode())
        return done

    def json(self, line):
        return json.loads(self.run(f"{line} --format json").stdout)

    def play(self):
        self.begin()
        self.hold_change()
        self.second_event()
        self.run_everything()
        eventually(self.verdict_agrees, lambda: "\n".join([*self.story, self.found]), 60, 0.5)
        self.follow_advice()
        self.expect(self.unread() == 0, "keys cannot be read")
        self.expect(self.run("dyn-get count").stdout == b"7", "the counter is wrong")

    def begin(self):
        for name in [*MEMBERS, "n6"]:
            self.start(name)
        self.do("dyn-ring apply " + " ".join(map(self.address, range(1, 6))))
        for rule in ("one/ --consistent", "last/ --last-write-wins", "ends/ --ttl 9h"):
            self.do(f"dyn-ring prefix {rule}")
            self.run("dyn-ring commit --wait")
        # Enough that no partition moves at the rate of a pause.
        self.keys = [f"k{n}" for n in range(3000)] + [f"{kind}/{n}" for kind in ("one", "last", "ends") for n in range(40)]
        self.do("dyn-put -w 3 --batch - --format tsv", "".join(f"{key}\tv\n" for key in self.keys))
        self.do("dyn-incr -w 3 count 7")
        self.do("dyn-dump -o first.dump")
        self.first, self.second, self.third = self.chance.sample(MEMBERS, 3)

    def hold_change(self):
        if "lost" in self.change:
            self.lose(self.first)
        elif "stopped" in self.change:
            self.nodes[self.first].stop()
        self.do("dyn-ring " + CHANGES[self.change].format(first=self.first, spare=self.address(6)))
        self.do("dyn-ring throttle pause")
        self.do("dyn-ring commit")
        if self.change == "cancelled join":
            self.do("dyn-ring cancel")
        eventually(self.tells_missing_copies, lambda: "\n".join([*self.story, self.found]), 30, 0.2)

    def tells_missing_copies(self):
        """A copy that only moves is not missing."""
        is_missing = self.nodes[self.first].ended()
        stats = self.run("dyn-stats --all --format tsv partitions.unhealed").stdout.decode().splitlines()
        state = self.json("dyn-ring check")
        self.found = f"{stats} {state}"
        return (any(int(line.split()[2]) for line in stats), any("lack" in reason for reason in state["reasons"]),
                state.get("degraded_partitions", 0) > 0) == (is_missing,) * 3

    def second_event(self):
        victim = self.chance.choice([self.second, *["n6"][:"{spare}" in CHANGES[self.change]]])
        self.story.append(f"{self.event}: {victim}")
        if self.event == "down":
            self.nodes[victim].kill()
        elif self.event == "lost":
            self.expect(self.run(f"dyn-ring ok-to-stop {victim} --wipe").returncode != 0, "it may be wiped")
            self.lose(victim)
        elif self.event == "full":
            self.restart(victim, "--min-free", "1000TiB")
            self.do("dyn-ring throttle pause")
        elif self.event == "drained":
            self.run(f"dyn-ring drain {victim} --accept-outage --timeout 2s")
        elif self.event == "stacked":
            self.stack_changes()
        elif self.event == "rule":
            self.do("dyn-ring prefix new/ --ttl 1h --commit")
            done = self.run("dyn-ring prefix two/ --consistent")
            self.expect(done.returncode == 0 or "stopped" in self.change, f"{done}")
        else:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                cancels = list(pool.map(self.run, ["dyn-ring cancel"] * 2))
            is_final = self.change in ("remove lost", "cancelled join")
            self.expect(any(done.returncode == 0 for done in cancels) != is_final, f"{cancels}")
            self.expect(all(b"dyn-ring cancel" not in done.stderr for done in cancels), f"{cancels}")
            self.expect(not self.json("dyn-ring status")["staged"], f"a cancel stays staged: {cancels}")

    def stack_changes(self):
        """Further targets while the first change is held, and perhaps a fault between them."""
        targets = [f"out {self.second}", f"in {self.second}", f"set {self.third} --weight 250"]
        del targets[self.chance.randrange(1, 3)]
        for target in targets:
            if self.run(f"dyn-ring {target}").returncode in REFUSALS:
                continue  # too few members would hold partitions
            self.story.append(f"dyn-ring {target}")
            done = self.run("dyn-ring commit --accept-outage")
            if done.returncode != 0:
                self.expect(b"3 changes are under way" in done.stderr, f"{done}")
                self.do("dyn-ring discard")
            if self.chance.random() < 0.5:
                victim = self.chance.choice([self.second, self.third])
                self.story.append(f"kill and start {victim}")
                self.nodes[victim].kill()
                self.start(victim)
                self.run(f"dyn-ring throttle pause --node {victim}")

    def interrupt(self, line):
        with subprocess.Popen(line.split(), env=self.tools.environment, cwd=self.scratch, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as tool:
            try:
                _, error = tool.communicate(timeout=3)
            except subprocess.TimeoutExpired:
                tool.send_signal(signal.SIGINT)
                self.test.addCleanup(tool.kill)
                _, error = tool.communicate(timeout=60)
        self.judged(line, 0 if tool.returncode == -signal.SIGINT else tool.returncode, error)

    def fetch_pages(self):
        with subprocess.Popen(["dyn-http", "--listen", "127.0.0.1:0"], env=self.tools.environment, text=True,
                              stdout=subprocess.PIPE) as server:
            url = server.stdout.readline().strip()
            try:
                for page in ("/", "/health", "/health?degraded", "/metrics", "/keys?prefix=one/", "/keys/k1"):
                    try:
                        urllib.request.urlopen(url + page, timeout=120).read()
                    except http.client.IncompleteRead:
                        self.expect(page.startswith("/keys?"), f"{page} is cut off")  # how a listing fails
                    except urllib.error.HTTPError as error:
                        self.expect(error.code != 500, f"{page}: {error.read()}")
            finally:
                server.terminate()

    def snapshot(self):
        status = self.json("dyn-ring status")
        return status["ring"], status["staged"], [node.get("drained") for node in status["nodes"]]

    def run_everything(self):
        names = {"node": self.third, "first": self.first, "address": self.address(int(self.third[1:]))}
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            runs = [pool.submit(self.interrupt, line) for line in lines_of(WAITS.format(**names))]
            runs += [pool.submit(self.fetch_pages)]
            runs += [pool.submit(self.run, line) for line in lines_of(LOOKS.format(**names))]
        for run in runs:
            run.result()
        for line, undo in ATTEMPTS.items():
            before = self.snapshot()
            done = self.run(line.format(**names))
            if done.returncode in REFUSALS:
                self.expect(self.snapshot() == before, f"{line} was refused, and has left something: {done.stderr}")
            elif undo:
                self.run(undo.format(**names))

    def unread(self):
        items = [json.loads(line) for line in self.run("dyn-get --batch - --timeout 2s", "\n".join(self.keys)).stdout.splitlines()]
        self.expect(all(item.get("value") == "v" or "error" in item for item in items), "a key is absent or wrong")
        return len(self.keys) - sum("value" in item for item in items)

    def verdict_agrees(self):
        state = self.json("dyn-ring check")
        unread = self.unread()
        probes = "".join(f"{prefix}probe/{n}\tv\n" for prefix in ("", "one/") for n in range(60))
        unwritten = self.run("dyn-put --batch - --format tsv --timeout 2s", probes).returncode
        self.found = f"{unread} keys are not read, puts exit {unwritten}: {state}"
        # New owners may have these keys already, and a read repairs them.
        may_fail = re.search("may fail|cannot be read", state["effect"])
        return state["outage"] == bool(unread or unwritten) or (state["outage"] and may_fail)

    def follow(self, reason, step):
        """Does what the step says to an operator who knows which disks are gone."""
        named = [name for name in re.findall(r"\bn\d\b", f"{reason} {step}") if self.nodes[name].ended()]
        clauses = step.split("; ")
        if step.startswith("start") and (stopped := set(named) - self.emptied):
            for name in sorted(stopped):
                self.start(name)
            return
        if step.startswith("make room") and ("dyn-" not in step or step in self.followed):
            return self.restart(re.match(r"n\d", reason)[0])
        if step.startswith("start"):
            clauses = [self.chance.choice(clauses[1:])]
        self.followed.add(step)
        if "start it with an empty data directory" in clauses[0]:
            self.start(named[0])
            self.emptied.remove(named[0])
        for line in re.findall(r"dyn-[^,;]*", "; ".join(clauses)):
            if line == "dyn-ring wait":
                continue  # the next look at the verdict does that
            done = self.do(line)
            if line == "dyn-repair lost" and b"lost accept --yes" in done.stdout + done.stderr:
                self.do("dyn-repair lost accept --yes")

    def follow_advice(self):
        self.followed = set()

        def is_healthy():
            state = self.json("dyn-ring check")
            self.found = f"{state}"
            for reason, step in zip(state["reasons"], state["next"], strict=True):
                # The others tell to wait, or to look at something.
                if not re.search("dyn-ring (wait|rtt)|dyn-repair (hints|status)|dyn-top", step):
                    self.story.append(f"{reason}; next: {step}")
                    return self.follow(reason, step)
            return state["healthy"]
        eventually(is_healthy, lambda: "\n".join([*self.story, self.found]), 180, 0.3)


class Troubles(unittest.TestCase):
    def test_every_command_runs(self):
        lines = [*lines_of(LOOKS), *lines_of(WAITS), *ATTEMPTS]
        others = ("dyn-cluster", "dyn-bench", "dyn-keygen", "dyn-http", "dyn-redis")
        self.assertEqual([command for command in commands() if not command.startswith(others)
                          and not any(f"{line} ".startswith(f"{command} ") for line in lines)], [])

    def test_the_next_steps_lead_back_to_healthy(self):
        end = time.monotonic() + 60 * MINUTES
        first = int(os.environ.get("DYN_MODEL_SEED", random.randrange(10**6) if MINUTES else 0))
        base = free_base_port(12)  # for all rounds: ports stay reserved until the process ends
        for seed in itertools.count(first):
            print(seed, end=" ", flush=True)
            Round(self, seed, base).play()
            self.doCleanups()
            if time.monotonic() >= end and seed > first:
                break


if __name__ == "__main__":
    # A script's background job ignores Ctrl-C, and the tools would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    unittest.main()
