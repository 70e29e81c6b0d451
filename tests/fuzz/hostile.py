#!/usr/bin/python3
"""A hostile client, a hostile peer and a stranger on the port, against three real daemons.

    usage: hostile.py BIN [--seed N] [--attacks N] [--seconds S] [--rate N] [--memory MIB]
                          [--only KIND] [--most-ratio X]

Ends when so many attacks were made or so much time has passed. Attack number i of a seed is the
same in every run but for the identities that the cluster gave itself. The daemons have to stay
alive, keep their memory bounded and serve an honest client, whose data has to stay what it was.

With --seconds, honest reads are timed too. The attacks take most of two cores, which delays every
process of the machine. So the reads go to a second cluster as well, which nobody attacks, and the
two are compared.

Nobody is authenticated, so a client may write any key and a peer may do anything that is well
formed and of this cluster. Hence no attack names an honest key; and as a peer, ring states are sent
damaged or of other clusters only, for a sound one of this cluster would rightly be obeyed.
"""
import argparse
import contextlib
import glob
import json
import os
import random
import signal
import socket
import struct
import subprocess
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "interop"))

import msgpack
import zmq

from dynamo_client import BLIND, Client, Failure, values_of
from mutations import LENGTHS, NUMBERS, changed, packed, some_object
from real_cluster import PATIENCE, Cluster, eventually

HONEST_KEYS = 60
ATTACKS_BETWEEN_LOOKS = 200
ENDLESS = 10**9
MEGABYTE = 1 << 20
GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00NULL" + bytes(16) + b"\x00" + bytes(31)
READY = b"\x04\x1c\x05READY\x0bSocket-Type\x00\x00\x00\x06DEALER"


# -------------------------------------------------------------------------------------- attackers

def greeted(connection):
    """The connection after a handshake. An attack that the daemon refuses here would test nothing."""
    connection.sendall(GREETING + READY)
    with connection.makefile("rb") as answer:
        answer.read(len(GREETING))
        answer.read(int.from_bytes(answer.read(2)[1:]))
        connection.sendall(b"\x04\x07\x04PING\0\0")
        assert answer.read(7).endswith(b"PONG"), "the daemon has accepted the handshake"
    return connection


def large_get():
    header, body = msgpack.packb([0, 1, "get", {}]), msgpack.packb({"key": b"hostile:large"})
    return b"\x01\x04DYN1\x01%c%s\x00%c%s" % (len(header), header, len(body), body)


