#!/usr/bin/python3
"""The harness itself accuses no correct cluster, and does not hang."""
import errno
import tempfile
import types
import unittest
from unittest import mock

from session import Session
from support import fill_disk
from wire import OK, Outcome


class Healing:
    """A cluster whose fallback hands a write back after it was asked twice for its hints."""

    def __init__(self):
        self.wire = self
        self.nodes = [mock.Mock()]
        self.hints = [1, 1]

    def members(self):
        return self.nodes

    def told(self, _node, _op):
        return {"hints_held": self.hints.pop() if self.hints else 0}

    def ask_all(self, _node, requests):
        state = "old" if self.hints else "new"
        copy = {"hint_for": b"", "damaged": False, "digest": state, "versions": [state]}
        return [Outcome(OK, {"owner": True, "rebuilding": False, "copies": [copy]})] * len(requests)


class Harness(unittest.TestCase):
    def test_an_audit_judges_what_the_owners_hold_after_the_last_hint(self):
        session = Session(types.SimpleNamespace(next_session=lambda: 1, seed=1, daemon="dynamod", engine="bdb"),
                          directory=self.enterContext(tempfile.TemporaryDirectory()))
        session.cluster = Healing()
        self.assertEqual(session.settle([b"k"]), {b"k": ["new"]})

    def test_a_disk_is_filled_at_once_although_its_node_takes_a_ballast_meanwhile(self):
        free = [400 << 20]

        def allocate(_file, _at, size):
            free[0] -= 40 << 20 if allocating.call_count == 1 else 0
            if size > free[0]:
                raise OSError(errno.ENOSPC, "full")
            free[0] -= size

        self.enterContext(mock.patch("support.disks.free_bytes", lambda _: free[0]))
        with mock.patch("os.posix_fallocate", side_effect=allocate) as allocating:
            fill_disk(self.enterContext(tempfile.NamedTemporaryFile()).name)
        self.assertEqual(free, [0])
        self.assertLessEqual(allocating.call_count, 100)


if __name__ == "__main__":
    unittest.main()
