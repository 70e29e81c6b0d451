"""Runs a unittest script, and writes its failures to a JSON file.

    usage: record_failures.py REPORT SCRIPT [ARGUMENT...]

A failed assertion does not end its test. Otherwise one expected difference would hide all that
follows it.
"""
import functools
import json
import pathlib
import runpy
import sys
import traceback
import unittest

MAX_FAILURES = 200  # a loop may rely on an assertion to end
failures = []
skips = []


def record(frames, error):
    failures.append({"places": [f"{frame.filename}:{frame.lineno}" for frame in frames],
                     "message": f"{type(error).__name__}: {error}"})


def recording(assertion):
    @functools.wraps(assertion)
    def check(*arguments, **options):
        try:
            return assertion(*arguments, **options)
        except AssertionError as error:
            if len(failures) >= MAX_FAILURES:
                raise
            record(traceback.extract_stack(), error)
            return None
    return check


class Result(unittest.TextTestResult):
    """Records what has ended a test."""

    def addError(self, test, err):
        record(traceback.extract_tb(err[2]), err[1])

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        if err:
            self.addError(test, err)

    def addSkip(self, test, reason):
        skips.append(f"{test}: {reason}")


def main():
    report = pathlib.Path(sys.argv[1])
    del sys.argv[:2]
    sys.path[0] = str(pathlib.Path(sys.argv[0]).parent)
    for name in dir(unittest.TestCase):
        if name.startswith("assert"):
            setattr(unittest.TestCase, name, recording(getattr(unittest.TestCase, name)))
    unittest.TestCase.maxDiff = None
    unittest.TextTestRunner.resultclass = Result
    try:
        runpy.run_path(sys.argv[0], run_name="__main__")
    finally:
        report.write_text(json.dumps({"failures": failures, "skips": skips}))


if __name__ == "__main__":
    main()
