#!/usr/bin/env python3
"""Frameworks, unchanged, against dyn-redis, also while the majority is lost.

A command fails only after the gateway's timeout. So a test of an outage has two gateways on one
prefix: a hasty one for what must fail, and a patient one for what must succeed.

    usage: frameworks_test.py BIN [TEST...]
"""
import contextlib
import http.client
import json
import pathlib
import select
import subprocess
import unittest

from gateway import NULL, OK, Gateways
from harness import BIN, free_base_port
from npm import fetch_packages

HERE = pathlib.Path(__file__).resolve().parent
# Not the folder of clients_test.py, which may fetch its packages at the same time.
NODE = BIN.parent / "tests" / "redis" / "frameworks"
LARAVEL = ("php", HERE / "php" / "laravel.php")
SYMFONY = ("php", HERE / "php" / "symfony.php")
RACK_ATTACK = ("ruby", HERE / "ruby" / "rack_attack.rb")
IOREDIS = ("node", NODE / "ioredis.mjs")

HASTY = ("--timeout", "1s")
NOT_APPLIED = "UNAVAILABLE"
MAYBE_APPLIED = "UNKNOWN"


class Application:
    """A program that answers each line of JSON with an outcome: {"value": ...} or {"error": text}."""

    def __init__(self, process):
        self.process = process

    def attempt(self, *words):
        print(json.dumps(words), file=self.process.stdin, flush=True)
        ready, _, _ = select.select([self.process.stdout], [], [], 120)
        assert ready, f"no answer to {words[:2]}"
        line = self.process.stdout.readline()
        assert line.startswith("{"), f"the answer to {words[:2]} is {line!r}"
        return json.loads(line)

    def __call__(self, *words):
        outcome = self.attempt(*words)
        assert "value" in outcome, f"{words[:2]}: {outcome}"
        return outcome["value"]


def successes(*values):
    return [{"value": value} for value in values]


