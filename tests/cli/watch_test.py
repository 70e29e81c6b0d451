#!/usr/bin/env python3
"""dyn-watch against a cluster of real daemons.

    usage: watch_test.py BIN [TEST...]
"""
import json
import pathlib
import subprocess
import threading
import unittest

from harness import Tools


class Watches(Tools):
    nodes = 3

    def token(self):
        return self.ok("dyn-watch", "--print-token").decode().strip()

    def changes(self, *words, code=0):
        """The lines that a watch prints, without the last, and the token of the last."""
        *lines, last = map(json.loads, self.exits(code, "dyn-watch", "--format", "ndjson",
                                                  *words).splitlines())
        self.assertEqual(last["schema"], "dyn.watch/1")
        return lines, last["token"]

    def start(self, *words):
        """A watch that has begun; its output is read by the caller."""
        watch = subprocess.Popen(["dyn-watch", "--format", "ndjson", *words], env=self.environment,
                                 cwd=self.scratch, stdout=subprocess.PIPE)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)
        return watch

    def test_each_state_is_printed(self):
        since = self.token()
        self.ok("dyn-put", "state", "milk")
        lines, since = self.changes("--since", since, "--once", "state")
        self.assertEqual([(line["key"], line["value"], line["current"]) for line in lines],
                         [("state", "milk", False)])
        self.ok("dyn-put", "--blind", "state", "bread")
        lines, since = self.changes("--since", since, "--once", "state")
        self.assertEqual(sorted(one["value"] for one in lines[0]["values"]), ["bread", "milk"])
        self.ok("dyn-del", "state")
        done = self.exits(0, "dyn-watch", "--since", since, "--once", "--format", "tsv", "state")
        kind, key, token, value = done.decode().rstrip("\n").split("\t")
        self.assertEqual((kind, key, value), ("deleted", "state", ""))
        self.assertEqual(self.changes("--since", token, "--wait-for", "300ms", "state", code=1)[0],
                         [])

    def test_no_change_is_missed_between_calls(self):
        since = self.token()
        expected = {f"chain:{number}": str(number) for number in range(20)}
        for key, value in expected.items():
            self.ok("dyn-put", key, value)
        found = {}
        for _ in range(40):
            lines, since = self.changes("--since", since, "--once", "--prefix", "chain:")
            found.update((line["key"], line["value"]) for line in lines)
            if found == expected:
                return
        self.fail(f"printed only {sorted(found)}")

    def test_no_acknowledged_write_is_missed_while_nodes_are_killed(self):
        watch = self.start("--prefix", "kill:")
        printed = {}

        def read():
            for line in watch.stdout:
                change = json.loads(line)
                if "key" in change:
                    printed[change["key"]] = change["value"]
        reader = threading.Thread(target=read)
        reader.start()
        # The watch has begun when it prints a first change.
        self.eventually(lambda: self.ok("dyn-put", "kill:first", "x") == b"" and printed, "a line")
        stored = {}
        for number in range(120):
            if number % 40 == 10:
                self.ok("dyn-cluster", "kill", f"n{number // 40 + 1}")
            if number % 40 == 30:
                self.ok("dyn-cluster", "restart", f"n{number // 40 + 1}")
            key = f"kill:{number % 25}"
            if self.tool("dyn-put", key, str(number)).returncode == 0:
                stored[key] = str(number)
        self.assertGreater(len(stored), 20)
        self.eventually(lambda: stored.items() <= printed.items(),
                        "the last state of each key is printed")
        watch.terminate()
        reader.join()

    def test_a_drain_ends_while_busy_keys_are_watched(self):
        watch = self.start("--since", self.token(), "--prefix", "busy:")
        threading.Thread(target=watch.stdout.read, daemon=True).start()
        load = subprocess.Popen(["dyn-bench", "run", "--prefix", "busy:", "--reads", "0", "--rate", "100",
                                 "--for", "1h"], env=self.environment, stdout=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL)
        self.addCleanup(load.wait)
        self.addCleanup(load.kill)
        self.eventually(lambda: self.tool("dyn-keys", "--prefix", "busy:").stdout, "keys are written")
        for node in ("n1", "n2", "n3"):
            self.ok("dyn-ring", "drain", node)
            self.ok("dyn-ring", "undrain", node)
        self.assertEqual((watch.poll(), load.poll()), (None, None))

    def test_a_token_that_is_too_old_gives_the_current_state(self):
        self.ok("dyn-put", "old:kept", "x")
        self.ok("dyn-put", "old:gone", "x")
        since = self.token()
        self.ok("dyn-del", "old:gone")
        for action in ("kill", "restart"):
            for node in ("n1", "n2", "n3"):
                self.ok("dyn-cluster", action, node)
        lines, since = self.changes("--since", since, "--once", "--prefix", "old:", code=7)
        self.assertEqual({line["key"]: line["value"] for line in lines},
                         {"old:kept": "x", "old:gone": None})
        self.assertTrue(all(line["current"] for line in lines))
        self.assertEqual(self.changes("--since", since, "--wait-for", "300ms", "--prefix", "old:",
                                      code=1)[0], [])

    def test_a_command_gets_the_change(self):
        self.ok("dyn-put", "run", "two\nlines")
        script = 'echo "$DYN_WATCH_KEY $DYN_WATCH_KIND $DYN_WATCH_CURRENT"; cat'
        done = self.ok("dyn-watch", "--current", "--once", "run", "--", "sh", "-c", script)
        self.assertEqual(done, b"run value 1\ntwo\nlines")

    def test_a_change_whose_command_fails_is_given_again(self):
        self.exits(1, "dyn-watch", "--resume", "place", "--wait-for", "1ms", "again")
        self.ok("dyn-put", "again", "x")
        self.exits(2, "dyn-watch", "--resume", "place", "--once", "again", "--", "false")
        done = self.ok("dyn-watch", "--resume", "place", "--once", "again", "--", "cat")
        self.assertEqual(done, b"x")
        self.exits(1, "dyn-watch", "--resume", "place", "--wait-for", "300ms", "again")

    def test_a_command_is_not_given_one_of_several_siblings(self):
        since = self.token()
        self.ok("dyn-put", "--blind", "torn", "a")
        self.ok("dyn-put", "--blind", "torn", "b")
        words = ["dyn-watch", "--since", since, "--once", "torn", "--", "cat"]
        self.assertEqual(self.exits(3, *words), b"")
        self.assertIn(self.ok(*words[:3], "--resolve", "newest", *words[3:]), (b"a", b"b"))

    def test_it_ends_when_its_reader_does(self):
        since = self.token()
        self.ok("dyn-put", "pipe", "x")
        done = self.shell(f"dyn-watch --since {since} pipe | head -n 1")
        self.assertEqual(done.stdout, b"value     pipe  x\n")

    def test_it_refuses_what_it_cannot_do(self):
        for words in ([], ["--prefix", "a", "key"], ["--since", "nonsense", "key"],
                      ["--resolve", "newest", "key"], ["--since", "", "key"]):
            self.exits(2, "dyn-watch", *words)


