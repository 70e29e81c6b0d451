#!/usr/bin/env python3
"""restores: random model checks of three rules that keep a register right when a disk or a clock goes back.

  Retries    a call without an id looks for the last value that it has proposed, until something is chosen
  Snapshots  the tombstone of the ordinary record voids an older register, and is removed only with it
  Marks      a forgotten time that no member's clock has reached is lowered, and covers all calls from the future

Each model has one key and three owners. A mutant lacks one rule.

    usage: restores.py [runs]

Exits with 1 if the unmutated rules show a violation, or if a mutant shows none.
"""
import sys
from collections import namedtuple
from copy import deepcopy
from random import Random

OWNERS = range(3)


class Retries:
    """Three callers change the key once each, through CASPaxos. Messages are late or lost.

    A value is the tuple of its changes; a coordinator sees only the last REMEMBERED of them.
    """
    MUTANTS = ("stops looking when its value was displaced",)
    REMEMBERED = 3
    Change = namedtuple("Change", "caller ballot")

    class Caller:
        def __init__(self, number, creates):
            self.number, self.creates, self.sent, self.is_sent, self.told = number, creates, None, False, None
            self.ballot, self.answers, self.accepted, self.value, self.outcome = 0, {}, set(), None, None

    def __init__(self, random, mutant):
        self.random, self.mutant, self.ballots, self.messages = random, mutant, 0, []
        self.promised, self.held, self.votes, self.chosen = [0] * 3, [(0, ())] * 3, {}, (0, ())
        self.callers = [self.Caller(number, random.random() < .5) for number in OWNERS]

    def begin(self, caller):
        self.ballots += 1
        caller.ballot, caller.answers, caller.accepted, caller.value = self.ballots, {}, set(), None
        self.messages += [(self.promise, caller, voter, caller.ballot) for voter in OWNERS]

    def promise(self, caller, voter, ballot):
        if ballot > self.promised[voter]:
            self.promised[voter] = ballot
            self.messages.append((self.on_promise, caller, voter, ballot, self.held[voter]))

    def on_promise(self, caller, voter, ballot, held):
        if ballot != caller.ballot or caller.value is not None or caller.told:
            return
        caller.answers[voter] = held
        if len(caller.answers) == 2:
            caller.value, caller.outcome = self.decide(caller, max(caller.answers.values())[1])
            self.messages += [(self.accept, caller, other, ballot, caller.value) for other in OWNERS]

    def decide(self, caller, found):
        sent = None if self.mutant and not caller.is_sent else caller.sent
        known = ((None,) + found)[-self.REMEMBERED:]
        caller.is_sent = True
        if sent and sent[-1] in known:
            return found, "ok"
        if sent and ((None,) + sent)[-2] not in known:
            caller.told = "unknown"
            return found, None
        if sent and sent[:-1] == found:
            return sent, "ok"
        if caller.creates and found:
            caller.is_sent = False
            return found, "not applied"
        caller.sent = found + (self.Change(caller.number, caller.ballot),)
        return caller.sent, "ok"

    def accept(self, caller, voter, ballot, value):
        if ballot >= self.promised[voter]:
            self.promised[voter], self.held[voter] = ballot, (ballot, value)
            self.votes[ballot] = self.votes.get(ballot, 0) + 1
            if self.votes[ballot] == 2:
                self.chosen = max(self.chosen, (ballot, value))
            self.messages.append((self.on_accept, caller, voter, ballot))

    def on_accept(self, caller, voter, ballot):
        if ballot == caller.ballot and not caller.told:
            caller.accepted.add(voter)
            if len(caller.accepted) == 2:
                caller.told = caller.outcome

    def run(self):
        for _ in range(300):
            waiting = [caller for caller in self.callers if not caller.told]
            if waiting and (not self.messages or self.random.random() < .08):
                self.begin(self.random.choice(waiting))
            elif self.messages:
                action, *arguments = self.messages.pop(self.random.randrange(len(self.messages)))
                if self.random.random() > (.6 if action == self.accept else .1):
                    action(*arguments)
        for caller in self.callers:
            times = sum(change.caller == caller.number for change in self.chosen[1])
            if times > 1 or (caller.told, times) in (("ok", 0), ("not applied", 1)):
                return f"told {caller.told}, applied {times} times"
        return None


