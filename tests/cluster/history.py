"""What calls of the library have returned, and whether the final state of their keys agrees.

    late     a call that has returned replaces no write that began after it (invariant 16)
    untrue   a write that was reported as not applied is never seen (17)
    back     a value stays away once a write with its put's context is acknowledged (21)
    undone   a put that was made in knowledge of a call is not replaced by that call (21)
    twice    a context wins once (19), and no addition or update is applied twice
    lost     an acknowledged change of a counter or a chain is in its final value
"""
import collections
import dataclasses
import threading

from ledger import FAILED, OK, UNKNOWN

# The addition number N of a counter adds BASE ** N, so each digit of the total counts one addition.
BASE = 4
MAX_ADDITIONS = 20


@dataclasses.dataclass
class Call:
    """A write. `number` is its place among those of its key."""
    kind: str
    number: int
    status: str = UNKNOWN
    context: bytes | None = None  # of a compare-and-set

    def __str__(self):
        return f"{self.kind} {self.number} {self.status}"


def numbers_in(values):
    """The values of registers and chains are the numbers of their writes."""
    return [int(word) for value in values for word in value.split()]


def judge_register(calls, final):
    """One writer has made all calls, one after the other."""
    shown = set(numbers_in(final))
    acknowledged = [call for call in calls if call.status == OK]
    if not acknowledged or acknowledged[-1].kind == "delete":
        return
    last = acknowledged[-1].number
    later = [call for call in calls[last:] if call.status != FAILED]
    if not any(call.kind == "delete" or call.number in shown for call in later):
        yield f"late: put {last} was acknowledged, and no later call has replaced it"


def judge_order(calls, final):
    """The second call has the context of a reader, who has seen the value of the first."""
    if [(call.kind, call.status) for call in calls[1:]] == [("put", OK)] and 1 not in numbers_in(final):
        yield "undone: put 1 was acknowledged, and only the call that it had replaced was left"


def judge_sequence(calls, final):
    """The second call has the context that the first has returned."""
    yield from judge_order(calls, final)
    if [call.status for call in calls] == [OK, OK] and 0 in numbers_in(final):
        yield f"back: {calls[1]} has replaced put 0"


def judge_applications(calls, counts):
    for call in calls:
        count = counts[call.number]
        if count > 1:
            yield f"twice: {call.kind} {call.number} was applied {count} times"
        elif count and call.status == FAILED:
            yield f"untrue: {call.kind} {call.number} was reported as not applied"
        elif not count and call.status == OK:
            yield f"lost: {call.kind} {call.number} was acknowledged"


def judge_counter(calls, final):
    total = sum(numbers_in(final))
    if not 0 <= total < BASE ** len(calls):
        yield "invented: the total has an addition that nobody has made"
    yield from judge_applications(calls, [total // BASE ** call.number % BASE for call in calls])


def judge_chain(calls, final):
    """Each write has appended its number to the value that it had read."""
    winners = collections.Counter(call.context for call in calls
                                  if call.kind == "compare-and-set" and call.status == OK)
    if any(count > 1 for count in winners.values()):
        yield "twice: several compare-and-sets with one context have succeeded"
    yield from judge_applications(calls, collections.Counter(numbers_in(final)))


JUDGES = {"register": judge_register, "counter": judge_counter, "chain": judge_chain,
          "order": judge_order, "sequence": judge_sequence}


class History:
    """Shared by all workers. A key is [PREFIX:]KIND:NAME, with a kind of JUDGES."""

    def __init__(self):
        self.lock = threading.Lock()
        self.calls = collections.defaultdict(list)
        self.seen = collections.defaultdict(set)
        self.counts = collections.Counter()
        self.violations = []

    def begin(self, key, kind, context=None, limit=None):
        """Returns None if the key has `limit` calls already."""
        with self.lock:
            calls = self.calls[key]
            if len(calls) == limit:
                return None
            calls.append(Call(kind, len(calls), context=context))
            return calls[-1]

    def finish(self, call, status):
        with self.lock:
            call.status = status
            self.counts[status] += 1

    def saw(self, key, values):
        """A read of a register or a chain."""
        with self.lock:
            self.seen[key].update(numbers_in(values))
            self.counts["reads"] += 1

    def judge(self, key, final):
        """Call it when all calls have returned and nothing is held back."""
        calls, kind = self.calls[key], key.split(":")[-2]
        found = list(JUDGES[kind](calls, final))
        if kind != "counter":
            self.saw(key, final)
        for number in sorted(self.seen[key]):
            if number >= len(calls) or calls[number].kind == "delete":
                found.append(f"invented: nobody has written {number}")
            elif calls[number].status == FAILED:
                found.append(f"untrue: {calls[number].kind} {number} was reported as not applied")
        self.violations += [f"{key}: {one}; it holds {final} after: {', '.join(map(str, calls))}"
                            for one in dict.fromkeys(found)]
