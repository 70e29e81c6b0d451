"""A cache backend for Django, and so a store for its sessions. See libdynamo-python(3).

It needs no rule. On an ordinary prefix concurrent writes leave siblings, which collapse so:

1. A write replaces all versions that it finds.
2. The writer reads the key again. If another sibling is newer, the writer deletes its own version.
3. A reader takes the newest sibling. It deletes older ones that its own process has written, because
   a writer can be done before the newer sibling arrives.

Only the writer can delete a single version: the context of a read covers all siblings.

No value is written twice, so the newest keeps its timestamp and its TTL. A reader that wrote the
newest value back would hide a set(), or undo a delete(), that came after its read.
"""
import contextlib
import functools
import hashlib
import importlib
import itertools
import logging
import os
import pickle
from collections import OrderedDict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from . import Client, Conflict, Error, Got
from ._blocking import result_of
from ._calls import all_of, start_puts
from ._native import OVERWRITE
from ._values import context_of, options

# Django has no type annotations.
base: Any = importlib.import_module("django.core.cache.backends.base")
sync_to_async: Any = importlib.import_module("asgiref.sync").sync_to_async
DEFAULT_TIMEOUT = base.DEFAULT_TIMEOUT
MAX_KEY_BYTES = 1024  # as in libdynamo/wire/frames.h
NONCE_BYTES = 8
MAX_OWN_WRITES = 4096
SESSION_KEYS = "django.contrib.sessions.cache"
CACHED_DB_SESSION_KEYS = "django.contrib.sessions.cached_db"

logger = logging.getLogger(__name__)

# The contexts of the latest writes of this process, by the nonces of their values. Each covers its
# write and what that has replaced, but no sibling. Each operation on it is atomic, so it has no
# lock that a fork could inherit.
own_writes: OrderedDict[bytes, bytes] = OrderedDict()


class Write(NamedTuple):
    name: bytes
    value: bytes
    context: bytes


@functools.cache
def shared_client(seeds: str, **settings: Any) -> Client:
    """Django makes a backend for each thread."""
    client = Client(seeds or None, **settings)
    client._has_warned = True  # sessions call add() with random keys
    return client


@functools.cache
def may_have_siblings(client: Client, prefix: str) -> bool:
    """Asks once in a process. An outdated answer costs a read or some space, but no data."""
    for rule in ("last_write_wins", "consistent"):
        try:
            client.require(prefix, **{rule: True})
            return False
        except Error as error:
            if error.code != "refused":
                raise
    return True


def newest(got: Got) -> bytes:
    """All writers must agree on it, also within one millisecond, or all would delete their version."""
    return max(got.versions, key=lambda version: (version.timestamp, version.value)).value


def unique_pickle(value: Any) -> bytes:
    """The client fetches all equal siblings but shows one, so no writer would find its own.
    A nonce tells them apart; pickle.loads() ignores what follows a pickle."""
    return pickle.dumps(value) + os.urandom(NONCE_BYTES)


def remember(write: Write) -> None:
    own_writes[write.value[-NONCE_BYTES:]] = write.context
    if len(own_writes) > MAX_OWN_WRITES:
        own_writes.popitem(last=False)


def is_only_copy(key: str) -> bool:
    """Whether the key is a session that no database has, so that a miss would lose it."""
    return str(key).startswith(SESSION_KEYS) and not str(key).startswith(CACHED_DB_SESSION_KEYS)


def shortened(name: bytes) -> bytes:
    if len(name) <= MAX_KEY_BYTES:
        return name
    # UTF-8 has no byte 0xff, so no key that fits has this name.
    suffix = b"\xff" + hashlib.sha256(name).hexdigest().encode()
    return name[:MAX_KEY_BYTES - len(suffix)] + suffix


