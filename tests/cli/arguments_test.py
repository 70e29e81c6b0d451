#!/usr/bin/env python3
"""What dyn-get, dyn-put, dyn-del and dyn-merge make of lists, of many KEYs and of odd words.

    usage: arguments_test.py BIN [TEST...]
"""
import base64
import json
import signal
import subprocess
import time
import unittest

from harness import Tools, free_base_port


class Lists(Tools):
    """A key that stands more than once in a list."""

    def put(self, lines, *words, code=0):
        return self.exits(code, "dyn-put", "--batch", "-", *words, stdin=lines)

    def test_the_last_line_of_a_key_wins(self):
        for number in range(20):
            lines = "".join(f"twice:{number}\t{value}\nother:{number}:{value}\tx\n"
                            for value in ("first", "second", "third"))
            self.put(lines, "--format", "tsv")
            self.assertEqual(self.ok("dyn-get", f"twice:{number}"), b"third")

    def test_a_key_is_the_same_however_it_is_written(self):
        self.put('{"key":"coded","value":"1"}\n{"key_b64":"Y29kZWQ=","value":"2"}\n')
        self.assertEqual(self.ok("dyn-get", "coded"), b"2")

    def test_of_lines_that_create_the_first_wins(self):
        failed = self.put("new\t1\nnew\t2\n", "--create", "--format", "tsv", code=7)
        self.assertEqual(json.loads(failed)["error"]["code"], "exists")
        self.assertEqual(self.ok("dyn-get", "new"), b"1")

    def test_lines_that_look_at_nothing_become_siblings(self):
        self.put("blind\t1\nblind\t2\n", "--blind", "--format", "tsv")
        self.assertEqual(sorted(self.ok("dyn-get", "--all", "blind").split()), [b"1", b"2"])

    def test_a_context_in_a_line_supersedes_what_it_covers_and_no_more(self):
        self.ok("dyn-put", "seen", "0")
        context = json.loads(self.ok("dyn-get", "seen", "--format", "json"))["context"]
        self.put("".join(json.dumps({"key": "seen", "value": value, "context": context}) + "\n"
                         for value in ("1", "2")))
        self.assertEqual(sorted(self.ok("dyn-get", "--all", "seen").split()), [b"1", b"2"])

    def test_tab_separated_values_are_read_back_to_the_same_bytes(self):
        values = [b"plain", b"", b" spaces ", b"a\tb", b"a\nb", b"a\r\nb", b"ends\r", b"ends\n\n",
                  b'"', b'""', b'"quoted"', b'say "no"', b'"a","b"', b"\xff\x00", b"{}", b"-"]
        keys = ["first", *(f"back:{number}" for number in range(len(values))), "back1", 'back"2']
        values = [b"value", *values, b"1", b"quote"]
        self.put("".join(json.dumps({"key": key, "value_b64": base64.b64encode(value).decode()})
                         + "\n" for key, value in zip(keys, values)))
        for separator in ([], ["-0"]):
            with self.subTest(separator=separator):
                # Between NULs a NUL in a value is refused.
                kept = [(key, value) for key, value in zip(keys, values)
                        if not separator or b"\0" not in value]
                rows = self.exits(0 if len(kept) == len(keys) else 7, "dyn-get", "--batch", "-",
                                  "-0", "--format", "tsv", stdin="\0".join(keys)) \
                    if separator else self.ok("dyn-get", "--format", "tsv", "--", *keys)
                self.ok("dyn-del", "--", *keys)
                self.ok("dyn-put", "--batch", "-", *separator, "--format", "tsv", stdin=rows)
                for key, value in kept:
                    self.assertEqual(self.ok("dyn-get", "--", key), value, key)
                self.put("".join(json.dumps(
                    {"key": key, "value_b64": base64.b64encode(value).decode()}) + "\n"
                    for key, value in zip(keys, values)))

    def test_a_key_is_deleted_once(self):
        self.ok("dyn-put", "gone", "x")
        done = self.tool("dyn-del", "--batch", "-", stdin="gone\ngone\nnever\n")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"1 deleted, 2 absent, 0 failed", done.stderr)

    def test_a_summary_counts_what_was_done(self):
        done = self.tool("dyn-del", "--batch", "-", stdin="no:1\nno:2\n")
        self.assertIn(b"0 deleted, 2 absent, 0 failed", done.stderr)
        done = self.tool("dyn-get", "--batch", "-", stdin="no:1\nno:2\n")
        self.assertIn(b"0 read, 2 absent, 0 failed", done.stderr)
        done = self.tool("dyn-merge", "--batch", "-", "--with", "cat", stdin="no:1\n")
        self.assertIn(b"0 merged, 1 absent, 0 failed", done.stderr)
        done = self.tool("dyn-del", "--batch", "-", "--format", "json", stdin="no:1\nno:2\n")
        summary = json.loads(done.stderr)
        self.assertEqual((summary["done"], summary["absent"]), (2, 2))


