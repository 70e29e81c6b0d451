#!/usr/bin/env python3
"""The Python package in web servers: Django, gevent, and the shop under gunicorn while nodes fail.

    usage: [DYN_SHOP_REQUESTS=N] [DYN_SHOP_FAULTS=N] web_test.py BIN [TEST...]
"""
import contextlib
import http.client
import itertools
import json
import os
import random
import socket
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from programs_test import ROOT, Programs, code_in

SHOP = ROOT / "libdynamo/examples/shop.py"
DJANGO = """
import django, importlib
from concurrent.futures import ThreadPoolExecutor
from django.conf import settings
SESSION_ENGINE = "django.contrib.sessions.backends.cache"
settings.configure(SECRET_KEY="test", CACHES=CACHES, SESSION_ENGINE=SESSION_ENGINE)
django.setup()
from django.core.cache import cache
Session = importlib.import_module(SESSION_ENGINE).SessionStore
first = Session()
first["user"] = "anna"
first.save()
cache.set("pages", 0, None)

def page(number):
    session = Session(first.session_key)
    session["page"] = number
    session.save()
    cache.incr("pages")
    return session["user"]

assert set(ThreadPoolExecutor(8).map(page, range(100))) == {"anna"}
assert cache.get("pages") == 100
assert [cache.add("a", None), cache.add("a", 2), cache.touch("a"), cache.touch("b")] == [True, False, True, False]
assert cache.get_many("ab") == {"a": None}
cache.set("a", 1, 0)
assert "a" not in cache
cache.clear()
assert "user" not in Session(first.session_key)
"""
GEVENT = """
from gevent import monkey
monkey.patch_all()
import dynamo, gevent
client = dynamo.Client()

def count():
    with client.lock("greenlets"):
        seen = int(client.value("counted") or 0)
        gevent.sleep(0.001)
        client.put("counted", str(seen + 1))

watch = client.watch("counted")
gevent.joinall([gevent.spawn(next, watch), *(gevent.spawn(count) for _ in range(20))], raise_error=True)
"""


class Frameworks(Programs):
    def test_django_keeps_sessions_with_the_settings_of_the_manual(self):
        [settings] = [block for block in code_in("libdynamo-python.3") if "CACHES" in block]
        self.ok("dyn-put", "other", "kept")
        self.ok(sys.executable, "-c", settings + DJANGO)
        self.assertEqual(self.ok("dyn-get", "other"), b"kept")

    def test_a_greenlet_that_waits_lets_the_others_run(self):
        self.ok(sys.executable, "-c", GEVENT)
        self.assertEqual(self.ok("dyn-get", "counted"), b"20")


class Shop(Programs):
    daemon_options = ()

    def serve(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.address = listener.getsockname()
        server = self.enterContext(subprocess.Popen(
            [sys.executable, "-m", "gunicorn", "--workers", "4", "--threads", "4", "--log-level", "warning",
             "--bind", f"fd://{listener.fileno()}", "--chdir", SHOP.parent, "shop:app"],
            env=self.environment, pass_fds=[listener.fileno()]))
        self.addCleanup(server.terminate)

    def load(self, page, cookie=""):
        with contextlib.closing(http.client.HTTPConnection(*self.address, timeout=120)) as connection:
            connection.request(*page.split(), headers={"Cookie": cookie})
            response = connection.getresponse()
            self.assertEqual(response.status, 200, page)
            self.pages.append(page)
            return response.headers["Set-Cookie"] or json.load(response)

    def visit(self, user, tabs):
        cookie = self.load(f"POST /login/{user}").partition(";")[0]
        items = [f"item{number:02}" for number in range(20)]
        pages = [f"POST /cart/{item}" for item in items] + ["GET /cart"] * 15 + ["POST /checkout"] * 3
        random.shuffle(pages)
        answers = list(tabs.map(self.load, pages, itertools.repeat(cookie)))
        bought = [item for page, answer in zip(pages, answers) if "checkout" in page for item in answer]
        last = self.load("GET /cart", cookie)
        self.assertEqual(sorted(last["cart"] + last["ordered"]), items)
        self.assertEqual(sorted(bought), last["ordered"])

    def browse(self, browser, end):
        with ThreadPoolExecutor(3) as tabs:
            for number in itertools.takewhile(lambda _: not end.is_set(), itertools.count()):
                self.visit(f"user{browser}-{number}", tabs)

    def test_its_users_see_no_error_while_nodes_fail(self):
        requests, faults = int(os.environ.get("DYN_SHOP_REQUESTS", 1500)), int(os.environ.get("DYN_SHOP_FAULTS", 3))
        self.assertIn(b"dyn-ring prefix rate: --consistent", self.tool(sys.executable, SHOP).stderr)
        for prefix in ("rate:", "orders:"):
            self.ok("dyn-ring", "prefix", prefix, "--consistent")
        self.serve()
        self.pages, end = [], threading.Event()
        pool = self.enterContext(ThreadPoolExecutor(4))
        self.addCleanup(end.set)
        browsers = [pool.submit(self.browse, number, end) for number in range(4)]
        for fault in range(faults):
            node = f"n{random.randint(1, 3)}"
            for action in (("kill", "restart"), ("pause", "resume"))[fault % 2]:
                goal = len(self.pages) + requests // faults // 2
                self.eventually(lambda: len(self.pages) >= goal or any(one.done() for one in browsers), "pages", 300)
                self.ok("dyn-cluster", action, node, *(("--wait", "60s") if action == "restart" else ()))
        end.set()
        for browser in browsers:
            browser.result()
        print(f"{len(self.pages)} requests, {faults} faults")


if __name__ == "__main__":
    unittest.main(verbosity=2)
