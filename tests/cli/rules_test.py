#!/usr/bin/env python3
"""Rules for prefixes, against a cluster of real daemons.

    usage: rules_test.py BIN [TEST...]
"""
import concurrent.futures
import contextlib
import json
import re
import subprocess
import unittest

from harness import Tools

from dynamo_client import Client  # its folder is on the path of the harness


class Rules(Tools):

    def rules(self):
        listed = json.loads(self.ok("dyn-ring", "prefix", "--format", "json"))["rules"]
        self.assertEqual(json.loads(self.ok("dyn-ring", "status", "--format", "json"))["rules"], listed)
        return {rule["prefix"]: rule for rule in listed}

    def set(self, *words):
        self.ok("dyn-ring", "prefix", *words)
        self.ok("dyn-ring", "commit", "--wait")

    def test_a_time_to_live_is_staged_committed_and_applied(self):
        self.ok("dyn-ring", "prefix", "session:", "--ttl", "2s", "--note", "short")
        self.assertIn(b"STAGED set-rule session: ttl 2s  # short", self.ok("dyn-ring", "status"))
        self.ok("dyn-ring", "discard")
        self.assertNotIn("session:", self.rules())
        self.set("session:", "--ttl", "2s")
        self.set("session:admin:", "--ttl", "never")
        self.assertEqual(self.rules()["session:"]["ttl_ms"], 2000)
        self.assertIn(b"RULE session: ttl 2s", self.ok("dyn-ring", "status"))
        ring = json.loads(self.ok("dyn-ring", "status", "--format", "json"))["ring"]
        self.assertEqual(self.exits(1, "dyn-ring", "diff", str(ring - 1), str(ring)),
                         b"+ rule session:admin: ordinary\n")

        self.ok("dyn-put", "session:admin:1", "x")
        self.ok("dyn-put", "--ttl", "1h", "session:long", "x")
        self.ok("dyn-put", "session:1", "x")
        self.ok("dyn-put", "--batch", "-", stdin='{"key":"session:2","value":"x"}\n')
        self.ok("dyn-incr", "session:visits")
        for key in ("session:1", "session:2", "session:visits"):
            self.eventually(lambda: self.tool("dyn-get", key).returncode == 1, f"{key} ends")
        self.ok("dyn-get", "session:admin:1")
        self.ok("dyn-get", "session:long")
        self.set("session:", "--remove")
        self.assertNotIn("session:", self.rules())
        self.exits(6, "dyn-ring", "prefix", "session:", "--remove")

    def test_the_last_write_wins_under_one_prefix(self):
        self.set("cache:", "--last-write-wins")
        for key in ("cache:1", "other"):
            for value in "ab":
                self.ok("dyn-put", "--blind", key, value)
        self.assertEqual(self.ok("dyn-get", "cache:1"), b"b")
        self.exits(3, "dyn-get", "other")
        self.exits(6, "dyn-incr", "cache:visits")
        self.ok("dyn-update", "cache:1", "--", "tr", "a-z", "A-Z")
        self.assertEqual(self.ok("dyn-get", "cache:1"), b"B")

    def test_a_prefix_becomes_consistent_only_without_keys(self):
        self.ok("dyn-put", "election:1", "x")
        ring = json.loads(self.ok("dyn-ring", "status", "--format", "json"))["ring"]
        done = self.tool("dyn-ring", "prefix", "election:", "--consistent")
        self.assertEqual(done.returncode, 6, done)
        self.assertIn(b"1 key is stored with this prefix, for example election:1", done.stderr)
        self.assertEqual(json.loads(self.ok("dyn-ring", "status", "--format", "json"))["ring"], ring)
        self.ok("dyn-del", "election:1")
        self.ok("dyn-ring", "prefix", "election:", "--consistent")
        self.assertEqual(self.rules()["election:"]["consistency"], "open")
        self.ok("dyn-ring", "prefix", "election:", "--consistent")
        self.exits(6, "dyn-ring", "prefix", "election:x:", "--ttl", "1h")
        self.ok("dyn-ring", "prefix", "election:", "--remove")
        self.assertNotIn("election:", self.rules())
        self.ok("dyn-put", "election:1", "y")

    def test_an_interrupted_declaration_goes_on_or_is_taken_back(self):
        self.ok("dyn-put", "leader:1", "x")
        for end in (["--consistent"], ["--remove"]):
            self.close("leader:")
            self.exits(6, "dyn-put", "leader:2", "x")
            self.exits(6 if end == ["--consistent"] else 0, "dyn-ring", "prefix", "leader:", *end)
            self.assertNotIn("leader:", self.rules())
            self.ok("dyn-put", "leader:1", "y")
        self.ok("dyn-del", "leader:1")
        self.close("leader:")
        self.ok("dyn-ring", "prefix", "leader:", "--consistent")
        self.assertEqual(self.rules()["leader:"]["consistency"], "open")

    def close(self, prefix):
        """What the command has done when it is killed after its first commit."""
        with contextlib.closing(Client(f"127.0.0.1:{self.base}")) as client:
            client.ask("stage", kind=7, prefix=prefix.encode(), consistency=1)
        self.ok("dyn-ring", "commit", "--wait")
        self.assertEqual(self.rules()[prefix]["consistency"], "closed")


