#!/usr/bin/env python3
"""Many commands on one connection, the databases, and what callers and operators learn of failures.

    usage: pipelines_test.py BIN [TEST...]
"""
import signal
import unittest

from gateway import NULL, OK, Gateways, encoded


class RedisPipelines(Gateways):
    nodes = 1

    def stat(self, name):
        return int(self.ok("dyn-stats", "--all", "--format", "tsv", name).split()[-1])

    def test_consecutive_commands_on_a_key_share_a_request(self):
        redis = self.connect(self.serve("one:"))
        before = self.stat("registers.requests")
        replies = redis.pipeline([("set", "shared", 5), ("incr", "shared"), ("expire", "shared", 900), ("get", "shared")])
        self.assertEqual(replies, [OK, (":", 6), (":", 1), ("$", b"6")])
        self.assertEqual(self.stat("registers.requests"), before + 1)

    def test_a_shared_request_shows_the_ttl_of_the_rule(self):
        self.ok("dyn-ring", "prefix", "hour:", "--last-write-wins", "--ttl", "1h", "--commit")
        redis = self.connect(self.serve("hour:"))
        self.assertEqual(redis.pipeline([("set", "k", 1), ("ttl", "k")]), [OK, (":", 3600)])
        self.assertIn(redis("ttl", "k")[1], range(3400, 3601))

    def test_only_overlap_lets_different_keys_share_messages(self):
        def messages(*options):
            redis = self.connect(self.serve("last:", *options))
            before = self.stat("clients.messages_in")
            self.assertEqual(redis.pipeline([("set", f"k{number}", 1) for number in range(200)]), [OK] * 200)
            return self.stat("clients.messages_in") - before
        self.assertGreaterEqual(messages(), 200)
        self.assertLess(messages("--overlap"), 100)

    def test_overlap_keeps_the_order_with_listings_and_commands_of_many_keys(self):
        redis = self.connect(self.serve("last:wide:", "--overlap", "--allow-flush"))
        many = ("mset", *(word for number in range(100) for word in (number, "old")))
        replies = redis.pipeline([many, ("set", 99, "new"), ("dbsize",), ("get", 99), ("flushdb",), ("get", 99)])
        self.assertEqual(replies, [OK, OK, (":", 100), ("$", b"new"), OK, NULL])

    def test_a_contended_key_keeps_the_order_of_each_connection(self):
        callers = [self.connect(port) for port in (self.serve("one:"), self.serve("one:", "--overlap")) for _ in range(2)]
        for redis in callers:
            redis.socket.sendall((encoded("incr", "hot") + encoded("get", "hot")) * 200)
        totals = []
        for redis in callers:
            seen = [int(redis.read()[1]) for _ in range(400)]
            self.assertEqual(seen, sorted(seen))
            totals += seen[::2]
        self.assertEqual(sorted(totals), list(range(1, 801)))

    def test_commands_run_after_their_caller_has_left(self):
        for name, options in (("left", ()), ("gone", ("--overlap",))):
            port = self.serve(f"one:{name}:", *options)
            leaving = self.connect(port)
            self.server.send_signal(signal.SIGSTOP)
            # More than one read takes, so a reply meets the closed socket first.
            leaving.socket.sendall(b"ping\r\n" + b"".join(encoded("set", number, "v" * 400) for number in range(80)))
            leaving.close()
            self.server.send_signal(signal.SIGCONT)
            redis = self.connect(port)
            self.eventually(lambda redis=redis: redis("dbsize") == (":", 80), "all have run")

    def test_commands_behind_a_silent_cluster_time_out_together_and_are_never_sent(self):
        redis = self.connect(self.serve("last:silent:", "--timeout", "2s"))
        self.eventually(lambda: redis("set", "k", 1) == OK, "it is connected")
        self.ok("dyn-cluster", "pause", "n1")
        self.addCleanup(self.tool, "dyn-cluster", "resume", "n1")
        replies = redis.pipeline([*(("set", number, 1) for number in range(50)), ("keys", "*")])
        self.assertEqual([text.split()[0] for _, text in replies], [b"UNKNOWN"] + [b"UNAVAILABLE"] * 50)
        self.ok("dyn-cluster", "resume", "n1")
        self.eventually(lambda: redis("exists", *range(1, 50)) == (":", 0), "none was written")

    def test_databases_share_no_key(self):
        port = self.serve("one:apart:", "--allow-flush")
        callers = [self.connect(port) for _ in range(16)]
        keys = (b"k", b".redis-db/1/k", b".redis-db/0/k", b"0/k")
        for number, redis in enumerate(callers):
            self.assertEqual(redis("select", number), OK)
            self.assertEqual(redis.pipeline([("set", key, number, "nx") for key in keys]), [OK] * 4)
        self.assertEqual(self.ok("dyn-get", "one:apart:k"), b"0")
        self.assertEqual(self.ok("dyn-get", "one:apart:.redis-db/1/k"), b"1")
        self.assertIn(b"db15:keys=4,", callers[0]("info", "keyspace")[1])
        for number, redis in enumerate(callers):
            self.assertEqual(redis("mget", *keys), ("*", [("$", b"%d" % number)] * 4))
            self.assertCountEqual([key for _, key in redis("keys", "*")[1]], keys)
            self.assertEqual(redis.pipeline([("flushdb",), ("dbsize",)]), [OK, (":", 0)])

    def test_a_caller_that_ignores_a_refused_select_or_watch_changes_nothing(self):
        redis = self.connect(self.serve("one:deaf:", "--allow-flush"))
        self.fails(redis("select", 16), "out of range")
        for words in (("set", "k", 1), ("flushdb",), ("eval", "return 1", 1, "k")):
            self.fails(redis(*words), "NOPERM the last SELECT")
        self.assertEqual(redis("select", 0), OK)
        transaction = [("multi",), ("incr", "k"), ("exec",)]
        self.fails(redis.pipeline([("watch", "k"), *transaction])[-1], "EXECABORT")
        self.assertEqual(redis.pipeline([("watch", "k"), ("unwatch",), *transaction])[-1], ("*", [(":", 1)]))
        self.assertEqual([redis(*words) for words in (("watch", "k"), *transaction[:2])][0], OK)
        self.fails(redis("exec"), "EXECABORT")
        self.assertEqual(redis.pipeline(transaction)[-1], ("*", [(":", 2)]))

    def test_where_the_last_write_wins_no_transaction_takes_a_value(self):
        usual, strict = (self.connect(self.serve("last:", *options)) for options in ((), ("--atomic-only",)))

        def transaction(redis, *commands):
            return redis.pipeline([("multi",), *(command.split() for command in commands), ("exec",)])[-1]
        for redis in (usual, strict):
            self.assertEqual(transaction(redis, "set token 1", "expire token 900"), ("*", [OK, (":", 1)]))
            for read in ("get token", "exists token", "getex token persist"):
                for write in ("del token", "set token 2", "expire token 0"):
                    self.fails(transaction(redis, read, write), "one atomic step")
            self.fails(redis("getex", "token", "pxat", 1), "one atomic step")
        self.assertEqual(transaction(usual, "get token", "expire token 999"), ("*", [("$", b"1"), (":", 1)]))
        self.fails(transaction(strict, "get token", "expire token 999"), "one atomic step")

    def test_each_kind_of_refusal_is_logged_once_and_counted(self):
        redis = self.connect(self.serve("last:", "--no-scripts"))
        for key in ("a", "b"):
            for words in (("incr", key), ("sadd", key, 1), ("hget", key, 1), ("eval", "return 1", 0)):
                self.fails(redis(*words), "NOPERM ")
        self.assertEqual([self.log().count(name) for name in ("'incr'", "'sadd'", "'hget'", "--no-scripts")], [1] * 4)
        redis.pipeline([("set", "counted", 1), ("mget", "counted", "counted", "missing")])
        lines = redis("info")[1].decode().split()
        for line in ("maxmemory_policy:noeviction", "errorstat_NOPERM:count=8", "keyspace_hits:2", "keyspace_misses:1",
                     "connected_clients:1"):
            self.assertIn(line, lines)

    def test_a_script_writes_single_lines_to_the_log(self):
        redis = self.connect(self.serve("one:"))
        self.assertEqual(redis("eval", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, "one\ntwo"), NULL)
        self.assertRegex(self.log(), r"\Adyn-redis: script: .*one.+two.*\n\Z")
        self.fails(redis("eval", "return cjson.encode(1)", 0), "nonexistent global")
        self.assertIn("'cjson'", self.log())


