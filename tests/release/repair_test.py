#!/usr/bin/python3 -B
"""dyn-repair finds and repairs single keys where the nodes are of an earlier release.

    usage: repair_test.py BIN COMMIT

Two nodes of COMMIT hold the same; then one is set back to what it held before some keys were written.
Exits 77 without the commit.
"""
import pathlib
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "bench"), str(HERE.parent / "cluster")]

import cleanup  # noqa: E402
from bench import Local  # noqa: E402
from builds import releases_from_arguments  # noqa: E402

# Nobody compares by himself, so what differs stays.
OPTIONS = ("--copies", "2", "--durability", "os", "--exchange-interval", "24h", "--exchange-pass",
           "8760h", "--purge-interval", "1h")
CARTS, USERS = ([f"{kind}:{number}" for number in range(20)] for kind in ("cart", "user"))


class Repair(unittest.TestCase):
    today: pathlib.Path
    earlier: pathlib.Path

    def repair(self, code, *words, stdin=""):
        """The keys that it prints, and its last words."""
        done = self.local.tool(str(self.today / "dyn-repair"), "run", *words, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stderr)
        return sorted(done.stdout.split()), done.stderr

    def test_keys_of_older_nodes(self):
        self.local = Local(self.earlier, 2, *OPTIONS)
        copy = pathlib.Path(self.local.scratch, "copy")
        self.local.be_whole()
        self.local.cluster("kill", "n2")
        self.local.copy_data("n2", copy)
        self.local.cluster("restart", "n2")
        for key in CARTS + USERS:
            self.local.must("dyn-put", key, "value")
        self.local.be_whole()
        self.local.cluster("kill", "n2")
        self.local.put_back("n2", copy)

        self.assertEqual(self.repair(1, "--dry-run")[0], sorted(CARTS + USERS))
        self.assertEqual(self.repair(1, "--dry-run", "--scope", "prefix=user:")[0], sorted(USERS))
        self.assertIn("1 repaired", self.repair(0, "--scope", f"key={CARTS[0]}")[1])
        self.assertIn("19 repaired", self.repair(0, "--keys-from", "-", stdin="\n".join(CARTS))[1])
        self.assertIn("too old for limits", self.repair(2, "--scope", "prefix=u", "--max-rate", "9")[1])
        self.assertIn("20 repaired", self.repair(0, "--scope", "prefix=user:")[1])
        self.assertEqual(self.repair(0, "--dry-run")[0], [])
        self.local.must("dyn-merkle-diff", "n1", "n2")
        self.local.cluster("kill", "n2")
        self.assertIn("not compared", self.repair(7, "--scope", "prefix=user:")[1])


def main():
    cleanup.install()
    Repair.today, Repair.earlier = releases_from_arguments(__doc__)
    unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
