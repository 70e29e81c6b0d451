"""Faults that deliver requests late, or in one direction, to clients of the real library."""
import concurrent.futures
import contextlib
import functools
import time

from callers import LibrarySession, import_package
from relay import CLIENTS, REPLIES, REQUESTS, RelayedNode, Relay, cannot_send

# In the longer faults a call times out after 2 s, and its worker writes the key again.
SECONDS = (0.3, 1, 3, 5, 5)


class Delay:
    @staticmethod
    def between(session):
        del session


class Stall(Delay):
    """SIGSTOP of a minority, which continues with full socket buffers."""
    name, fault = "stall", "stalls"

    @staticmethod
    def session(run):
        import_package(run.library)
        return LibrarySession(run)

    @staticmethod
    def round(session):
        nodes, load = session.nodes, session.load
        victims = session.chance.sample(nodes, session.chance.randint(1, len(nodes) // 2))

        def fill(client, number):
            with contextlib.suppress(load.dynamo.Error):
                client.put(f"ballast:{number}", bytes(512 << 10), overwrite=True)

        with load.open_client(session.chance) as client, \
                concurrent.futures.ThreadPoolExecutor(12) as pool:
            for node in victims:
                node.pause()
            fills = [pool.submit(fill, client, number)
                     for number in range(session.chance.choice((0, 12)))]
            time.sleep(session.chance.choice(SECONDS))
            for node in victims:
                node.resume()
            for one in fills:
                one.result()
        session.progress(100)
        return len(victims)


class Held(Delay):
    """The relay holds the links of a shape, and then delivers everything."""
    shapes = ()

    @staticmethod
    def session(run):
        import_package(run.library)
        relay = Relay()
        return LibrarySession(run, functools.partial(RelayedNode, relay=relay), relay)

    @classmethod
    def round(cls, session):
        shape = session.chance.choice(cls.shapes)
        session.run.notes[f"{cls.name}: {shape.__name__.replace('_', ' ')}"] += 1
        session.relay.hold(shape(session.chance.choice(session.nodes), session.nodes))
        time.sleep(session.chance.choice(SECONDS))
        session.relay.heal()
        session.progress(100)
        return 1


# Each shape returns the links that are held around one node.

def cannot_hear(node, nodes):
    return [(other.name, node.name, REQUESTS) for other in nodes if other is not node]


def cannot_reach_one(node, nodes):
    return [(node.name, nodes[nodes.index(node) - 1].name, REQUESTS)]


def cannot_reply_to_clients(node, _nodes):
    return [(CLIENTS, node.name, REPLIES)]


def cut_from_clients(node, _nodes):
    return [(CLIENTS, node.name, REQUESTS), (CLIENTS, node.name, REPLIES)]


def cut_from_peers(node, nodes):
    return [(opener, target, direction)
            for opener, target, _ in cannot_send(node, nodes) + cannot_hear(node, nodes)
            for direction in (REQUESTS, REPLIES)]


def cut_from_all(node, nodes):
    return cut_from_clients(node, nodes) + cut_from_peers(node, nodes)


class OneWay(Held):
    name, fault = "one-way", "cuts"
    shapes = (cannot_send, cannot_send, cannot_hear, cannot_reach_one, cannot_reply_to_clients)


class Late(Held):
    name, fault = "late", "holds"
    shapes = (cut_from_clients, cut_from_peers, cut_from_all, cut_from_all)
