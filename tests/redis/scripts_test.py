#!/usr/bin/env python3
"""Lua in dyn-redis: it answers as redis-server does, and no script ends or holds the gateway.

    usage: [DYN_SEED=N] [DYN_PATTERNS=N] scripts_test.py BIN [TEST...]
"""
import os
import pathlib
import random
import subprocess
import unittest

from gateway import NULL, Gateways, encoded

SEED = int(os.environ.get("DYN_SEED", 2009))
PATTERNS = int(os.environ.get("DYN_PATTERNS", 5000))

CLASSES = (*"aaabb...1 ", *(f"%{name}" for name in "acdlpsuwxzADSWZ.%(g"),
           "[ab]", "[^a]", "[a-c1]", "[%d%s]", "[]a]", "[^]]", "[a-]", "[%]-]", "[ -%%]", "[b-\xff]")
ODD_ITEMS = (*"()[]^$%*+-?\0", "()", "%b()", "%baa", "%b", "%f[%w]", "%f[%z]", "%f[^a]", "%f", "%0", "%1", "%1", "%2")
SEARCHES = """
    local subject, pattern, number, replacement = unpack(ARGV)
    local function all_matches()
        local found = {}
        for first, second in subject:gmatch(pattern) do found[#found + 1] = {first, second} end
        return found
    end
    return {{pcall(string.find, subject, pattern)}, {pcall(string.find, subject, pattern, number)},
            {pcall(string.find, subject, pattern, number, true)}, {pcall(string.match, subject, pattern, number)},
            {pcall(all_matches)}, {pcall(string.gsub, subject, pattern, replacement)},
            {pcall(string.gsub, subject, pattern, {a = 'A', b = false, ab = {}, 7}, number)},
            {pcall(string.gsub, subject, pattern, function(first, second) return second end)}}"""
# 30 entries, and a length of 2^29.
SPARSE = "local t = {" + ", ".join(f"[{2 ** power}] = 1" for power in range(30)) + "} "


def random_pattern(chance):
    pattern = ""
    for _ in range(chance.randrange(4)):
        kind = chance.random()
        if kind < 0.2:
            pattern += f"({random_pattern(chance)})"
        elif kind < 0.45:
            pattern += chance.choice(ODD_ITEMS)
        else:
            pattern += chance.choice(CLASSES) + chance.choice(("", "", *"*+-?"))
    return pattern


def reply_bytes(caller, *words):
    """Works for all types of RESP3: the reply is what comes before that of a second command."""
    caller.socket.sendall(encoded(*words) + encoded("ping"))
    lines = []
    for line in caller.file:
        if line == b"+PONG\r\n":
            return b"".join(lines)
        lines.append(line)
    raise AssertionError(f"the connection ended after {words}")


def copies(value, count):
    return f"local s, t = {value}, {{}} for i = 1, {count} do t[i] = s end "


