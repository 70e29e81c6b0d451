#!/usr/bin/env python3
"""Every script and command of dynamo-cookbook(7), word for word, while a node is killed.

    usage: cookbook_test.py BIN [TEST...]
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import time
import unittest

import redis

from harness import Tools

PAGE = pathlib.Path(__file__).resolve().parents[2] / "man" / "dynamo-cookbook.7"
ODD = "-x 'y' \"z\" $HOME `id` \\n *\n  second  line \n"


def recipes_of_page():
    """Name of each recipe: its script, and the commands in its text."""
    recipes = {}
    for part in PAGE.read_text().split("\n.Ss ")[1:]:
        script, text = part.split("\n.Bd -literal -offset indent\n")[1].split("\n.Ed\n")
        commands = re.findall(r"^\.Dl (.*)$", text.split("\n.Sh ")[0], re.MULTILINE)
        recipes[part.split(":")[0]] = (script.replace("\\e", "\\") + "\n",
                                       [command.replace("\\(dq", '"') for command in commands])
    return recipes


RECIPES = recipes_of_page()


def start_redis(test):
    """Returns the URL of a new server, and a client."""
    place = f"{test.scratch}/redis.sock"
    server = test.enterContext(subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", place, "--save", ""],
                                                cwd=test.scratch, stdout=subprocess.DEVNULL))
    test.addCleanup(server.kill)
    test.eventually(lambda: test.tool("redis-cli", "-s", place, "ping").returncode == 0, "redis listens")
    return f"unix://{place}", test.enterContext(redis.Redis(unix_socket_path=place))


class Cookbook(Tools):
    @classmethod
    def setUpClass(cls):
        tests = {name for name in dir(cls) if name.startswith("test_")}
        if tests != {f"test_{name}" for name in RECIPES}:
            raise RuntimeError(f"the page has {sorted(RECIPES)}")
        super().setUpClass()
        for name, (script, _) in RECIPES.items():
            file = pathlib.Path(cls.scratch, "scripts", name)
            file.parent.mkdir(exist_ok=True)
            file.write_text(script)
            file.chmod(0o755)
        cls.environment["PATH"] = f"{cls.scratch}/scripts:{cls.environment['PATH']}"
        cls.other = f"127.0.0.1:{cls.base + 10 * cls.nodes + 10}"
        cls.nowhere = dict(cls.environment, DYN_SEEDS=f"127.0.0.1:{cls.base + 10 * cls.nodes}")

    def setUp(self):
        self.typed = set()

    def tearDown(self):
        """Each test has typed every command of its recipe, and no other one by types()."""
        self.assertEqual(self.typed, set(RECIPES[self._testMethodName.removeprefix("test_")][1]))

    def types(self, command):
        """Runs a command of the page."""
        self.typed.add(command)
        return self.ok("sh", "-c", command).decode()

    def path(self, name):
        return pathlib.Path(self.scratch, name)

    @contextlib.contextmanager
    def a_node_dies(self, key):
        """The node that is asked first for the key is down, from now to the end of the block."""
        places = json.loads(self.ok("dyn-ring", "where", "--format", "json", "--", key))
        name = places["nodes"][0]["name"]
        self.ok("dyn-cluster", "kill", name)
        try:
            yield
        finally:
            self.ok("dyn-cluster", "restart", name)

    @contextlib.contextmanager
    def running(self, *words):
        """The script runs until the end of the block, which ends it and all that it started."""
        with self.path("output").open("w") as output, \
             subprocess.Popen(words, env=self.environment, cwd=self.scratch, stdout=output,
                              start_new_session=True) as process:
            try:
                yield
            finally:
                os.killpg(process.pid, signal.SIGTERM)

    @contextlib.contextmanager
    def another_cluster(self):
        """The tools ask another cluster, which the first call starts."""
        before = self.environment["DYN_SEEDS"]
        directory = f"{self.scratch}/other"
        if not os.path.exists(directory):
            self.addCleanup(self.tool, "dyn-cluster", "--dir", directory, "clean")
            self.ok("dyn-cluster", "--dir", directory, "start", "--nodes", "1", "--base-port",
                    self.other.split(":")[1])
        self.environment["DYN_SEEDS"] = self.other
        try:
            yield
        finally:
            self.environment["DYN_SEEDS"] = before

    def at_once(self, *calls):
        """Runs all of them at the same time; returns their outputs."""
        processes = [subprocess.Popen(words, env=self.environment, cwd=self.scratch,
                                      stdout=subprocess.PIPE) for words in calls]
        outputs = [process.communicate(timeout=120)[0].decode() for process in processes]
        self.assertEqual({process.returncode for process in processes}, {0})
        return outputs

    def lives(self, key):
        """How many seconds the value still lives."""
        return json.loads(self.ok("dyn-get", "--format", "json", "--", key))["ttl"]

    def test_session(self):
        """No logout is forgotten by a node that was down."""
        first, second = (self.ok("session", "login", ODD).decode().strip() for _ in range(2))
        self.assertTrue(28800 - 60 < self.lives(f"session:{first}") <= 28800)
        with self.a_node_dies(f"session:{first}"):
            self.assertEqual(self.ok("session", "user", first).decode(), ODD)
            self.ok("session", "logout", first)
            self.exits(1, "session", "user", first)
        self.exits(1, "session", "user", first)
        self.assertEqual(self.ok("session", "user", second).decode(), ODD)
        self.types("dyn-del --prefix session: --yes")
        self.exits(1, "session", "user", second)

    def test_cached(self):
        """One of two commands at once is kept; output of a failure is not."""
        command = ("cached", "sh", "-c", 'echo run >>runs; echo $$; printf %s "$1"', "sh", ODD)
        outputs = self.at_once(command, command)
        kept = self.ok(*command).decode()
        self.assertIn(kept, outputs)
        self.assertTrue(kept.endswith("\n" + ODD))
        runs = self.path("runs").read_text()
        key = self.ok("dyn-keys", "--prefix", "cache:").decode().strip()
        with self.a_node_dies(key):
            self.assertEqual(self.ok(*command).decode(), kept)
            self.ok("dyn-put", "--blind", "--ttl", "5m", "--", key, "of another host")
            self.assertEqual(self.ok(*command), b"of another host")
        self.assertEqual(self.path("runs").read_text(), runs)
        self.types("dyn-del --prefix cache: --yes")
        self.assertTrue(self.ok(*command).decode().endswith("\n" + ODD))
        self.assertTrue(0 < self.lives(key) <= 600)
        fails = ("cached", "sh", "-c", "echo run >>failures; exit 3")
        self.exits(3, *fails)
        self.exits(3, *fails)
        self.assertEqual(self.path("failures").read_text(), "run\n" * 2)
        done = subprocess.run(["cached", "printf", "%s", ODD], env=self.nowhere, capture_output=True)
        self.assertEqual((done.returncode, done.stdout.decode()), (0, ODD))

    def test_alive(self):
        """A host stays on the list while a node is down, and leaves it when it stops."""
        command = "dyn-get --prefix alive: --format tsv"
        with self.running("alive"):
            self.eventually(lambda: self.types(command), "it is on the list")
            key = f"alive:{os.uname().nodename}"
            with self.a_node_dies(key):
                left = [self.lives(key)]
                self.eventually(lambda: left.append(self.lives(key)) or left[-1] > left[-2], "it is put again")
        self.assertLessEqual(max(left), 15)
        self.eventually(lambda: not self.types(command), "it leaves the list")

    def test_logged(self):
        """Each run keeps its output, and its exit status is that of the command."""
        command = ("logged", "sh", "-c", 'printf %s "$1"; printf %s "$1" >&2; exit 3', "sh", ODD)
        self.exits(3, *command)
        with self.a_node_dies("log:"):
            self.at_once(*[("logged", "echo", str(number)) for number in range(5)])
        keys = self.types('dyn-keys --prefix "log:$(date +%F)" | sort').splitlines()
        outputs = [self.ok("dyn-get", key).decode() for key in keys]
        self.assertEqual(sorted(outputs), sorted(
            [ODD * 2 + "exit status 3\n"] + [f"{number}\nexit status 0\n" for number in range(5)]))
        self.assertTrue(0 < self.lives(keys[0]) <= 30 * 86400)
        done = subprocess.run(command, env=self.nowhere, capture_output=True)
        self.assertEqual((done.returncode, done.stdout.decode()), (3, ODD * 2 + "exit status 3\n"))

    def test_allow(self):
        """The limit holds while a node is down."""
        for user in (ODD, "anna"):
            self.ok("allow", user)
            self.assertTrue(0 < self.lives(f"calls:{user}") <= 60)
            self.ok("dyn-incr", "--", f"calls:{user}", "89")
            with self.a_node_dies(f"calls:{user}"):
                codes = [self.tool("allow", user).returncode for _ in range(13)]
            self.assertEqual(codes, [0] * 10 + [1] * 3)
        self.types("dyn-del calls:anna")
        self.ok("allow", "anna")
        self.assertEqual(subprocess.run(["allow", ODD], env=self.nowhere).returncode, 0)

    def test_hits(self):
        """Each request is counted once, or printed."""
        log = self.path("access.log")
        log.touch()
        line = '10.0.0.7 - - [24/Dec/2026:10:00:00 +0000] "GET /page{} HTTP/1.1" 200 "GET /x y"\n'
        with self.running("hits", "access.log"):
            written = 0

            def serve(requests):
                nonlocal written
                with log.open("a") as file:
                    file.writelines(line.format(number % 12) for number in range(requests))
                written += requests

            def counted():
                rows = self.ok("dyn-get", "--prefix", "hits:/page", "--format", "tsv").split()
                return sum(map(int, rows[1::2]))

            def has_begun():
                with log.open("a") as file:
                    file.write(line.replace("/page{}", "/first"))
                return self.tool("dyn-get", "hits:/first").returncode == 0

            self.eventually(has_begun, "it counts")
            with self.a_node_dies("hits:/page1"):
                serve(2000)
                time.sleep(1)
                serve(2000)
                self.eventually(lambda: counted() >= written - 256, "it counts on")
                self.eventually(lambda: counted() + len(self.path("output").read_text().splitlines()) >= written,
                                "each is counted or printed")
        missed = len(self.path("output").read_text().splitlines())
        self.assertLessEqual(counted(), written)
        self.assertGreaterEqual(counted(), written - missed)
        top = self.types("dyn-get --prefix hits: --format tsv | sort -rnk 2 | head").splitlines()
        self.assertEqual(len(top), 10)
        self.types("dyn-del --prefix hits: --yes")
        self.assertEqual(counted(), 0)

    def test_daily(self):
        """One host runs the job; the next one does if it fails."""
        job = ("daily", "report", "sh", "-c", 'echo run >>reports; test -e works')
        self.exits(1, *job)
        self.path("works").touch()
        with self.a_node_dies("done:"):
            self.ok(*job)
            self.ok(*job)
        self.ok(*job)
        self.assertEqual(self.path("reports").read_text(), "run\n" * 2)
        self.types('dyn-del "done:$(date +%F):report"')
        self.at_once(job, job, job)
        self.assertEqual(self.path("reports").read_text(), "run\n" * 3)
        self.ok("daily", ODD, "true")
        self.ok("daily", ODD, "false")

    def test_work(self):
        """Each job is done, also those of a worker that dies."""
        jobs = {f"{number}{ODD}" for number in range(8)}
        for number, job in enumerate(sorted(jobs)):
            self.ok("dyn-put", "--", f"job:{number}{ODD}", job)
        with subprocess.Popen(["work", "sh", "-c", "echo >taken; sleep 60"], cwd=self.scratch,
                              env=self.environment, start_new_session=True) as worker:
            self.eventually(self.path("taken").exists, "it takes a job")
            os.killpg(worker.pid, signal.SIGKILL)
        work = ("work", "sh", "-c", 'cat >"$(mktemp done.XXXXXX)"')
        with self.a_node_dies("job:"):
            self.at_once(work, work, work)

        def done():
            return {file.read_text() for file in pathlib.Path(self.scratch).glob("done.*")}

        self.assertEqual(len(done()), 7)
        claim = next(key for key in self.ok("dyn-keys", "-0", "--prefix", ".lock/claim:").split(b"\0"))
        self.assertTrue(0 < self.lives(claim) <= 600)
        self.types("dyn-del --prefix .lock/claim: --yes")
        self.ok(*work)
        self.assertEqual(done(), jobs)
        self.types("dyn-put \"job:$(cat /proc/sys/kernel/random/uuid)\" 'resize a.jpg'")
        self.ok(*work)
        self.assertEqual(done(), jobs | {"resize a.jpg"})
        self.assertEqual(self.ok("dyn-keys", "--prefix", "job:"), b"")

    def test_follow(self):
        """The file has the value, after each change and while a node is down."""
        def holds(value):
            seen = self.path("seen")
            return seen.exists() and seen.read_text() == value and \
                self.path("-file").read_text() == value

        with self.running("follow", "flags", "-file", "cp", "--", "-file", "seen"):
            self.types("dyn-put flags 'dark-mode=on'")
            self.eventually(lambda: holds("dark-mode=on"), "it begins")
            with self.a_node_dies("flags"):
                self.ok("dyn-put", "--", "flags", ODD)
                self.eventually(lambda: holds(ODD), "it goes on")
            self.ok("dyn-put", "--blind", "flags", "one")
            self.ok("dyn-put", "--blind", "flags", "two")
            self.eventually(lambda: holds("two"), "it takes the newest")
        self.ok("dyn-put", "--overwrite", "flags", "three")
        with self.running("follow", "flags", "-file", "cp", "--", "-file", "seen"):
            self.eventually(lambda: holds("three"), "it begins again")

    def test_add(self):
        """No item is lost, however many are added at once."""
        items = [f"{number}{ODD}" for number in range(8)]
        self.ok("add", "guests", "anna")
        with self.a_node_dies("guests"):
            self.at_once(*[("add", "guests", item) for item in items])
        self.ok("dyn-put", "--blind", "guests", '["other"]')
        self.ok("add", "guests", items[0])
        self.assertEqual(json.loads(self.ok("dyn-get", "guests")), sorted([*items, "anna", "other"]))
        self.types("dyn-update guests -- jq -c '. - [\"anna\"]'")
        self.assertEqual(json.loads(self.ok("dyn-get", "guests")), sorted([*items, "other"]))
        self.ok("add", ODD, ODD)
        self.assertEqual(json.loads(self.ok("dyn-get", "--", ODD)), [ODD])

    def test_backup(self):
        """Old backups are removed only after a complete new one."""
        self.ok("dyn-put", "--", ODD, ODD)
        folder = self.path("-backups")
        folder.mkdir()
        for name in ("old.dump", "old.dump.incomplete", "old.txt", "new.dump"):
            (folder / name).touch()
            if "old" in name:
                os.utime(folder / name, times=(0, 0))
        self.assertEqual(subprocess.run(["backup", folder], env=self.nowhere).returncode, 5)
        self.assertEqual(len(list(folder.iterdir())), 4)
        with self.a_node_dies(ODD):
            self.ok("backup", "-backups")
        new = next(folder.glob("20*.dump"))
        self.assertEqual({file.name for file in folder.iterdir()}, {new.name, "old.txt", "new.dump"})
        new.rename(self.path("2026-12-24.dump"))
        with self.another_cluster():
            self.types("dyn-load 2026-12-24.dump")
            self.assertEqual(self.ok("dyn-get", "--", ODD).decode(), ODD)

    def test_copy(self):
        """Nothing is lost that was written between the copies."""
        def values(key):
            return set(self.ok("dyn-get", "--all", "-0", "--", key).decode().split("\0")[:-1])

        with self.another_cluster():
            pass
        self.ok("dyn-put", "--", "cart:" + ODD, ODD)
        self.ok("dyn-put", "cart:2", "milk")
        with self.a_node_dies("cart:2"):
            self.ok("copy", "cart:", self.other)
        with self.another_cluster():
            self.assertEqual(values("cart:" + ODD), {ODD})
            self.ok("dyn-put", "cart:2", "bread")
        self.ok("dyn-put", "cart:2", "tea")
        self.ok("dyn-put", "cart:3", "late")
        self.ok("copy", "cart:", self.other)
        self.types("dyn-del --prefix cart: --yes")
        with self.another_cluster():
            self.assertEqual(values("cart:2"), {"bread", "tea"})
            self.assertEqual(values("cart:3"), {"late"})
        self.ok("copy", "cart:", self.other)
        with self.another_cluster():
            self.exits(1, "dyn-get", "cart:3")

    def test_migrate(self):
        """Any bytes arrive with their TTL, and what is left out fails the script."""
        url, source = start_redis(self)
        source.set(ODD, bytes(range(256)), ex=3600)
        source.mset({"visits": 41, "empty": "", ".redis-db/3/x": "of 0"})
        self.types("dyn-ring prefix app: --consistent")
        with self.a_node_dies("app:visits"):
            self.ok("migrate", url, "app:")
        self.assertEqual(self.ok("dyn-get", "app:empty", "app:" + ODD), bytes(range(256)))
        self.assertTrue(3600 - 120 < int(self.ok("dyn-get", "--ttl", "app:" + ODD)) <= 3601)
        self.assertEqual(self.ok("dyn-get", "--ttl", "app:visits") + self.ok("dyn-incr", "app:visits"), b"-1\n42\n")
        self.assertEqual(self.ok("dyn-get", "app:.redis-db/0/.redis-db/3/x"), b"of 0")
        source.lpush("queue", "job")
        done = self.tool("migrate", url, "app:")
        self.assertEqual((done.returncode, b"left out: b'queue'" in done.stderr), (1, True), done)

    def test_standby(self):
        self.path("chain").mkdir()
        self.ok("dyn-put", "--", "stays", ODD)
        self.ok("dyn-put", "goes", "soon")
        with self.another_cluster():
            self.exits(1, "dyn-get", "stays")
        self.ok("standby", "chain", self.other)
        with self.a_node_dies("goes"):
            self.ok("dyn-del", "goes")
            self.ok("dyn-put", "comes", "later")
            self.ok("standby", "chain", self.other)
        for number in range(300):
            self.path(f"chain/0-{number}.dump").touch()
        self.ok("dyn-del", "comes")
        self.ok("standby", "chain", self.other)
        self.assertEqual(len(list(self.path("chain").iterdir())), 1)
        with self.another_cluster():
            self.assertEqual(self.ok("dyn-get", "stays").decode(), ODD)
            self.exits(1, "dyn-get", "goes")
            self.exits(1, "dyn-get", "comes")


if __name__ == "__main__":
    unittest.main()