class NewMembers(Tools):
    nodes = 1

    def test_a_watch_without_changes_follows_them(self):
        """All members that it began with are replaced meanwhile."""
        told = pathlib.Path(self.scratch, "told")
        with told.open("wb") as output:
            watch = subprocess.Popen(["dyn-watch", "--resume", "place", "key"],
                                     env=self.environment, cwd=self.scratch, stdout=output)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)
        self.eventually(pathlib.Path(self.scratch, "place").exists, "the watch has begun")
        self.ok("dyn-cluster", "add")
        newcomer = f"127.0.0.1:{self.base + 10}"
        self.ok("dyn-ring", "join", newcomer)
        self.ok("dyn-ring", "commit", "--wait")
        self.ok("dyn-ring", "leave", "n1")
        self.ok("dyn-ring", "commit", "--accept-loss=256", "--wait")
        self.ok("dyn-cluster", "kill", "n1")
        self.ok("dyn-put", "--seed", newcomer, "key", "milk")
        self.eventually(lambda: b"milk" in told.read_bytes(), "the put is reported")
        # Changes may be lost with the only member, so the state before the put may come first.
        self.assertEqual(told.read_bytes().removeprefix(b"deleted   key\n"), b"value     key  milk\n")


if __name__ == "__main__":
    unittest.main()
