#!/usr/bin/env python3
"""Holds the verdict against real reads and writes, and all views against each other, in many states
of the ring.

    usage: verdict_test.py BIN [TEST...]
"""
import itertools
import json
import re
import tempfile
import unittest

from harness import BIN, LocalCluster, eventually

PARTITIONS = 8
# Nodes, options of the daemons, and the commands of dyn-ring. NEW is one more daemon.
RINGS = {
    "cancelled N": (3, "--copies 1", "replication --copies 3; commit; KILL; cancel"),
    "join": (3, "", "join NEW; commit"),
    "join with one copy": (2, "--copies 1", "join NEW; commit"),
    "three": (3, "", ""),
    "five": (5, "", ""),
    "two copies": (4, "--copies 2 --read-quorum 1", ""),
    "more copies": (3, "--copies 1", "replication --copies 3; commit"),
    "fewer copies": (3, "", "replication --copies 1; commit"),
    "write all": (3, "", "replication --read-quorum 1 --write-quorum 3; commit"),
    "leave": (4, "", "leave n4; commit"),
    "leave with one copy": (3, "--copies 1", "leave n3; commit"),
    "cancelled join": (3, "", "join NEW; commit; cancel"),
}


def claimed(effect, *patterns):
    """The bounds of the number of partitions for which the effect says one of these."""
    counts = [int(found[1] or PARTITIONS) for pattern in patterns for found in re.finditer(pattern, effect)]
    return range(max(counts, default=0), sum(counts) + 1)


class Verdicts(unittest.TestCase):
    rings = list(RINGS)[:3]

    def test_the_effect_is_what_clients_find(self):
        for name in self.rings:
            with self.subTest(name), tempfile.TemporaryDirectory() as scratch:
                nodes, options, steps = RINGS[name]
                self.cluster = LocalCluster(BIN, scratch, nodes, spare=1)
                try:
                    self.cluster.start("--partitions", PARTITIONS, *options.split())
                    self.fill()
                    self.go_through(name, [f"n{n + 1}" for n in range(nodes)], steps)
                finally:
                    self.cluster.clean()

    def lines(self, *words, stdin=""):
        done = self.cluster.run(*words, "--format", "json", stdin=stdin.encode())
        return [json.loads(line) for line in done.stdout.splitlines()]

    def fill(self):
        self.cluster.ok("dyn-ring", "prefix", "one/", "--consistent", "--timeout", "20s")
        self.keys = {}
        # The last key of each partition, which is the last to move.
        for prefix in ("write/", "one/", *(f"read{up}/" for up in range(1, 6))):
            places = self.lines("dyn-ring", "where", *(f"{prefix}{n}" for n in range(1000)))
            places.sort(key=lambda place: place["position"])
            self.keys[prefix] = list({place["partition"]: place["key"] for place in places}.values())
            self.assertEqual(len(self.keys[prefix]), PARTITIONS)
        # Enough that no partition moves at the rate of a pause.
        ballast = [f"ballast/{n}" for n in range(4000)]
        rows = "".join(f"{key}\tv\n" for key in itertools.chain(ballast, *self.keys.values()))
        self.cluster.ok("dyn-put", "--batch", "-", "--format", "tsv", "--timeout", "20s", stdin=rows.encode())

    def go_through(self, name, nodes, steps):
        up = list(nodes)
        for step in filter(None, steps.split("; ")):
            if step == "KILL":
                self.cluster.ok("dyn-cluster", "kill", up.pop())
                continue
            if "NEW" in step:
                address = self.cluster.ok("dyn-cluster", "add").decode().strip()
                self.cluster.environment["DYN_SEEDS"] += f",{address}"
                step = step.replace("NEW", address)
                up.insert(0, f"n{len(nodes) + 1}")
            if step == "commit":
                self.cluster.ok("dyn-ring", "throttle", "pause")
            self.cluster.ok("dyn-ring", *step.split(), "--timeout", "20s")
        while up:
            self.fresh = f"read{len(up)}/"  # a read repairs the copy of a new owner
            eventually(self.agrees, lambda: f"{name} with {up}: {self.found}", 40, 0.5)
            self.cluster.ok("dyn-cluster", "kill", up.pop())

    def failures(self):
        def unread(prefix):
            items = self.lines("dyn-get", "--batch", "-", stdin="\n".join(self.keys[prefix]))
            self.assertEqual([item for item in items if item.get("value", "v") != "v"], [], "absent")
            return PARTITIONS - sum("value" in item for item in items)

        items = "\n".join(json.dumps({"key": key, "value": "v"}) for key in self.keys["write/"])
        return unread(self.fresh), len(self.lines("dyn-put", "--batch", "-", stdin=items)), unread("one/")

    def moving_in_each_view(self, check):
        texts = [" ".join(check["reasons"])]
        for line in ("dyn-ring transfers", "dyn-top --once --interval 10ms", "dyn-ring show --svg -",
                     "dyn-ring report --html -"):
            done = self.cluster.run(*line.split())
            texts.append((done.stdout + done.stderr).decode())
        return {tuple(set(re.findall(r"(\d+) partitions?(?::| is| are) moving", text))) for text in texts}

    def agrees(self):
        check, = self.lines("dyn-ring", "check")
        effect = check["effect"]
        reads, writes, consistent = self.failures()
        moving = self.moving_in_each_view(check)
        self.found = f"{effect!r}; failures: {reads}, {writes}, {consistent}; moving: {moving}"
        return (reads in claimed(effect, r"(\d+) of \d+ partitions cannot be read",
                                 r"reads fail without -r \d+(?: in (\d+))?")
                and writes in claimed(effect, r"writes fail(?: without -w \d+)?(?: in (\d+))?")
                and consistent in claimed(effect, r"consistent keys fail in (\d+)")
                and check["outage"] == (reads + writes + consistent > 0) and len(moving) == 1)


class ManyVerdicts(Verdicts):
    rings = list(RINGS)[3:]


if __name__ == "__main__":
    unittest.main()
