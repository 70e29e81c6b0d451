#!/usr/bin/python3 -B
"""A cluster goes node by node from an earlier release to today's programs, and back, under load.

    usage: upgrade_test.py BIN COMMIT [--seed S]

No acknowledged write may be lost, and nothing deleted may return (tests/cluster/ledger.py). At each
step the tools of both releases must work with the nodes of both. Exits 77 without the commit.
"""
import argparse
import contextlib
import pathlib
import random
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent)]

import cleanup  # noqa: E402
import run as runs  # noqa: E402
from builds import NoHistory, programs_of  # noqa: E402
from session import Session  # noqa: E402
from support import TIMEOUT, Stuck, clean_environment, eventually  # noqa: E402

KEYS = 300  # of the list that dyn-repair gets


class Tools:
    """The tools of one release, as scripts use them."""

    def __init__(self, session, programs):
        self.session, self.programs = session, programs
        self.environment = clean_environment(
            programs, DYN_TIMEOUT="20s",
            DYN_SEEDS=",".join(node.client_address for node in session.nodes))

    def run(self, words, stdin=""):
        return subprocess.run(words, input=stdin, capture_output=True, text=True, check=False,
                              env=self.environment, cwd=self.session.directory, timeout=TIMEOUT)

    def expect(self, codes, words, shown="", stdin=""):
        done = self.run(words, stdin)
        if done.returncode not in codes or shown not in done.stdout + done.stderr:
            self.session.found.append(
                f"tools of {self.programs}: {' '.join(words)} with {self.session.stage}: exit "
                f"{done.returncode}, {done.stdout[-300:]!r} {done.stderr[-300:]!r}")

    def work(self):
        key = f"tools-{self.session.chance.getrandbits(40):x}"
        self.expect([0], ["dyn-put", key, "value"])
        self.expect([0], ["dyn-get", key], "value")
        self.expect([0], ["dyn-del", key])
        self.expect([1], ["dyn-get", key])
        self.expect([0], ["dyn-ring", "status"], "n3")
        # Hints for the node that was changed last may still be on their way.
        with contextlib.suppress(Stuck):  # the next line reports it
            eventually(lambda: self.run(["dyn-ring", "check"]).returncode == 0, "healthy", pause=0.2)
        self.expect([0], ["dyn-ring", "check"], "healthy")
        keys = "".join(f"recreate:{number}\n" for number in range(KEYS))
        self.expect([0], ["dyn-repair", "run", "--keys-from", "-"], "0 failed", stdin=keys)
        self.expect([0], ["dyn-repair", "run", "--scope", "prefix=set:"], "0 failed")
        self.expect([0], ["dyn-repair", "run"])
        self.expect([0], ["dyn-dump", "-o", f"{key}.dump"])
        self.expect([0], ["dyn-load", f"{key}.dump"])

    def has_all_kinds(self):
        """The first release has only ordinary keys."""
        return (self.programs / "dyn-incr").exists()

    def write_all_kinds(self):
        self.expect([0], ["dyn-ring", "wait"])  # n2 and n3 may still be joining
        self.expect([0], ["dyn-ring", "prefix", "last:", "--last-write-wins"])
        self.expect([0], ["dyn-ring", "commit", "--wait"])
        self.expect([0], ["dyn-put", "last:1", "newest"])
        self.expect([0], ["dyn-put", "--ttl", "10h", "expires", "later"])
        self.expect([0], ["dyn-incr", "counter", "4711"])
        self.expect([0], ["dyn-put", ".lock/consistent", "winner"])

    def read_all_kinds(self):
        for key, value in (("last:1", "newest"), ("expires", "later"), ("counter", "4711"),
                           (".lock/consistent", "winner")):
            self.expect([0], ["dyn-get", key], value)

    def commit_rule(self):
        """Returns the prefix. Older members know only staged rules."""
        prefix = f"rule-{self.session.chance.getrandbits(40):x}:"
        self.expect([0], ["dyn-ring", "wait"])
        self.expect([0], ["dyn-ring", "prefix", prefix, "--ttl", "10h", "--commit"])
        self.expect([0], ["dyn-ring", "wait"])
        return prefix

    def refuse_new_ring_commands(self, older):
        """Each refusal names a member that could not follow."""
        for command in ("out", "in"):
            self.expect([6], ["dyn-ring", command, older.name], "runs an older release")

    def refuse_ttl(self):
        """An older node could not store the value, nor go on with a data directory that has one."""
        self.expect([2, 6], ["dyn-put", "--ttl", "1m", "session", "value"], "an older release")
        self.expect([1], ["dyn-get", "session"])


class Upgrade:
    """All nodes go to the other release, one after the other, and are then judged; and back."""
    name, fault = "upgrade", "restarts"
    releases = []  # folders of programs: the earlier one, today's

    @classmethod
    def session(cls, run):
        session = Session(run, 3, ["--durability", "os", "--purge-interval", "1s"], loops=(1,),
                          kinds=("set", "cart", "recreate"), workers=3)
        session.stage = "all nodes of the earlier release"
        return session

    @classmethod
    def round(cls, session):
        earlier, today = cls.releases
        if Tools(session, earlier).has_all_kinds():
            Tools(session, earlier).write_all_kinds()
        cls.tools_work(session)
        for programs in (today, earlier):
            for node in session.chance.sample(session.nodes, len(session.nodes)):
                node.end()
                if programs == earlier:
                    Tools(session, today).expect([0], [*node.command(), "--downgrade"], "can start")
                node.daemon = str(programs / "dynamod")
                session.progress(30)
                node.must_start()
                session.stage = f"{node.name} changed to {programs}"
                session.run.say(session.stage, now=True)
                session.progress(100)
                cls.tools_work(session)
            session.audit(everything=True)
        return 2 * len(session.nodes)

    @classmethod
    def tools_work(cls, session):
        for programs in cls.releases:
            Tools(session, programs).work()
        earlier, today = cls.releases
        for node in [node for node in session.nodes if node.daemon == str(earlier / "dynamod")][:1]:
            Tools(session, today).refuse_new_ring_commands(node)
        if Tools(session, earlier).has_all_kinds():
            prefix = Tools(session, today).commit_rule()
            for programs in cls.releases:
                Tools(session, programs).read_all_kinds()
                Tools(session, programs).expect([0], ["dyn-ring", "prefix"], prefix)
        elif any(node.daemon == str(earlier / "dynamod") for node in session.nodes):
            Tools(session, today).refuse_ttl()

    @staticmethod
    def between(session):
        session.audit()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("commit")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    given = parser.parse_args()
    cleanup.install()
    try:
        earlier = programs_of(given.commit)
    except NoHistory as missing:
        print(f"skipped: {missing}")
        return runs.SKIPPED
    Upgrade.releases = [earlier, given.bin]
    runs.register(Upgrade)
    run = runs.Run(earlier / "dynamod", given.seed)
    run.nemesis(Upgrade, 0)
    return run.report()


if __name__ == "__main__":
    sys.exit(main())
