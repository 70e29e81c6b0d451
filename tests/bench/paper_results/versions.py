"""Section 6.3: how many versions gets return, by concurrent writers and by failures.

A shopper gets carts, merges their versions, adds an item to each, and puts them with the contexts.
"""
import collections
import concurrent.futures
import itertools
import random
import time

import msgpack
from dynamo_client import CONTEXT, values_of

from .batches import Nodes
from .session import ratio, row

PAPER_PERCENT = (99.94, 0.00057, 0.00047, 0.00009)
NODES = 5
BUSY_CARTS = 10
THINK_TIME = 0.2  # mean seconds between two updates of a busy cart by one robot
BATCH = 50


def items_of(got):
    return {item for value in values_of(got) for item in msgpack.unpackb(value)}


class Scenario:
    """One shopper for the ordinary carts, and `robots` that all write the busy ones."""

    def __init__(self, local, carts, robots, down):
        self.local, self.robots, self.down = local, robots, down
        keys = [b"cart:%d:%d:%d" % (robots, down, cart) for cart in range(carts + BUSY_CARTS)]
        self.batches = [keys[first:first + BATCH] for first in range(BUSY_CARTS, len(keys), BATCH)]
        self.busy = keys[:BUSY_CARTS]
        self.items = itertools.count()
        self.added = {key: set() for key in keys}
        self.deadline = 0

    def shop(self, seed, batches, think_time):
        """Counts the gets that found a cart, by the number of its versions."""
        dice, seen = random.Random(seed), collections.Counter()
        with Nodes(self.local.addresses, timeout=0.1 if self.down else 10) as nodes:
            for keys in itertools.cycle(batches):
                time.sleep(think_time * dice.expovariate(1))
                if time.monotonic() > self.deadline:
                    break
                node = dice.randrange(NODES)
                read = [(key, got, next(self.items))
                        for key, got in zip(keys, nodes.get(node, keys)) if got]
                seen.update(min(len(values_of(got)), 5) for _, got, _ in read if got["versions"])
                replies = nodes.ask(node, "put", [
                    {"key": key, "value": msgpack.packb([*items_of(got), item]), "mode": CONTEXT,
                     "context": got["context"]} for key, got, item in read])
                for (key, _, item), stored in zip(read, replies):
                    if stored:
                        self.added[key].add(item)
        return seen

    def fail_nodes(self, seconds):
        dice = random.Random(1)
        while self.down and time.monotonic() < self.deadline:
            victims = dice.sample(self.local.names, self.down)
            for step in ("kill", "restart"):
                for name in victims:
                    self.local.cluster(step, name)
                time.sleep(seconds)

    def run(self, seconds):
        self.deadline = time.monotonic() + seconds
        with concurrent.futures.ThreadPoolExecutor(self.robots + 1) as pool:
            shoppers = [pool.submit(self.shop, 0, self.batches, 0)]
            shoppers += [pool.submit(self.shop, robot + 1, [self.busy], THINK_TIME)
                         for robot in range(self.robots)]
            self.fail_nodes(seconds / 12)
            return sum((shopper.result() for shopper in shoppers), collections.Counter())

    def lost(self):
        """Acknowledged items that are in no version of their cart."""
        self.local.be_whole()
        with Nodes(self.local.addresses, timeout=60) as nodes:
            return sum(len(self.added[key] - (items_of(got) if got else set()))
                       for keys in (self.busy, *self.batches)
                       for key, got in zip(keys, nodes.get(0, keys)))


def run(session):
    carts, seconds = session.size((10000, 10), (200, 0.5))
    local = session.cluster(NODES, "--durability", "sync")
    print(f"{NODES} nodes, {carts:,} carts with one writer, {BUSY_CARTS} with several; "
          "percent of gets by versions")
    row("WRITERS, NODES DOWN", (1, 2, 3, 4, "5 OR MORE", "GETS", "LOST ADDS"), width=9)
    row("paper", PAPER_PERCENT, ".5f", 9)
    divergent, lost = {}, 0
    for robots, down in session.size(((1, 0), (2, 0), (4, 0), (8, 0), (16, 0), (1, 1), (1, 2)),
                                     ((1, 0), (16, 0), (1, 2))):
        scenario = Scenario(local, carts, robots, down)
        seen = scenario.run(seconds)
        shares = [100 * ratio(seen[count], seen.total()) for count in range(1, 6)]
        divergent[robots, down] = 100 - shares[0]
        missing = scenario.lost()
        lost += missing
        cells = [f"{share:.3f}" for share in shares]
        row(f"{robots}, {down}", (*cells, seen.total(), missing), width=9)
    session.shape(divergent[1, 0] <= 100 - PAPER_PERCENT[0],
                  "with one writer and no failure, 99.94 % of gets or more see one version")
    session.shape(divergent[16, 0] > divergent[1, 2],
                  "concurrent writers cause more divergence than failures")
    session.require(lost == 0, "no acknowledged add is lost")
