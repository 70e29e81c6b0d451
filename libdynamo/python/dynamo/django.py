"""A cache backend for Django, and so a store for its sessions. See libdynamo-python(3).

It needs no rule: of siblings it reads the newest, and a write replaces all. add() has one winner
only if the prefix is strongly consistent.
"""
import functools
import importlib
import itertools
import pickle
from collections.abc import Iterable, Mapping
from typing import Any

from . import Client, Conflict, Got

# Django has no type annotations.
base: Any = importlib.import_module("django.core.cache.backends.base")
DEFAULT_TIMEOUT = base.DEFAULT_TIMEOUT


@functools.cache
def shared_client(seeds: str, **settings: Any) -> Client:
    """Django makes a backend for each thread."""
    client = Client(seeds or None, **settings)
    client._has_warned = True  # sessions call add() with random keys
    return client


def newest(got: Got) -> bytes:
    return max(got.versions, key=lambda version: version.timestamp).value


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

    def _key(self, key: str, version: int | None) -> str:
        return f"{self._prefix}{self.make_key(key, version)}"

    def _ttl(self, timeout: Any) -> Any:
        """0: it expires at once."""
        timeout = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
        return None if timeout is None else max(timeout, 0)

    def get(self, key: str, default: Any = None, version: int | None = None) -> Any:
        return self.get_many([key], version).get(key, default)

    def get_many(self, keys: Iterable[str], version: int | None = None) -> dict[str, Any]:
        keys = list(keys)
        found = self._client.get_many(self._key(key, version) for key in keys)
        return {key: pickle.loads(newest(got)) for key, got in zip(keys, found) if got.values}

    def set(self, key: str, value: Any, timeout: Any = DEFAULT_TIMEOUT,
            version: int | None = None) -> None:
        self.set_many({key: value}, timeout, version)

    def set_many(self, data: Mapping[str, Any], timeout: Any = DEFAULT_TIMEOUT,
                 version: int | None = None) -> list[str]:
        if (ttl := self._ttl(timeout)) == 0:
            self.delete_many(data, version)
        else:
            self._client.put_many({self._key(key, version): pickle.dumps(value)
                                   for key, value in data.items()}, ttl=ttl, overwrite=True)
        return []

    def add(self, key: str, value: Any, timeout: Any = DEFAULT_TIMEOUT,
            version: int | None = None) -> bool:
        if (ttl := self._ttl(timeout)) == 0:
            return not self.has_key(key, version)
        try:
            self._client.put(self._key(key, version), pickle.dumps(value), ttl=ttl, if_absent=True)
        except Conflict:
            return False
        return True

    def touch(self, key: str, timeout: Any = DEFAULT_TIMEOUT, version: int | None = None) -> bool:
        ttl = self._ttl(timeout)
        return self.delete(key, version) if ttl == 0 else self._client.touch(self._key(key, version), ttl)

    def incr(self, key: str, delta: int = 1, version: int | None = None) -> Any:
        def added(old: bytes | None) -> bytes:
            if old is None:
                raise ValueError(f"Key '{key}' not found")
            return pickle.dumps(pickle.loads(old) + delta)
        return pickle.loads(self._client.update(self._key(key, version), added,
                                                resolve=lambda values: max(values, key=pickle.loads)))

    def delete(self, key: str, version: int | None = None) -> bool:
        return self._client.delete(self._key(key, version))

    def delete_many(self, keys: Iterable[str], version: int | None = None) -> None:
        self._client.delete_many(self._key(key, version) for key in keys)

    def clear(self) -> None:
        found = self._client.scan(self._prefix, values=False)
        while keys := [got.key for got in itertools.islice(found, 1000)]:
            self._client.delete_many(keys)
