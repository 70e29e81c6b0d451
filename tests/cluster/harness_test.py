#!/usr/bin/python3
"""The harness itself accuses no correct cluster, and does not hang."""
import errno
import tempfile
import types
import unittest
from unittest import mock

from full_disk import SmallDisk
from session import Session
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
        session = Session(types.SimpleNamespace(next_session=lambda: 1, seed=1, daemon="dynamod"),
                          directory=self.enterContext(tempfile.TemporaryDirectory()))
        session.cluster = Healing()
        self.assertEqual(session.settle([b"k"]), {b"k": ["new"]})

    def test_a_disk_is_filled_at_once_although_its_node_takes_a_ballast_meanwhile(self):
        before, after = 400 << 20, 360 << 20
        disk = types.SimpleNamespace(filler=self.enterContext(tempfile.NamedTemporaryFile()).name,
                                     free=mock.Mock(side_effect=[before, after]))
        full = OSError(errno.ENOSPC, "full")
        with mock.patch("os.posix_fallocate", side_effect=[full, None]) as allocate:
            SmallDisk.fill(disk, 0)
        self.assertEqual([call.args[2] for call in allocate.call_args_list], [before, after])


if __name__ == "__main__":
    unittest.main()
