#!/usr/bin/env python3
"""Listings in every order against a sorted list, also for a client that is limited to some prefixes.

    usage: orders_test.py BIN [TEST...]
"""
import json
import pathlib
import random
import unittest

from harness import Tools

CHANCE = random.Random(1)
VISIBLE = (b"a/", b"b\xff")


def drawn(length):
    return bytes(CHANCE.choices(b"\0/ab\xff", k=length))


KEYS = sorted({drawn(CHANCE.randint(1, 7)) for _ in range(4000)})


class Orders(Tools):
    start_options = ("--keys",)
    daemon_options = ("--partitions", "4", "--copies", "2", "--loops", "2")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        keys = pathlib.Path(cls.directory, "keys")
        cls.environment["DYN_PROFILE"] = str(keys / "profile")
        with open(keys / "access", "a", encoding="utf-8") as access:
            public = cls.tool("dyn-keygen", "shop.key").stdout.decode().strip()
            print(rf"limited {public} shop keys=a/ reads=a/b reads=b\xff", file=access)
        cls.tool("dyn-put", "--batch", "-", "--format=tsv", "--key-encoding=hex",
                 stdin="".join(f"{key.hex()}\tv\n" for key in KEYS)).check_returncode()

    def listed(self, words):
        """Follows the cursors that -q must not hide."""
        keys, cursor = [], ""
        while True:
            done = self.tool(*words, "-q", "--key-encoding=hex", *(["--cursor", cursor] if cursor else []))
            self.assertEqual(done.returncode, 0, done)
            keys += map(bytes.fromhex, done.stdout.decode().split())
            if not (cursor := done.stderr.decode().partition("--cursor ")[2].strip()):
                return keys

    def compare(self, tool, keys, prefixes):
        chance = random.Random(2)
        for _ in range(40):
            prefix, reverse = chance.choice(prefixes), chance.random() < 0.6
            low, high = sorted(chance.sample(keys, 2)) if chance.random() < 0.4 else (b"\0", b"\xff" * 9)
            words = [*tool, "--prefix", prefix.hex(), "--reverse" if reverse else "--sorted"]
            words += ["--from", low.hex(), "--to", high.hex()] if len(high) < 9 else []
            wanted = [key for key in keys if key.startswith(prefix) and low <= key < high]
            if chance.random() < 0.4:
                words += ["--delimiter", "2f"]
                wanted = {prefix + b"".join(key[len(prefix):].partition(b"/")[:2]) for key in wanted}
            else:
                words += ["--limit", str(len(wanted) // 3 + 1)]
            wanted = sorted(wanted, reverse=reverse)
            if wanted and chance.random() < 0.5:
                at = chance.randrange(len(wanted))
                words, wanted = [*words, "--after", wanted[at].hex()], wanted[at + 1:]
            self.assertEqual(self.listed(words), wanted, words)

    def test_all_keys(self):
        self.compare(["dyn-keys"], KEYS, [b"", b"a", b"\xff", b"a\xff", b"b/"])
        last = json.loads(self.ok("dyn-keys", "--reverse", "--limit=1", "--format=json").splitlines()[-1])
        self.exits(2, "dyn-keys", "--sorted", "--cursor", last["cursor"])

    def test_a_limited_client(self):
        shop = ["env", "DYN_KEY=shop.key"]
        for seed in self.environment["DYN_SEEDS"].split(","):
            self.eventually(lambda: self.tool(*shop, "dyn-ring", "probe", seed).returncode == 0, "it is let in")
        visible = [key for key in KEYS if key.startswith(VISIBLE)]
        self.compare([*shop, "dyn-keys"], visible, [b"", b"a", b"b", b"a/"])
        for prefix in (b"", b"a"):
            self.assertEqual(sorted(self.listed([*shop, "dyn-keys", "--limit=20", "--prefix", prefix.hex()])),
                             [key for key in visible if key.startswith(prefix)])
        for limit in range(1, 10):
            last = json.loads(self.ok(*shop, "dyn-keys", f"--limit={limit}", "--format=json").splitlines()[-1])
            row = bytes.fromhex(last["cursor"].split(":")[1].split(".")[0])
            self.assertTrue(len(row) < 8 or row[8:] in visible, row)
        self.exits(9, *shop, "dyn-keys", "--reverse", "--prefix", "c")


if __name__ == "__main__":
    unittest.main()
