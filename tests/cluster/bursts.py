"""More puts than the disks can take, beside the usual clients of the real library.

The surplus is refused as overloaded and not applied, and the refusals end after the burst.
history.py judges the keys of the burst like all others.
"""
import asyncio
import collections
import itertools
import time

import slow_disk
from callers import LibrarySession, import_package
from cluster import Node, eventually
from ledger import FAILED, OK, UNKNOWN

DISK_BYTES_PER_SECOND = 1_000_000
# The value of a key's first write, as history.py reads it. A disk takes 50 of them in a second.
VALUE = "0".ljust(20_000)
RATES = (250, 500)
SECONDS = (2, 3, 5)
CLIENTS = 4
# A write that has begun can still time out, when the machine leaves a daemon no processor.
MAX_OTHER_ERRORS = 0.01


async def offer(session, rate, seconds):
    """Starts puts at the rate, whatever becomes of them."""
    load, history = session.load, session.ledger

    async def put(client):
        key = f"burst:register:{next(session.burst_keys)}"
        call = history.begin(key, "put")
        try:
            await client.put(key, VALUE, timeout=2)
        except load.dynamo.Error as error:
            load.refusals[f"put of a burst: {error.code}"] += 1
            history.finish(call, FAILED if error.applied == "no" else UNKNOWN)
        else:
            history.finish(call, OK)

    clients = [load.dynamo.AsyncClient(load.seeds) for _ in range(CLIENTS)]
    began = time.monotonic()
    async with asyncio.TaskGroup() as puts:
        for number in range(rate * seconds):
            await asyncio.sleep(began + number / rate - time.monotonic())
            puts.create_task(put(clients[number % CLIENTS]))
    for client in clients:
        client.close()


def errors_so_far(session):
    """Counts the errors of all writes by kind and code. Conflicts are answers, and left out."""
    return collections.Counter({name: count for name, count in session.load.why().items()
                                if not name.endswith((": conflict", ": exists"))})


def writes_succeed(session):
    before = errors_so_far(session)
    session.progress(100)
    return errors_so_far(session) == before


def judge(errors, unknown):
    """Yields what is wrong with the errors of a burst and its wake. `unknown` may be applied."""
    refused = sum(count for name, count in errors.items() if name.endswith(": busy"))
    if not refused:
        yield f"burst: nothing was refused: {dict(errors)}"
    elif max(unknown, errors.total() - refused) > MAX_OTHER_ERRORS * errors.total():
        yield f"burst: too many errors are no refusals, and {unknown} may be applied: {dict(errors)}"


class Burst:
    name, fault = "burst", "bursts"

    @staticmethod
    def session(run):
        import_package(run.library)

        def node_with_slow_disk(cluster, number):
            node = Node(cluster, number)
            node.environment = slow_disk.environment(run.daemon.parent)
            return node

        session = LibrarySession(run, node_with_slow_disk, durability="sync")
        session.burst_keys = itertools.count()
        return session

    @staticmethod
    def round(session):
        errors, unknown = errors_so_far(session), session.ledger.counts[UNKNOWN]
        with slow_disk.limited_bandwidth(session.directory, DISK_BYTES_PER_SECOND):
            asyncio.run(offer(session, session.chance.choice(RATES), session.chance.choice(SECONDS)))
            eventually(lambda: writes_succeed(session),
                       lambda: f"writes succeed after the burst: {session.load.why()}")
        session.found += judge(errors_so_far(session) - errors, session.ledger.counts[UNKNOWN] - unknown)
        return 1

    @staticmethod
    def between(session):
        del session