class RulesAtOnce(Tools):
    nodes = 4
    daemon_options = ("--partitions", "8", "--durability", "os")

    def says(self, code, *words):
        done = self.tool(*words)
        self.assertEqual(done.returncode, code, done)
        return done.stderr.decode()

    def prefix(self, code, *words):
        return self.says(code, "dyn-ring", "prefix", *words, "--commit")

    def ring(self):
        status = json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        return status["ring"], [change["kind"] for change in status["staged"]]

    def test_it_commits_nothing_else(self):
        self.addCleanup(self.tool, "dyn-ring", "discard")
        self.ok("bash", "-ec", "dyn-ring leave n4; dyn-ring prefix other: --ttl 1s")
        self.prefix(0, "alone:", "--last-write-wins")
        self.prefix(0, "alone-one:", "--consistent")
        self.assertEqual(self.ring()[1], ["leave", "set-rule"])
        self.assertEqual(re.findall(rb"^(?:alone|other)\S*", self.ok("dyn-ring", "prefix"), re.M), [b"alone-one:", b"alone:"])
        before = self.ring()
        for rule in ("--last-write-wins", "--consistent"):
            self.assertIn("other: ttl 1s", self.prefix(6, "other:", rule))
        self.assertEqual(self.ring(), before)

    def test_it_can_be_repeated_and_completes_half_a_run(self):
        for change in ("--last-write-wins", "--remove"):
            number, _ = self.ring()
            self.ok("dyn-ring", "prefix", "again:", change)
            for _ in range(2):
                self.prefix(0, "again:", change)
                self.assertEqual(self.ring(), (number + 1, []))

    def test_several_hosts_can_run_it_at_once(self):
        for number in range(5):
            done = self.shell(f"seq 3 | xargs -P3 -I. dyn-ring prefix race{number}: --ttl 1h --commit")
            self.assertEqual((done.returncode, self.ring()[1]), (0, []), done)

    def race(self, *scripts):
        """Runs each with another member as its seed, and returns the exit statuses."""
        nodes = json.loads(self.ok("dyn-ring", "members", "--format", "json"))["nodes"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = list(pool.map(self.shell, (f"export DYN_SEEDS={node['client_address']}; {script}"
                                              for node, script in zip(nodes, scripts))))
        self.assertEqual(self.ring()[1], [], runs)
        self.assertLessEqual({done.returncode for done in runs}, {0, 3}, runs)
        return [done.returncode for done in runs]

    def test_a_race_for_one_prefix_leaves_the_settings_of_those_that_succeed(self):
        for number in range(10):
            prefix = f"rival{number}:"
            codes = self.race(*(f"dyn-ring prefix {prefix} {rule} --commit" for rule in ("--ttl 1h", "--last-write-wins")))
            rules = json.loads(self.ok("dyn-ring", "prefix", "--format", "json"))["rules"]
            [rule] = [rule for rule in rules if rule["prefix"] == prefix]
            self.assertEqual([bool(rule["ttl_ms"]), rule["last_write_wins"]], [code == 0 for code in codes])

    def test_several_hosts_can_make_a_prefix_consistent_and_write_at_once(self):
        for number in range(3):
            script = f"dyn-ring prefix all{number}: --consistent && dyn-incr all{number}:hosts"
            self.assertEqual(self.race(*[script] * 4), [0] * 4)
            self.assertEqual(self.ok("dyn-get", f"all{number}:hosts"), b"4")

    def test_it_says_what_it_does_to_the_keys(self):
        self.assertIn("expire after 8h", self.prefix(0, "say:", "--ttl", "8h"))
        self.assertRegex(self.prefix(0, "say:a:", "--last-write-wins"), "keeps the TTL of 8h.*\n.*counters")
        self.ok("dyn-put", "say:a:1", "x")
        self.assertGreater(float(self.ok("dyn-get", "--ttl", "say:a:1")), 0)
        self.assertIn("no longer expire after 8h", self.prefix(0, "say:b:", "--consistent"))
        self.assertIn("keeps its own rule: say:a:", self.prefix(0, "say:", "--ttl", "9h"))
        self.assertIn("become siblings", self.prefix(0, "say:a:", "--remove"))

    def test_the_advice_on_siblings_cures_the_key(self):
        for number, tool in enumerate((("dyn-get", "{}"), ("dyn-put", "{}", "x"), ("dyn-update", "--retries=0", "{}", "--", "cat"))):
            key = f"web:tab{number}:1"
            self.prefix(0, key[:-1], "--ttl", "8h")
            for value in "ab":
                self.ok("dyn-put", "--blind", key, value)
            advice = re.search("dyn-ring prefix .*--commit", self.says(3, *(word.format(key) for word in tool)))[0]
            self.assertEqual(advice, f"dyn-ring prefix {key[:-1]} --last-write-wins --commit")
            self.ok(*advice.split())
            self.assertEqual(self.ok("dyn-get", key), b"b")

    def test_plan_and_commit_name_all_that_is_staged(self):
        self.ok("dyn-ring", "prefix", "named:", "--ttl", "1s")
        self.ok("dyn-ring", "set", "n1", "--weight", "101")
        plan = json.loads(self.ok("dyn-ring", "plan", "--format", "json"))
        self.assertEqual([change["kind"] for change in plan["changes"]], ["set-rule", "set"])
        for words in (("plan",), ("plan", "--format", "tsv"), ("commit", "--wait")):
            done = self.tool("dyn-ring", *words)
            self.assertRegex((done.stdout + done.stderr).decode(), "STAGED set-rule named: ttl 1s\nSTAGED set n1")


class RulesWhileDataMoves(Tools):
    daemon_options = ("--partitions", "4", "--durability", "os")

    def test_they_outlive_a_cancel_and_end_no_wait(self):
        address = self.ok("dyn-cluster", "add").decode().strip()
        self.ok("bash", "-ec", f"""
            printf 'k%d\\tv\\n' {{1..3000}} | dyn-put --batch - --format tsv
            dyn-ring join {address}; dyn-ring throttle pause; dyn-ring commit
            dyn-ring prefix last: --last-write-wins --commit; dyn-ring prefix one: --consistent; dyn-put one:1 v""")
        self.assertIn(b"keys are stored", self.tool("dyn-ring", "prefix", "k", "--consistent").stderr)
        status = json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        self.assertEqual(status["progress"]["total"], 3)
        waiting = self.enterContext(subprocess.Popen(["dyn-ring", "cancel", "--wait"], env=self.environment,
                                                     stderr=subprocess.PIPE, stdout=subprocess.DEVNULL))
        self.addCleanup(waiting.kill)
        self.assertIn(b"is committed", waiting.stderr.readline())
        self.ok("bash", "-ec", "dyn-ring prefix late: --ttl 1h --commit; dyn-ring throttle auto")
        self.assertEqual(waiting.wait(120), 0, waiting.stderr.read())
        status = json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        self.assertEqual(([rule["prefix"] for rule in status["rules"]], len(status["nodes"]), status["staged"]),
                         (["last:", "late:", "one:"], 3, []))
        self.assertEqual(self.ok("dyn-get", "one:1"), b"v")


if __name__ == "__main__":
    unittest.main()
