"""Workers that call the real library with its default options, and the session that judges them."""
import collections
import importlib
import itertools
import os
import pathlib
import random
import sys
import threading

from cluster import Node, eventually
from history import BASE, MAX_ADDITIONS, History
from ledger import FAILED, OK, UNKNOWN
from run import Skip
from session import Session
from support import Programs, clean_environment

CONSISTENT = "consistent:"
THINK_SECONDS = 0.05  # before each call; it sets the load
MAX_CHAIN = 30


def import_package(library):
    if not library.is_file():
        raise Skip(f"no {library}; build the target dynamo_shared, or say --library FILE")
    environment = clean_environment(DYNAMO_LIBRARY=str(library.resolve()))
    for name in os.environ.keys() - environment.keys():
        del os.environ[name]
    os.environ.update(environment)
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "libdynamo/python"))
    return importlib.import_module("dynamo")


class Caller:
    """One worker, with a client of its own."""

    def __init__(self, load, number, seed):
        self.load, self.history = load, load.history
        self.chance = random.Random(f"{seed}/caller/{number}")
        self.names = (f"{number}.{count}" for count in itertools.count())
        self.client = load.open_client(self.chance)

    def run(self, workload, prefix):
        try:
            while not self.load.ending.is_set():
                # A new client knows nothing of the nodes and their clocks.
                if self.chance.random() < 0.02:
                    self.client = self.load.open_client(self.chance)
                workload(self, prefix)
        except Exception as error:  # a worker that dies unseen would make the run say nothing
            self.load.errors.append(f"worker: {workload.__name__}: {error!r}")
            raise
        finally:
            self.client.close()

    def write(self, call, action):
        """Returns whether the write was acknowledged."""
        self.load.ending.wait(THINK_SECONDS)
        try:
            action()
            status = OK
        except self.load.dynamo.Error as error:
            status = {"no": FAILED, "maybe": UNKNOWN, "yes": UNKNOWN}[error.applied]
            self.load.refusals[f"{call.kind}: {error.code}"] += 1
        self.history.finish(call, status)
        return status == OK

    def read(self, key):
        self.load.ending.wait(THINK_SECONDS)
        try:
            got = self.client.get(key)
        except self.load.dynamo.Error:
            return None
        self.history.saw(key, got.values)
        return got

    def put(self, key):
        call = self.history.begin(key, "put")
        return self.write(call, lambda: self.client.put(key, str(call.number)))

    def register(self, prefix):
        """Writes a key a few times, then leaves it: more writes would hide what a late one did."""
        key = f"{prefix}register:{next(self.names)}"
        for step in range(self.chance.randint(1, 3)):
            if step and self.chance.random() < 0.5:
                done = self.write(self.history.begin(key, "delete"), lambda: self.client.delete(key))
            else:
                done = self.put(key)
            if not done:
                self.read(key)
                break
        any(self.put(key) for _ in range(3))

    def sequence(self, prefix):
        """Puts a key, and replaces or deletes the value with the context of that put."""
        key, contexts = f"{prefix}sequence:{next(self.names)}", []
        if self.write(self.history.begin(key, "put"), lambda: contexts.append(self.client.put(key, "0"))):
            self.replace(key, contexts[0])

    def replace(self, key, context):
        if self.chance.random() < 0.5:
            self.write(self.history.begin(key, "delete"), lambda: self.client.delete(key, context=context))
        else:
            self.write(self.history.begin(key, "put"), lambda: self.client.put(key, "1", context=context))

    def order(self, prefix):
        """Puts a key for which payment() waits."""
        key = f"{prefix}order:{next(self.names)}"
        call = self.history.begin(key, "put")
        self.load.open_orders.add(key)
        self.write(call, lambda: self.client.put(key, "0"))
        self.load.open_orders.discard(key)

    def payment(self, _prefix):
        """Replaces the value of a put that has not returned yet."""
        self.load.ending.wait(THINK_SECONDS)
        for key in list(self.load.open_orders):
            got = self.read(key)
            if got and got.values == [b"0"] and len(self.history.calls[key]) == 1:
                self.replace(key, got.context)

    def counter(self, prefix):
        key, call = self.load.shared_call(f"{prefix}counter", "add", MAX_ADDITIONS)
        self.write(call, lambda: self.client.add(key, BASE ** call.number))

    def chain(self, prefix):
        """Appends to a value for which the workers compete."""
        key, call = self.load.shared_call(f"{prefix}chain", "compare-and-set", MAX_CHAIN)

        def appended(old):
            return (old or b"") + b" %d" % call.number

        if self.chance.random() < 0.2:
            call.kind = "update"
            self.write(call, lambda: self.client.update(key, appended))
        elif got := self.read(key):
            # There are two ways to expect that a key is absent.
            call.context = got.context if got.values or self.chance.random() < 0.5 else None
            self.write(call, lambda: self.client.compare_and_set(key, appended(got.value()),
                                                                 call.context))
        else:
            self.history.finish(call, FAILED)


