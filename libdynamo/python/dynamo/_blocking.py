"""The client whose calls block. All threads can share one."""
import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _calls as calls
from ._calls import Base, CursorBase, Data, Got, Lock
from ._native import Call, Error, lib

P = ParamSpec("P")
T = TypeVar("T")


def until_ready(call: Call[Any]) -> None:
    # Python runs signal handlers only between two calls.
    while not lib.dynamo_wait(call.future, 50):
        pass


def result_of(call: Call[T]) -> T:
    try:
        until_ready(call)
    except BaseException:
        lib.dynamo_cancel(call.future)
        raise
    return call.result()


def blocking(start: Callable[Concatenate[Base, P], Call[T]]) -> Callable[Concatenate[Base, P], T]:
    def method(client: Base, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return result_of(start(client, *args, **kwargs))
    functools.update_wrapper(method, start)
    return method


class Cursor(CursorBase):
    """Iterates over a scan or a watch."""

    def __iter__(self) -> "Cursor":
        return self

    def __next__(self) -> Got:
        if (call := self._next()) is not None:
            until_ready(call)
            if (got := self._take(call)) is not None:
                return got
        raise StopIteration


class Client(Base):
    get = blocking(calls.get)
    value = blocking(calls.value)
    put = blocking(calls.put)
    delete = blocking(calls.delete)
    add = blocking(calls.add)
    compare_and_set = blocking(calls.compare_and_set)
    update = blocking(calls.update)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @contextlib.contextmanager
    def lock(self, name: Data, *, ttl: float | None = None,
             wait: float | None = None) -> Iterator[Lock]:
        """Holds the lock during the block. Raises Conflict if it is not free within `wait`
        seconds, and at the end if it was lost."""
        call = calls.lock(self, name, ttl, wait)
        result_of(call)
        held = Lock(call)
        try:
            yield held
        except BaseException:
            with contextlib.suppress(Error):
                result_of(calls.unlock(held))
            raise
        result_of(calls.unlock(held))

    def scan(self, prefix: Data = b"", *, values: bool = True) -> Cursor:
        """Returns the keys with the prefix, in no order."""
        return Cursor(lib.dynamo_scan, self, prefix, calls.scan_options(values))

    def watch(self, prefix: Data = b"", *, since: str = "", current: bool = False) -> Cursor:
        """Returns each later state of the keys with the prefix."""
        cursor = Cursor(lib.dynamo_watch, self, prefix, calls.watch_options(since, current))
        result_of(cursor._opened)
        return cursor