class Arguments(Tools):
    """Many KEYs, and words that begin with a dash."""

    def fill(self, prefix, count):
        keys = [f"{prefix}{number}" for number in range(count)]
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"{key}\tvalue of {key}\n" for key in keys))
        return keys

    def test_many_keys_are_printed_in_their_order(self):
        keys = self.fill("many:", 2000)
        keys.reverse()
        self.assertEqual(self.ok("dyn-get", "-0", *keys).decode().split("\0")[:-1],
                         [f"value of {key}" for key in keys])
        some = self.tool("dyn-get", "--format", "ndjson", *keys[:5], "no:1", *keys[5:9], "no:2")
        self.assertEqual(some.returncode, 1, some.stderr)
        self.assertEqual([json.loads(line)["key"] for line in some.stdout.splitlines()],
                         [*keys[:5], "no:1", *keys[5:9], "no:2"])

    def test_many_keys_are_read_side_by_side(self):
        keys = self.fill("fast:", 1500)

        def seconds(*words):
            begun = time.monotonic()
            self.ok("dyn-get", *words, *keys)
            return time.monotonic() - begun
        self.eventually(lambda: seconds() < seconds("--in-flight", "1") / 2,
                        "at least twice as fast as one after the other")

    def test_the_worst_of_many_keys_is_the_exit(self):
        self.fill("worst:", 3)
        for value in ("a", "b"):
            self.ok("dyn-put", "--blind", "worst:torn", value)
        self.exits(1, "dyn-get", "worst:0", "no", "worst:1")
        self.exits(3, "dyn-get", "worst:0", "no", "worst:torn", "worst:1")
        self.exits(2, "dyn-get", "worst:0", "no", "worst:torn", "k" * 2000)
        self.exits(1, "dyn-del", "worst:0", "no", "worst:1")
        self.exits(1, "dyn-del", "worst:2", "worst:2")
        self.exits(0, "dyn-del", "--if-present", "worst:0", "no", "worst:torn")

    def test_replicas_and_places_of_many_keys_keep_their_order(self):
        keys = self.fill("placed:", 40)
        for look in ("--where", "--replicas"):
            lines = self.ok("dyn-get", look, "--format", "json", *keys).splitlines()
            self.assertEqual([json.loads(line)["key"] for line in lines], keys)

    def test_a_loop_over_a_list_reads_every_line(self):
        values = ["-0", "-5", "-0.5", "--", "21", "--all", "-00"]
        lines = "".join(f"city:{number} {value}\n" for number, value in enumerate(values))
        for before, stored in (("", [b"", b"", b"", b"", b"21", b"", b""]),
                               ("--", [value.encode() for value in values])):
            with self.subTest(before=before):
                done = self.tool("bash", "-c", "while read -r key t; do "
                                 f'dyn-put {before} "$key" "$t" || echo "$key" >&2; done',
                                 stdin=lines)
                found = [self.tool("dyn-get", f"city:{number}").stdout
                         for number in range(len(values))]
                self.assertEqual(found, stored, done.stderr)
                refused = [line for line in done.stderr.splitlines() if line.startswith(b"dyn-put")]
                self.assertEqual(len(refused), stored.count(b""), done.stderr)
                for line in refused[:-2]:
                    self.assertIn(b"write -- before", line)

    def test_a_separator_without_a_list_is_refused(self):
        for words in (["dyn-put", "k"], ["dyn-del", "k"], ["dyn-merge", "--with", "cat", "k"],
                      ["dyn-del", "--prefix", "k", "--yes"]):
            done = self.tool(*words, "-0", stdin="not for the tool")
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(b"-0 goes with --batch", done.stderr)


class Waits(Tools):
    """Tools that wait do so for a cluster, too."""
    nodes = 1

    def test_for_a_cluster_that_is_not_there_yet(self):
        directory = f"{self.scratch}/later"
        base = free_base_port(1)
        seed = f"127.0.0.1:{base}"
        waiting = [subprocess.Popen([*words, "-s", seed], env=self.environment, cwd=self.scratch,
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE)
                   for words in (["dyn-get", "--wait-until", "present", "awaited"],
                                 ["dyn-ring", "wait"])]
        self.addCleanup(self.tool, "dyn-cluster", "--dir", directory, "clean")
        for one in waiting:
            self.assertIn(b"waiting: ", one.stderr.readline())
            self.assertIsNone(one.poll())
        self.ok("dyn-cluster", "--dir", directory, "start", "--nodes", "1", "--base-port",
                str(base), "--wait", "60s")
        self.ok("dyn-put", "-s", seed, "awaited", "came")
        self.assertEqual((waiting[0].communicate(timeout=60)[0], waiting[0].returncode),
                         (b"came", 0))
        self.assertEqual((waiting[1].communicate(timeout=60)[0], waiting[1].returncode), (b"", 0))

    def test_an_interrupt_is_no_answer(self):
        with subprocess.Popen(["dyn-get", "--wait-until", "present", "k"], env=self.environment,
                              stderr=subprocess.PIPE) as waiting:
            time.sleep(1)
            waiting.terminate()
            self.assertEqual(waiting.stderr.read(), b"")
        self.assertEqual(waiting.returncode, -signal.SIGTERM)

    def test_no_longer_than_they_may(self):
        begun = time.monotonic()
        self.exits(5, "dyn-get", "-s", "127.0.0.1:1", "--wait-until", "present", "--wait-for", "1s",
                   "k")
        self.exits(5, "dyn-repair", "wait", "-s", "127.0.0.1:1", "--wait", "1s", "j-1")
        self.assertGreater(time.monotonic() - begun, 2)

    def test_not_for_another_cluster(self):
        self.exits(6, "dyn-get", "--cluster", "other", "--wait-until", "present", "k")


if __name__ == "__main__":
    unittest.main()
