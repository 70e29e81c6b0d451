#!/usr/bin/env python3
"""The Python package against a real cluster.

    usage: python_test.py BIN [TEST...]
"""
import asyncio
import contextvars
import os
import pydoc
import signal
import subprocess
import sys
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta

from programs_test import LIBRARY, ROOT, Programs

os.environ["DYNAMO_LIBRARY"] = str(LIBRARY)
sys.path.append(str(ROOT / "libdynamo/python"))

import dynamo  # noqa: E402


class Python(Programs):
    def setUp(self):
        os.environ["XDG_CONFIG_HOME"] = self.scratch
        self.client = self.enterContext(dynamo.Client(self.environment["DYN_SEEDS"], timeout=20))

    def test_bytes_stay_bytes(self):
        key, value = b"\0\xff", bytes(range(256))
        self.client.put(key, value)
        self.assertEqual([(found.key, found.value()) for found in self.client.scan(b"\0")], [(key, value)])
        self.assertEqual([self.client.delete(key), self.client.delete(key)], [True, False])
        self.assertIsNone(self.client.value(key))
        self.client.put(key, b"")
        self.assertEqual(self.client.update(key, lambda old: old), b"")

    def test_errors_say_what_is_wrong(self):
        for error, call in ((TypeError, lambda: self.client.put("k", 5)),
                            (ValueError, lambda: self.client.put("k", "v", ttl=-1)),
                            (OverflowError, lambda: self.client.add("k", 1 << 63)),
                            (ZeroDivisionError, lambda: self.client.update("k", lambda old: 1 / 0))):
            self.assertRaises(error, call)
        with self.assertRaises(dynamo.Error) as caught:
            self.client.compare_and_set("k", "v", None)
        self.assertEqual((caught.exception.code, caught.exception.applied), ("refused", "no"))
        self.assertIsNone(self.client.value("k"))
        self.client.compare_and_set("seat:1", "anna", None)
        self.assertRaises(dynamo.Conflict, self.client.compare_and_set, "seat:1", "bob", None)
        self.client.close()
        self.assertRaises(ValueError, self.client.get, "k")

    def test_the_command_in_an_error_cures_it(self):
        for value in "ab":
            self.client.put("my $cache:1", value, blind=True)
        commands = set()
        for call in (lambda: self.client.value("my $cache:1"), lambda: self.client.put("my $cache:1", "c"),
                     lambda: self.client.update("my $cache:1", bytes),
                     lambda: self.client.require("my $cache:", last_write_wins=True)):
            with self.assertRaises(dynamo.Error) as caught:
                call()
            self.assertFalse(caught.exception.retryable)
            commands.add("dyn-ring" + str(caught.exception).partition("dyn-ring")[2])
        [command] = commands
        self.assertIn(command.encode(), self.tool("dyn-get", "my $cache:1").stderr)
        self.ok("sh", "-c", command)
        self.client.require("my $cache:", last_write_wins=True)
        self.assertIn(self.client.value("my $cache:1"), (b"a", b"b"))
        self.client.put("my $cache:1", "c")

    def test_if_absent_warns_unless_it_has_one_winner(self):
        with warnings.catch_warnings(record=True) as said:
            warnings.simplefilter("always")
            self.client.put("seat:only", "v", if_absent=True)
            self.assertEqual(said, [])
            self.client.put("name:only", "v", if_absent=True)
        self.assertEqual([(one.filename, "name: --consistent" in str(one.message)) for one in said], [(__file__, True)])

    def test_an_expiry_is_named_or_kept(self):
        def left(key):
            return self.client.get(key).versions[0].ttl

        for key in ("named", "session:named", "seat:named"):
            self.client.put(key, "1", ttl=datetime.now() + timedelta(hours=2))
            self.client.put(key, "2", keep_ttl=True)
            self.assertAlmostEqual(left(key), 7000, delta=200)
            self.assertTrue(self.client.touch(key, datetime.now() + timedelta(hours=1)))
            self.assertAlmostEqual(left(key), 3400, delta=200)
            self.client.put(key, "3", ttl=datetime.fromtimestamp(0))
            self.assertIsNone(self.client.value(key))
        with self.assertRaisesRegex(ValueError, "goes without ttl"):
            self.client.put("named", "4", ttl=1, keep_ttl=True)

    def test_a_touch_reaches_a_dead_node_a_watch_and_a_dump(self):
        keys = ["touched", "session:touched", "seat:touched"]
        self.client.put_many(dict.fromkeys(keys, "v"), ttl=timedelta(hours=1))
        self.ok("dyn-dump", "-o", "before.dump")
        watch = self.client.watch("touched", current=True, timeout=60)
        next(watch)
        self.ok("dyn-cluster", "kill", "n3")
        self.assertTrue(all(self.client.touch(key, timedelta(days=1)) for key in keys))
        self.assertTrue(any(change.versions[0].ttl > 3600 for change in watch))
        self.ok("dyn-cluster", "restart", "n3", "--wait", "60s")
        self.eventually(lambda: self.tool("dyn-merkle-diff", "n1", "n3").returncode == 0, "equal replicas")
        self.assertEqual(self.exits(1, "dyn-merkle-diff", "@before.dump").count(b"touched"), 3)
        self.ok("dyn-dump", "-o", "after.dump", "--since", "before.dump")
        self.assertNotIn(b"touched", self.tool("dyn-merkle-diff", "@after.dump").stdout)
        self.ok("dyn-load", "before.dump")
        for got in self.client.get_many(keys):
            [version] = got.versions
            self.assertGreater(version.ttl, 3600)
            self.assertAlmostEqual(version.timestamp, time.time(), delta=3600)
        self.assertEqual(self.client.delete_many([*keys, "none"]), 3)

    def test_waits_time_out(self):
        watch = self.client.watch("slow", timeout=0.01)
        for call in (lambda: next(watch),
                     lambda: self.client.update("slow", lambda old: time.sleep(0.2) or "v", timeout=0.1)):
            with self.assertRaises(dynamo.Error) as caught:
                call()
            self.assertEqual((caught.exception.code, caught.exception.retryable), ("timed_out", True))
        self.assertIsNone(self.client.value("slow"))

    def test_help_shows_public_types(self):
        self.assertNotRegex(pydoc.render_doc(dynamo.Client), r"dynamo\._|Generator")
        self.assertIn(dynamo.__version__.encode(), self.ok("dyn-get", "--version"))

    def test_a_function_runs_in_its_callers_thread_or_task(self):
        user = contextvars.ContextVar("user")
        user.set("anna")
        self.assertEqual(self.client.update("who", lambda old: user.get()), b"anna")

        async def main():
            client = dynamo.AsyncClient(self.environment["DYN_SEEDS"], timeout=20)

            async def greet(old):
                return user.get().encode() + await client.value("who")
            return await client.update("greeted", greet)
        self.assertEqual(asyncio.run(main()), b"annaanna")

    def test_a_cancelled_task_keeps_no_lock(self):
        async def main():
            client, tasks = dynamo.AsyncClient(self.environment["DYN_SEEDS"], timeout=20), []

            async def hold():
                async with client.lock("cancelled", ttl=3600):
                    await asyncio.Event().wait()
            for pause in range(20):
                tasks.append(asyncio.create_task(hold()))
                await asyncio.sleep(0)
                time.sleep(pause / 2000)
                tasks[-1].cancel()
                async with client.lock("cancelled", wait=60) as lock:
                    self.assertTrue(lock.held)
        asyncio.run(main())

    def test_impatient_waiters_together_outlast_a_dead_holder(self):
        self.ok(sys.executable, "-c", "import dynamo, os\nwith dynamo.Client().lock('dead', ttl=2): os._exit(0)")

        async def main():
            client, taken = dynamo.AsyncClient(self.environment["DYN_SEEDS"]), asyncio.Event()

            async def take():
                async with client.lock("dead"):
                    taken.set()
            waiters = []
            while not taken.is_set() and len(waiters) < 600:
                waiters.append(asyncio.create_task(take()))
                await asyncio.sleep(0.1)
                for waiter in waiters[:-5]:
                    waiter.cancel()
            return taken.is_set()
        self.assertTrue(asyncio.run(main()))

    def test_a_finalizer_can_use_a_client(self):
        self.ok(sys.executable, "-c", """if True:
            import dynamo, gc
            class Owner:
                def __init__(self, client):
                    self.client, self.cycle = client, self
                def __del__(self):
                    self.client.add("finalized")
            Owner(dynamo.Client())
            gc.collect()
            at_exit = Owner(dynamo.Client())""")
        self.assertEqual(self.client.value("finalized"), b"2")

    def test_threads_update_and_lock(self):
        def count(_):
            self.client.update("updated", lambda old: str(int(old or 0) + 1))
            with self.client.lock("counter") as lock:
                self.client.put("locked", str(int(self.client.value("locked") or 0) + 1))
                return lock.token
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(len(set(pool.map(count, range(12)))), 12)
        self.assertEqual([self.client.value(key) for key in ("updated", "locked")], [b"12", b"12"])

    def test_a_pause_fails_writes_only_without_resends(self):
        def put(client, number, context=None):
            try:
                client.put(f"paused:{number}", "v", context=context, overwrite=context is None)
                return "stored"
            except dynamo.Error as error:
                return error.applied

        def outcomes(node, contexts, **options):
            with (dynamo.Client(self.environment["DYN_SEEDS"], **options) as client,
                  ThreadPoolExecutor(16) as pool):
                list(pool.map(put, [client] * 64, range(64)))
                self.ok("dyn-cluster", "pause", node)
                try:
                    return set(pool.map(put, [client] * 16, range(16), contexts))
                finally:
                    self.ok("dyn-cluster", "resume", node)

        self.assertEqual(outcomes("n1", [None] * 16, timeout=20), {"stored"})
        # A context names the coordinator. Without one, each client may prefer a node that is not paused.
        contexts = [self.client.put(f"paused:{number}", "v", overwrite=True) for number in range(16)]
        coordinator = next((node for node in ("n1", "n2", "n3")
                            if "maybe" in outcomes(node, contexts, timeout=2, resend=False)), None)
        self.assertIsNotNone(coordinator)
        self.assertEqual(outcomes(coordinator, contexts, timeout=20), {"stored"})

    def test_a_lost_lock_is_reported(self):
        with self.assertRaisesRegex(dynamo.Conflict, "lost"), self.client.lock("door"):
            with self.assertRaisesRegex(dynamo.Conflict, "held by"), self.client.lock("door", wait=0):
                pass
            self.ok("dyn-lock", "door", "--break")

    def test_a_child_goes_on_with_the_client(self):
        with self.client.lock("parent") as lock:
            if (child := os.fork()) == 0:
                try:
                    self.client.put("forked", "child")
                finally:
                    os._exit(lock.held)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.assertEqual(self.client.value("forked"), b"child")

    def test_ctrl_c_ends_a_wait(self):
        for wait in ("next(watch)", "client.lock('taken').__enter__()"):
            program = f"""if True:
                import dynamo, signal, threading, os
                signal.signal(signal.SIGINT, signal.default_int_handler)
                client = dynamo.Client()
                watch = client.watch('never')
                threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
                {wait}"""
            with self.client.lock("taken"):
                done = subprocess.run([sys.executable, "-c", program], env=self.environment,
                                      capture_output=True, timeout=120)
            self.assertEqual(done.returncode, -signal.SIGINT, done.stderr)

    def test_a_cancelled_task_loses_no_change(self):
        async def main():
            async with dynamo.AsyncClient(self.environment["DYN_SEEDS"], timeout=20) as client:
                watch = await client.watch("async:")
                for _ in range(3):
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(anext(watch), 0.01)
                await asyncio.gather(*(client.add("async:n") for _ in range(500)))
                async for change in watch:
                    if change.values == [b"500"]:
                        watch.close()
                await client.update("async:later", lambda old: "v")
                async for again in await client.watch("async:", since=change.token):
                    if again.key == b"async:later":
                        return again.values
        self.assertEqual(asyncio.run(main()), [b"v"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
