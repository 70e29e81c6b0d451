#!/usr/bin/env python3
"""The same random commands go to dyn-redis and to redis-server, and every reply is compared.

    usage: [DYN_SEED=N] [DYN_COMMANDS=N] differential_test.py BIN [TEST...]
"""
import math
import os
import random
import subprocess
import time
import unittest

from gateway import Gateways, encoded

SEED = int(os.environ.get("DYN_SEED", 2009))
COMMANDS = int(os.environ.get("DYN_COMMANDS", 2500))
DATES_FROM = 4_000_000_000
KEYS = (b"a", b"b", b"ab", b"[x]*", b"\0\xff\r\n", b"", b".redis-db/1/a")
NUMBERS = (0, 1, -1, 7, 2 ** 46, 2 ** 63 - 1, -2 ** 63, 2 ** 63, "007", "+1", " 1", "-0", "1.5", "1e3", "0.1", "x", "")
VALUES = (*NUMBERS, "inf", "nan", "0x10", b"\0\r\n\xff", "v" * 3000)
PATTERNS = ("*", "a*", "?", "[ab]", "[^a]*", "[b-a]?", "\\[x\\]*", "*b", "a**b", "[", "*[\\]]\\*", "a\\", ".r*", ".redis-db/1*")
SCRIPTS = (
    "return {KEYS[1], ARGV[1], 3.9, true, false, {1, {redis.sha1hex('')}}, nil, 5}",
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
    "redis.call('set', KEYS[1], 0, 'ex', 5000, 'nx')\nreturn {redis.call('incrby', KEYS[1], ARGV[1])}",
    "redis.call('append', KEYS[1], 1.5)\n\nreturn redis.call('incr', KEYS[1])",
    "return redis.pcall('incr', KEYS[1])", "return redis.call('set', KEYS[1], ARGV[1])",
    "return redis.call('mget', KEYS[1], KEYS[1])", "return redis.call('get')", "return redis.call('nothing')",
    "return redis.call()", "return redis.call('get', {})", "return redis.error_reply('MY own')",
    "return redis.status_reply('FINE')", "return {err='X y'}", "error('stop')", "return nobody", "return (",
    "local t = {3, 1} table.insert(t, 2) table.insert(t, 1, 9) table.sort(t) table.remove(t, 1) return t",
    "return string.match(ARGV[1], '%d+')", "return -math.floor(2.5) .. string.rep('a', 2)")