class Attackers:
    """One socket for each port and role; `attack` makes one attack of a number."""

    def __init__(self, cluster, seed, only=""):
        self.seed = seed
        self.client_addresses = cluster.addresses
        honest = Client(cluster.addresses[0])
        self.state = honest.ask("ring")["state"]
        # One of this cluster, but of a key that nobody reads.
        honest.put(b"hostile:0", b"seen", mode=BLIND)
        self.token = honest.get(b"hostile:0")["context"]
        honest.put(b"hostile:large", bytes(MEGABYTE), mode=BLIND)
        honest.close()
        tree = msgpack.unpackb(self.state)
        self.cluster_id = tree[1]
        members = msgpack.unpackb(tree[4][-1])[6]
        self.ids = [member[0] for member in members]
        self.peer_addresses = [member[5] for member in members]
        # The hostile peer's own port: the daemons connect to the address that a peer names.
        self.port = socket.create_server(("127.0.0.1", 0))
        self.own_address = "127.0.0.1:%d" % self.port.getsockname()[1]
        self.context = zmq.Context()
        self.clients = [self.dealer(address) for address in self.client_addresses]
        self.peers = [self.dealer(address) for address in self.peer_addresses]
        self.sent = []  # for replays
        self.raw = []  # connections that are left open for a while
        self.crowd = []
        self.stalled = []
        self.deaf = []  # sockets that ask and never read
        self.kinds = [(kind, weight) for kind, weight in [
            (self.as_client, 45), (self.as_peer, 35), (self.replay, 8), (self.misshapen, 8),
            (self.garbage, 3), (self.unfinished, 0.5), (self.oversize, 0.5),
            (self.ask_and_not_read, 0.5), (self.ask_and_hang_up, 0.5), (self.crowd_in, 0.5),
            (self.stall, 0.1)]
            if only in ("", kind.__name__)]

    def dealer(self, address):
        dealer = self.context.socket(zmq.DEALER)
        dealer.linger = 0
        dealer.sndtimeo = 5000
        dealer.rcvhwm = 100
        dealer.connect(f"tcp://{address}")
        return dealer

    def close(self):
        for connection in [self.port, *self.raw, *self.crowd, *self.stalled]:
            connection.close()
        self.context.destroy(linger=0)

    def attack(self, number):
        chance = random.Random(f"{self.seed}:{number}")
        chance.choices(*zip(*self.kinds))[0](chance)

    def send(self, dealer, frames, keep=True):
        try:
            dealer.send_multipart(frames)
        except zmq.Again:
            return  # cut, and not connected again yet
        if keep and sum(map(len, frames)) < 65536:
            self.sent = self.sent[-199:] + [(dealer, frames)]
        while dealer.poll(0):
            dealer.recv_multipart()

    # ------------------------------------------------------------------------------- as a client

    def client_body(self, chance):
        key = b"hostile:%d" % chance.randrange(50)
        token = chance.choice([b"", self.token, self.token[:-1], chance.randbytes(69),
                               self.token[:20] + chance.randbytes(8) + self.token[28:]])
        write = {"key": key, "mode": chance.randrange(3), "context": token,
                 "w": chance.randrange(4), "observe_r": chance.randrange(4)}
        return chance.choice([
            ("hello", {"client": "x"}), ("get", {"key": key, "r": chance.randrange(5)}),
            ("put", dict(write, value=chance.randbytes(chance.choice(LENGTHS)))),
            ("put", dict(write, value=b"v", overwrite=True, if_absent=True, trace=True)),
            ("del", write), ("state", {"key": key, "r": chance.randrange(5)}),
            ("merge", {"key": key, "w": chance.randrange(4), "state": chance.choice(
                [b"", chance.randbytes(40), some_object(chance)])}), ("ring", {}), ("stats", {}), ("status", {}), ("peek", {"key": key}),
            ("keys", {"partition": chance.randrange(20), "prefix": b"hostile:",
                      "first": chance.randbytes(9), "limit": chance.choice(NUMBERS[:8])}),
            ("plan", {}), ("commit", {"plan": "p-%08x" % chance.getrandbits(32)}),
            ("nonsense", {"key": key})])

    def client_pair(self, chance):
        op, body = self.client_body(chance)
        meta = chance.choice([{}, {"timeout_ms": chance.choice([0, 1, 300])},
                              {"cluster": chance.choice([self.cluster_id, chance.randbytes(16)])}])
        header = [0, chance.choice([1, 2, 2**53, chance.getrandbits(50)]), op, meta]
        what = chance.randrange(4)
        if what == 0:
            header = changed(header, chance)
        if what <= 2:
            body = changed(body, chance)
        return packed(header, chance), packed(body, chance)

    def as_client(self, chance):
        if chance.random() < 0.2:
            parts = [part for _ in range(chance.choice([0, 1, 3, 40]))
                     for part in self.client_pair(chance)]
            if chance.random() < 0.3:
                parts = changed(parts, chance)
            frames = [b"DYN1", msgpack.packb([0, 0, "batch", {}]), packed(parts, chance)]
        else:
            frames = [b"DYN1", *self.client_pair(chance)]
        ports = self.clients if chance.random() < 0.95 else self.peers
        self.send(chance.choice(ports), frames)

    # --------------------------------------------------------------------------------- as a peer

    def peer_message(self, chance):
        key = b"hostile:%d" % chance.randrange(50)
        row = chance.randbytes(8) + key
        number = chance.choice([0, 1, chance.getrandbits(63)])
        partition = chance.randrange(20)
        owner = chance.choice([b"", self.ids[0], self.ids[1], chance.randbytes(16), b"short"])
        item = [row, chance.choice([b"", chance.randbytes(16)])]
        return chance.choice([
            lambda: [0, number, key],
            lambda: [1, number, chance.randrange(6), some_object(chance)],
            lambda: [2, number, owner, key, some_object(chance)],
            lambda: [3, number, chance.randrange(6)],
            lambda: [4, number, chance.getrandbits(64), chance.choice(NUMBERS[:12]), "put",
                     msgpack.packb({"key": key, "value": b"v"})],
            lambda: [5, number, chance.randrange(80), "put", msgpack.packb({"context": b""})],
            lambda: [6, number], lambda: [7, number],
            lambda: [8, chance.choice([b"", chance.randbytes(32), b"x"])],
            lambda: [9, self.forged_ring(chance), chance.choice([True, False])],
            lambda: [10, number, partition, b"", b"", [item] * chance.choice([0, 1, 2])],
            lambda: [11, number, 0, [row], b"", [[key, some_object(chance)]]],
            lambda: [chance.choice([12, 99, 2**64 - 1]), number]])()

    def forged_ring(self, chance):
        """This cluster's state, spoilt; or another cluster's."""
        tree = msgpack.unpackb(self.state)
        how = chance.randrange(5)
        if how == 0:
            tree[1] = chance.randbytes(16)
        elif how == 1:
            # Far ahead, without a line of parents.
            epoch = msgpack.unpackb(tree[4][-1])
            epoch[1] += chance.choice([1, 1000, 2**40])
            tree[4].append(msgpack.packb(epoch))
        elif how == 2:
            tree[4] = tree[4] * chance.choice([2, 100])
        elif how == 3:
            epoch = changed(msgpack.unpackb(tree[4][-1]), chance)
            # What was hit may be a time, which anybody may set in an epoch that he made.
            tree[4][-1] = packed(epoch, chance)
            tree[1] = tree[1][:-1]
        else:
            at = chance.randrange(len(self.state))
            return self.state[:at] + chance.randbytes(1) + self.state[at + 1:]
        return msgpack.packb(tree)

    def as_peer(self, chance):
        to = chance.randrange(len(self.peers))
        sender = chance.choice(self.ids + [chance.randbytes(16)])
        envelope = [chance.choices([self.cluster_id, chance.randbytes(16), b""], [8, 1, 1])[0],
                    sender, chance.choice([self.ids[to], self.ids[to], b"", chance.randbytes(16)]),
                    self.own_address, chance.getrandbits(64), chance.choice([2, 1, 10**6]),
                    chance.getrandbits(32)]
        messages = [self.peer_message(chance) for _ in range(chance.choice([0, 1, 1, 2, 30]))]
        header = [3, 0, "peer", envelope]
        what = chance.randrange(4)
        octets = b""
        while msgpack.packb(self.own_address) not in octets:  # damage would name somebody else's
            octets = packed(changed(header, chance) if what == 0 else header, chance)
        if what == 1:
            messages = changed(messages, chance)
        ports = self.peers if chance.random() < 0.95 else self.clients
        self.send(ports[to], [b"DYN1", octets, packed(messages, chance)])

    # ----------------------------------------------------------------------------- on either port

    def replay(self, chance):
        if self.sent:
            dealer, frames = chance.choice(self.sent)
            for _ in range(chance.choice([1, 10])):
                self.send(dealer, frames, keep=False)

    def misshapen(self, chance):
        frames = [chance.choice([b"", b"DYN1", b"DYN2", chance.randbytes(5)])
                  for _ in range(chance.choice([1, 2, 4, 5, 40, 1000]))]
        self.send(chance.choice(self.clients + self.peers), frames)

    def connect_raw(self, chance):
        host, port = chance.choice(self.client_addresses + self.peer_addresses).rsplit(":", 1)
        connection = socket.create_connection((host, int(port)), timeout=5)
        self.raw.append(connection)
        if len(self.raw) > 40:
            self.raw.pop(0).close()
        return connection

    def garbage(self, chance):
        """Not ZeroMQ, or only the beginning of it."""
        try:
            self.connect_raw(chance).sendall(chance.choice([
                b"", b"GET / HTTP/1.1\r\n\r\n", chance.randbytes(chance.choice([1, 64, 4096])),
                GREETING[:chance.randrange(64)], GREETING + chance.randbytes(100),
                GREETING + b"\x06" + struct.pack(">Q", 2**62),
                GREETING + READY + b"\x02" + struct.pack(">Q", 2**63 - 1) + b"x" * 1000,
                GREETING + READY + b"\x00\x00" * 500]))
        except OSError:
            pass  # cut: rightly so

    def unfinished(self, chance):
        """One message that has no end: 40 MiB of its frames."""
        try:
            connection = greeted(self.connect_raw(chance))
            frame = b"\x03" + struct.pack(">Q", MEGABYTE) + bytes(MEGABYTE)
            for _ in range(40):
                connection.sendall(frame)
        except OSError:
            pass

    def crowd_in(self, chance):
        """A hundred connections at once that say nothing, or not enough; up to 1,500 stay."""
        host, port = chance.choice(self.client_addresses).rsplit(":", 1)
        for _ in range(100):
            try:
                self.crowd.append(socket.create_connection((host, int(port)), timeout=5))
                self.crowd[-1].sendall(chance.choice([b"", GREETING[:20], GREETING, GREETING + READY]))
            except OSError:
                break  # cut: rightly so
        while len(self.crowd) > 1500:
            self.crowd.pop(0).close()

    def ask_and_not_read(self, chance):
        """200 MiB of replies wait for a client that does not take them."""
        dealer = self.dealer(chance.choice(self.client_addresses))
        dealer.rcvhwm = 1
        dealer.rcvbuf = 4096
        body = msgpack.packb({"key": b"hostile:large"})
        for number in range(200):
            try:
                dealer.send_multipart([b"DYN1", msgpack.packb([0, number + 1, "get", {}]), body])
            except zmq.Again:
                break  # cut: rightly so
        self.deaf.append(dealer)
        if len(self.deaf) > 8:
            self.deaf.pop(0).close(linger=0)

    def ask_and_hang_up(self, chance):
        """Requests for 60 or 200 MiB, of a client that has gone when they are read."""
        host, port = chance.choice(self.client_addresses).rsplit(":", 1)
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), 5) as one:
            greeted(one).sendall(large_get() * chance.choice([60, 200]))

    def stall(self, chance):
        """A client that stays, and never fetches two large replies; there are up to 150."""
        if len(self.stalled) < 150:
            host, port = chance.choice(self.client_addresses).rsplit(":", 1)
            with contextlib.suppress(OSError):
                self.stalled.append(socket.create_connection((host, int(port)), 5))
                greeted(self.stalled[-1]).sendall(large_get() * 2)

    def oversize(self, chance):
        dealer = chance.choice(self.clients + self.peers)
        size = chance.choice([1, 8, 17]) * MEGABYTE
        header = msgpack.packb([0, 1, "put", {}])
        body = msgpack.packb({"key": b"hostile:big", "value": bytes(size), "mode": BLIND})
        self.send(dealer, [b"DYN1", header, body], keep=False)


