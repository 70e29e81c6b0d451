#!/usr/bin/env python3
"""What shell scripts and spreadsheets ask of the tools: real daemons.

    usage: scripts_test.py BIN [TEST...]
"""
import csv
import io
import json
import subprocess
import time
import unittest

from harness import BIN, Tools


class Scripts(Tools):
    daemon_options = ("--partitions", "32")

    def fill(self, prefix, count):
        self.ok("dyn-put", "--batch", "-", "--format", "tsv",
                stdin="".join(f"{prefix}{number}\t{number}\n" for number in range(count)))

    def test_quiet_tools_print_only_data_and_errors(self):
        pairs = "quiet:1\tone\nquiet:2\ttwo\n"
        for words, stdin in ((["dyn-put", "--batch", "-", "--format", "tsv"], pairs),
                             (["dyn-get", "--batch", "-", "--format", "json"], "quiet:1\n"),
                             (["dyn-dump", "-o", "q.dump"], ""),
                             (["dyn-load", "q.dump"], ""), (["dyn-repair", "run"], ""),
                             (["dyn-merkle-diff", "n1", "n2"], ""), (["dyn-get", "nothing"], ""),
                             (["dyn-del", "--yes", "--prefix", "quiet:"], "")):
            loud = self.tool(*words, stdin=stdin)
            quiet = self.tool(*words, "--quiet", stdin=stdin)
            self.assertEqual(quiet.returncode, loud.returncode, words)
            self.assertNotEqual(loud.stderr, b"", words)
            self.assertEqual(quiet.stderr, b"", words)
        for code, words in ((2, ["dyn-put", "k" * 2000, "x"]), (2, ["dyn-get"]),
                            (5, ["dyn-get", "-s", "127.0.0.1:1", "k"])):
            done = self.tool(*words, "-q")
            self.assertEqual(done.returncode, code)
            self.assertNotEqual(done.stderr, b"")
        for tool in BIN.glob("dyn-*"):
            if tool.name not in ("dyn-sim", "dyn-docgen"):
                self.assertIn(b"--quiet", self.ok(tool.name, "--help"))

    def test_a_sheet_goes_there_and_back(self):
        rows = [["sheet:1", "a, b; c\td"], ["sheet:2", "two\nlines"], ["sheet:3", 'say "hi"'],
                ["sheet:=1+1", "=1+1"], ["sheet:5", "-5"], ["sheet:6", " "], ["sheet:7", ""]]
        for dialect in ({}, {"delimiter": ";", "lineterminator": "\r\n"},
                        {"delimiter": "\t", "quoting": csv.QUOTE_ALL}):
            self.tool("dyn-del", "--yes", "--prefix", "sheet:")
            sheet = io.StringIO()
            csv.writer(sheet, **dialect).writerows([["Key", "Value"], *rows])
            done = self.tool("dyn-put", "--batch", "-", "--format", "csv",
                             stdin=b"\xef\xbb\xbf" + sheet.getvalue().encode())
            self.assertEqual((done.returncode, done.stdout), (0, b""), done.stderr)
            for key, value in rows:
                self.assertEqual(self.ok("dyn-get", key), value.encode())
        printed = self.ok("dyn-get", "--prefix", "sheet:", "--format", "csv")
        self.assertEqual(printed.splitlines()[0], b"key,value")
        self.assertIn(b"sheet:=1+1,'=1+1\n", printed)
        read = dict(csv.reader(io.StringIO(printed.decode(), newline="")))
        self.assertEqual(read["sheet:2"], "two\nlines")
        self.ok("dyn-put", "--batch", "-", "--format", "csv", stdin=printed)
        self.assertEqual(self.ok("dyn-get", "--prefix", "sheet:", "--format", "csv"), printed)

    def test_a_sheet_names_keys(self):
        self.fill("named:", 3)
        listed = self.ok("dyn-keys", "--prefix", "named:", "--format", "csv")
        self.assertEqual(listed.splitlines()[0], b"key,siblings,tombstone,partition")
        got = self.ok("dyn-get", "--batch", "-", "--format", "csv", stdin=listed)
        self.assertEqual(sorted(got.splitlines()[1:]), [b"named:%d,%d" % (n, n) for n in range(3)])
        # Without titles it is a list as any other, where a comma belongs to the key.
        self.ok("dyn-put", "named:a,b", "x")
        plain = self.ok("dyn-keys", "--prefix", "named:a")
        self.assertIn(b'"named:a,b",x\n',
                      self.ok("dyn-get", "--batch", "-", "--format", "csv", stdin=plain))
        self.ok("dyn-del", "--batch", "-", "--format", "csv", stdin=listed)
        self.assertEqual(self.ok("dyn-keys", "--prefix", "named:"), b"named:a,b\n")

    def test_a_bad_row_stores_nothing_else_wrongly(self):
        # A wide first row is that of another table.
        self.exits(2, "dyn-put", "--batch", "-", "--format", "csv", stdin="bad:1,a,b\nbad:5,c\n")
        done = self.tool("dyn-put", "--batch", "-", "--format", "csv", stdin="bad:2,c\nbad:1,a,b\n")
        self.assertEqual(done.returncode, 7)
        self.assertIn("3 cells instead of 2", json.loads(done.stdout)["error"]["message"])
        self.assertEqual(self.ok("dyn-keys", "--prefix", "bad:"), b"bad:2\n")
        done = self.tool("dyn-put", "--batch", "-", "--format", "csv", stdin="bad:3;1,5\nbad:4;2\n")
        self.assertEqual((done.returncode, done.stdout), (2, b""))
        self.assertIn(b"line 1 can be divided", done.stderr)
        for words in (["dyn-put", "k", "v"], ["dyn-get", "--stat", "k"], ["dyn-del", "k"],
                      ["dyn-keys", "-0"]):
            self.exits(2, *words, "--format", "csv")

    def test_the_last_write_wins_if_that_is_wanted(self):
        for value in ("a", "b"):
            self.ok("dyn-put", "--blind", "last", value)
        self.exits(3, "dyn-put", "last", "c")
        self.ok("dyn-put", "--lww", "last", "c")
        self.assertEqual(self.ok("dyn-get", "last"), b"c")
        writers = [subprocess.Popen(["dyn-put", "--lww", "last", str(number)], env=self.environment)
                   for number in range(12)]
        self.assertEqual({writer.wait(timeout=120) for writer in writers}, {0})
        self.assertIn(int(self.ok("dyn-get", "last")), range(12))
        lines = "".join(f"last\t{number}\n" for number in range(50))
        self.ok("dyn-put", "--lww", "--batch", "-", "--format", "tsv", stdin=lines)
        self.assertEqual(self.ok("dyn-get", "last"), b"49")

    def offered(self, *words, **environment):
        done = subprocess.run(words, env=dict(self.environment, DYN_COMPLETE="1", **environment),
                              capture_output=True, text=True, timeout=60)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return [line.split("\t")[0] for line in done.stdout.splitlines()]

    def test_keys_are_completed(self):
        self.fill("shop:", 3)
        wanted = ["shop:0", "shop:1", "shop:2"]
        for words in (["dyn-get", "shop"], ["dyn-get", "a", "shop:"], ["dyn-put", "sho"],
                      ["dyn-ring", "where", "shop"], ["dyn-del", "-w", "1", "--", "shop"]):
            # A completion gives up after 0.3 s.
            self.eventually(lambda: sorted(set(self.offered(*words)) - {words[-1]}) == wanted, f"{words} is completed")
        self.assertEqual(self.offered("dyn-put", "shop:1", "shop"), [])
        self.fill("many:", 200)
        many = self.eventually(lambda: self.offered("dyn-get", "many:"), "keys are offered")
        self.assertLessEqual(len(many), 51)
        self.assertEqual(many[-1], "many:")  # there are more

    def test_the_completion_of_keys_does_not_wait(self):
        begun = time.monotonic()
        self.assertEqual(self.offered("dyn-get", "shop", DYN_SEEDS="127.0.0.1:1"), [])
        self.assertLess(time.monotonic() - begun, 10)

    def test_the_status_has_the_number_of_keys(self):
        self.fill("counted:", 2000)

        def status():
            return json.loads(self.ok("dyn-ring", "status", "--format", "json"))
        self.eventually(lambda: not status()["keys_estimated"], "all partitions are counted")
        listed = len(self.ok("dyn-keys", "-0").split(b"\0")) - 1
        gone = len(self.ok("dyn-keys", "-0", "--tombstones").split(b"\0")) - 1
        self.assertLessEqual(abs(status()["keys"] - listed - gone), 5)
        self.assertGreater(status()["bytes"], 0)
        self.assertRegex(self.ok("dyn-ring", "status").decode(), r"(?m)^DATA \d+ keys, .* in all")


if __name__ == "__main__":
    unittest.main()
