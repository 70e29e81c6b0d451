#!/usr/bin/env python3
"""register_pages: a random model check of how a register moves to new owners without a round of its own.

One key and two ring changes, which may overlap. Messages are lost, late and repeated, and each node learns of a ring
in its own time. Rounds don't follow a clock: the worst case. No lost disks, and no removal.

A mover reads a majority of each list in force. The latest value is chosen if a majority of each list that its proposer
knew holds it. The new owners then store it, whatever they have promised, under the ballot (new ring version, round of
the value). Each proposer of that ring version has a higher ballot. Otherwise the mover runs an ordinary round.

A value is the list of its changes. Each answer to a client must continue all answers that came before its call.
The value of a page counts as an answer too.

    usage: register_pages.py [runs]

Exits with 1 if the rules show a violation, or if a mutant shows none.
"""
import sys
from collections import namedtuple
from random import Random

Value = namedtuple("Value", "round changes")
Row = namedtuple("Row", "promised accepted value")
Ring = namedtuple("Ring", "base version")
ZERO = (0, 0, 0)
EMPTY = Row(ZERO, ZERO, Value(0, ()))
NODES = "abcde"
MUTANTS = ("the latest value counts as chosen", "it keeps the round of its ballot", "it replaces a later ballot",
           "one new owner is enough", "proposers may stay below the value's round", "older rings are served",
           "the oldest list is enough")


