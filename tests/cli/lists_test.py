#!/usr/bin/env python3
"""Lists go from tool to tool, and come from spreadsheets and other systems: real daemons.

    usage: lists_test.py BIN [TEST...]
"""
import json
import os
import pathlib
import pty
import unittest

from harness import Tools, free_base_port


class SavedLists(Tools):
    nodes = 2

    def stored(self, prefix):
        """Keys and values that begin with `prefix`."""
        keys = self.ok("dyn-keys", "-0", "--prefix", prefix)
        lines = self.ok("dyn-get", "-0", "--batch", "-", stdin=keys).splitlines()
        return {line["key"]: line["value"] for line in map(json.loads, lines)}

    def on_terminal(self, *words):
        """What a command writes to a terminal, stderr included."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        pid = os.fork()
        if pid == 0:
            os.dup2(theirs, 1)
            os.dup2(theirs, 2)
            os.execvpe(words[0], words, self.environment)
        os.close(theirs)
        written = b""
        try:
            while chunk := os.read(ours, 65536):
                written += chunk
        except OSError:
            pass  # the terminal was closed
        os.waitpid(pid, 0)
        return written

    def test_every_byte_goes_from_tool_to_tool(self):
        self.shell("dyn-keys -0 | dyn-del -0 --batch -")
        keys = [b"byte:" + key for byte in range(256) for key in
                (bytes([byte]), bytes([byte]) + b"a", b"a" + bytes([byte]) + b"a")]
        keys += [bytes([byte]) + b":byte" for byte in range(256)]
        self.ok("dyn-put", "-0", "--batch", "-", "--format", "tsv",
                stdin=b"".join(key + b"\tx\0" for key in keys
                               if b"\t" not in key and b"\0" not in key))
        for key in keys:
            if b"\t" in key or b"\0" in key:
                self.ok("dyn-put", "--key-encoding", "hex", key.hex(), "x")
        # What "b", LF, "a" would name if it were read as two lines.
        self.ok("dyn-put", "a", "precious")
        exact = set(self.ok("dyn-keys", "--key-encoding", "hex").decode().split())
        self.assertEqual(exact, {key.hex() for key in keys + [b"a"]})
        for form in ([], ["--format", "ndjson"]):
            listed = self.ok("dyn-keys", *form)
            got = self.tool("dyn-get", "--batch", "-", stdin=listed)
            self.assertIn(b"%d read" % len(exact), got.stderr)
            self.assertNotIn(b'"value":null', got.stdout)
        self.ok("dyn-put", "b\nprecious", "x")
        done = self.shell("dyn-keys | grep -av '^a$' | sort | dyn-del --batch -")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(self.ok("dyn-keys"), b"a\n")
        self.ok("dyn-del", "a")

    def test_what_one_tool_prints_names_keys_for_the_next(self):
        for listing in ("dyn-keys --prefix pipe: --format ndjson", "dyn-keys --prefix pipe:",
                        "dyn-keys --prefix pipe: --format ndjson --limit 500",
                        "dyn-keys --prefix pipe: | dyn-get --batch -"):
            self.ok("dyn-put", "pipe:1", "1")
            self.ok("dyn-put", "pipe:2\n", "2")
            done = self.shell(f"{listing} | dyn-del --batch -")
            self.assertEqual((done.returncode, done.stdout), (0, b""), done.stderr)
            self.assertIn(b"2 deleted", done.stderr)
            self.assertEqual(self.stored("pipe:"), {}, listing)

    def test_an_ambiguous_list_changes_nothing(self):
        lists = {"the first line in CR LF": "two:a\t1\r\ntwo:b\t2\n",
                 "double quote": "two:a\t1\ntwo:b\t\"2\ntwo:c\t3\n"}
        for why, text in lists.items():
            (pathlib.Path(self.scratch) / "list").write_bytes(text.encode())
            for source in ("-", "@list"):
                done = self.tool("dyn-put", "--batch", source, "--format", "tsv", stdin=text)
                self.assertEqual((done.returncode, done.stdout), (2, b""), done.stderr)
                self.assertIn(b"line 2", done.stderr)
                self.assertIn(why.encode(), done.stderr)
        self.assertEqual(self.stored("two:"), {})

    def test_a_spreadsheet_is_stored_as_it_looks(self):
        text = 'Key\tValue\r\nsheet:1\t"a, b"\r\nsheet:2\t"two\nlines"\r\n\r\nsheet:3\tsay ""\r\n'
        done = self.tool("dyn-put", "--batch", "-", "--format", "tsv",
                         stdin=b"\xff\xfe" + text.encode("utf-16-le"))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"header", done.stderr)
        self.assertEqual(self.stored("sheet:"),
                         {"sheet:1": "a, b", "sheet:2": "two\nlines", "sheet:3": 'say ""'})
        self.assertEqual(self.stored("Key"), {})

    def test_a_value_that_is_no_string_is_named(self):
        kinds = {"17": "number", "true": "boolean", "null": "null", "[1]": "array"}
        for value, kind in kinds.items():
            done = self.tool("dyn-put", "--batch", "-", stdin='{"key":"kind","value":%s}' % value)
            self.assertEqual(done.returncode, 7)
            message = json.loads(done.stdout)["error"]["message"]
            self.assertIn('"value" is', message)
            self.assertIn(kind, message)
        self.exits(1, "dyn-get", "kind")

    def test_control_characters_stay_out_of_a_terminal(self):
        key = "term:\x1b]0;x\x07\x7f\u009b31m"
        self.ok("dyn-put", key, "x")
        self.assertEqual(self.ok("dyn-keys", "--prefix", "term:"), key.encode() + b"\n")
        for words in (["dyn-keys", "--prefix", "term:"], ["dyn-keys", "--format", "tsv"],
                      ["dyn-keys", "--format", "ndjson"], ["dyn-get", "--stat", key],
                      ["dyn-get", key + "none"], ["dyn-del", "--prefix", "term:", "--dry-run"]):
            written = self.on_terminal(*words)
            self.assertIn(b"term:", written)
            for control in (b"\x1b", b"\x07", b"\x7f", "\u009b".encode()):
                self.assertNotIn(control, written, words)

    def test_a_star_in_a_prefix_is_explained(self):
        self.ok("dyn-put", "star*1", "x")
        done = self.tool("dyn-keys", "--prefix", "star*")
        self.assertEqual(done.stdout, b"star*1\n")
        for words in (["dyn-keys", "--prefix", "star/*"], ["dyn-dump", "--prefix", "star/*"],
                      ["dyn-del", "--prefix", "star/*", "--dry-run"],
                      ["dyn-merkle-diff", "n1", "--all-replicas", "--prefix", "star/*"],
                      ["dyn-repair", "run", "--scope", "prefix=star/*", "--dry-run"]):
            self.assertIn(b"'star/'", self.tool(*words).stderr, words)


class Copies(Tools):
    """From one cluster into another."""
    nodes = 1

    def setUp(self):
        other = ["dyn-cluster", "--dir", f"{self.scratch}/other"]
        self.addCleanup(self.tool, *other, "clean")
        base = free_base_port(3)
        self.ok(*other, "start", "--nodes", "1", "--base-port", str(base), "--wait", "60s")
        self.other = ["--seed", f"127.0.0.1:{base}"]

    def test_what_is_read_in_one_cluster_is_stored_in_another(self):
        self.ok("dyn-put", "one", "1")
        self.ok("dyn-put", "--key-encoding", "hex", "ff0a", "two\nlines")
        for value in ("a", "b"):
            self.ok("dyn-put", "--blind", "both", value)
        copy = self.ok("dyn-get", "--batch", "-", "--key-encoding", "hex",
                       stdin="".join(key.hex() + "\n" for key in (b"one", b"\xff\n", b"both", b"none")))
        self.ok("dyn-put", *self.other, "one", "old")
        done = self.tool("dyn-put", *self.other, "--batch", "-", stdin=copy)
        self.assertEqual(done.returncode, 7, done.stderr)
        failed = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([line["error"]["code"] for line in failed], ["conflict"])
        self.assertIn("2 siblings", failed[0]["error"]["message"])
        self.assertIn(b"another cluster", done.stderr)
        self.assertEqual(self.ok("dyn-get", *self.other, "one"), b"1")
        self.assertEqual(self.ok("dyn-get", *self.other, "--key-encoding", "hex", "ff0a"),
                         b"two\nlines")
        self.assertEqual(sorted(self.ok("dyn-keys", *self.other, "--key-encoding", "hex").split()),
                         [b"6f6e65", b"ff0a"])

    def test_in_the_same_cluster_a_context_protects(self):
        self.ok("dyn-put", "kept", "read")
        copy = self.ok("dyn-get", "--batch", "-", stdin="kept\n")
        self.ok("dyn-put", "kept", "written since")
        self.ok("dyn-put", "--batch", "-", stdin=copy.replace(b'"read"', b'"changed"'))
        values = self.ok("dyn-get", "--all", "kept").splitlines()
        self.assertEqual(sorted(values), [b"changed", b"written since"])


if __name__ == "__main__":
    unittest.main()
