#!/usr/bin/python3 -B
"""Runs the command lines of a release's manual with its programs and with today's, and compares them.

Both get a copy of one cluster, which is healthy, has one or two of three nodes down, or moves data.
Compared are the exit status, whether anything is said on stderr, and stdout. Each difference must be in
differences.toml under manual-COMMIT, and each entry there must occur. Exits 77 without the commit.
"""
import argparse
import pathlib
import re
import shutil
import sys
import tempfile
from typing import NamedTuple

from builds import ROOT, NoHistory, programs_of, unpack
from gate import Failure, Outcome, differences_of, judge, with_second_runs

sys.path.append(str(ROOT / "tests"))

from support import LocalCluster, clean_environment, eventually  # noqa: E402

STATES = {
    "healthy": "",
    "one_down": "dyn-cluster kill n3",
    "two_down": "dyn-cluster kill n2; dyn-cluster kill n3",
    "changing": 'dyn-ring throttle pause; dyn-ring join "$(dyn-cluster add)"; dyn-ring commit',
}
# These change the ring, never end, or name other hosts and their folders.
LEFT_OUT = re.compile(r"dyn-(cluster|bench|http|redis|watch)|other:7100|[ @]/(backup|var)|<FILE|\./backup|--window|"
                      r"dyn-repair wait|dyn-ring (join|leave|replace|commit|replication|remove|prefix|throttle)")
# What the manual says in words: small quorums, and what one tool prints, another reads.
MORE = ("dyn-get -r 1 cart:7", "dyn-put -w 1 cart:7 tea", "dyn-incr -w 1 hits", "dyn-keys -r 1 --prefix cart:",
        "dyn-get -r 1 --batch @keys.tsv", "dyn-del -w 1 --batch @keys.tsv", "dyn-del -w 1 --batch @keys.csv",
        "dyn-del -w 1 --prefix cart: --yes", "dyn-del -q --batch @saved.csv", "echo home,5 | dyn-incr --batch -",
        "dyn-load -w 1 --from-dir site --prefix site/", "dyn-load --prefix cart: --to-prefix log/ monday.dump",
        "dyn-stats errors.lost", "echo home,5 | dyn-del -q --batch -", "echo '# Exported' | dyn-incr --batch -")
FIXTURE = r"""
    printf '%s\tmilk\n' cart:7 cart:8 note log/7 log/2026-03-01 log/a/1 site/a | dyn-put -w 3 --batch - --format tsv
    dyn-put -w 3 log/8 tea; dyn-put -w 3 --blind torn a; dyn-put -w 3 --blind torn b
    mkdir site; echo jpg | tee photo.jpg >site/b; printf 'home\t200\n' >access.log; printf 'Name,Phone\nAnna,1\n' >staff.csv
    dyn-keys --prefix cart: --format tsv >keys.tsv; dyn-keys --prefix cart: --format csv >keys.csv
    tr , ';' <keys.csv >saved.csv
    dyn-dump -o monday.dump; dyn-dump --since monday.dump -o tuesday.dump; dyn-dump --into backups
    dyn-cluster stop"""
# Before each line, so that a difference does not carry over to the next.
RESET = r"printf '%s\tmilk\n' cart:7 cart:8 note | dyn-put -w 1 --overwrite --batch - --format tsv"
# What they print depends on time and load, so only the words count, and today's may be more.
REPORTS = re.compile(r"dyn-(ring|top|stats|repair|merkle-diff|keygen)|--replicas|--show|--verify")


class Result(NamedTuple):
    status: int
    has_said: bool
    out: str


def lines_of_manual(sources):
    lines = []
    for page in sorted(sources.glob("man/dyn-*.1")):
        text = page.read_text()
        lines += re.findall(r"(?m)^\.Dl (.*)", text)
        lines += re.findall(r"(?s)\.Bd -literal -offset indent\n(.*?)\n\.Ed", text.partition(".Sh EXAMPLES")[2])
    plain = (line.replace("\\-", "-").replace("\\e", "\\").removeprefix("\\&") for line in lines)
    return [line for line in dict.fromkeys(plain) if re.search(r"dyn-\w+ ", line) and not LEFT_OUT.search(line)]