# ------------------------------------------------------------------------------------ who is honest

class Honest:
    def __init__(self, cluster, most_memory):
        self.cluster = cluster
        self.most_memory = most_memory
        self.largest = 0
        self.clients = [Client(address, timeout_ms=5000) for address in cluster.addresses]
        self.values = {b"honest:%d" % number: random.Random(number).randbytes(200)
                       for number in range(HONEST_KEYS)}
        for key, value in self.values.items():
            eventually(lambda: self.try_to(lambda: self.clients[0].put(key, value, w=3)),
                       "stored everywhere")
        self.pids = self.running()
        self.ring = self.clients[0].ring().number

    @staticmethod
    def try_to(ask):
        """None when it failed in a way that may pass."""
        try:
            return ask() or True
        except Failure as failure:
            if not failure.retryable:
                raise
            return None

    def running(self):
        pids = set()
        for path in glob.glob(f"{self.cluster.scratch}/cluster/**/lock", recursive=True):
            with open(path, encoding="ascii") as lock:
                text = lock.read().strip()
            if text.isdigit() and os.path.exists(f"/proc/{text}/statm"):
                pids.add(int(text))
        return pids

    def look(self, chance):
        """All daemons live, within their memory, and each serves a few of the keys."""
        assert len(self.pids) == len(self.clients), "there is a daemon for each address"
        assert self.running() == self.pids, "a daemon has ended"
        for pid in self.pids:
            with open(f"/proc/{pid}/statm", encoding="ascii") as memory:
                resident = int(memory.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
            self.largest = max(self.largest, resident)
            assert resident <= self.most_memory, f"{resident >> 20} MiB are in use"
        for client in self.clients:
            for key in chance.sample(sorted(self.values), 3):
                self.check(client, key)

    def check(self, client, key):
        got = eventually(lambda: self.try_to(lambda: client.get(key)), f"{key} is read")
        assert values_of(got) == [self.values[key]], f"{key} was changed"

    def look_at_all(self):
        self.look(random.Random(0))
        for client in self.clients:
            for key in self.values:
                self.check(client, key)
            assert client.ring().number == self.ring, "the ring was changed"
        # A peer that lied about itself is believed until the real one is heard again.
        self.cluster.wait_healthy()
        for path in glob.glob(f"{self.cluster.scratch}/cluster/**/*log*", recursive=True):
            if os.path.isfile(path):
                with open(path, encoding="utf-8", errors="replace") as log:
                    assert "runtime error" not in log.read(), f"{path}: a sanitizer's finding"


class Timed:
    """Reads at a fixed rate, by a process of their own: the attacker's work is not in their time."""
    WORDS = ("--prefix", "timed:", "--keys", "1000", "--format", "json", "--quiet")

    def __init__(self, cluster, seconds):
        self.process = subprocess.Popen(
            ["dyn-bench", "run", "--rate", "500", "--reads", "100", "--for", f"{seconds:.0f}s",
             *self.WORDS], env=cluster.environment, stdout=subprocess.PIPE)

    def tell(self, what):
        """Prints the result, and returns the 99th percentile."""
        report = json.loads(self.process.communicate()[0])
        print(f"honest reads {what}: p50 {report['p50_us'] / 1000:.1f} ms, p99 "
              f"{report['p99_us'] / 1000:.1f} ms, {report['errors']} of {report['ops']} failed")
        return report["p99_us"]


class Comparison:
    """Timed reads of the cluster that is attacked, and of its neighbour."""

    def __init__(self, attacked, neighbour, seconds):
        for cluster in (attacked, neighbour):
            cluster.ok("dyn-bench", "load", *Timed.WORDS)
        Timed(attacked, 1 + seconds / 10).tell("before the attacks")
        self.readers = [Timed(cluster, 1 + seconds) for cluster in (neighbour, attacked)]

    def stop(self):
        for reader in self.readers:
            reader.process.send_signal(signal.SIGINT)

    def ratio(self):
        self.stop()
        neighbour = self.readers[0].tell("of the neighbour")
        return self.readers[1].tell("of the attacked cluster") / neighbour


def run(options):
    with contextlib.ExitStack() as ends:
        def started():
            cluster = Cluster(options.bin, 3, "--loops", options.loops)
            ends.callback(cluster.end)
            cluster.warm_up()
            return cluster

        cluster = started()
        honest = Honest(cluster, options.memory * MEGABYTE)
        attackers = Attackers(cluster, options.seed, options.only)
        comparison = None
        if options.seconds < ENDLESS:
            comparison = Comparison(cluster, started(), options.seconds)
            ends.callback(comparison.stop)
        began = time.monotonic()
        number = 0
        try:
            while number < options.attacks and time.monotonic() - began < options.seconds:
                if options.rate:
                    time.sleep(max(0, began + number / options.rate - time.monotonic()))
                attackers.attack(number)
                number += 1
                if number % ATTACKS_BETWEEN_LOOKS == 0:
                    honest.look(random.Random(number))
        except BaseException:
            print(f"FAILED by attack {number} of --seed {options.seed}", flush=True)
            raise
        finally:
            attackers.close()
        print(f"{number} attacks in {time.monotonic() - began:.0f} s; at most "
              f"{honest.largest >> 20} MiB in use")
        ratio = comparison.ratio() if comparison else 0
        honest.look_at_all()
        if comparison:
            print(f"p99 is {ratio:.2f} times the neighbour's")
        assert ratio <= options.most_ratio, f"that is more than {options.most_ratio}"


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("bin")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(10**6))
    parser.add_argument("--attacks", type=int, default=10**12)
    parser.add_argument("--seconds", type=float, default=ENDLESS)
    parser.add_argument("--rate", type=float, help="attacks per second; default: as many as possible")
    parser.add_argument("--only", default="", metavar="KIND", help="one kind of attack: as_client, ...")
    parser.add_argument("--most-ratio", type=float, default=ENDLESS, metavar="X",
                        help="fail if p99 of honest reads is more than X times the neighbour's")
    parser.add_argument("--memory", type=int, default=768, metavar="MIB")
    parser.add_argument("--loops", default="1", metavar="N", help="of each node")
    options = parser.parse_args()
    if options.most_ratio != ENDLESS and options.seconds == ENDLESS:
        parser.error("--most-ratio needs --seconds: reads are timed only then")
    if options.attacks == 10**12 and options.seconds == ENDLESS:
        options.attacks = 2000
    print(f"hostile.py --seed {options.seed} (patience {PATIENCE} s)", flush=True)
    run(options)


if __name__ == "__main__":
    main()
