#!/usr/bin/env python3
"""A yes of dyn-ring ok-to-stop --wipe is true: each one is acted on, against real daemons.

    usage: wipes_test.py BIN [TEST...]

DYN_TEST_SEEDS=FIRST..LAST chooses other random states.
"""
import itertools
import json
import os
import random
import tempfile
import unittest

from harness import BIN, REQUEST_TIMEOUT, LocalCluster, eventually

# Regular comparisons would spread a write that has only W copies, and hide a wrong yes.
OPTIONS = ("--partitions", "8", "--durability", "os", "--cache-size", "16MiB",
           "--exchange-interval", "1h", "--exchange-pass", "240h")
NODES_AND_ZONES = [(4, 1), (5, 1), (6, 3), (7, 3)]
# So large that a pause holds a move.
VALUE = "v" * 4000


class Ring:
    """A cluster, what was done to it, and the writes that it has acknowledged."""

    def __init__(self, test, nodes, zones=1):
        self.test = test
        scratch = test.enterContext(tempfile.TemporaryDirectory(prefix="dyn-wipes-"))
        self.tools = LocalCluster(BIN, scratch, nodes, spare=2, **REQUEST_TIMEOUT)
        test.addCleanup(self.tools.clean)
        self.tools.start(*OPTIONS, start_options=("--zones", str(zones)))
        self.members = [f"n{number}" for number in range(1, nodes + 1)]
        self.zones = [self.members[first::zones] for first in range(zones)]
        self.started = nodes
        self.down = set()
        self.keys = []
        self.story = [f"{nodes} nodes in {zones} zones"]

    def do(self, command):
        self.story.append(command)
        done = self.tools.run(*command.split())
        self.test.assertEqual(done.returncode, 0, self.told(done.stderr))
        return done.stdout.decode()

    def told(self, end):
        return "\n".join([*self.story, str(end)])

    def kill(self, *nodes):
        for node in nodes:
            self.do(f"dyn-cluster kill {node}")
            self.down.add(node)

    def restart(self, *nodes):
        for node in nodes:
            self.do(f"dyn-cluster restart {node}")
            self.down.remove(node)

    def write(self, count=30):
        """Only what was acknowledged has to stay."""
        keys = [f"k{len(self.story)}-{number}" for number in range(count)]
        self.story.append(f"write {keys[0]} and more")
        done = self.tools.run("dyn-put", "--batch", "-", "--format", "tsv", "--blind",
                              stdin="".join(f"{key}\t{VALUE}\n" for key in keys).encode())
        if done.returncode == 0:
            self.keys += keys
        return done.returncode == 0

    def may_wipe(self, *nodes):
        done = self.tools.run("dyn-ring", "ok-to-stop", *nodes, "--wipe")
        self.test.assertIn(done.returncode, (0, 1), self.told(done.stderr))
        self.answer = done.stdout.decode()
        return done.returncode == 0

    def wait_for_yes(self, node):
        eventually(lambda: self.may_wipe(node), lambda: self.told(self.answer), 120, 0.1)

    def wipe(self, *nodes):
        """The nodes stay down, so that the next question meets a disk that is empty unnoticed."""
        self.kill(*(node for node in nodes if node not in self.down))
        for node in nodes:
            self.do(f"dyn-cluster wipe {node}")

    def check(self):
        """Brings all members back, and expects no loss."""
        self.restart(*sorted(self.down))
        self.tools.run("dyn-ring", "throttle", "--moves", "auto")

        def is_healthy():
            state = self.tools.run("dyn-ring", "check", "--format", "json").stdout
            self.answer = state.decode()
            self.test.assertNotRegex(self.answer, "(is|are) lost", self.told(""))
            return state and json.loads(state)["healthy"]

        eventually(is_healthy, lambda: self.told(self.answer), 120, 0.1)
        self.wait_for_yes(self.members[0])
        done = self.tools.run("dyn-get", "--batch", "-", "-r", "3", stdin="\n".join([*self.keys, ""]).encode())
        found = {line["key"] for line in map(json.loads, done.stdout.splitlines()) if line.get("value") == VALUE}
        self.test.assertEqual(set(self.keys) - found, set(), self.told(done.stderr))