def words_of(report):
    return set(re.findall(r"\b[A-Za-z_.]{3,}\b", report)) - {"KiB", "MiB", "GiB"}


def differences(line, then, now):
    if then.status != now.status:
        yield f"exit {then.status} became {now.status}"
    if then.has_said != now.has_said:
        yield "stderr is new" if now.has_said else "stderr is gone"
    if REPORTS.search(line):
        if lacking := words_of(then.out) - words_of(now.out):
            yield f"stdout lacks {' '.join(sorted(lacking))}"
    elif then.out != now.out:
        yield f"stdout {then.out[:300]!r} became {now.out[:300]!r}"


class Clusters:
    """Each run begins with the files and nodes that the release has made, on the same ports."""

    def __init__(self, released, scratch):
        self.work, self.saved = scratch / "work", scratch / "saved"
        self.work.mkdir()
        self.cluster = LocalCluster(released, self.work, 3, spare=1, DYN_TIMEOUT="3s")
        try:
            self.cluster.start("--partitions", "64", "--durability", "os")
            self.cluster.ok("bash", "-ec", FIXTURE)
            shutil.copytree(self.work, self.saved)
        finally:
            self.cluster.clean()

    def results(self, programs, state, lines):
        shutil.rmtree(self.work)
        shutil.copytree(self.saved, self.work)
        cluster = self.cluster
        cluster.environment |= {"PATH": clean_environment(programs)["PATH"], "DYNAMOD": str(programs / "dynamod")}
        try:
            cluster.ok("bash", "-ec", f"dyn-cluster start --wait 120s; dyn-repair run; {STATES[state]}")
            eventually(lambda: cluster.run("bash", "-c", RESET).returncode == 0, f"{state} takes writes")
            results = [self.result(line) for line in lines]
            # The state has lasted.
            cluster.ok("dyn-ring", "check", code=0 if state == "healthy" else 1)
            return results
        finally:
            cluster.clean()

    def result(self, line):
        self.cluster.ok("bash", "-c", RESET)
        # Some wait for a majority, with both programs.
        done = self.cluster.run("timeout", "6", "bash", "-o", "pipefail", "-c", line)
        out = re.sub(r'"(context|message|node)":"[^"]*"', r'"\1"', done.stdout.decode(errors="replace"))
        return Result(done.returncode, bool(done.stderr), out)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("commit")
    parser.add_argument("states", nargs="*", help=f"only these of {', '.join(STATES)}")
    given = parser.parse_args()
    if set(given.states) - set(STATES):
        parser.error(f"the states are: {' '.join(STATES)}")
    listed = differences_of(f"manual-{given.commit}")
    with tempfile.TemporaryDirectory(prefix="dyn-compare-") as folder:
        scratch = pathlib.Path(folder)
        try:
            unpack(given.commit, scratch)
            released = programs_of(given.commit)
        except NoHistory as missing:
            print(f"skipped: {missing}")
            return 77
        lines = [*lines_of_manual(scratch), *MORE]
        clusters = Clusters(released, scratch)

        def run(state):
            then, now = (clusters.results(programs, state, lines) for programs in (released, given.bin))
            print(f"{state}: {len(lines)} lines, of which {sum(one.status == 0 for one in now)} exit 0", flush=True)
            found = ((line, "; ".join(differences(line, *both))) for line, *both in zip(lines, then, now))
            return state, Outcome([Failure([line], f"{state}: {text}") for line, text in found if text])

        outcomes = with_second_runs(map(run, given.states or STATES), listed, run)
        return judge(outcomes, listed, is_complete=not given.states)


if __name__ == "__main__":
    sys.exit(main())