class Run:
    def __init__(self, seed, mutant):
        self.random, self.mutant = Random(seed), mutant
        self.lists = {version: self.random.sample(NODES, 3) for version in (1, 2, 3)}
        self.newest = Ring(1, 1)
        self.rings = dict.fromkeys(NODES, self.newest)
        self.rows = dict.fromkeys(NODES, EMPTY)
        self.messages, self.known, self.is_wrong, self.pages = [], (), False, 0

    def in_force(self, ring):
        return range(ring.base, ring.version + 1)

    def is_majority(self, nodes, versions):
        return all(len(set(nodes) & set(self.lists[version])) >= 2 for version in versions)

    def ask(self, ring, vote, versions=None, is_enough=None):
        """Sends to the owners of these lists, and waits for a majority of each."""
        answers, versions = {}, versions or self.in_force(ring)
        nodes = sorted({node for version in versions for node in self.lists[version]})
        self.messages += [(node, ring, vote, answers) for node in nodes if self.random.random() < 0.9]
        while not (is_enough or self.is_majority)(answers, versions):
            yield
        return dict(answers)

    def deliver(self, node, ring, vote, answers):
        self.rings[node] = own = Ring(*map(max, self.rings[node], ring))
        if own != ring and self.mutant != "older rings are served":
            return
        first = min(version for version in self.in_force(ring) if node in self.lists[version])
        row = self.rows[node]
        if row.accepted[0] < first:
            row = EMPTY._replace(promised=row.promised)
        if changed := vote(row):
            self.rows[node] = answers[node] = changed

    def answer(self, before, changes):
        shorter, longer = sorted((self.known, changes), key=len)
        self.is_wrong |= len(changes) < len(before) or longer[:len(shorter)] != shorter
        self.known = longer

    def read(self, ring, _):
        before = self.known
        rows = yield from self.ask(ring, lambda row: row)
        if len({row.accepted for row in rows.values()}) == 1:
            self.answer(before, rows.popitem()[1].value.changes)

    def round(self, ring, name, changes=True):
        before, number = self.known, self.random.randint(1, 5)
        while True:
            ballot = (ring.version, number, name)
            rows = yield from self.ask(ring, lambda row, own=ballot: row._replace(promised=max(own, row.promised)))
            value = max(rows.values(), key=lambda row: row.accepted).value
            promised = max(row.promised for row in rows.values())
            is_above = value.round < number or self.mutant == "proposers may stay below the value's round"
            if promised == ballot and is_above:
                break
            number = max(value.round, promised[1]) + self.random.randint(1, 5)
        if changes:
            value = Value(number, (*value.changes, name))
        yield from self.ask(ring, lambda row: row.promised <= ballot and Row(ballot, ballot, value))
        self.answer(before, value.changes)

    def rewrite(self, ring, name):
        yield from self.round(ring, name, changes=False)

    def move(self, ring, name):
        if ring.base == ring.version:
            return
        rows = yield from self.ask(ring, lambda row: row)
        latest = max(rows.values(), key=lambda row: row.accepted)
        holders = [node for node, row in rows.items() if row.accepted == latest.accepted]
        number = latest.accepted[1] if self.mutant == "it keeps the round of its ballot" else latest.value.round
        ballot = (ring.version, number, 0)
        last = ring.base if self.mutant == "the oldest list is enough" else latest.accepted[0]
        is_chosen = self.is_majority(holders, range(ring.base, last + 1)) or self.mutant == "the latest value counts as chosen"

        def store(row):
            if row.accepted >= ballot and self.mutant != "it replaces a later ballot":
                return row
            return Row(max(row.promised, ballot), ballot, latest.value)

        if latest.accepted == ballot or (is_chosen and 0 < latest.accepted[0] < ring.version):
            self.answer((), latest.value.changes)
            is_enough = (lambda answers, _: answers) if self.mutant == "one new owner is enough" else None
            yield from self.ask(ring, store, [ring.version], is_enough)
            self.pages += 1
        elif latest.value.changes:
            yield from self.rewrite(ring, name)
        self.newest = self.newest._replace(base=max(self.newest.base, ring.version))

    def leave_proposals(self):
        """Their coordinators have died. Random steps rarely lead to these states."""
        drawn = self.random.random()
        if drawn < 0.25:
            for name, node in enumerate(self.lists[1][:2], 1):
                self.rows[node] = Row((1, name, name), (1, name, name), Value(name, (name,)))
            self.rows[self.lists[1][2]] = EMPTY._replace(promised=(1, 2, 2))
            self.newest = Ring(1, 2)
            self.rings = dict.fromkeys(NODES, self.newest)
        elif drawn < 0.5:
            self.lists = {1: "abc", 2: "bcd", 3: "cde"}
            self.rows["a"] = self.rows["b"] = Row((2, 50, 1), (2, 50, 1), Value(50, (1,)))
            self.rows["c"] = EMPTY._replace(promised=(2, 50, 1))
            # The first list has ended, and no node has heard of it yet.
            self.newest = Ring(2, 3)
            self.rings = dict.fromkeys(NODES, Ring(1, 3))
        elif drawn < 0.75:
            self.rows.update(dict.fromkeys(self.lists[1], Row((1, 50, 2), (1, 50, 2), Value(3, (1,)))))
            self.newest = Ring(1, 2)
            self.rings = dict.fromkeys(NODES, self.newest)

    def run(self):
        random, tasks, late = self.random, [], []
        self.leave_proposals()
        gossip_from = random.randrange(20)
        for step in range(3, 200):
            if random.random() < 0.01:
                self.newest = self.newest._replace(version=min(self.newest.version + 1, 3))
            if step > gossip_from and random.random() < 0.2:
                self.rings[random.choice(NODES)] = self.newest
            if not self.messages or random.random() < 0.05:
                start = random.choice((self.read, self.round, self.round, self.rewrite, self.move))
                tasks = [*tasks[-4:], start(self.rings[random.choice(NODES)], step)]
            else:
                late.append(self.messages.pop(random.randrange(len(self.messages))))
                self.deliver(*(late[-1] if random.random() < 0.85 else random.choice(late[-30:])))
            tasks = [task for task in tasks if next(task, True) is None]
        return self


def main():
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 5000
    failed = False
    for mutant in (*MUTANTS, None):
        pages, found = 0, None
        for seed in range(runs):
            run = Run(seed, mutant).run()
            pages += run.pages
            if run.is_wrong:
                found = seed
                break
        result = "no violation" if found is None else f"violated by seed {found}"
        print(f"{mutant or 'the rules':46} {pages:6} pages  {result}", flush=True)
        failed |= (found is None) != (mutant is None)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