WORKERS = (6 * [(Caller.register, "")] + [(Caller.register, CONSISTENT), (Caller.counter, "")]
           + 2 * [(Caller.counter, CONSISTENT), (Caller.chain, CONSISTENT)]
           + 3 * [(Caller.sequence, ""), (Caller.order, "")] + [(Caller.payment, "")])


class Callers:
    """The load of a LibrarySession."""

    def __init__(self, dynamo, seeds, history, seed):
        self.dynamo, self.seeds, self.history = dynamo, seeds, history
        self.ending = threading.Event()
        self.errors = []
        self.open_orders = set()
        self.refusals = collections.Counter()
        self.current = collections.Counter()  # the number of the shared key of each workload
        self.threads = [threading.Thread(target=Caller(self, number, seed).run, args=worker,
                                         daemon=True) for number, worker in enumerate(WORKERS)]

    def open_client(self, chance):
        return self.dynamo.Client(chance.sample(self.seeds, len(self.seeds)))

    def shared_call(self, name, kind, limit):
        """Begins a call on the key that the workers of a workload share; returns both."""
        for number in itertools.count(self.current[name]):
            self.current[name] = number
            if call := self.history.begin(f"{name}:{number}", kind, limit=limit):
                return f"{name}:{number}", call
        raise AssertionError("unreachable")

    def start(self):
        for thread in self.threads:
            thread.start()
        return self

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join(60)
        if any(thread.is_alive() for thread in self.threads):
            self.errors.append("a call of the library does not return")

    def acknowledged(self):
        return self.history.counts[OK]

    def why(self):
        return dict(self.refusals)


class LibrarySession(Session):
    """Its keys are judged once, at its end. It closes `relay`."""

    def __init__(self, run, make_node=Node, relay=None, durability="os"):
        super().__init__(run, run.chance.choice((3, 5)), ["--durability", durability],
                         make_node=make_node, loops=(1, 1, 1, 2))
        self.relay = relay
        self.ledger = History()

    def __exit__(self, *failure):
        try:
            return super().__exit__(*failure)
        finally:
            if self.relay:
                self.relay.close()

    def make_load(self):
        dynamo = import_package(self.run.library)
        tools = Programs(os.path.dirname(self.cluster.daemon), self.directory, DYN_TIMEOUT="20s",
                         DYN_SEEDS=self.nodes[0].client_address)
        eventually(lambda: tools.run("dyn-ring", "prefix", CONSISTENT, "--consistent").returncode == 0,
                   "the prefix is consistent", pause=0.2)
        return Callers(dynamo, [node.advertised for node in self.nodes], self.ledger,
                       f"{self.run.seed}/{self.number}")

    def conclude(self):
        self.progress(20)
        self.load.stop()
        self.found += self.load.errors
        self.run.notes.update({f"library: {name}": count for name, count in self.load.why().items()})
        keys = list(self.ledger.calls)
        self.settle([key.encode() for key in keys if not key.startswith(CONSISTENT)])
        with self.load.open_client(self.chance) as client:
            for key in keys:
                got = eventually(lambda key=key: self.final_read(client, key), f"a read of {key}")
                self.ledger.judge(key, got.values)

    def final_read(self, client, key):
        try:
            return client.get(key)
        except self.load.dynamo.Error:
            return None
