#!/usr/bin/env python3
"""What dyn-redis refuses, and what it keeps while nodes fail.

    usage: guards_test.py BIN [TEST...]
"""
import concurrent.futures
import contextlib
import json
import pathlib
import threading
import unittest

from gateway import NULL, OK, Gateways, encoded

RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"


class RedisGuards(Gateways):
    nodes = 1

    def refused(self, code, *words):
        done = self.tool("dyn-redis", *words)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr.decode()

    def test_it_starts_only_with_a_rule_and_on_this_host(self):
        self.assertIn("dyn-ring prefix plain: --last-write-wins", self.refused(6, "--prefix", "plain:"))
        self.assertIn("--allow-remote", self.refused(6, "--prefix", "one:", "--listen", "0.0.0.0:0"))
        self.assertIn("--prefix", self.refused(2))
        self.assertIn("one line", self.refused(2, "--prefix", "one:", "--password-file", "/dev/null"))
        self.assertIn("is no socket", self.refused(2, "--prefix", "one:", "--listen", self.scratch))

    def test_it_stops_serving_when_its_rule_goes(self):
        self.shell("dyn-ring prefix brief: --last-write-wins && dyn-ring commit --wait").check_returncode()
        redis = self.connect(self.serve("brief:"))
        self.assertEqual(redis("set", "k", "v"), OK)
        self.shell("dyn-ring prefix brief: --remove && dyn-ring commit --wait").check_returncode()
        self.eventually(lambda: redis("get", "k")[0] == "-", "it refuses")

    def test_tools_see_its_keys_and_it_theirs(self):
        redis = self.connect(self.serve("one:", "--listen", f"{self.scratch}/socket"))
        self.assertEqual(redis("set", "seen", b"\0\xff", "ex", 5000), OK)
        self.assertEqual(self.ok("dyn-get", "one:seen"), b"\0\xff")
        self.assertAlmostEqual(json.loads(self.ok("dyn-get", "--format", "json", "one:seen"))["ttl"], 5000, delta=100)
        self.ok("dyn-incr", "one:count")
        self.assertEqual(redis("incr", "count"), (":", 2))
        self.assertEqual(redis("set", "brief", 1, "px", 50), OK)
        self.eventually(lambda: redis("set", "brief", 2, "nx") == OK, "it expires")

    def test_an_addition_is_one_request_with_the_numbers_of_redis(self):
        def requests():
            return int(self.ok("dyn-stats", "--format", "tsv", "registers.requests").split()[-1])

        redis = self.connect(self.serve("one:"))
        redis("mset", "small", 5, "padded", "007", "large", 2 ** 46)
        before = requests()
        self.assertEqual(redis("decrby", "small", 7), (":", -2))
        self.assertEqual(requests(), before + 1)
        self.fails(redis("incr", "padded"), "not an integer")
        self.assertEqual(redis("incr", "large"), (":", 2 ** 46 + 1))

    def test_additions_do_not_move_an_expiry(self):
        redis = self.connect(self.serve("one:"))
        redis("set", "limit", 0, "ex", 5000)
        _, before = redis("pexpiretime", "limit")
        for _ in range(300):
            redis("incr", "limit")
        self.assertEqual(redis("pexpiretime", "limit"), (":", before))

    def test_a_password_in_any_spelling_of_its_file(self):
        for content in ("sécret\n".encode(), "sécret\r\n".encode("utf-8-sig"), "sécret \r\n \r\n".encode("utf-16")):
            pathlib.Path(self.scratch, "password").write_bytes(content)
            port = self.serve("one:", "--password-file", "password")
            redis = self.connect(port)
            self.fails(redis("get", "k"), "NOAUTH")
            self.fails(redis("hello", 3), "NOAUTH")
            for wrong in ("sécre", "sécretsécret", ""):
                self.fails(redis("auth", wrong), "WRONGPASS")
            self.assertEqual(redis("auth", "sécret"), OK)
            self.assertEqual(redis("get", "nothing"), NULL)
        self.assertEqual(self.connect(port)("hello", 3, "auth", "default", "sécret")[0], "%")
        self.fails(self.connect(port).send(b"*2\r\n$4\r\nauth\r\n$100000\r\n"), "logged in")

    def test_options_refuse_writes(self):
        reader = self.connect(self.serve("one:", "--read-only"))
        for words in (("set", "k", "v"), ("getex", "k"), ("flushdb",), ("eval", "return redis.call('incr', KEYS[1])", 1, "k")):
            self.fails(reader(*words), "READONLY")
        self.assertEqual(reader("eval", "return redis.call('get', KEYS[1])", 1, "k"), NULL)
        strict = self.connect(self.serve("one:", "--atomic-only"))
        self.fails(strict("flushdb"), "--allow-flush")
        self.fails(strict("mset", "a", 1, "b", 2), "--atomic-only")
        self.fails([strict(*words) for words in (["multi"], ["incr", "a"], ["incr", "b"], ["exec"])][-1], "--atomic-only")
        self.assertEqual(strict("exists", "a", "b"), (":", 0))
        self.fails(strict("lpush", "a", 1), "no lists")
        last = self.connect(self.serve("last:"))
        for words in (("incr", "a"), ("set", "a", 1, "nx"), ("eval", "return 1", 1, "a")):
            self.fails(last(*words), "--consistent")

    def test_listings_of_many_keys_stay_within_the_prefix(self):
        redis = self.connect(self.serve("last:many:", "--allow-flush"))
        self.ok("dyn-put", "last:other", "v")
        keys = {b"k%d" % number for number in range(2500)}
        self.assertEqual(redis("mset", *(word for key in keys for word in (key, 1))), OK)
        found, cursor, pages = [], 0, 0
        while cursor != b"0":
            _, ((_, cursor), (_, page)) = redis("scan", cursor)
            found, pages = found + [key for _, key in page], pages + 1
        self.assertEqual((sorted(found), pages), (sorted(keys), 8))
        self.assertEqual([redis(name) for name in ("dbsize", "flushdb", "dbsize")], [(":", 2500), OK, (":", 0)])
        self.ok("dyn-get", "last:other")

    def test_scripts_are_bounded_and_reach_nothing(self):
        redis = self.connect(self.serve("one:"))
        for script, text in (
                ("while true do pcall(function() while true do end end) end", "limit"),
                ("local s = 'x' while true do s = s .. s end", "limit"),
                ("return string.rep('a', 5000):find('.-.-.-.-b')", "limit"), ("return ('').rep('', 2^31 - 1)", "limit"),
                ("local s = ('x'):rep(2^22) while true do s:upper() end", "limit"),
                ("table.insert({}, -2^31, 1)", "limit"),
                ("local function f() return 1 + f() end return f()", "stack overflow")):
            self.fails(redis("eval", "redis.call('set', KEYS[1], 1) " * (text == "limit") + script, 1, "s"), text)
        self.assertEqual(redis("get", "s"), NULL)
        self.fails(redis("eval", "local t = {('x'):rep(2^22)} for i = 2, 99 do t[i] = t[1] end return t", 0), "64 MiB")
        self.assertEqual(redis("eval", "local t = {} t[1] = t return t", 0)[0], "*")
        for name in ("io", "os", "loadstring", "load", "dofile", "require", "debug", "setfenv", "coroutine"):
            self.fails(redis("eval", f"return {name}", 0), "nonexistent global")
        self.fails(redis("eval", b"\x1bLuaQ", 0), "compiling")
        self.fails(redis("eval", "return redis.call('get', 'other')", 1, "s"), "one key")
        self.fails(redis("eval", "return 1", 2, "s", "t"), "one key")
        self.assertEqual(redis("eval", "return {err='a\\r\\n+OK'}", 0), ("-", b"a  +OK"))

    def test_a_value_that_is_too_large_fails_alone(self):
        port = self.serve("one:")
        callers = [self.connect(port) for _ in range(6)]
        for number, caller in enumerate(callers):
            caller.socket.sendall(encoded("append", "large", b"x" * ((1 << 20) + 1 if number == 3 else 1)))
        self.assertEqual([caller.read()[0] for caller in callers], [":", ":", ":", "-", ":", ":"])

    def test_http_is_cut_off_before_its_body(self):
        port = self.serve("one:")
        for method in (b"POST", b"GET", b"PUT"):
            self.assertIsNone(self.connect(port).send(method + b" / HTTP/1.1\r\nHost: x\r\n\r\nset web 1\r\n"))
        self.exits(1, "dyn-get", "one:web")

    def test_callers_are_bounded(self):
        port = self.serve("one:", "--max-connections", "3", "--caller-timeout", "1s", "--max-request", "2MiB")
        self.fails(self.connect(port).send(b"*2\r\n$3\r\nget\r\n$3000000\r\n"), "--max-request")
        self.fails(self.connect(port).send(b"*99999999\r\n"), "words")
        self.fails(self.connect(port).send(b"x" * 70_000), "too big")
        idle, halting, deaf = (self.connect(port) for _ in range(3))
        self.assertEqual(deaf("set", "big", b"x" * 1_000_000), OK)
        self.fails(self.connect(port).read(), "--max-connections")
        self.fails(idle("mget", *["big"] * 70), "64 MiB")
        deaf.socket.sendall(encoded("get", "big") * 200)
        self.assertIsNone(halting.send(b"*2\r\n"))
        others = []

        def takes_a_place():
            others.append(self.connect(port))
            return others[-1]("ping")[0] == "+"
        for _ in range(2):
            self.eventually(takes_a_place, "the slow ones are closed")
        self.assertEqual(idle("ping"), ("+", b"PONG"))

    def test_sigterm_finishes_what_was_taken(self):
        port = self.serve("one:")
        redis, idle = self.connect(port), self.connect(port)
        self.assertEqual(idle("ping")[0], "+")
        self.ok("dyn-cluster", "pause", "n1")
        self.addCleanup(self.tool, "dyn-cluster", "resume", "n1")
        self.assertEqual(redis.send(encoded("ping") + encoded("incr", "taken") * 2)[0], "+")
        self.server.terminate()
        self.assertIsNone(idle.read())
        self.ok("dyn-cluster", "resume", "n1")
        self.assertEqual(list(iter(redis.read, None)), [(":", 1), (":", 2)])
        self.assertEqual(self.server.wait(60), 0)

    def test_an_unknown_outcome_says_so(self):
        redis = self.connect(self.serve("last:", "--timeout", "1s"))
        self.eventually(lambda: redis("set", "doubt", 1) == OK, "it is connected")
        self.ok("dyn-cluster", "pause", "n1")
        self.addCleanup(self.ok, "dyn-cluster", "resume", "n1")
        self.fails(redis("set", "doubt", 2), "the outcome is unknown")


