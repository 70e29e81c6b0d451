#!/usr/bin/env python3
"""Values that end, and counters, against a cluster of real daemons.

    usage: ttl_test.py BIN [TEST...]
"""
import json
import subprocess
import unittest

from harness import Tools


class Endings(Tools):

    def gone(self, key):
        return self.tool("dyn-get", key).returncode == 1

    def versions(self, key):
        return json.loads(self.tool("dyn-get", "--stat", "--format", "json", key).stdout)["versions"]

    def test_a_value_ends_for_every_tool(self):
        self.ok("dyn-put", "--ttl", "7d", "long", "y")
        self.ok("dyn-put", "--ttl", "5s", "short", "x")
        self.assertEqual(self.ok("dyn-get", "short"), b"x")
        self.eventually(lambda: self.gone("short"), "the value ends")
        self.assertEqual(self.ok("dyn-keys", "--prefix", "short"), b"")
        self.assertTrue(self.versions("short")[0]["tombstone"])
        self.assertIn(b"ended", self.tool("dyn-get", "--stat", "short").stdout)
        self.assertRegex(self.ok("dyn-get", "--stat", "long"), rb"(167h59m|168h00m)")
        self.ok("dyn-put", "--create", "short", "again")
        self.assertEqual(self.ok("dyn-get", "short"), b"again")
        self.assertEqual(self.versions("short")[0]["ends_ms"], 0)
        self.ok("dyn-del", "long")
        self.ok("dyn-del", "short")

    def test_a_list_gives_each_item_its_own_time_and_is_read_back(self):
        items = [{"key": "a", "value": "1", "ttl": "1h"}, {"key": "b", "value": "2", "ttl": 7200.5},
                 {"key": "c", "value": "3"}]
        self.ok("dyn-put", "--batch", "-", "--ttl", "3h", stdin="\n".join(map(json.dumps, items)))
        listed = self.ok("dyn-get", "--batch", "-", stdin="a\nb\nc\n")
        left = [json.loads(line)["ttl"] for line in listed.splitlines()]
        for seconds, most in zip(left, (3600, 7200.5, 10800)):
            self.assertTrue(most - 60 < seconds <= most, left)
        self.ok("dyn-put", "--batch", "-", stdin=listed)
        self.assertGreater(json.loads(self.ok("dyn-get", "--format", "json", "b"))["ttl"], 7000)
        for wrong in ("[]", '"soon"', "0", "-1", "true"):
            done = self.tool("dyn-put", "--batch", "-",
                             stdin='{"key":"d","value":"4","ttl":%s}' % wrong)
            self.assertEqual(done.returncode, 7, wrong)
        self.exits(1, "dyn-get", "d")

    def test_a_put_keeps_or_names_the_expiry(self):
        def expiry(key):
            return self.versions(key)[0]["ends_ms"]

        self.ok("dyn-put", "--expire-at", "2100-01-01T01:00:00.250+01:00", "dated", "milk")
        self.assertEqual(expiry("dated"), 4102444800250)
        self.ok("sh", "-c", "dyn-get -C ctx dated | sed s/milk/tea/ | dyn-put -C ctx --keep-ttl dated -")
        self.assertEqual((self.ok("dyn-get", "dated"), expiry("dated")), (b"tea", 4102444800250))
        self.exits(2, "dyn-put", "--expire-at", "2020-01-01", "dated", "would delete it")
        self.exits(2, "dyn-put", "--expire-at", "9999-12-31", "dated", "beyond the limit")
        self.ok("dyn-put", "--keep-ttl", "--batch", "-",
                stdin='{"key":"dated","value":"5","is_counter":true}\n{"key":"undated","value":"v"}')
        self.assertEqual((self.ok("dyn-incr", "dated"), expiry("dated"), expiry("undated")), (b"6\n", 4102444800250, 0))

    def test_equal_siblings_expire_with_the_last(self):
        for key, ttls in (("rising", ("1h", "2h")), ("falling", ("2h", "1h"))):
            for ttl in ttls:
                self.ok("dyn-put", "--blind", "--ttl", ttl, key, "v")
            self.assertGreater(int(self.ok("dyn-get", "--ttl", key)), 3700)
            self.assertGreater(json.loads(self.ok("dyn-get", "--format", "json", key))["ttl"], 3700)
            self.ok("dyn-put", "--blind", key, "v")
            self.assertEqual(self.ok("dyn-get", "--ttl", key), b"-1\n")

    def test_a_change_keeps_the_end_unless_it_names_one(self):
        self.ok("dyn-put", "--ttl", "1h", "note", "milk")
        self.ok("dyn-update", "note", "--", "tr", "a-z", "A-Z")
        self.assertGreater(json.loads(self.ok("dyn-get", "--format", "json", "note"))["ttl"], 3500)
        self.ok("dyn-update", "--ttl", "2h", "note", "--", "cat")
        self.assertGreater(json.loads(self.ok("dyn-get", "--format", "json", "note"))["ttl"], 7000)
        self.ok("dyn-put", "note", "for good")
        self.assertNotIn("ttl", json.loads(self.ok("dyn-get", "--format", "json", "note")))


