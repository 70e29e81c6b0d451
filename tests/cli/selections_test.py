#!/usr/bin/env python3
"""Options that select take all their values.

    usage: selections_test.py BIN [TEST...]
"""
import json
import unittest

from harness import Tools

KEYS = [f"{kind}:{number}" for kind in ("a", "b", "c") for number in range(20)]
A_AND_C = "--prefix c: --prefix a: --prefix a:1"
SELECTED = sorted(key for key in KEYS if not key.startswith("b"))


class Selections(Tools):
    daemon_options = ("--partitions", "4", "--durability", "os")

    def setUp(self):
        self.ok("dyn-put", "-w", "3", "--batch", "-", "--format", "tsv", stdin="".join(f"{key}\tv\n" for key in KEYS))

    def words(self, line, code=0):
        done = self.shell(line)
        self.assertEqual(done.returncode, code, done)
        return done.stdout.decode().split()

    def test_listings(self):
        self.assertEqual(sorted(self.words(f"dyn-keys {A_AND_C}")), SELECTED)
        self.assertEqual(self.words(f"dyn-keys {A_AND_C} --reverse"), SELECTED[::-1])
        self.assertEqual(self.words(f"dyn-keys {A_AND_C} --count"), ["40"])
        self.assertEqual(self.words("dyn-keys --prefix a --prefix c:1 --delimiter :")[:3], ["a:", "c:1", "c:10"])
        self.assertEqual(self.words("dyn-keys --partition 3 --partition 1"),
                         self.words("dyn-keys --partition 1; dyn-keys --partition 3"))
        self.words("dyn-keys --partition 1 --partition 4", 2)
        *page, end = map(json.loads, self.words(f"dyn-keys {A_AND_C} --limit 5 --format ndjson"))
        rest = self.words(f"dyn-keys {A_AND_C} --cursor {end['cursor']}")
        self.assertEqual(sorted(rest + [item["key"] for item in page]), SELECTED)
        for others in ("--prefix a: --prefix b:", ""):
            self.words(f"dyn-keys {others} --cursor {end['cursor']}", 2)
        self.assertEqual(sorted(self.words(f"dyn-get {A_AND_C} --format tsv | cut -f1")), SELECTED)
        self.assertEqual(sorted(self.words(f"dyn-watch {A_AND_C} --current --count 40 --format tsv | cut -f2")), SELECTED)

    def test_deletes_and_loads(self):
        self.words(f"dyn-dump -o all.dump && dyn-del {A_AND_C} --yes")
        self.assertEqual(sorted(self.words("dyn-keys")), sorted(set(KEYS) - set(SELECTED)))
        self.words("dyn-del --prefix a --prefix '' --yes", 2)
        self.words("dyn-del --prefix b --yes; echo b:1 >one; echo b:2 >two")
        self.words(f"dyn-load all.dump --restore deleted {A_AND_C}")
        self.words("dyn-load all.dump --restore deleted --keys-from @one --keys-from @two")
        self.assertEqual(sorted(self.words("dyn-keys")), sorted([*SELECTED, "b:1", "b:2"]))
        self.words("dyn-load all.dump --prefix a: --prefix typo:", 7)
        self.words("dyn-load all.dump --prefix a: --prefix c: --to-prefix new:", 2)

    def test_dumps_and_diffs(self):
        self.words(f"dyn-dump {A_AND_C} --into some && dyn-put a:1 new && dyn-put b:1 new && dyn-put c:1 new")
        done = self.tool("dyn-merkle-diff", "@some", "--keys")
        self.assertEqual(sorted(done.stdout.split()), [b"a:1", b"c:1"])
        self.assertIn(b"only prefix a: c:; other keys are not compared", done.stderr)
        self.assertEqual(self.words("dyn-merkle-diff @some --keys --prefix b: --prefix c:", 1), ["c:1"])
        self.words("dyn-dump --prefix a: --prefix b: --into some", 2)
        link = json.loads(self.ok("dyn-dump", *A_AND_C.split(), "--into", "some", "--format", "json"))
        self.assertEqual((link["records"], link["live_keys"], link["limited"]), (2, 40, False))
        self.words("dyn-merkle-diff @some")
        self.words("dyn-dump --partition 1 --partition 3 -o two.dump")
        self.assertIn(b"partition 1 3", self.tool("dyn-load", "--verify", "two.dump").stderr)
        self.assertEqual([str(json.loads(self.ok("dyn-load", "--verify", "two.dump", "--format", "json"))["records"])],
                         self.words("dyn-keys --partition 1 --partition 3 --count"))

    def test_nodes_and_scopes(self):
        self.assertEqual(self.words("dyn-stats --node n3 --node n1 ring.number --format tsv | cut -f1"), ["n3", "n1"])
        self.assertEqual(len(self.words("dyn-ring show --partition 0 --partition 2 --format json | grep -o schema")), 2)
        self.assertEqual(set(self.words("dyn-repair status --node n1 --node n3 --format tsv | cut -f1")), {"n1", "n3"})
        job = json.loads(self.ok("dyn-repair", "run", "--scope", "partition=0", "--scope", "range=2..3", "--format", "json"))
        self.assertEqual(job["pairs"], 3 * 6)


class RepairsOfSeveralScopes(Tools):
    daemon_options = ("--partitions", "4", "--purge-interval", "1h", "--exchange-interval", "1h")

    def test_each_scope_is_repaired(self):
        self.ok("bash", "-ec", """dyn-put -w 3 early v; dyn-cluster stop; cp -a cluster/n3 old; dyn-cluster start
            for key in a:1 b:1 c:1 d:1; do dyn-put -w 3 $key v; done
            dyn-cluster stop; rm -r cluster/n3; mv old cluster/n3; dyn-cluster start""")
        differing = self.exits(1, "dyn-merkle-diff", "n1", "n3", "--keys", "--prefix", "a:", "--prefix", "c:")
        self.assertEqual(sorted(differing.split()), [b"a:1", b"c:1"])
        self.ok("dyn-repair", "run", "--scope", "prefix=a:", "--scope", "key=b:1", "--scope", "prefix=c:")
        self.assertEqual(self.exits(1, "dyn-merkle-diff", "n1", "n3", "--keys"), b"d:1\n")


if __name__ == "__main__":
    unittest.main()
