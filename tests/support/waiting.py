"""Tests wait for a condition, not for a time."""
import time

TIMEOUT = 120  # seconds: a deadline, not an expectation


class Stuck(AssertionError):
    """Something that must happen did not, in a time that is long on any machine."""


def eventually(condition, what, seconds=TIMEOUT, pause=0.02):
    """Returns the first true value of `condition`. `what` names it in the failure: a text, or a
    function that returns one."""
    end = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > end:
            raise Stuck(f"never: {what() if callable(what) else what}")
        time.sleep(pause)
    return value