class Counters(Tools):

    def test_processes_at_once_lose_no_addition(self):
        loops = [subprocess.Popen(["bash", "-c", "for i in $(seq 25); do dyn-incr visits; done"],
                                  env=self.environment, stdout=subprocess.PIPE) for _ in range(6)]
        for loop in loops:
            self.assertEqual(len(loop.communicate(timeout=120)[0].split()), 25)
        self.assertEqual(self.ok("dyn-get", "visits"), b"150")

    def test_a_list_is_counted_and_goes_on_after_a_killed_node(self):
        lines = "a\nb\ta\nb\nc\t-5\n" * 500
        self.assertEqual(self.tool("dyn-incr", "--batch", "-", stdin=lines).returncode, 7,
                         "a is no number")
        self.ok("dyn-cluster", "kill", "n2")
        self.ok("dyn-incr", "--batch", "-", stdin="a\n" * 1000 + "c\t10\n" * 300)
        self.ok("dyn-cluster", "restart", "n2")
        self.assertEqual([self.ok("dyn-get", "-r", "3", key) for key in "abc"],
                         [b"1500", b"500", b"500"])

    def test_a_counter_is_one_plain_number(self):
        self.assertEqual(self.ok("dyn-incr", "n", "5"), b"5\n")
        self.assertEqual(self.ok("dyn-incr", "n", "--", "-7"), b"-2\n")
        self.assertEqual(json.loads(self.ok("dyn-incr", "--format", "json", "n", "+2"))["total"], 0)
        self.assertEqual(self.ok("dyn-incr", "--format", "tsv", "n"), b"n\t1\n")
        self.ok("dyn-del", "n")
        self.exits(1, "dyn-get", "n")
        self.assertEqual(self.ok("dyn-incr", "n"), b"1\n")

    def test_what_cannot_be_counted_is_refused_and_kept(self):
        self.ok("dyn-put", "text", "milk")
        self.exits(6, "dyn-incr", "text")
        self.assertEqual(self.ok("dyn-get", "text"), b"milk")
        for wrong in ("1.5", "x", "", "99999999999999999999"):
            self.exits(2, "dyn-incr", "n", wrong)

    def test_a_limit_for_each_second(self):
        script = 'for i in 1 2 3 4 5; do test "$(dyn-incr -w 3 --ttl 8s calls)" -le 3 && echo yes; done'
        self.assertEqual(self.shell(script).stdout, b"yes\n" * 3)
        self.eventually(lambda: self.tool("dyn-get", "calls").returncode == 1, "the count ends")
        self.assertEqual(self.shell(script).stdout, b"yes\n" * 3)


if __name__ == "__main__":
    unittest.main()
