#!/usr/bin/env python3
"""dynamo.django on each kind of prefix, and Django's sessions during an outage.

    usage: django_test.py BIN [TEST...]
"""
import asyncio
import contextlib
import json
import os
import pickle
import sys
import threading
import unittest
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import django.conf
from django.contrib.sessions.middleware import SessionMiddleware
from django.core.cache import CacheKeyWarning
from django.core.management import call_command
from django.http import HttpRequest, HttpResponse
from django.test import override_settings

from programs_test import LIBRARY, ROOT, Programs

os.environ["DYNAMO_LIBRARY"] = str(LIBRARY)
sys.path.insert(0, str(ROOT / "libdynamo/python"))

import dynamo  # noqa: E402
from dynamo.django import DynamoCache  # noqa: E402

WORKERS = 16


def at_once(work: Callable[[int], Any]) -> list[Any]:
    barrier = threading.Barrier(WORKERS)
    with ThreadPoolExecutor(WORKERS) as pool:
        return list(pool.map(lambda _: work(barrier.wait(60)), range(WORKERS)))


class WithCache(Programs):
    prefix = "django:"

    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, self.environment, clear=True))
        dynamo.django.shared_client.cache_clear()
        self.client = self.enterContext(dynamo.Client())
        self.cache = DynamoCache("", {"OPTIONS": {"prefix": self.prefix}})
        self.cache.clear()
        self.name = f"{self.prefix}:1:page"

    def ttl(self) -> float | None:
        [version] = self.client.get(self.name).versions
        return version.ttl