class RedisLongPipelines(Gateways):
    nodes = 1

    def test_a_pipeline_of_slow_scripts_may_take_longer_than_the_timeout(self):
        redis = self.connect(self.serve("one:", "--timeout", "3s"))
        script = "for i = 1, 500000 do end return redis.call('incr', KEYS[1])"
        self.assertEqual(redis.pipeline([("eval", script, 1, "slow")] * 300), [(":", total) for total in range(1, 301)])


class RedisOutages(Gateways):
    def test_an_outage_has_its_class_of_errors_and_two_lines_in_the_log(self):
        redis = self.connect(self.serve("one:", "--timeout", "3s"))
        self.ok("dyn-put", "one:k", "v")
        for node in ("n1", "n2"):
            self.ok("dyn-cluster", "kill", node)
        for reply in redis.pipeline([("get", "k"), ("mget", "k", "j"), ("append", "k", "x"), ("scan", 0)]):
            self.assertRegex(reply[1], b"^UNAVAILABLE ")
        self.assertEqual(self.log().count("outage"), 1)
        self.assertNotIn(b"Keyspace", redis("info", "all")[1])
        for node in ("n1", "n2"):
            self.ok("dyn-cluster", "restart", node)
        self.eventually(lambda: redis("get", "k") == ("$", b"v"), "it serves")
        self.eventually(lambda: "the outage has ended" in self.log(), "it says so")
        self.assertEqual(self.log().count("outage"), 2)


if __name__ == "__main__":
    unittest.main()