class DynamoCache(base.BaseCache):  # type: ignore[misc]
    """LOCATION has the seeds. OPTIONS has `prefix` ("django:"), and the arguments of Client."""

    def __init__(self, location: str | Iterable[str], params: dict[str, Any]) -> None:
        super().__init__(params)
        settings = dict(params.get("OPTIONS", {}))
        self._prefix: str = settings.pop("prefix", "django:")
        if unknown := settings.keys() - {"profile", "timeout", "resend"}:
            raise ValueError(f"OPTIONS takes prefix, profile, timeout and resend, not {min(unknown)}")
        if not self._prefix:
            raise ValueError("the prefix is empty, so clear() would delete all keys of the cluster")
        self._client = shared_client(location if isinstance(location, str) else ",".join(location),
                                     **settings)

    def _key(self, key: str, version: int | None) -> bytes:
        versioned = str(self.make_key(key, version))
        self.validate_key(versioned)
        return shortened((self._prefix + versioned).encode())

    def _ttl(self, timeout: Any) -> Any:
        """0: it expires at once."""
        timeout = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
        return None if timeout is None else max(timeout, 0)

    def _collapse_siblings(self, writes: list[Write]) -> None:
        # The writes have succeeded, and siblings that stay change no result.
        with contextlib.suppress(Error):
            if not may_have_siblings(self._client, self._prefix):
                return
            found = self._client.get_many(write.name for write in writes)
            for write, got in zip(writes, found):
                remember(write)
                self._delete_own_older_siblings(got)

    def _delete_own_older_siblings(self, got: Got) -> None:
        """Tries each version once, so a cluster that takes no writes does not slow down every read."""
        for value in got.values:
            if value != newest(got) and (context := own_writes.pop(value[-NONCE_BYTES:], None)):
                with contextlib.suppress(Error):
                    self._client.delete(got.key, context=context)

    def get(self, key: str, default: Any = None, version: int | None = None) -> Any:
        return self.get_many([key], version).get(key, default)

    def get_many(self, keys: Iterable[str], version: int | None = None) -> dict[str, Any]:
        keys = list(keys)
        found = self._client.get_many(self._key(key, version) for key in keys)
        for got in found:
            self._delete_own_older_siblings(got)
        return {key: pickle.loads(newest(got)) for key, got in zip(keys, found) if got.values}

    def set(self, key: str, value: Any, timeout: Any = DEFAULT_TIMEOUT,
            version: int | None = None) -> None:
        self.set_many({key: value}, timeout, version)

    def set_many(self, data: Mapping[str, Any], timeout: Any = DEFAULT_TIMEOUT,
                 version: int | None = None) -> list[str]:
        """Returns the keys whose values are too large. Their old values are deleted. A session raises."""
        if (ttl := self._ttl(timeout)) == 0:
            self.delete_many(data, version)
            return []
        keys = {self._key(key, version): key for key in data}
        values = {name: unique_pickle(data[key]) for name, key in keys.items()}
        puts = start_puts(self._client, values, options(OVERWRITE, ttl=ttl))
        # A put replaces all that it finds, so only concurrent writes can have filled the object.
        # One of them wins, as if it had come later.
        result_of(all_of(puts, writes=True, tolerated=("too_large", "object_full")))
        writes, too_large = [], []
        for name, put in zip(values, puts):
            try:
                writes.append(Write(name, values[name], context_of(put)))
            except Error as error:
                if error.code == "too_large":
                    if is_only_copy(keys[name]):
                        raise
                    logger.warning("a value is not cached: %s", error)
                    too_large.append(name)
        self._client.delete_many(too_large)
        self._collapse_siblings(writes)
        return [keys[name] for name in too_large]

    def add(self, key: str, value: Any, timeout: Any = DEFAULT_TIMEOUT,
            version: int | None = None) -> bool:
        if (ttl := self._ttl(timeout)) == 0:
            return not self.has_key(key, version)
        name, pickled = self._key(key, version), unique_pickle(value)
        try:
            context = self._client.put(name, pickled, ttl=ttl, if_absent=True)
        except Conflict:
            return False
        except Error as error:
            # False says that the key is taken, and makes callers try again.
            if error.code == "object_full" or (error.code == "too_large" and self.has_key(key, version)):
                return False
            raise
        self._collapse_siblings([Write(name, pickled, context)])
        return True

    def get_or_set(self, key: str, default: Any, timeout: Any = DEFAULT_TIMEOUT,
                   version: int | None = None) -> Any:
        missing = object()
        if (found := self.get(key, missing, version)) is not missing:
            return found
        value = default() if callable(default) else default
        try:
            self.add(key, value, timeout, version)
        except Error as error:
            if error.code != "too_large":
                raise
            logger.warning("a value is not cached: %s", error)
        # Another caller may have added its value first.
        return self.get(key, value, version)

    def touch(self, key: str, timeout: Any = DEFAULT_TIMEOUT, version: int | None = None) -> bool:
        ttl = self._ttl(timeout)
        return self.delete(key, version) if ttl == 0 else self._client.touch(self._key(key, version), ttl)

    def incr(self, key: str, delta: int = 1, version: int | None = None) -> Any:
        total = None

        def added(old: bytes | None) -> bytes:
            nonlocal total
            if old is None:
                raise ValueError(f"Key '{key}' not found")
            total = pickle.loads(old) + delta
            return pickle.dumps(total)

        try:
            self._client.update(self._key(key, version), added,
                                resolve=lambda values: max(values, key=pickle.loads))
        except Conflict as conflict:
            # With "yes" the total is stored, beside the value of a concurrent set() or add().
            if conflict.applied != "yes":
                raise
        return total

    def delete(self, key: str, version: int | None = None) -> bool:
        return self._client.delete(self._key(key, version))

    def delete_many(self, keys: Iterable[str], version: int | None = None) -> None:
        self._client.delete_many(self._key(key, version) for key in keys)

    def clear(self) -> None:
        found = self._client.scan(self._prefix, values=False)
        while keys := [got.key for got in itertools.islice(found, 1000)]:
            self._client.delete_many(keys)

    # Django builds these five from other calls. Its aincr() would lose increments and the TTL, and
    # its aset_many() would report no failure. The other async methods call those above.

    async def aget_or_set(self, key: str, default: Any, timeout: Any = DEFAULT_TIMEOUT,
                          version: int | None = None) -> Any:
        return await sync_to_async(self.get_or_set)(key, default, timeout, version)

    async def aincr(self, key: str, delta: int = 1, version: int | None = None) -> Any:
        return await sync_to_async(self.incr)(key, delta, version)

    async def aget_many(self, keys: Iterable[str], version: int | None = None) -> dict[str, Any]:
        return dict(await sync_to_async(self.get_many)(keys, version))

    async def aset_many(self, data: Mapping[str, Any], timeout: Any = DEFAULT_TIMEOUT,
                        version: int | None = None) -> list[str]:
        return list(await sync_to_async(self.set_many)(data, timeout, version))

    async def adelete_many(self, keys: Iterable[str], version: int | None = None) -> None:
        await sync_to_async(self.delete_many)(keys, version)
