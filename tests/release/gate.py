#!/usr/bin/python3 -B
"""Runs the tests of a release, unedited, against today's programs, headers and Python package.

These are its tests of the tools, the recipes, the gateways and the Python clients, without those
that it labels long. Each failure must be in differences.toml, and each entry there must occur.
Exits 77 without the commit, or if a test was skipped.
"""
import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from builds import ROOT, NoHistory, unpack

HERE = pathlib.Path(__file__).resolve().parent
CHOSEN = re.compile(r"cli_golden|cli_cluster_|redis_|interop_python_|programs_(python|manuals|carts|frameworks|shop)")
ERROR_MESSAGES = "tests/cli/golden/errors.txt"
HTTP_DESCRIPTION = "cli/http/openapi.json"
MAX_SECONDS = 900


@dataclass
class Failure:
    places: list[str]  # FILE:LINE in the release, the innermost call last
    message: str


@dataclass
class Outcome:
    failures: list[Failure]
    skips: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Difference:
    at: str
    now: str
    kind: str
    reason: str
    sometimes: bool = False
    listed: str = ""  # words of dynamo-upgrade(7) that tell users of it

    def __post_init__(self):
        if self.kind not in ("wording", "corrected", "added") or not self.now or not self.reason:
            raise ValueError(f"{self.at} needs a text, a reason, and the kind wording, corrected or added")

    def explains(self, failure):
        return self.at in failure.places and self.now in failure.message


def differences_of(table):
    entries = tomllib.loads((HERE / "differences.toml").read_text()).get(table, [])
    differences = [Difference(**entry) for entry in entries]
    page = " ".join((ROOT / "man/markdown/upgrade.md").read_text().split())
    for one in differences:
        if one.listed not in page or (table.startswith("manual-") and one.kind == "corrected" and not one.listed):
            raise ValueError(f"{one.at}: `listed` must quote what dynamo-upgrade(7) says of it")
    return differences


def tests_of(sources, programs):
    """The script and the arguments of each chosen test, by its name in the release's own ctest."""
    build = sources / "build"
    subprocess.run(["cmake", "-S", sources, "-B", build, "-G", "Ninja", "-Wno-author"],
                   capture_output=True, check=True)
    listed = subprocess.run(["ctest", "--show-only=json-v1", "-LE", "long"], cwd=build,
                            capture_output=True, check=True)
    return {test["name"]: [word.replace(f"{build}/bin", str(programs)) for word in test["command"][1:] if word != "-B"]
            for test in json.loads(listed.stdout)["tests"] if CHOSEN.match(test["name"])}


def run_script(sources, words):
    with tempfile.NamedTemporaryFile() as report, tempfile.TemporaryFile() as log:
        script = subprocess.Popen([sys.executable, "-B", HERE / "record_failures.py", report.name, *words],
                                  cwd=sources, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        with contextlib.suppress(subprocess.TimeoutExpired):
            script.wait(MAX_SECONDS)
        script.kill()
        if script.wait() != 0:
            log.seek(0)
            return Outcome([Failure([], f"exit {script.returncode}: {log.read()[-2000:].decode(errors='replace')}")])
        recorded = json.load(report)
    prefix = f"{sources}/"
    return Outcome([Failure([place.removeprefix(prefix) for place in one["places"] if place.startswith(prefix)],
                            one["message"]) for one in recorded["failures"]], recorded["skips"])


def run_error_messages(sources, programs):
    """Each command of the golden file that prints something else is a failure at its line."""
    printed = shutil.copy(sources / ERROR_MESSAGES, sources / "printed.txt")
    subprocess.run([sys.executable, "-B", sources / "tests/cli/golden.py", "--update", programs, printed], check=True)
    then, now = (re.split(r"(?m)^(?=\$ )", path.read_text()) for path in (sources / ERROR_MESSAGES, printed))
    failures, line = [], 1
    for old, new in zip(then, now, strict=True):
        if old != new:
            failures.append(Failure([f"{ERROR_MESSAGES}:{line}"], new.strip()))
        line += old.count("\n")
    return Outcome(failures)


def with_second_runs(outcomes, differences, run):
    """A race in a released test cannot be fixed. So one that fails beside others runs again alone."""
    repeated = []
    for name, outcome in outcomes:
        unexpected = [failure for failure in outcome.failures if not any(one.explains(failure) for one in differences)]
        if unexpected:
            print(f"{name}: runs again alone, after {unexpected[0].message[:300]}", flush=True)
            repeated.append(name)
        else:
            yield name, outcome
    yield from map(run, repeated)


def judge(outcomes, differences, is_complete):
    """Prints a line for each (name, outcome). Returns the exit status."""
    unseen = {one for one in differences if not one.sometimes}
    counts = {"passed": 0, "failed": 0, "skipped": 0}
    for name, outcome in outcomes:
        regressions = []
        for failure in outcome.failures:
            explanations = {one for one in differences if one.explains(failure)}
            unseen -= explanations
            if not explanations:
                regressions.append(failure)
        result = "passed"
        if regressions:
            result = "failed"
        elif outcome.skips:
            result = "skipped"
        counts[result] += 1
        print(f"{name}: {result}, {len(outcome.failures) - len(regressions)} expected differences",
              *outcome.skips, sep="\n  ", flush=True)
        for failure in regressions:
            print(f"  REGRESSION at {' '.join(failure.places)}\n    {failure.message[:3000]}", flush=True)
    stale = sorted(one.at for one in unseen) if is_complete else []
    for place in stale:
        print(f"differences.toml: the difference at {place} did not occur; remove it")
    print(", ".join(f"{count} {result}" for result, count in counts.items()))
    if counts["failed"] or stale:
        return 1
    return 77 if counts["skipped"] else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("commit")
    parser.add_argument("tests", nargs="*", help="only these, by their names in ctest")
    given = parser.parse_args()
    # A background job ignores SIGINT, and the tools that the tests interrupt would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    differences = differences_of(given.commit)
    with tempfile.TemporaryDirectory(prefix="dyn-gate-") as scratch:
        sources = pathlib.Path(scratch).resolve()
        try:
            unpack(given.commit, sources)
        except NoHistory as missing:
            print(f"skipped: {missing}")
            return 77
        tests = tests_of(sources, given.bin)
        names = given.tests or list(tests)
        if not names or set(names) - set(tests):
            parser.error(f"the tests of {given.commit} are: {' '.join(tests)}")
        # The tests take three parts of the product from their own tree.
        shutil.copy(ROOT / HTTP_DESCRIPTION, sources / HTTP_DESCRIPTION)
        for folder in ("libdynamo/python", "libdynamo/include"):
            shutil.rmtree(sources / folder)
            shutil.copytree(ROOT / folder, sources / folder)

        def run(name):
            if name == "cli_golden":
                return name, run_error_messages(sources, given.bin)
            return name, run_script(sources, tests[name])

        with ThreadPoolExecutor(3 * len(os.sched_getaffinity(0))) as pool:
            outcomes = with_second_runs(pool.map(run, names), differences, run)
            return judge(outcomes, differences, is_complete=not given.tests)


if __name__ == "__main__":
    sys.exit(main())