class Snapshots:
    """The key is written and deleted, both kinds of GC run, and the first owner returns to snapshots of its disk.

    Every change reaches all registers: an owner that forgets the only vote for it is outside the guarantee.
    """
    MUTANTS = ("the tombstones of other owners are ignored", "an owner ignores its own tombstone",
               "tombstone GC leaves the register")
    LAG = 4
    State = namedtuple("State", "round is_deleted")
    NONE = State(0, True)

    class Disk:
        def __init__(self, none):
            self.ballot, self.register, self.record, self.since, self.fence = 0, none, none, 0, 0

    def __init__(self, random, mutant):
        self.random, self.mutant, self.round, self.truth = random, mutant, 0, self.NONE
        self.disks = [self.Disk(self.NONE) for _ in OWNERS]
        self.snapshot = deepcopy(self.disks[0])

    def publish(self, disk, state):
        if state.round > disk.record.round:
            disk.record, disk.since = state, disk.fence

    @staticmethod
    def is_void(register, record):
        return record.is_deleted and record.round > register.round

    def answer(self, disk):
        is_void = self.is_void(disk.register, disk.record) and self.mutant != self.MUTANTS[1]
        return (0, self.NONE) if is_void else (disk.ballot, disk.register)

    def read(self):
        majority = self.random.sample(self.disks, 2)
        found = max(map(self.answer, majority))[1]
        for disk in majority:
            if self.answer(disk)[1] == self.NONE and self.is_void(found, disk.record) and self.mutant != self.MUTANTS[0]:
                return self.NONE
        return found

    def change(self):
        self.round += 1
        self.truth = self.State(self.round, not self.truth.is_deleted)
        for disk in self.disks:
            disk.ballot, disk.register = self.round, self.truth
            if disk is self.disks[1] or self.random.random() < .8:
                self.publish(disk, self.truth)

    def remove_registers(self):
        if self.truth.is_deleted and all(disk.register == self.truth for disk in self.disks):
            for disk in self.disks:
                self.publish(disk, disk.register)
                disk.ballot, disk.register = 0, self.NONE

    def anti_entropy(self):
        source, target = self.random.sample(self.disks, 2)
        self.publish(target, source.record)

    def tombstone_gc(self):
        record = self.disks[0].record
        is_due = all(disk.record == record and disk.since + self.LAG <= disk.fence for disk in self.disks)
        for disk in self.disks:
            if is_due and record.is_deleted and self.random.random() < .9:
                if self.is_void(disk.register, record) and self.mutant != self.MUTANTS[2]:
                    disk.ballot, disk.register = 0, self.NONE
                disk.record = self.NONE
            disk.fence += 1

    def take_snapshot(self):
        self.snapshot = deepcopy(self.disks[0])

    def restore(self):
        """A node that is two fence numbers behind drops its data, and copies that of the others."""
        is_outdated = self.snapshot.fence + 2 <= self.disks[1].fence
        self.disks[0] = deepcopy(self.disks[1] if is_outdated else self.snapshot)
        self.disks[0].fence = self.disks[1].fence

    def run(self):
        steps = (self.change, self.remove_registers, self.anti_entropy, self.tombstone_gc, self.take_snapshot, self.restore)
        # Chance alone seldom gets as far as tombstone GC after a restore, so each run begins with one.
        plan = [self.change, self.take_snapshot, self.change, self.remove_registers, self.restore]
        for _ in range(12):
            plan += self.random.choices(steps, [self.random.choice((0, .1, 1)) + .01 for _ in steps], k=8)
        for step in plan:
            step()
            if self.truth.is_deleted and not self.read().is_deleted:
                return "a deleted value is back"
        return None


class Marks:
    """Calls are applied, forgotten and resent, while one clock is wrong, or all are fast for a while. Times in seconds.

    A coordinator's time is the median. A client may have its time from a single wrong clock.
    """
    MUTANTS = ("a mark is never lowered", "a call from the future counts as new", "a node lowers by its own clock")
    KEPT_FOR, TOLERANCE, MAX_AHEAD, HOUR, LONGEST_CALL = 3, 5, .5, 3600, 20

    def __init__(self, random, mutant):
        self.random, self.mutant, self.now, self.errors = random, mutant, 100000., [0] * 3
        self.listed, self.forgotten, self.applied, self.open = [], 0, set(), []

    def time(self):
        return self.now + sorted(self.errors)[1]

    def write(self, call):
        self.applied.add(call)
        while self.listed and (len(self.listed) > 3 or self.listed[0][0] < self.time() - self.KEPT_FOR):
            self.forgotten = max(self.forgotten, self.listed.pop(0)[0])
        self.listed.append(call)
        latest = self.now + (self.random.choice if self.mutant == self.MUTANTS[2] else max)(self.errors)
        if self.forgotten > latest + self.TOLERANCE and self.mutant != self.MUTANTS[0]:
            self.forgotten = latest

    def is_unknown(self, call):
        began, sent = call
        arrived = self.time() + self.random.random()
        is_ahead = began + self.now - sent > arrived + self.MAX_AHEAD and self.mutant != self.MUTANTS[1]
        return began <= self.forgotten or (self.forgotten and is_ahead)

    def step(self):
        self.now += .01 + self.random.random()
        self.open = [call for call in self.open if call[1] > self.now - self.LONGEST_CALL]
        if self.open and self.random.random() < .4:
            call = self.open.pop(self.random.randrange(len(self.open)))
            if call not in self.listed and not self.is_unknown(call):
                if call in self.applied:
                    return "a call is applied twice"
                self.write(call)
        else:
            self.open.append((self.now + self.random.choice(self.errors), self.now))
            if self.random.random() < .7:
                self.write(self.open[-1])
        return None

    def run(self):
        one_wrong = ([0, 0, self.HOUR], [0, -self.HOUR, 0], [0, 0, 0])
        for errors in (*self.random.choices(one_wrong + ([self.HOUR] * 3,), k=3), [0] * 3):
            self.errors, until = errors, self.now + self.LONGEST_CALL
            while self.now < until:
                if violation := self.step():
                    return violation
        self.now += .01
        return "a new call is unknown, and all clocks are right" if self.is_unknown((self.now, self.now)) else None


def main():
    runs = int(sys.argv[1]) if len(sys.argv) > 1 else 5000
    status = 0
    for model in (Retries, Snapshots, Marks):
        for mutant in (None, *model.MUTANTS):
            outcomes = ((seed, model(Random(seed), mutant).run()) for seed in range(runs))
            found = next((f"seed {seed}: {violation}" for seed, violation in outcomes if violation), None)
            is_right = bool(found) == bool(mutant)
            print(f"{model.__name__:10} {mutant or 'unmutated':45} {found or 'no violation'}{'' if is_right else '  FAILED'}")
            status |= not is_right
    return status


if __name__ == "__main__":
    sys.exit(main())
