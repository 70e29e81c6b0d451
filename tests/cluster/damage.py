"""Damaged disks: flipped bits, zeroed blocks and cut files in the directories of stopped nodes.

Several nodes are damaged at once, whether or not earlier damage has been found. Meanwhile clients
go on. A reported loss is accepted, and the ledger excuses the keys of those partitions only.
"""
import os
import pathlib
import signal
import time

from cluster import Stuck, eventually
from session import Session
from wire import Ring


# Each way tells what it did, so that it can be done again by hand.

def flip_bit(path, place, bit):
    with open(path, "r+b") as file:
        file.seek(place)
        octet = file.read(1)[0]
        file.seek(place)
        file.write(bytes([octet ^ 1 << bit]))
    return f"bit {bit} of octet {place} ({octet:#04x})"


def flip_bits(path, chance, extent):
    return "flipped " + ", ".join(flip_bit(path, chance.randrange(extent), chance.randrange(8))
                                  for _ in range(chance.choice((1, 1, 3, 20))))


def zero_block(path, chance, extent):
    place = chance.randrange(extent) & ~4095
    with open(path, "r+b") as file:
        file.seek(place)
        file.write(bytes(4096))
    return f"zeroed 4096 octets at {place}"


def cut(path, chance, extent):
    left = chance.randrange(extent)
    os.truncate(path, left)
    return f"cut to {left} octets"


def used_octets(path):
    """A log is made longer than what is written to it; damage belongs where something is."""
    octets = pathlib.Path(path).read_bytes()
    return len(octets.rstrip(b"\0"))


# What is damaged with each engine: the files, how, and how often.
TARGETS = {
    "bdb": {
        "table": ("objects-*.db", (flip_bits, zero_block, cut), 45),
        "log": ("log.*", (flip_bits, zero_block, cut), 30),
        "high-water": ("high-water", (flip_bits, cut), 8),
        "own tables": ("[chn]*.db", (flip_bits, cut), 12),
        "pages in flight": ("pages-in-flight", (flip_bits, cut), 5),
    },
    "rocksdb": {
        "table": ("*.sst", (flip_bits, zero_block, cut), 45),
        "log": ("*.log", (flip_bits, zero_block, cut), 25),
        "high-water": ("high-water", (flip_bits, cut), 8),
        "keys of a table": ("*.keys", (flip_bits, zero_block, cut), 8),
        "manifest": ("MANIFEST-*", (flip_bits, cut), 8),
        "name of the manifest": ("CURRENT", (flip_bits, cut), 3),
        "copy of the manifest": ("manifest-copy", (flip_bits, cut), 3),
    },
}


class Damage:
    name, fault = "damage", "damages"

    @staticmethod
    def session(run):
        # These disks are bad ones, and are meant to be.
        options = ["--durability", run.chance.choice(("os", "sync")), "--set-aside-limit", "100000"]
        session = Session(run, run.chance.choice((3, 3, 4)), options,
                          kinds=("set", "cart", "recreate", "hot", "blind", "large"))
        session.tend = lambda: accept_losses(session)
        session.last = "nothing"
        return session

    @staticmethod
    def round(session):
        chance = session.chance
        nodes = chance.sample(session.nodes, chance.randint(1, len(session.nodes)))
        for node in nodes:
            stop(session, node)
        for node in nodes:
            (damage_own_file if chance.random() < 0.05 else damage)(session, node)
        for node in nodes:
            node.start()
        for node in nodes:
            node.must_start()
        session.progress(20)
        if chance.random() < 0.3:
            session.audit(everything=True)
        accept_losses(session)
        return len(nodes)

    @staticmethod
    def between(session):
        session.audit(everything=True)


def stop(session, node):
    """Half the time with its tables written out, so that damage to them meets data."""
    node.up = False
    if session.chance.random() < 0.6:
        node.process.send_signal(signal.SIGTERM)
        eventually(node.ended, f"{node.name} stops", pause=0.005)
    node.kill()
    node.reap()


def damage(session, node):
    targets = TARGETS[session.run.engine]
    shard = session.chance.choice(node.shards())
    paths = []
    while not paths:
        [what] = session.chance.choices(list(targets), [weight for *_, weight in targets.values()])
        pattern, ways, _ = targets[what]
        paths = [path for path in sorted(shard.glob(pattern)) if used_octets(path)]
    path = session.chance.choice(paths)
    way = session.chance.choice(ways)
    done = way(path, session.chance, used_octets(path))
    session.last = f"{shard.name}/{path.name} of {node.name} {done}"
    with open(os.path.join(session.directory, "damages"), "a", encoding="utf-8") as file:
        file.write(f"{time.strftime('%H:%M:%S', time.gmtime())} {session.last}\n")
    session.run.notes[f"damaged: {what}, {way.__name__.replace('_', ' ')}"] += 1


def damage_own_file(session, node):
    """One copy of the ring or the identity, which the next start restores from the other."""
    name = session.chance.choice(("ring", "identity")) + session.chance.choice(("", ".copy"))
    path = os.path.join(node.directory, name)
    session.last = f"{path} {flip_bits(path, session.chance, os.path.getsize(path))}"
    session.run.notes["damaged: a copy of the ring or the identity"] += 1


def accept_losses(session):
    """Does what an operator would; returns whether there was a loss."""
    cluster = session.cluster
    for node in cluster.up_nodes():
        if node.ended():
            raise Stuck(f"{node.name} does not stay up")
        losses = cluster.told(node, "lost").get("partitions")
        if losses and (state := cluster.told(node, "ring").get("state")):
            cluster.told(node, "accept_loss", partitions=losses)
            ring, lost = Ring(state), {loss["partition"] for loss in losses}
            session.ledger.excuse(lambda key: ring.partition_of(key) in lost)
            session.run.notes["lost partitions accepted"] += len(lost)
            return True
    return False
