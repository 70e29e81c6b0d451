"""A cluster of real daemons for the tests of a class; the base of every test against one.

The script that imports it is called as: SCRIPT BIN [TEST...]
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS / "interop")]

from support import Daemon, LocalCluster, Programs, eventually, free_base_port  # noqa: E402

__all__ = ["BIN", "Daemon", "LocalCluster", "Programs", "Tools", "eventually", "free_base_port",
           "with_wrong_clock"]

BIN = pathlib.Path(sys.argv.pop(1)).resolve() if len(sys.argv) > 1 else sys.exit(__doc__)
# No test depends on the machine's speed, except in ./check --long timeouts.
REQUEST_TIMEOUT = {} if os.environ.get("DYN_TEST_DEFAULT_TIMEOUT") else {"DYN_TIMEOUT": "20s"}


def with_wrong_clock(seconds):
    """Returns the words before a command whose wall clock is so much ahead."""
    library = BIN.parent / "tests" / "libwrong_clock.so"
    if not library.is_file():
        raise FileNotFoundError(f"{library} is missing; build the target wrong_clock")
    return "env", f"LD_PRELOAD={library}", f"WRONG_CLOCK_MS={round(seconds * 1000)}"


class Tools(unittest.TestCase):
    """One cluster for all tests of a class."""
    nodes = 3
    daemon_options = ()
    start_options = ()

    @classmethod
    def setUpClass(cls):
        cls.scratch = tempfile.mkdtemp(prefix="dyn-cli-test-")
        cls.addClassCleanup(shutil.rmtree, cls.scratch, ignore_errors=True)
        cluster = LocalCluster(BIN, cls.scratch, cls.nodes, spare=6, XDG_CONFIG_HOME=cls.scratch,
                               **REQUEST_TIMEOUT)
        cls.directory, cls.environment, cls.base = cluster.directory, cluster.environment, cluster.base
        cls.addClassCleanup(cluster.clean)
        cluster.start(*cls.daemon_options, start_options=cls.start_options, wait=60)

    @classmethod
    def tool(cls, *words, stdin=b"", timeout=120):
        if isinstance(stdin, str):
            stdin = stdin.encode()
        return subprocess.run(words, input=stdin, capture_output=True, env=cls.environment,
                              cwd=cls.scratch, timeout=timeout)

    @classmethod
    def shell(cls, script):
        return cls.tool("bash", "-c", script)

    def ok(self, *words, stdin=b""):
        return self.exits(0, *words, stdin=stdin)

    def exits(self, code, *words, stdin=b""):
        done = self.tool(*words, stdin=stdin)
        self.assertEqual(done.returncode, code, f"{words}: {done.stdout!r} {done.stderr!r}")
        return done.stdout

    def eventually(self, condition, what, seconds=60):
        return eventually(condition, what, seconds, 0.1)

    def nodes_listed(self):
        return {node["name"]: node
                for node in json.loads(self.ok("dyn-cluster", "list", "--format", "json"))["nodes"]}
