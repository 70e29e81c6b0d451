"""The gate fails on all but the listed differences."""
import contextlib
import io
import pathlib
import tempfile
import unittest

from gate import Difference, Failure, Outcome, judge, run_script, with_second_runs

SCRIPT = """import unittest
class Old(unittest.TestCase):
    def test(self):
        self.assertEqual("old words", "new words")
        {}
unittest.main()
"""
LISTED = Difference("old.py:4", "new words", "wording", "it is clearer")


class Gate(unittest.TestCase):
    def status(self, next_line, *differences):
        sources = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (sources / "old.py").write_text(SCRIPT.format(next_line))
        with contextlib.redirect_stdout(io.StringIO()):
            return judge([("old", run_script(sources, [sources / "old.py"]))], differences, is_complete=True)

    def test_a_difference_passes_only_with_its_place_and_its_text(self):
        self.assertEqual(self.status("pass", LISTED), 0)
        self.assertEqual(self.status("pass"), 1)
        self.assertEqual(self.status("pass", Difference("old.py:4", "other words", "wording", "why")), 1)
        self.assertEqual(self.status("pass", Difference("old.py:5", "new words", "wording", "why")), 1)

    def test_a_listed_difference_hides_nothing_after_it(self):
        for line in ("self.assertIn('x', 'new words')", "self.fail()", "1 / 0", "with self.subTest(): 1 / 0",
                     "with self.assertRaises(KeyError): pass", "import os; os.abort()"):
            with self.subTest(line):
                self.assertEqual(self.status(line, LISTED), 1)

    def test_a_difference_that_does_not_occur_fails(self):
        self.assertEqual(self.status("pass", LISTED, Difference("old.py:5", "x", "corrected", "why")), 1)

    def test_a_failure_is_named_and_counts_if_it_repeats(self):
        failed = Outcome([Failure([], "too late")])
        for second, status in ((failed, 1), (Outcome([]), 0)):
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                outcomes = with_second_runs([("old", failed)], [], {"old": ("old", second)}.get)
                self.assertEqual(judge(outcomes, [], is_complete=True), status)
            self.assertIn("too late", printed.getvalue())

    def test_a_skip_is_a_skip(self):
        self.assertEqual(self.status("self.skipTest('no browser')", LISTED), 77)


if __name__ == "__main__":
    unittest.main()
