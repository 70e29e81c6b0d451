#!/usr/bin/env python3
"""dyn-redis with more load than the cluster takes.

    usage: overload_test.py BIN [TEST...]
"""
import concurrent.futures
import re
import unittest

from gateway import NULL, OK, Gateways, encoded
from overload import SMALL_MEMTABLES, far_end, full_memtables, paused

LARGE = b"x" * 1_000_000


class RedisOverload(Gateways):
    nodes = 1

    def test_idle_connections_are_probed(self):
        idle = self.connect(self.serve("one:"))
        self.eventually(lambda: far_end(idle.socket)[1], "keepalive is armed")

    def test_the_surplus_of_large_commands_is_refused_and_small_ones_pass_them(self):
        port = self.serve("last:surplus:", "--timeout", "6s")
        small, *large = (self.connect(port) for _ in range(13))
        self.assertEqual(small("set", "first", 1), OK)
        with paused(self):
            for number, caller in enumerate(large):
                caller.socket.sendall(encoded("set", number, LARGE))
            # Only the pause fails it.
            self.assertNotIn(b"large requests", small("set", "small", 1)[1])
            errors = [caller.read()[1] for caller in large]
        refused = [number for number, text in enumerate(errors) if text.startswith(b"UNAVAILABLE overloaded: ")]
        self.assertEqual(len(refused), 4, errors)
        self.eventually(lambda: small("exists", *refused) == (":", 0), "none was written")

    def test_deep_pipelines_are_read_only_so_far_ahead_and_meet_no_refusal(self):
        port = self.serve("last:deep:", "--overlap", "--timeout", "10m")
        watcher, *callers = (self.connect(port) for _ in range(21))

        def read_bytes():
            return int(re.search(rb"total_net_input_bytes:(\d+)", watcher("info", "stats")[1])[1])

        def load(number):
            return callers[number].pipeline([("set", f"{number}:{at % 4}", LARGE[:200_000]) for at in range(40)])
        with concurrent.futures.ThreadPoolExecutor(len(callers)) as pool:
            with paused(self):
                loads = pool.map(load, range(len(callers)))
                self.eventually(lambda: read_bytes() > 60 << 20, "it reads ahead")
                # A gateway that still reads takes a piece from each caller between two replies.
                self.eventually(lambda: -read_bytes() + read_bytes() < 1000, "it has stopped")
                self.assertLess(read_bytes(), 72 << 20)
            self.assertEqual(list(loads), [[OK] * 40] * len(callers))


class RedisOverloadedNode(Gateways):
    nodes = 1
    daemon_options = SMALL_MEMTABLES

    def test_its_refusal_is_passed_on_but_a_pipeline_waits(self):
        def refusals():
            return int(self.ok("dyn-stats", "--all", "--format", "tsv", "errors.busy").split()[-1])
        commands = [("set", number, 1) for number in range(3)]
        with full_memtables(self):
            hasty = self.connect(self.serve("last:", "--timeout", "3s"))
            for reply in (hasty("set", "refused", 1), *hasty.pipeline(commands)):
                self.fails(reply, "UNAVAILABLE overloaded: the disk of n1")
            self.assertEqual(hasty("get", "refused"), NULL)
            patient = self.connect(self.serve("last:", "--timeout", "10m"))
            before = refusals()
            patient.socket.sendall(b"".join(encoded(*words) for words in commands))
            self.eventually(lambda: refusals() > before, "the node has refused it")
        self.assertEqual([patient.read() for _ in commands], [OK] * 3)


if __name__ == "__main__":
    unittest.main()
