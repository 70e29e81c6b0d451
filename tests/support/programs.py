"""The tools, and a cluster that dyn-cluster runs."""
import subprocess

from .environment import clean_environment
from .ports import free_base_port
from .waiting import TIMEOUT, Stuck


class Programs:
    """Runs the programs of a directory in `scratch`, in a clean environment plus `variables`."""

    def __init__(self, programs, scratch, timeout=TIMEOUT, **variables):
        self.scratch = scratch
        self.timeout = timeout
        self.environment = clean_environment(programs, **variables)

    def run(self, *words, stdin=b""):
        return subprocess.run([word if isinstance(word, bytes) else str(word) for word in words],
                              input=stdin, capture_output=True, env=self.environment,
                              cwd=self.scratch, timeout=self.timeout, check=False)

    def ok(self, *words, stdin=b"", code=0):
        """Returns the standard output of a program that must exit with `code`."""
        done = self.run(*words, stdin=stdin)
        if done.returncode != code:
            raise Stuck(f"{words}: {done.returncode} {done.stdout!r} {done.stderr!r}")
        return done.stdout


class LocalCluster(Programs):
    """Daemons n1, n2 and so on in `scratch`/cluster, with free ports for `spare` more."""

    def __init__(self, programs, scratch, nodes, spare=0, timeout=TIMEOUT, **variables):
        self.directory = f"{scratch}/cluster"
        super().__init__(programs, scratch, timeout, TMPDIR=str(scratch),
                         DYN_CLUSTER_DIR=self.directory, **variables)
        self.base = free_base_port(nodes + spare)
        self.addresses = [f"127.0.0.1:{self.base + 10 * node}" for node in range(nodes)]

    def start(self, *daemon_options, start_options=(), wait=TIMEOUT):
        """Call clean() afterwards, also if this fails."""
        self.ok("dyn-cluster", "start", "--nodes", len(self.addresses), "--base-port", self.base,
                "--wait", f"{wait}s", *start_options, "--", *daemon_options)
        self.environment["DYN_SEEDS"] = ",".join(self.addresses)

    def clean(self):
        """Ends the daemons and removes their data."""
        self.run("dyn-cluster", "clean")