class RandomWipes(unittest.TestCase):
    @staticmethod
    def change(ring, chance):
        """Begins a change of the ring, which a pause may hold half-way. Returns who leaves."""
        kind = chance.choice(["none", "none", "join", "leave"])
        leaves = []
        if kind == "join":
            address = ring.do("dyn-cluster add").strip()
            eventually(lambda: ring.tools.run("dyn-ring", "join", address).returncode == 0, "a join")
            ring.started += 1
            ring.members.append(f"n{ring.started}")
        elif kind == "leave" and len(ring.members) > 4:
            leaves = [ring.members.pop(chance.randrange(1, len(ring.members)))]
            ring.do(f"dyn-ring leave {leaves[0]}")
        else:
            return []
        if chance.random() < 0.5:
            ring.do("dyn-ring throttle --moves pause")
        ring.do("dyn-ring commit")
        return leaves

    def play(self, ring, chance):
        """Returns how often the answer was yes."""
        ring.write()
        leaves = self.change(ring, chance)
        nodes = ring.members + leaves
        # With few nodes up, most copies of a write are hints. Nodes of one zone share no partition.
        witnesses = [node for node in chance.choice(ring.zones) if node in nodes]
        if len(ring.zones) == 1 or len(witnesses) < 2 or chance.random() < 0.25:
            witnesses = chance.sample(nodes, chance.randint(2, len(nodes)))
        missed = [node for node in nodes if node not in witnesses]
        ring.kill(*missed)
        ring.write()
        ring.kill(*chance.sample(witnesses, chance.choice([0, 1, 1, len(witnesses) - 1])))
        ring.restart(*chance.sample(missed, max(len(missed) - chance.choice([0, 0, 0, 1]), 0)))
        # One yes mostly rules out the next, so the boldest questions come first.
        questions = [*itertools.combinations(nodes, 2), *([node] for node in nodes)]
        chance.shuffle(questions)
        questions.sort(key=lambda asked: (-len(asked), not ring.down.isdisjoint(asked)))
        answers = 0
        for asked in questions:
            if not ring.may_wipe(*asked):
                continue
            answers += 1
            ring.story.append(ring.answer)
            # A yes for a member must not count on the disk of a node that is down.
            is_former = set(asked) <= set(leaves)
            ring.wipe(*sorted({*asked, *(() if is_former else ring.down)}))
            if chance.random() < 0.5:
                ring.restart(*asked)
        ring.check()
        return answers

    def test_no_yes_leads_to_a_loss(self):
        first, last = map(int, os.environ.get("DYN_TEST_SEEDS", "1..4").split(".."))
        answers = 0
        for seed in range(first, last + 1):
            with self.subTest(seed=seed):
                chance = random.Random(seed)
                ring = Ring(self, *NODES_AND_ZONES[seed % len(NODES_AND_ZONES)])
                for _ in range(2):
                    answers += self.play(ring, chance)
                # A healthy ring gets its yes, and that one is true too.
                node = chance.choice(ring.members)
                ring.wait_for_yes(node)
                ring.wipe(node)
                ring.check()
            self.doCleanups()
        self.assertGreater(answers, 0, "no random state has had a yes")


class WipesAfterRemovals(unittest.TestCase):
    def test_the_hints_of_a_lost_fallback_are_made_up_for_first(self):
        ring = Ring(self, 5)
        owners = ring.do("dyn-ring where key --format tsv").split()[3].split(",")
        ring.kill(*owners)
        ring.tools.ok("dyn-put", "key", VALUE, "--blind")
        ring.keys.append("key")
        # The coordinator holds the hints for two owners, and the other fallback that for the third.
        hints = {}
        for line in ring.tools.run("dyn-repair", "hints", "list", "--format", "tsv").stdout.decode().splitlines():
            holder, owner = line.split()[:2]
            hints.setdefault(holder, []).append(owner)
        other, coordinator = sorted(hints, key=lambda holder: len(hints[holder]))
        (last_copy,) = hints[other]
        ring.kill(coordinator)
        ring.restart(*owners)
        # A replacement moves only the partitions that the lost node owned.
        ring.do(f"dyn-ring replace {coordinator} {ring.do('dyn-cluster add').strip()} --lost")
        ring.do("dyn-ring commit --wait")
        ring.down.remove(coordinator)
        ring.members.remove(coordinator)
        ring.do("dyn-repair hints flush")
        ring.wait_for_yes(last_copy)
        ring.wipe(last_copy)
        ring.check()

    def test_a_node_that_was_removed_as_lost_is_kept_while_it_may_have_the_last_copy(self):
        ring = Ring(self, 5)
        self.assertTrue(ring.write())
        ring.kill("n4", "n5")
        ring.do("dyn-ring remove n5 --lost")
        ring.do("dyn-ring commit --accept-outage")
        self.assertFalse(ring.may_wipe("n5"))
        self.assertIn("n4 (it does not answer)", ring.answer)
        ring.restart("n4")
        ring.wait_for_yes("n5")


if __name__ == "__main__":
    unittest.main()
