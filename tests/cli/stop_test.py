#!/usr/bin/env python3
"""How long dyn-cluster stop waits: for a node that works as long as it does, for others not.

    usage: stop_test.py BIN [TEST...]
"""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import BIN
from support import clean_environment

# In place of a daemon with much data: it works on after SIGTERM. Its command line names the data
# directory, by which dyn-cluster knows it.
WORKS = """
import pathlib, signal, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
print("up", flush=True)
signal.sigwait({signal.SIGTERM})
end = time.monotonic() + 13
while time.monotonic() < end:
    pass
pathlib.Path(sys.argv[1], "written").touch()
"""
STUCK = """
import signal, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("up", flush=True)
time.sleep(3600)
"""


class Stop(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="dyn-stop-test-"))
        self.addCleanup(shutil.rmtree, self.directory)

    def stop(self, scripts, *options, before=lambda process: ()):
        """Stops a cluster of such daemons; what it said, and how each of them ended."""
        daemons = []
        nodes = []
        for number, script in enumerate(scripts, 1):
            data = self.directory / f"n{number}"
            data.mkdir(exist_ok=True)
            daemon = subprocess.Popen([sys.executable, "-c", script, str(data)],
                                      stdout=subprocess.PIPE)
            self.addCleanup(daemon.stdout.close)
            self.addCleanup(daemon.wait)
            self.addCleanup(daemon.kill)
            self.assertEqual(daemon.stdout.readline(), b"up\n")
            daemons.append(daemon)
            nodes.append({"name": f"n{number}", "port": 7100, "process": daemon.pid,
                          "joined": True})
        state = {"schema": "dyn.cluster/1", "base_port": 7100, "daemon_options": [],
                 "formed": True, "nodes": nodes}
        (self.directory / "cluster.json").write_text(json.dumps(state))
        done = subprocess.run([*before(daemons[0].pid), BIN / "dyn-cluster", "--dir", self.directory,
                               "stop", *options],
                              capture_output=True, text=True, timeout=300, env=clean_environment())
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr, [daemon.wait(10) for daemon in daemons]

    def test_waits_for_work_and_kills_what_is_stuck(self):
        said, ends = self.stop([WORKS, STUCK])
        self.assertEqual(ends, [0, -9], said)
        self.assertTrue((self.directory / "n1" / "written").exists())
        self.assertIn("waiting for n1, which writes its data to disk", said)
        self.assertIn("n2 does not stop and makes no progress; it is killed", said)

    def test_kills_when_it_is_told_how_long_to_wait(self):
        said, ends = self.stop([WORKS], "--wait", "1s")
        self.assertEqual(ends, [-9])
        self.assertIn("n1 did not stop within 1 s and is killed", said)

    def test_a_process_may_end_between_the_open_and_the_read_of_its_file(self):
        trace = self.directory / "trace"

        def failing_reads(process):
            # The leak sanitizer cannot run under a tracer.
            return ("env", "ASAN_OPTIONS=detect_leaks=0", "strace", "-o", trace, "-P", f"/proc/{process}/io",
                    "-e", "inject=read:error=ESRCH")

        self.assertEqual(self.stop([WORKS], "--wait", "1s", before=failing_reads)[1], [-9])
        self.assertIn("(INJECTED)", trace.read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)