class Commands:
    """No key expires during a test, and two expiries are equal or far apart."""

    def __init__(self, chance):
        self.chance, self.pick = chance, chance.choice
        self.seconds = iter(chance.sample(range(10_000, 10 ** 8, 1000), 50_000))

    def time(self, unit):
        if self.chance.random() < 0.25:
            return self.pick((0, -1, "x", "1.5", 2 ** 63 - 1 if unit != "pxat" and unit != "pexpireat" else -5))
        seconds = next(self.seconds) + (DATES_FROM if unit.endswith("at") else 0)
        return seconds * 1000 if unit.startswith("p") else seconds

    def options(self, *names):
        words = []
        for name in self.chance.choices((*names, "nonsense"), (*[6] * len(names), 1), k=self.pick((0, 1, 1, 2, 3))):
            words += [self.pick((name, name.upper())), *([self.time(name)] if name[1:2] == "x" and name[0] in "ep" else [])]
        return words

    def on_keys(self):
        pick, key, value = self.pick, self.pick(KEYS), self.pick(VALUES)
        expire, setex = pick(("expire", "pexpire", "expireat", "pexpireat")), pick(("setex", "psetex"))
        script = pick(SCRIPTS)
        return pick((
            [pick(("get", "getdel", "type", "strlen", "incr", "decr", "persist")), key],
            [pick(("ttl", "pttl", "expiretime", "pexpiretime")), key],
            ["set", key, value, *self.options("nx", "xx", "get", "keepttl", "ex", "px", "exat", "pxat")],
            ["set", key, pick(NUMBERS)],
            ["getex", key, *self.options("persist", "ex", "px", "exat", "pxat")],
            [setex, key, self.time(setex), value],
            [pick(("setnx", "getset", "append", "incrbyfloat")), key, value],
            [pick(("incrby", "decrby")), key, pick(NUMBERS)],
            [pick(("mget", "del", "unlink", "exists")), *self.chance.choices(KEYS, k=pick((1, 2, 4)))],
            ["mset", key, value, *pick(([], [pick(KEYS)], [pick(KEYS), 1]))],
            [expire, key, self.time(expire), *self.options("nx", "xx", "gt", "lt")],
            ["eval", script, pick((1, 1, 1, 1, 1, 1, -1, 9, "x")), key, value]))

    def next(self, is_queued):
        pick = self.pick
        if self.chance.random() < (0.25 if is_queued else 0.05):
            return [pick(("exec", "exec", "exec", "discard", "multi") if is_queued else ("multi", "multi", "exec", "discard"))]
        if not is_queued and self.chance.random() < 0.15:
            return pick((
                ["ping", *pick(([], ["x"], ["x", "y"]))], ["echo", pick(VALUES)], ["select", pick((0, 0, 1, 15, "x"))], ["unwatch"],
                ["keys", pick(PATTERNS)], ["dbsize"], ["flushdb", *pick(([], ["async"], ["x"]))],
                ["scan", pick((0, 0, "x")), "count", pick((1000, 1000, 0, "x")), *pick(([], ["match", pick(PATTERNS)], ["type", "list"], ["x"]))],
                ["script", "load", pick(SCRIPTS)], ["evalsha", "0" * 40, 0], ["script", "exists", "0" * 40],
                ["client", "setname", pick(("me", "", "a b"))], ["client", "getname"], ["auth", "x"], ["hello", pick((1, "x"))]))
        if is_queued and self.chance.random() < 0.03:
            return ["select", pick((0, 1))]
        words = self.on_keys()
        return words[:pick((1, 2))] if self.chance.random() < 0.03 else words


class Times:
    """An expiry may differ by the time between the two servers, when it was set and when it is read."""
    CLOCK_ERROR_MS = 100  # of the gateway's estimate of the cluster's clock

    def __init__(self):
        self.began, self.lag_ms, self.lags_ms = time.time(), 0, {}

    def note(self, commands, since):
        """Each TTL is given once, so its thousands of seconds name it."""
        self.lag_ms = (time.monotonic() - since) * 1000
        for number in (word for words in commands for word in words if isinstance(word, int)):
            for thousands in (number / 1000, number / 1000 ** 2):
                self.lags_ms[thousands] = max(self.lag_ms, self.lags_ms.get(thousands, 0))

    def about(self, name, number):
        unit_ms = 1 if name.startswith("p") else 1000
        seconds = number * unit_ms / 1000
        if name.endswith("time") and seconds > DATES_FROM:
            return number
        thousands = round((seconds - self.began * name.endswith("time")) / 1000)
        return About(number, math.ceil((self.lags_ms.get(thousands, 0) + self.lag_ms + self.CLOCK_ERROR_MS) / unit_ms))


def comparable(words, reply, times):
    if reply[0] == "*" and words[0] == "keys":
        return sorted(reply[1])
    if reply[0] == "*" and words[0] == "scan":
        return reply[1][0], sorted(reply[1][1][1])
    if reply[0] == ":" and reply[1] > 0 and ("ttl" in words[0] or words[0].endswith("time")):
        return times.about(words[0], reply[1])
    if reply[0] == "-":
        # Redis does not name the unknown command of a script.
        return "-", reply[1].replace(b": 'nothing'", b"")
    return reply


def takes_a_value(commands, replies):
    """Whether a transaction has returned the value of a key as it was, and then deleted that key."""
    seen, written = set(), set()
    for words, reply in zip(commands, replies, strict=True):
        if words[0] == "select":
            return False
        if words[0] in ("del", "unlink") and seen & set(words[1:]):
            return True
        if words[0] in ("get", "mget", "getex") and reply[0] != "-":
            seen |= set(words[1:]) - written
        else:
            written |= set(words[1:])
    return False