class DjangoCalls(WithCache):
    def test_too_large_a_value_is_a_miss(self) -> None:
        for size in (1 << 20, 20 << 20):
            large = bytes(size)
            self.cache.set_many({"a": "old", "b": "old", "c": "old"})
            with self.assertLogs("dynamo.django"):
                self.cache.set("a", large)
                self.assertEqual(self.cache.set_many({"b": large, "c": "new"}), ["b"])
                self.assertFalse(self.cache.add("c", large))
                self.assertEqual(len(self.cache.get_or_set("d", large)), size)
            self.assertEqual(self.cache.get_many("abcd"), {"c": "new"})

    def test_no_caller_retries_too_large_a_value_or_loses_a_session(self) -> None:
        large = bytes(1 << 20)
        with self.assertRaises(dynamo.Error) as raised:
            self.cache.add("new", large)
        self.assertEqual(raised.exception.code, "too_large")
        only_here, in_database = (f"django.contrib.sessions.{engine}4f2a" for engine in ("cache", "cached_db"))
        self.cache.set_many({only_here: "anna", in_database: "anna"})
        self.assertRaises(dynamo.Error, self.cache.set, only_here, large)
        with self.assertLogs("dynamo.django"):
            self.cache.set(in_database, large)
            self.assertEqual(asyncio.run(self.cache.aget_or_set("new", lambda: large)), large)
        self.assertEqual(self.cache.get_many([only_here, in_database]), {only_here: "anna"})

    def test_long_keys_work_and_stay_apart(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore", category=CacheKeyWarning))
        one, other = "ä" * 600 + "1", "ä" * 600 + "2"
        self.cache.set(one, 1)
        self.assertTrue(self.cache.add(other, 5))
        self.assertEqual(self.cache.incr(one), 2)
        self.assertTrue(self.cache.touch(one))
        self.assertEqual(self.cache.get_many([one, other]), {one: 2, other: 5})
        self.assertTrue(self.cache.delete(one))
        self.cache.clear()
        self.assertEqual(self.cache.get_many([one, other]), {})

    def test_a_key_that_fits_has_its_own_name_and_a_pickle(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore", category=CacheKeyWarning))
        padding = " " * (1024 - len(self.name))
        self.client.put(self.name + padding, pickle.dumps("old"))
        self.assertEqual(self.cache.get("page" + padding), "old")
        self.cache.set("page" + padding, "new")
        self.assertEqual(pickle.loads(self.client.value(self.name + padding)), "new")

    def test_keys_that_memcached_refuses_give_a_warning(self) -> None:
        for key in ("a b", "k" * 251):
            for method in ("set", "add", "get", "incr", "touch"):
                self.assertWarns(CacheKeyWarning, getattr(self.cache, method), key, 3600)
            for method in ("set_many", "get_many", "delete_many"):
                self.assertWarns(CacheKeyWarning, getattr(self.cache, method), {key: 1})
            self.assertWarns(CacheKeyWarning, self.cache.delete, key)

    def test_writes_at_once_leave_a_value_and_its_ttl(self) -> None:
        for write in (self.cache.add, self.cache.set):
            # Together they are more than one object may hold.
            at_once(lambda _: write("page", bytes(900_000), 3600))
            self.assertEqual(len(self.cache.get("page")), 900_000)
            for version in self.client.get(self.name).versions:
                self.assertAlmostEqual(version.ttl, 3600, delta=900)

    def test_async_increments_all_count_and_keep_the_ttl(self) -> None:
        self.cache.set("page", 0, 3600)
        totals = at_once(lambda _: asyncio.run(self.cache.aincr("page")))
        self.assertCountEqual(totals, range(1, WORKERS + 1))
        self.assertAlmostEqual(self.ttl(), 3600, delta=900)
        self.assertTrue(self.cache.touch("page", None))
        self.assertIsNone(self.ttl())

    def test_async_calls_for_many_keys_report_failures(self) -> None:
        with self.assertLogs("dynamo.django"):
            failed = asyncio.run(self.cache.aset_many({"a": 1, "b": 2, "c": bytes(2 << 20)}))
        self.assertEqual(failed, ["c"])
        asyncio.run(self.cache.adelete_many("b"))
        self.assertEqual(asyncio.run(self.cache.aget_many("abc")), {"a": 1})


class DjangoSiblings(WithCache):
    @contextlib.contextmanager
    def overtaken(self, after_read: Callable[[], Any] = lambda: None) -> Iterator[None]:
        """A write in the block gets a newer sibling before it reads the key again."""
        def get_many(names: Iterator[bytes]) -> list[dynamo.Got]:
            self.put_newer_sibling()
            found = self.client.get_many(names)
            after_read()
            return found

        with mock.patch.object(self.cache._client, "get_many", get_many):
            yield

    def put_newer_sibling(self, value: str = "sibling") -> None:
        latest = max(version.timestamp for version in self.client.get(self.name).versions)
        self.eventually(lambda: self.cluster_time() > latest, "a later timestamp")
        self.client.put(self.name, pickle.dumps(value), blind=True, ttl=3600)

    def cluster_time(self) -> float:
        self.client.put("clock", "")
        return self.client.get("clock").versions[0].timestamp

    def values(self) -> list[Any]:
        return [pickle.loads(value) for value in self.client.get(self.name).values]

    def test_only_the_newest_sibling_stays_with_its_ttl(self) -> None:
        for write in (self.cache.add, self.cache.set):
            with self.overtaken():
                write("page", "own", None)
            self.assertEqual(self.values(), ["sibling"])
            self.assertAlmostEqual(self.ttl(), 3600, delta=900)

    def test_a_read_deletes_an_own_version_whose_sibling_came_late(self) -> None:
        for write in (self.cache.add, self.cache.set):
            self.cache.delete("page")
            write("page", "own", None)
            self.put_newer_sibling()
            self.assertEqual(self.cache.get("page"), "sibling")
            self.assertEqual(self.values(), ["sibling"])
            self.assertAlmostEqual(self.ttl(), 3600, delta=900)

    def test_a_read_keeps_the_newest_version_and_those_of_others(self) -> None:
        self.cache.set("page", "own")
        self.assertEqual(self.cache.get("page"), "own")
        self.assertEqual(self.values(), ["own"])
        self.put_newer_sibling("other")
        self.put_newer_sibling("newest")
        self.assertEqual(self.cache.get("page"), "newest")
        self.assertCountEqual(self.values(), ["other", "newest"])

    def test_a_read_survives_a_failed_collapse_and_does_not_repeat_it(self) -> None:
        self.cache.set("page", "own")
        self.put_newer_sibling()
        failure = dynamo.Error("1 of 2 replicas answered", "quorum_not_met")
        with mock.patch.object(self.cache._client, "delete", side_effect=failure) as delete:
            self.assertEqual([self.cache.get("page") for _ in range(2)], ["sibling"] * 2)
        delete.assert_called_once()

    def test_a_process_remembers_only_its_latest_writes(self) -> None:
        limit = dynamo.django.MAX_OWN_WRITES
        self.cache.set_many({f"filler{number}": 0 for number in range(limit)})
        self.cache.set("page", "own")
        self.assertEqual(len(dynamo.django.own_writes), limit)
        self.put_newer_sibling()
        self.cache.get("page")
        self.assertEqual(self.values(), ["sibling"])

    def test_a_collapse_hides_no_newer_write(self) -> None:
        with self.overtaken(lambda: self.client.put(self.name, pickle.dumps("newer"), overwrite=True)):
            self.cache.set("page", "own")
        self.assertEqual(self.values(), ["newer"])

    def test_a_collapse_undoes_no_delete(self) -> None:
        with self.overtaken(lambda: self.client.delete(self.name)):
            self.cache.set("page", "own")
        self.assertEqual(self.values(), [])

    def test_equal_values_collapse_too(self) -> None:
        def stored_copies() -> int:
            at_once(lambda _: self.cache.set("page", bytes(20_000)))
            self.assertIn("page", self.cache)
            stat = json.loads(self.ok("dyn-get", "--stat", "--format", "json", self.name))
            return sum(not version["tombstone"] for version in stat["versions"])

        self.assertEqual([stored_copies() for _ in range(9)], [1] * 9)

    def test_increments_beside_concurrent_sets_do_not_raise(self) -> None:
        self.cache.set("page", 0)

        def work(worker: int) -> None:
            for _ in range(10):
                if worker == 0:
                    self.assertGreater(self.cache.incr("page"), 0)
                else:
                    self.cache.set("page", 0)

        at_once(work)


class DjangoLastWriteWins(DjangoCalls):
    prefix = "session:"

    def test_a_write_needs_no_read(self) -> None:
        with mock.patch.object(self.cache._client, "get_many") as get_many:
            self.cache.set("page", 1)
        get_many.assert_not_called()


class DjangoConsistent(DjangoCalls):
    prefix = "seat:"

    def test_add_has_one_winner(self) -> None:
        self.assertEqual(sum(at_once(lambda worker: self.cache.add("page", worker))), 1)


class DjangoOutage(WithCache):
    nodes = 1

    def visit(self, engine: str, cookie: str | None = None) -> HttpResponse:
        """Logs in if there is no cookie. The page has the name of the user."""
        def view(request: HttpRequest) -> HttpResponse:
            if cookie is None:
                request.session["user"] = "anna"
            return HttpResponse(request.session.get("user", "nobody"))

        request = HttpRequest()
        request.COOKIES["sessionid"] = cookie
        with override_settings(SESSION_ENGINE=f"django.contrib.sessions.backends.{engine}"):
            return SessionMiddleware(view)(request)

    def test_calls_raise_and_sessions_behave_as_the_manual_says(self) -> None:
        django.conf.settings.configure(
            SECRET_KEY="test", INSTALLED_APPS=["django.contrib.sessions"],
            CACHES={"default": {"BACKEND": "dynamo.django.DynamoCache"}},
            DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
        django.setup()
        call_command("migrate", verbosity=0)
        cookies = {engine: self.visit(engine).cookies["sessionid"].value
                   for engine in ("cache", "cached_db", "db")}

        self.ok("dyn-cluster", "kill", "n1")
        for method in ("get", "set", "add", "touch", "incr", "delete"):
            self.assertRaises(dynamo.Error, getattr(self.cache, method), "page", 1)
        self.assertEqual(self.visit("cache", cookies["cache"]).cookies["sessionid"].value, "")
        self.assertRaises(dynamo.Error, self.visit, "cached_db", cookies["cached_db"])
        self.assertEqual(self.visit("db", cookies["db"]).content, b"anna")

        def is_served() -> bool:
            with contextlib.suppress(dynamo.Error):
                return self.cache.get_or_set("page", True)
            return False

        self.ok("dyn-cluster", "restart", "n1", "--wait", "60s")
        self.eventually(is_served, "the cache is back")
        self.assertEqual(self.visit("cached_db", cookies["cached_db"]).content, b"anna")


if __name__ == "__main__":
    unittest.main(verbosity=2)
