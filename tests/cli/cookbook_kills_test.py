#!/usr/bin/env python3
"""Each script of dynamo-cookbook(7) is killed after each of its steps, and keeps its promise.

    usage: cookbook_kills_test.py BIN [TEST...]
"""
import itertools
import os
import pathlib
import signal
import subprocess
import unittest

from cookbook_test import RECIPES, start_redis
from harness import BIN, Tools

# Runs the real program, and kills the whole script if that was its last step.
STEP = """#!/bin/sh
{program} "$@"
code=$?
echo >>"$STEPS"
test "$(wc -l <"$STEPS")" -lt "$LAST_STEP" || kill -KILL 0
exit $code
"""


class CookbookKills(Tools):
    nodes = 1
    daemon_options = ("--partitions", "4", "--durability", "os")

    @classmethod
    def setUpClass(cls):
        assert {name for name in dir(cls) if name.startswith("test_")} == {f"test_{name}" for name in RECIPES}
        super().setUpClass()
        programs = {tool.name: tool for tool in BIN.glob("dyn-*")} | {"step": "env", "jq": "/usr/bin/jq"}
        files = {f"stepped/{name}": STEP.format(program=program) for name, program in programs.items()}
        for name, text in (files | {name: script for name, (script, _) in RECIPES.items()}).items():
            file = pathlib.Path(cls.scratch, name)
            file.parent.mkdir(exist_ok=True)
            file.write_text(text)
            file.chmod(0o755)

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    def start(self, last_step, script, *words):
        self.path("steps").unlink(missing_ok=True)
        environment = dict(self.environment, LAST_STEP=str(last_step), STEPS=str(self.path("steps")),
                           PATH=f"{self.scratch}/stepped:{self.environment['PATH']}")
        return subprocess.Popen([self.path(script), *words], env=environment, cwd=self.scratch,
                                stdout=subprocess.DEVNULL, start_new_session=True)

    def kills(self, *words):
        """Yields after each run that was killed, one step later each time."""
        for last_step in itertools.count(1):
            if self.start(last_step, *words).wait(120) != -signal.SIGKILL:
                self.assertGreater(last_step, 1)
                return
            yield last_step

    def expires(self, key):
        return int(self.ok("dyn-get", "--ttl", key)) > 0

    def test_session(self):
        for _ in self.kills("session", "login", "anna"):
            self.assertTrue(self.expires(self.ok("dyn-keys", "--prefix", "session:").strip()))

    def test_cached(self):
        command = ("sh", "-c", "echo half; ${LAST_STEP:+step} true; echo whole")
        for _ in self.kills("cached", *command):
            self.assertEqual(self.ok("./cached", *command), b"half\nwhole\n")
            self.ok("dyn-del", "--prefix", "cache:", "--yes")

    def test_alive(self):
        self.start(1, "alive").wait(120)
        self.eventually(lambda: not self.ok("dyn-keys", "--prefix", "alive:"), "the host is gone")

    def test_logged(self):
        for _ in self.kills("logged", "step", "echo", "done"):
            for key in self.ok("dyn-keys", "--prefix", "log:").split():
                self.assertEqual(self.ok("dyn-get", key), b"done\nexit status 0\n")

    def test_allow(self):
        for _ in self.kills("allow", "anna"):
            self.assertTrue(self.expires("calls:anna"))

    def test_hits(self):
        self.path("access.log").touch()
        lines = 0
        for page in ("/a", "/b"):
            process = self.start(1, "hits", "access.log")

            def is_counted():
                nonlocal lines
                with self.path("access.log").open("a") as log:
                    lines += log.write(f'- "GET {page} HTTP/1.1"\n') > 0
                return self.tool("dyn-get", f"hits:{page}").returncode == 0
            self.eventually(is_counted, "a request is counted")
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self.assertLessEqual(sum(int(self.ok("dyn-get", f"hits:{page}")) for page in ("/a", "/b")), lines)

    def test_daily(self):
        for _ in self.kills("daily", "report", "step", "touch", "ran"):
            for key in self.ok("dyn-keys", "--prefix", ".lock/done:").split():
                self.ok("dyn-del", key)  # or it would take the lock's TTL
            self.ok("./daily", "report", "touch", "ran")
            self.path("ran").unlink()
            self.ok("dyn-del", "--prefix", "done:", "--yes")

    def test_work(self):
        self.ok("dyn-put", "job:1", "resize")
        for _ in self.kills("work", "step", "tee", "worked"):
            self.tool("dyn-del", "--prefix", ".lock/claim:", "--yes")
            self.ok("./work", "tee", "worked")
            self.assertEqual(self.path("worked").read_text(), "resize")
            self.path("worked").unlink()
            self.ok("dyn-del", "--prefix", ".lock/claim:", "--yes")
            self.ok("dyn-put", "job:1", "resize")

    def test_follow(self):
        self.path("flags").write_text("old")
        self.ok("dyn-put", "flags", "new")
        for last_step, content in ((1, "old"), (2, "new")):
            self.start(last_step, "follow", "flags", "flags", "step", "true").wait(120)
            self.assertEqual(self.path("flags").read_text(), content)

    def test_add(self):
        for _ in self.kills("add", "guests", "anna"):
            self.ok("./add", "guests", "anna")
            self.assertEqual(self.ok("dyn-get", "guests"), b'["anna"]\n')

    def test_backup(self):
        self.path("dumps").mkdir()
        self.path("dumps/old.dump").touch()
        os.utime(self.path("dumps/old.dump"), (0, 0))
        self.start(1, "backup", "dumps").wait(120)
        dumps = sorted(self.path("dumps").glob("*.dump"))
        self.assertEqual(len(dumps), 2)
        self.ok("dyn-load", "--verify", dumps[0])

    def test_copy(self):
        self.ok("dyn-incr", "cart:total", "5")
        seed = self.environment["DYN_SEEDS"]
        for _ in self.kills("copy", "cart:", seed):
            self.ok("./copy", "cart:", seed)
            self.assertEqual(self.ok("dyn-get", "cart:total"), b"5")

    def test_migrate(self):
        url, source = start_redis(self)
        source.set("login", "anna", ex=3600)
        for _ in self.kills("migrate", url, "app:"):
            self.ok("./migrate", url, "app:")
            self.assertEqual((self.ok("dyn-get", "app:login"), self.expires("app:login")), (b"anna", True))

    def test_standby(self):
        self.path("chain").mkdir()
        seed = self.environment["DYN_SEEDS"]
        for step in self.kills("standby", "chain", seed):
            self.ok("dyn-put", "followed", str(step))
            self.ok("./standby", "chain", seed)
            self.ok("./standby", "chain", seed)
            self.ok("dyn-merkle-diff", "--prefix", "followed", f"@{max(self.path('chain').glob('*.dump'))}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