class RedisFailures(Gateways):
    daemon_options = ("--partitions", "8")

    def test_counts_are_exact_and_a_lock_has_one_holder(self):
        ports = [self.serve("one:") for _ in range(2)]
        totals, holders, held, ended = [], threading.Lock(), [], threading.Event()

        def count(redis):
            while not ended.is_set():
                mark, total = redis("incr", "count")
                self.assertEqual(mark, ":", total)
                totals.append(total)

        def lock(redis):
            while not ended.wait(0.005):
                if (reply := redis("set", "lock", id(redis), "nx", "ex", 1000)) != NULL:
                    self.assertEqual(reply, OK)
                    self.assertTrue(holders.acquire(blocking=False))
                    held.append(redis("get", "lock") == ("$", b"%d" % id(redis)))
                    holders.release()
                    self.assertEqual(redis("eval", RELEASE, 1, "lock", id(redis)), (":", 1))

        with concurrent.futures.ThreadPoolExecutor(12) as pool, contextlib.ExitStack() as stack:
            stack.callback(ended.set)
            works = [pool.submit(work, self.connect(port)) for port in ports for work in [count] * 4 + [lock] * 2]

            def goes_on():
                goal = len(totals) + 100, len(held) + 5
                self.eventually(lambda: any(work.done() for work in works) or (len(totals) > goal[0] and len(held) > goal[1]),
                                "callers get on")
            for fault, cure, node in (("kill", "restart", "n1"), ("pause", "resume", "n2"),
                                      ("kill", "restart", "n3"), ("pause", "resume", "n1")):
                for verb in (fault, cure):
                    goes_on()
                    self.ok("dyn-cluster", verb, node)
        for work in works:
            work.result()
        self.assertEqual(sorted(totals), list(range(1, len(totals) + 1)))
        self.assertEqual(self.ok("dyn-get", "one:count"), b"%d" % len(totals))
        self.assertTrue(all(held))


if __name__ == "__main__":
    unittest.main()