class About:
    def __init__(self, number, slack):
        self.number, self.slack = number, slack

    def __eq__(self, other):
        return isinstance(other, About) and abs(self.number - other.number) <= self.slack

    def __repr__(self):
        return f"about {self.number}"


class Differential(Gateways):
    def pair(self, prefix, *options):
        place = f"{self.scratch}/{self.id()}.sock"
        server = self.enterContext(subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", place, "--save", ""],
                                                    cwd=self.scratch, stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        self.eventually(lambda: self.tool("redis-cli", "-s", place, "ping").returncode == 0, "redis listens")
        self.places = self.serve(prefix, "--allow-flush", *options), place
        return [self.connect(place) for place in self.places]

    def test_floats_have_the_same_digits(self):
        ours, theirs = self.pair("one:floats:")
        for number in ("1e-20", "-9e-19", "5e-18", "6e-18", "1e-17", "0.1", "-0.05", "1e17", "1e4000", "-1e4932"):
            for _ in range(2):
                self.assertEqual(ours("incrbyfloat", number, number), theirs("incrbyfloat", number, number))

    def compare(self, prefix, protocol, depth=1, options=()):
        """`depth`: commands that are sent together."""
        ours, theirs = self.pair(prefix, *options)
        hellos = [one("hello", protocol) for one in (ours, theirs)]
        self.assertEqual(*((mark, items[::2], items[5]) for mark, items in hellos))
        commands, times, queued, last = Commands(random.Random(SEED + protocol + depth)), Times(), None, []
        is_queued = False
        for _ in range(COMMANDS // depth):
            sent, since = [], time.monotonic()
            for _ in range(depth):
                sent.append(commands.next(is_queued))
                is_queued = sent[-1][0] == "multi" or (is_queued and sent[-1][0] not in ("exec", "discard"))
            for words, got in zip(sent, ours.pipeline(sent), strict=True):
                if got[0] == "-" and b"one atomic step" in got[1] and prefix.startswith("last"):
                    if words[0] == "exec":
                        theirs("discard")
                        queued = None
                    continue
                expected, last = theirs(*words), [*last[-12:], [str(word)[:60] for word in words]]
                times.note([words, *(queued or ())], since)
                if words[0] == "exec" and got[0] == expected[0] == "*":
                    self.assertFalse(prefix.startswith("last") and takes_a_value(queued, got[1]), last)
                    both = ([comparable(*pair, times) for pair in zip(queued, one[1], strict=True)] for one in (got, expected))
                else:
                    both = (comparable(words, one, times) for one in (got, expected))
                self.assertEqual(*both, f"seed {SEED}, after {last}")
                if expected == ("+", b"QUEUED"):
                    queued.append(words)
                elif words[0] in ("exec", "discard") or (words[0] == "multi" and queued is None):
                    queued = [] if words[0] == "multi" else None

    def test_resp2(self):
        self.compare("one:2:", 2)

    def test_resp3(self):
        self.compare("one:3:", 3)

    def test_last_write_wins(self):
        self.compare("last:2:", 2)

    def test_pipelines(self):
        self.compare("one:ordered:", 2, 25)

    def test_overlapping_pipelines(self):
        self.compare("one:overlap:", 3, 25, ["--overlap"])

    def test_overlapping_pipelines_where_the_last_write_wins(self):
        self.compare("last:overlap:", 2, 25, ["--overlap"])

    def test_inline_commands_pipelines_and_broken_input(self):
        self.pair("one:inline:")
        for data in (b'set k "a b\\x41\\n\\"" \r\n\r\nget k\n', b"  echo 'it\\'s'\r\necho a\"b c\"\r\n", b'echo "a\r\n',
                     b'echo "a"b\r\n', b"*0\r\n*-1\r\n" + encoded("incr", "n") * 50, b"*x\r\n", b"*1\r\n*1\r\n",
                     b"*1\r\n$-1\r\n", b"*1\r\n$x\r\n"):
            callers = [self.connect(place) for place in self.places]
            for caller in callers:
                caller.socket.sendall(data + b"quit\r\n")
            self.assertEqual(*(list(iter(caller.read, None)) for caller in callers), data)


if __name__ == "__main__":
    unittest.main()
