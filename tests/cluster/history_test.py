#!/usr/bin/python3
"""The history finds each kind of violation, and accuses no correct outcome."""
import unittest

from history import History
from ledger import FAILED, OK, UNKNOWN

CAS = "compare-and-set"


def verdict(kind, calls, *final):
    """Returns the kinds of the violations."""
    history, key = History(), f"{kind}:1"
    for name, status, *context in calls:
        history.finish(history.begin(key, name, *context), status)
    history.judge(key, final)
    return {one.split(": ")[1] for one in history.violations}


class Verdicts(unittest.TestCase):
    def test_a_late_write_may_be_a_sibling_but_replaces_nothing(self):
        for first in ("put", "delete"):
            self.assertEqual(verdict("register", [(first, UNKNOWN), ("put", OK)]), {"late"})
        calls = [("put", UNKNOWN), ("put", OK)]
        self.assertEqual(verdict("register", calls, b"0"), {"late"})
        self.assertEqual(verdict("register", calls, b"0", b"1"), set())

    def test_a_later_write_in_doubt_may_replace(self):
        self.assertEqual(verdict("register", [("put", OK), ("put", UNKNOWN)], b"1"), set())
        self.assertEqual(verdict("register", [("put", OK), ("delete", UNKNOWN)]), set())
        self.assertEqual(verdict("register", [("put", OK), ("delete", FAILED)]), {"late"})

    def test_a_call_is_one_write(self):
        calls = [("put", OK), ("put", OK)]
        self.assertEqual(verdict("order", calls, b"0"), {"undone"})
        self.assertEqual(verdict("order", calls, b"0", b"1"), set())
        self.assertEqual(verdict("sequence", calls, b"0", b"1"), {"back"})
        self.assertEqual(verdict("sequence", [("put", OK), ("delete", OK)], b"0"), {"back"})
        self.assertEqual(verdict("sequence", [("put", OK), ("delete", UNKNOWN)], b"0"), set())

    def test_what_was_not_applied_is_not_seen(self):
        self.assertEqual(verdict("register", [("put", FAILED)], b"0"), {"untrue"})
        self.assertEqual(verdict("chain", [(CAS, FAILED)], b"0"), {"untrue"})
        self.assertEqual(verdict("counter", [("add", FAILED)], b"1"), {"untrue"})

    def test_an_addition_counts_once(self):
        calls = [("add", OK), ("add", UNKNOWN)]
        for total, found in ((b"1", set()), (b"5", set()), (b"4", {"lost"}), (b"9", {"twice"}),
                             (b"17", {"invented"})):
            self.assertEqual(verdict("counter", calls, total), found)

    def test_a_context_wins_once(self):
        self.assertEqual(verdict("chain", [(CAS, OK, b"a"), (CAS, OK, b"b")], b"0 1"), set())
        self.assertEqual(verdict("chain", [(CAS, OK, b"a"), (CAS, OK, b"a")], b"1"),
                         {"twice", "lost"})


if __name__ == "__main__":
    unittest.main()
