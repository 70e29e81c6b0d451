#!/usr/bin/env python3
"""The Python package against a real cluster.

    usage: python_test.py BIN [TEST...]
"""
import asyncio
import os
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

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
        def put(client, number):
            try:
                client.put(f"paused:{number}", "v", overwrite=True)
                return "stored"
            except dynamo.Error as error:
                return error.applied

        def outcomes(node, **options):
            with (dynamo.Client(self.environment["DYN_SEEDS"], **options) as client,
                  ThreadPoolExecutor(16) as pool):
                list(pool.map(put, [client] * 64, range(64)))
                self.ok("dyn-cluster", "pause", node)
                try:
                    return set(pool.map(put, [client] * 16, range(16)))
                finally:
                    self.ok("dyn-cluster", "resume", node)

        self.assertEqual(outcomes("n1", timeout=20), {"stored"})
        self.assertTrue(any("maybe" in outcomes(node, timeout=2, resend=False) for node in ("n1", "n2", "n3")))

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