class RedisFrameworks(Gateways):
    def spawn(self, *words, **options):
        process = self.enterContext(subprocess.Popen(words, cwd=self.scratch, text=True, **options))
        self.addCleanup(process.kill)
        return process

    def start(self, program, port):
        return Application(self.spawn(*program, str(port), stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    @contextlib.contextmanager
    def majority_lost(self):
        try:
            for node in ("n2", "n3"):
                self.ok("dyn-cluster", "kill", node)
            yield
        finally:
            for node in ("n2", "n3"):
                self.ok("dyn-cluster", "restart", node)

    def read_fails(self, outcome):
        self.assertRegex(outcome.get("error", ""), f"^{NOT_APPLIED} ", outcome)

    def write_fails(self, outcome):
        """Returns whether the write may be applied."""
        self.assertRegex(outcome.get("error", ""), f"^({NOT_APPLIED}|{MAYBE_APPLIED}) ", outcome)
        return outcome["error"].startswith(MAYBE_APPLIED)

    def test_laravel_keeps_sessions_and_locks_when_it_clears_the_cache(self):
        app = self.start(LARAVEL, self.serve("one:clear:", "--allow-flush"))
        self.assertEqual(app("shop", "tea"), ["tea"])
        self.assertTrue(app("lock", "job", "anna"))
        self.assertTrue(app("cache", "putMany", {"a": [1], "b": "two"}, 3600))
        self.assertEqual(app("cache", "many", ["a", "b", "c"]), {"a": [1], "b": "two", "c": None})
        app("cache", "flush")
        self.assertEqual(app("cache", "many", ["a", "b"]), {"a": None, "b": None})
        self.assertEqual(app("shop", "milk"), ["tea", "milk"])
        self.assertFalse(app("lock", "job", "bob"))

    def test_laravel_shares_locks_and_limits_between_gateways(self):
        one, other = (self.start(LARAVEL, self.serve("one:share:")) for _ in range(2))
        self.assertTrue(one("lock", "job", "anna"))
        self.assertFalse(other("unlock", "job", "bob"))
        self.assertFalse(other("lock", "job", "bob"))
        self.assertTrue(one("unlock", "job", "anna"))
        self.assertTrue(other("lock", "job", "bob"))
        self.assertEqual([app("cache", "add", "first", 1, 3600) for app in (one, other)], [True, False])
        self.assertEqual([app("limited") for app in (one, other, one, other)], [200, 200, 200, 429])

    def test_laravel_raises_on_refusals(self):
        app = self.start(LARAVEL, self.serve("last:refusals:"))
        for error, *words in (("NOPERM", "cache", "flush"), ("NOPERM", "lock", "job", "anna"), ("NOPERM", "limited"),
                              ("TOOBIG", "cache", "put", "k" * 2000, "v"),
                              # phpredis hangs unless EXEC has a reply for each command.
                              ("TOOBIG", "cache", "putMany", {"k": "v" * 2**21}, 3600)):
            with self.subTest(words[:2]):
                self.assertRegex(app.attempt(*words).get("error", "no error"), f"^{error} ")

    def test_laravel_raises_in_an_outage_and_keeps_the_session(self):
        app = self.start(LARAVEL, self.serve("one:laravel:"))
        hasty = self.start(LARAVEL, self.serve("one:laravel:", *HASTY))
        self.assertEqual((app("shop", "tea"), app("limited")), (["tea"], 200))
        self.assertTrue(app("lock", "job", "anna"))
        self.assertTrue(app("cache", "forever", "n", 10))
        with self.majority_lost():
            # If the session were read as empty, a request that outlasts the outage would save that.
            for words in (["session"], ["shop", "lost"], ["limited"], ["cache", "get", "n"]):
                self.read_fails(hasty.attempt(*words))
            # phpredis returns false for any error of MGET; it is Laravel that stumbles over that.
            self.assertIn("must be of type array", str(hasty.attempt("cache", "many", ["n", "a"])))
            unknown = self.write_fails(hasty.attempt("cache", "increment", "n"))
            for words in (["lock", "job", "bob"], ["unlock", "job", "bob"], ["cache", "add", "n", 0, 3600],
                          ["cache", "forget", "a"], ["cache", "putMany", {"a": 1, "b": 2}, 3600]):
                self.write_fails(hasty.attempt(*words))
        self.eventually(lambda: "tea" in hasty.attempt("session").get("value", ""), "the session is read again")
        self.assertEqual(app("shop", "milk"), ["tea", "milk"])
        self.assertIn(int(app("cache", "get", "n")), range(10, 11 + unknown))
        self.assertEqual([app("limited") for _ in range(3)], [200, 200, 429])
        self.assertTrue(app("unlock", "job", "anna"))

    def check_ioredis(self, prefix, *options):
        fetch_packages(HERE / "node", NODE)
        port = self.serve(prefix, *options)
        app = self.start(IOREDIS, port)
        hasty = self.start(IOREDIS, self.serve(prefix, *options, *HASTY))
        numbers = range(50)
        keys = [f"k{number}" for number in numbers]
        # These do not commute, so the replies show the order on each key.
        commands = [*(["set", keys[number], number] for number in numbers), *(["double", key] for key in keys),
                    *(["incr", key] for key in keys), ["mget", *keys]]
        totals = [2 * number + 1 for number in numbers]
        replies = [*["OK"] * len(keys), *(2 * number for number in numbers), *totals, list(map(str, totals))]
        for way in ("together", "pipeline", "multi"):
            self.assertEqual(app(way, *commands), successes(*replies), way)
            self.assertEqual(app("together", ["del", *keys], ["dbsize"]), successes(len(keys), 0), way)
        self.assertEqual(app("together", ["mset", "name", "anna", "n", 10]), successes("OK"))
        self.assertEqual(self.connect(port)("GET", "name"), NULL, "database 0")

        def reads():
            return hasty("together", ["get", "name"]) == successes("anna")
        self.eventually(reads, "the connection reads")
        with self.majority_lost():
            for outcome in hasty("together", ["get", "name"], ["mget", "name", "n"], ["exists", "name"], ["ttl", "name"]):
                self.read_fails(outcome)
            # One by one, or all but the first would fail only for having waited.
            for command in (["keys", "*"], ["scan", 0], ["dbsize"]):
                self.read_fails(*hasty("together", command))
            self.write_fails(*hasty("together", ["double", "other"]))
            increments = [["incr", "n"]] * 5
            unknown = sum(self.write_fails(outcome) for way in ("together", "pipeline") for outcome in hasty(way, *increments))
            # The promise is rejected: many callers ignore the errors of single commands.
            unknown += 5 * self.write_fails(hasty.attempt("multi", *increments))
        self.eventually(reads, "the same connection reads again")
        self.assertIn(int(app("together", ["get", "n"])[0]["value"]), range(10, 11 + unknown))

    def test_ioredis_keeps_order_and_rejects_in_an_outage(self):
        self.check_ioredis("one:ioredis:")

    def test_ioredis_does_the_same_with_overlap(self):
        self.check_ioredis("one:overlap:", "--overlap")

    def test_rack_attack_lets_nothing_through_in_an_outage(self):
        app = self.start(RACK_ATTACK, self.serve("one:rack:"))
        hasty = self.start(RACK_ATTACK, self.serve("one:rack:", *HASTY))
        self.assertEqual([app("anna") for _ in range(4)], [[200, 1], [200, 2], [200, 3], [429, 4]])
        self.assertEqual(app("bob"), [200, 1])
        with self.majority_lost():
            unknown = {user: self.write_fails(hasty.attempt(user)) for user in ("anna", "bob")}
        self.eventually(lambda: "value" in hasty.attempt("carol"), "requests are counted again")
        self.assertIn(app("anna"), ([429, 5], [429, 5 + unknown["anna"]]))
        self.assertIn(app("bob"), ([200, 2], [200, 2 + unknown["bob"]]))

    def test_rack_attack_raises_where_the_last_write_wins(self):
        app = self.start(RACK_ATTACK, self.serve("last:rack:"))
        self.assertRegex(app.attempt("anna").get("error", "no error"), "^NOPERM ")

    def test_symfony_caches_and_clears_one_pool(self):
        app = self.start(SYMFONY, self.serve("one:symfony:"))
        for pool in ("pages", "users"):
            self.assertEqual([app("get", pool, "k", computed) for computed in (1, 2)], [1, 1])
        self.assertTrue(app("clear", "pages"))
        self.assertEqual([app("get", pool, "k", 3) for pool in ("pages", "users")], [3, 1])
        self.assertTrue(app("delete", "users", "k"))
        self.assertEqual(app("get", "users", "k", 4), 4)
        self.assertEqual(app("policy"), "noeviction")

    def test_redis_exporter_shows_the_counters(self):
        port, web_port = self.serve("one:exporter:"), free_base_port(1)
        call = self.connect(port)
        self.assertEqual([call("SET", "k", "v"), call("GET", "k"), call("GET", "k"), call("GET", "absent")],
                         [OK, ("$", b"v"), ("$", b"v"), NULL])
        self.spawn("prometheus-redis-exporter", f"-redis.addr=redis://127.0.0.1:{port}",
                   f"-web.listen-address=127.0.0.1:{web_port}")

        def scrape():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", web_port, timeout=120)) as web:
                try:
                    web.request("GET", "/metrics")
                except ConnectionRefusedError:
                    return None
                return web.getresponse().read().decode()
        page = self.eventually(scrape, "the exporter listens")
        metrics = dict(line.rsplit(" ", 1) for line in page.splitlines() if line.startswith("redis_"))
        expected = {"redis_up": "1", "redis_connected_clients": "2", "redis_connections_received_total": "2",
                    "redis_keyspace_hits_total": "2", "redis_keyspace_misses_total": "1"}
        self.assertEqual({name: metrics.get(name) for name in expected}, expected)
        self.assertGreaterEqual(int(metrics["redis_commands_processed_total"]), 4)
        self.eventually(lambda: 'redis_db_keys{db="db0"} 1\n' in scrape(), "the key is counted")
        self.assertIn('maxmemory_policy="noeviction"', page)


if __name__ == "__main__":
    unittest.main()
