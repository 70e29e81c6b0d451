#!/usr/bin/env python3
"""Directories become keys, and keys become directories: real daemons.

    usage: directories_test.py BIN [TEST...]
"""
import json
import os
import pathlib
import unittest

from harness import Tools


class Directories(Tools):
    nodes = 2

    def setUp(self):
        self.tool("dyn-del", "--yes", "--prefix", "site/")
        self.source = pathlib.Path(self.scratch, f"source-{self.id()}")
        self.source.mkdir()

    def tree(self, root):
        return {os.path.relpath(path, os.fsencode(root)): pathlib.Path(os.fsdecode(path)).read_bytes()
                for folder, _, names in os.walk(os.fsencode(root))
                for path in (os.path.join(folder, name) for name in names)}

    def load(self, *words, code=0):
        return self.exits(code, "dyn-load", "--from-dir", str(self.source), "--prefix", "site/", *words)

    def fill(self, files):
        for name, content in files.items():
            path = os.path.join(os.fsencode(self.source), name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "wb") as file:
                file.write(content)

    def test_go_there_and_back(self):
        self.fill({b"index.html": b"<p>", b"a/b/\xff two\nlines": bytes(range(256)), b".empty": b"",
                   b"-x": b"1", b"large": b"v" * 900_000})
        self.load("--dry-run", code=1)
        self.assertEqual(self.ok("dyn-keys", "--count", "--prefix", "site/"), b"0\n")
        self.load()
        self.ok("dyn-get", "--prefix", "site/", "--to-dir", "back/new")
        self.assertEqual(self.tree(f"{self.scratch}/back/new"), self.tree(self.source))

    def test_can_be_copied_again_and_again(self):
        self.fill({b"a": b"1", b"b": b"2"})
        self.load()
        stat = ("dyn-get", "--stat", "--format", "json", "site/a")
        versions = json.loads(self.ok(*stat))["versions"]
        self.assertEqual(json.loads(self.load("--format", "json"))["unchanged"], 2)
        self.assertEqual(json.loads(self.ok(*stat))["versions"], versions)
        copy = ("dyn-get", "--prefix", "site/", "--to-dir", "again", "--format", "json")
        self.assertEqual(json.loads(self.ok(*copy))["written"], 2)
        self.assertEqual(json.loads(self.ok(*copy))["unchanged"], 2)

    def test_lose_only_what_cannot_be_copied(self):
        self.fill({b"a": b"1", b"torn": b"new"})
        (self.source / "link").symlink_to("a")
        for value in ("x", "y"):
            self.ok("dyn-put", "--blind", "site/torn", value)
        done = self.tool("dyn-load", "--from-dir", str(self.source), "--prefix", "site/")
        self.assertEqual(done.returncode, 7, done.stderr)
        self.assertIn(b"link: left out", done.stderr)
        self.assertIn(b"site/torn: the key has 2 siblings", done.stderr)
        self.ok("dyn-put", "site/../../outside", "x")
        done = self.tool("dyn-get", "--prefix", "site/", "--to-dir", "deep/down")
        self.assertEqual(done.returncode, 7, done.stderr)
        self.assertIn(b"site/../../outside: '..' cannot be a part", done.stderr)
        self.assertEqual(self.tree(f"{self.scratch}/deep"), {b"down/a": b"1"})
        self.assertFalse(pathlib.Path(self.scratch, "outside").exists())

    def test_lose_the_keys_whose_files_are_gone(self):
        def keys():
            return sorted(self.ok("dyn-keys", "--prefix", "site").decode().split())

        self.fill({b"stays": b"1", b"goes": b"2", b"linked/a": b"3", b"renamed": b"4"})
        self.load()
        self.ok("dyn-put", "site2", "bystander")
        self.addCleanup(self.ok, "dyn-del", "site2")
        before = keys()
        (self.source / "goes").unlink()
        (self.source / "linked").rename(f"{self.scratch}/elsewhere")
        (self.source / "linked").symlink_to(f"{self.scratch}/elsewhere")
        self.fill({b"stays": b"changed"})
        self.assertEqual(self.load("--delete", "--dry-run", code=1), b"write\tsite/stays\ndelete\tsite/goes\n")
        self.assertEqual(list(map(json.loads, self.load("--delete", "--dry-run", "--format", "json", code=1).splitlines())),
                         [{"key": "site/stays", "action": "write"}, {"key": "site/goes", "action": "delete"}])
        (self.source / "renamed").unlink()
        self.fill({b"too large": bytes(2 << 20)})
        self.assertEqual(self.load("--delete", "--dry-run", code=7), b"write\tsite/stays\n")
        self.load("--delete", code=7)
        os.makedirs(f"{self.scratch}/empty/below")
        for folder, prefix, code in (("empty", "site/", 6), ("missing", "site/", 2), (self.source, "", 2),
                                     (self.source, "site", 2)):
            self.exits(code, "dyn-load", "--from-dir", folder, "--prefix", prefix, "--delete")
        self.assertEqual(keys(), before)
        (self.source / "too large").unlink()
        self.assertEqual(json.loads(self.load("--delete", "--format", "json"))["deleted"], 2)
        self.assertEqual(keys(), ["site/linked/a", "site/stays", "site2"])

    def test_that_do_not_exist_are_a_usage_error(self):
        for words in (["--from-dir", "nowhere"], ["--from-dir", ".", "some.dump"], ["--restore", "some"]):
            self.exits(2, "dyn-load", *words)
        self.exits(2, "dyn-get", "--to-dir", "x", "k")


if __name__ == "__main__":
    unittest.main()