class RedisScripts(Gateways):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.ours = self.connect(self.serve("one:"))

    def run_script(self, script, *arguments):
        return self.ours("eval", script, 0, *arguments)

    def start_redis(self):
        place = f"{self.scratch}/{self.server.pid}.sock"
        server = self.enterContext(subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", place, "--save", ""],
                                                    cwd=self.scratch, stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        self.eventually(lambda: self.tool("redis-cli", "-s", place, "ping").returncode == 0, "redis listens")
        self.theirs = self.connect(place)

    def same(self, script, *arguments):
        words = ("eval", script, 0, *arguments)
        self.assertEqual(reply_bytes(self.ours, *words), reply_bytes(self.theirs, *words), arguments or script)

    def cpu_seconds(self):
        fields = pathlib.Path(f"/proc/{self.server.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def is_stopped(self, script, *arguments):
        with self.subTest(script[-100:]):
            before = self.cpu_seconds()
            self.fails(self.run_script(script, *arguments), "exceeded its limit")
            self.assertLess(self.cpu_seconds() - before, 3)

    def test_random_patterns_match_as_in_redis(self):
        self.start_redis()
        chance = random.Random(SEED)
        for _ in range(PATTERNS):
            subject = "".join(chance.choices("aaaaabbb1 ()A]-%^\0\xff", k=chance.randrange(12)))
            pattern = chance.choice(("", "", "", "^")) + random_pattern(chance) + chance.choice(("", "", "", "$"))
            self.same(SEARCHES, subject.encode("latin-1"), pattern.encode("latin-1"), chance.randint(-13, 13),
                      chance.choice(("", "x", "<%0>", "%1%1", "%2", "%%%x", "x%")))

    def test_replaced_functions_answer_as_in_redis(self):
        self.start_redis()
        calls = ["unpack()", "unpack(t, 1, 8000)", "table.insert(t)", "table.insert(t, 4)", "table.insert(t, 1, 2, 3)",
                 "table.remove({})", "table.sort()", "table.sort(t)", "table.sort(t, 1)", "table.sort({1, 'a'})",
                 "table.sort(t, function(a, b) return a > b end)", "math.max(1, '7')", "math.min()", "string.char(65, 256)",
                 "('%s %d'):format('07', '07')", "string.find(123, 2)", "string.gmatch('a')", "('a'):gsub('a')",
                 "('a'):match(('()'):rep(32))", "('a'):match(('()'):rep(33))", "('ab'):rep(9000):gsub('(a)(b)', '%2%1')"]
        for number in ("nil", "{}", -2, 0, 1, 2.5, 3, 4, 6, "2^32 + 1"):
            calls += [f"unpack(t, {number})", f"unpack(t, 2, {number})", f"table.insert(t, {number}, 9)",
                      f"table.remove(t, {number})", f"('ab'):rep({number})"]
        for number in ("2^31 - 1", "-2^31", "2^53", "-2^63"):
            calls += [f"t[{number}]", f"select({number}, 1)", f"('ab'):byte({number}, 2^31)", f"('ab'):sub({number})",
                      f"('ab'):find('b?', {number})", f"table.concat(t, '', {number}, 2^31 - 1)", f"ipairs(t)(t, {number})"]
        for call in calls:
            self.same(f"local t = {{3, 1, 2}} return {{{{{call}}}, t}}")

    def test_typed_replies_are_those_of_redis(self):
        self.start_redis()
        values = [f"{{double = {number}}}" for number in (3, 0.1, -1e300, 1e17, 1e-5, "1/0", "-1/0", "0/0", "'1'")]
        values += [f"{{verbatim_string = {{format = {name}, string = 'a\\r\\nb'}}}}"
                   for name in ("'txt'", "''", "'markdown'", "'a\\0b'", 1)]
        values += ["{big_number = '123456789012345678901234567890'}", "{big_number = '1\\r\\n2'}", "{big_number = 1}",
                   "{map = {}}", "{map = {5, false, a = {set = {b = 1}}}}", "{map = {[{1}] = {double = 1.5}}}",
                   "{set = {7, 8, a = false}}", "{1, map = 2}", "{double = 1, ok = 'x'}", "{map = {1}, set = {1}}"]
        for protocol in (2, 3):
            self.ours("hello", protocol)
            self.theirs("hello", protocol)
            for value in values:
                self.same(f"return {value}")

    def test_log_and_replicate_commands_answer_as_in_redis(self):
        self.start_redis()
        for call in ("redis.replicate_commands()", "redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING",
                     "redis.log(redis.LOG_WARNING, 'a', {}, 1)", "redis.log(1)", "redis.log('x', 'y')",
                     "redis.log(4, 'x')", "redis.log(-1, 'x')"):
            self.same(f"return {{{call}}}")

    def test_time_is_the_clock_of_expiry(self):
        script = """redis.call('set', KEYS[1], 1, 'px', 5000)
                    local time = redis.call('TIME')
                    return redis.call('pexpiretime', KEYS[1]) - time[1] * 1000 - time[2] / 1000"""
        self.assertEqual(self.ours("eval", script, 1, "time"), (":", 5000))
        self.assertGreater(int(self.run_script("return redis.call('time')[1]")[1]), 1_700_000_000)
        self.fails(self.run_script("return redis.call('time', 1)"), "Wrong number of args")

    def test_an_unknown_command_is_named(self):
        self.fails(self.run_script("return redis.call('HSET')"), "NOPERM Unknown Redis command called from script: 'HSET'")
        self.assertLess(len(self.run_script("return redis.call(('x'):rep(9999))")[1]), 300)

    def test_cheap_work_on_large_data_is_served(self):
        text = "x" * 50_000 + "|a-b-c-d-e|42"
        for script, number in (
                ("return ARGV[1]:find('a-b-c-d-e', 1, true)", 50_002), ("return #ARGV[1]:match('^' .. ('x'):rep(9000))", 9000),
                ("return #ARGV[1]:match('([^|]+)|([^|]+)|([^|]+)')", 50_000), ("return #ARGV[1]:gsub('%d+', '')", 50_011),
                ("local t = {} for i = 1, 12000 do t[i] = i * 7919 % 12000 end table.sort(t) return t[100]", 99)):
            self.assertEqual(self.run_script(script, text), (":", number), script)

    def test_costly_patterns_are_stopped(self):
        for call in ("find(('a?'):rep(60) .. 'b')", "match('(.*)%1b')", "gmatch('%bab')()", "gsub('a*a*b', '')",
                     "find('[' .. ('b'):rep(2^20) .. ']')", "gsub('', ('%0'):rep(2^19))", "gsub('.', s)"):
            self.is_stopped(f"local s = ('a'):rep(2^20) pcall(function() s:{call} end) return 1")
        self.fails(self.run_script("return ('a'):find(('b*'):rep(200000))"), "pattern too complex")

    def test_loops_without_instructions_are_stopped(self):
        for call in ("insert(t, 1, 1)", "remove(t, 1)", "sort(t, rawequal)", "foreachi(t, math.randomseed)"):
            self.is_stopped(f"{SPARSE} table.{call}")
        self.is_stopped(copies("('\\0'):rep(2^20)", 9000) + "table.sort(t)")
        for call in ("math.max(", "math.min(", "string.char(", "('%d'):rep(7000):format("):
            self.is_stopped(copies("(' '):rep(2^22) .. 1", 7000) + call + "unpack(t))")
        self.is_stopped("local t, f = {}, table.foreach for i = 1, 40 do t = {[{[t] = f}] = f, [t] = f} end f(t, f)")
        self.is_stopped(copies("{set = {}}", 50_000) + "for i = 1, 1e5 do s.set[i] = 1 end "
                        "for i = 1, 1e5 do s.set[i] = nil end return t")

    def test_work_before_the_first_instruction_is_stopped(self):
        self.is_stopped("local a return a" + " or a" * 500_000)
        # Of 64 bytes, Lua hashes every third.
        self.is_stopped("return 1", *(("x%c%cx%c%cx%c" % tuple(f"{number:05}")).ljust(64) for number in range(60_000)))

    def test_unpack_counts_without_overflow(self):
        """CVE-2025-46817"""
        for bounds in ("0, 2^31 - 1", "-5, 2^31 - 1", "-2^31, 2^31 - 1", "-2^31", "2^32, 2^32 + 2^31 - 1"):
            self.fails(self.run_script(f"return unpack({{7}}, {bounds})"), "too many results")
        for index in ("2^31 - 1", "-2^31"):
            self.assertEqual(self.run_script(f"return unpack({{1, [{index}] = 7}}, {index}, {index})"), (":", 7))

    def test_the_name_of_a_script_outlives_its_compilation(self):
        """CVE-2025-49844: the first token is where the collector could run."""
        for power in range(4, 21):
            self.fails(self.run_script("a" * 2 ** power + " = 'twelve bytes' error('x')"), "ERR user_script:1: x")

    def test_long_brackets_end_at_a_limit(self):
        """CVE-2025-46819"""
        self.ours = self.connect(self.serve("one:", "--max-request", "64MiB"))
        self.assertEqual(self.run_script("return [{0}[a]{0}]".format("=" * 100_000)), ("$", b"a"))
        self.fails(self.run_script("return [" + "=" * (33 << 20)), "exceeded its limit")

    def test_a_script_leaves_nothing_for_the_next(self):
        """CVE-2025-46818, CVE-2022-24735, CVE-2022-24736"""
        self.assertEqual(self.run_script("getmetatable('').__index = {} redis.sha1hex = nil left = 1 setmetatable(_G, nil)"), NULL)
        self.assertEqual(self.run_script("return redis.sha1hex(''):len()"), (":", 40))
        self.fails(self.run_script("return left"), "nonexistent global")

    def test_what_other_advisories_need_is_absent(self):
        for name in ("bit", "cjson", "cmsgpack", "struct", "package", "collectgarbage", "newproxy", "getfenv", "loadstring"):
            self.fails(self.run_script(f"return {name}"), "nonexistent global")
        self.fails(self.ours("script", "debug", "yes"), "unknown subcommand")
        self.fails(self.ours("script", "load", b"\x1bLuaQ"), "unexpected symbol")

    def test_deep_replies_and_many_parameters_stay_within_the_stack(self):
        """CVE-2021-32626, CVE-2014-5461"""
        for link in ("t[1] = t", "t.map = {t}", "t.map = {[t] = 1}", "t.set = {[t] = 1}"):
            self.assertIn(b"stack limit", reply_bytes(self.ours, "eval", f"local t = {{}} {link} return t", 0))
        parameters = ", ".join(f"p{number}" for number in range(190))
        script = f"local function f({parameters}, ...) return p0 == 0 and 0 or 1 + f(p0 - 1) end return f(100)"
        self.assertEqual(self.run_script(script), (":", 100))

    def test_a_script_cannot_forge_a_second_reply(self):
        """CVE-2025-67733"""
        self.ours("hello", 3)
        for script in ("error(ARGV[1])", "return redis.error_reply(ARGV[1])", "return redis.status_reply(ARGV[1])",
                       "return {big_number = ARGV[1]}", "return redis.call(ARGV[1])"):
            self.assertEqual(reply_bytes(self.ours, "eval", script, 0, "a\r\n+OK").count(b"\n"), 1, script)


if __name__ == "__main__":
    unittest.main()
