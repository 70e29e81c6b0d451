"""Hosts with their own addresses and disks, as an operator has them: network namespaces on a bridge.

The operator's tools run beside them, at 10.0.0.254. Names h1 to h6 are in /etc/hosts of this run
alone (tests/cluster/private.py).
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent)]

import cleanup  # noqa: E402
from network import bridge, ip, machine  # noqa: E402
from private import become_private, is_private  # noqa: E402
from support import Daemon, clean_environment, eventually  # noqa: E402

COUNT = 6
PATIENCE = 90  # seconds: a deadline, not an expectation


class Host:
    """One machine: a network namespace, and a directory for its disk."""

    def __init__(self, number):
        self.number, self.name = number, f"h{number}"
        self.pid = machine(self.name, "hosts")
        self.address = None
        self.daemon = None

    def take_address(self, last):
        ip("addr", "flush", "dev", "eth0", host=self.pid)
        self.address = f"10.0.0.{last}"
        ip("addr", "add", f"{self.address}/24", "dev", "eth0", host=self.pid)

    def kill(self):
        if self.daemon:
            self.daemon.kill()


def make_network(scratch):
    """The bridge, the hosts, and their names."""
    bridge("hosts", "10.0.0")
    names = scratch / "etc-hosts"
    names.write_text("127.0.0.1 localhost\n" +
                     "".join(f"10.0.0.{number} h{number}\n" for number in range(1, COUNT + 1)))
    (scratch / "resolv.conf").write_text("")
    for mine, theirs in ((names, "/etc/hosts"), (scratch / "resolv.conf", "/etc/resolv.conf")):
        if os.path.exists(theirs):
            subprocess.run(["mount", "--bind", str(mine), theirs], check=True)
    return {number: Host(number) for number in range(1, COUNT + 1)}


class OnHosts(unittest.TestCase):
    """A cluster of h1 to h4 for each test, with a writer whose acknowledged writes are checked."""
    bin: pathlib.Path
    hosts: dict[int, Host]
    scratch: pathlib.Path
    members = (1, 2, 3, 4)

    def setUp(self):
        self.disks = self.scratch / self.id().rsplit(".", 1)[-1]
        self.disks.mkdir()
        self.addCleanup(shutil.rmtree, self.disks, ignore_errors=True)
        self.environment = clean_environment(
            self.bin, DYN_SEEDS=",".join(f"h{number}:7100" for number in self.hosts),
            TMPDIR=str(self.disks))
        for number, host in self.hosts.items():
            self.move(number, number)
            self.addCleanup(host.kill)
        self.writer = None
        if self.members:
            self.form(*self.members)

    def move(self, number, last):
        """Gives a host another address, and has all others forget which card had it."""
        self.hosts[number].take_address(last)
        ip("neigh", "flush", "dev", "hosts")
        for host in self.hosts.values():
            ip("neigh", "flush", "dev", "eth0", host=host.pid)

    # ------------------------------------------------------------------------------ daemons

    def start(self, number, *options, disk=None, name=None):
        """The daemon of a host, as dynamo-install(7) starts it. Returns once it is ready."""
        host = self.hosts[number]
        host.kill()
        self.log(number).unlink(missing_ok=True)
        host.daemon = Daemon(
            host.name, self.log(number),
            ["setpriv", "--pdeathsig", "KILL", "nsenter", "-t", str(host.pid), "-n", "--",
             str(self.bin / "dynamod"), "--data-dir", str(disk or self.disk(number)), "--name",
             name or host.name, "--listen", host.address, "--allow-insecure", "--partitions",
             "32", "--durability", "os", *options], timeout=PATIENCE)
        host.daemon.start()

    def disk(self, number):
        return self.disks / f"h{number}"

    def log(self, number):
        return self.disks / f"h{number}.log"

    def form(self, first, *others):
        self.start(first, "--create-cluster")
        for number in others:
            self.start(number, "--seeds", f"h{first}:7101")
        if others:
            self.tool(0, "dyn-ring", "join", *(f"h{number}:7100" for number in others))
            self.tool(0, "dyn-ring", "commit", "--wait")
        self.healthy()

    # ------------------------------------------------------------------------------ tools

    def run_tool(self, *words):
        return subprocess.run(words, capture_output=True, env=self.environment, text=True,
                              errors="replace", timeout=PATIENCE, check=False)

    def tool(self, code, *words):
        done = self.run_tool(*words)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout} {done.stderr}")
        return done.stdout + done.stderr

    def check(self):
        return self.run_tool("dyn-ring", "check").stdout

    def healthy(self):
        self.eventually(lambda: self.run_tool("dyn-ring", "check").returncode == 0,
                        lambda: f"healthy: {self.check()}")

    def eventually(self, condition, what):
        def with_logs():
            logs = "".join(f"\n{log.name}:\n{log.read_text()[-1500:]}"
                           for log in sorted(self.disks.glob("*.log")))
            return f"{what() if callable(what) else what}{logs}"

        eventually(condition, with_logs, PATIENCE, 0.1)

    # ------------------------------------------------------------------------------ the writer

    def begin_writing(self):
        with open(self.disks / "bench", "wb") as out:
            self.writer = subprocess.Popen(
                ["dyn-bench", "run", "--load", "--keys", "200", "--rate", "100", "--for", "24h",
                 "--verify", "--put-mode", "context", "--format", "json"],
                env=self.environment, stdout=out, stderr=subprocess.DEVNULL)
        self.addCleanup(self.writer.kill)
        self.eventually(lambda: self.run_tool("dyn-get", "bench:1").returncode == 0
                        or self.writer.poll() is not None, "the writer writes")

    def end_writing(self):
        """Every write that was acknowledged can be read."""
        self.writer.send_signal(signal.SIGINT)
        self.writer.wait(PATIENCE)
        report = json.loads((self.disks / "bench").read_text().splitlines()[-1])
        self.assertGreater(report["ops"], 0, report)
        self.assertEqual(report["verify"]["lost"], 0, report)


def main():
    """SCRIPT BIN [TEST...]; exits 77 where no network can be made."""
    binaries = pathlib.Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
    become_private()
    if not is_private():
        print("skipped: network namespaces need root, or user namespaces")
        sys.exit(77)
    del sys.argv[1]
    cleanup.install()
    OnHosts.bin = binaries
    OnHosts.scratch = pathlib.Path(cleanup.scratch_directory())
    OnHosts.hosts = make_network(OnHosts.scratch)
    unittest.main()
