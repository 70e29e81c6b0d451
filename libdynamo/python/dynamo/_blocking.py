"""The client whose calls block. All threads, and all greenlets of gevent, can share one."""
import contextlib
import math
import os
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _calls as calls
from ._calls import BaseClient, BaseCursor, Lock
from ._native import MAY_BLOCK, Call, Error, Waiters, lib
from ._steps import Steps, describe
from ._values import Data, Got, Seconds

P = ParamSpec("P")
T = TypeVar("T")


def gevent_hub() -> Any:
    """Returns the event loop of this thread, if it has one that the caller can give way to."""
    if (module := sys.modules.get("gevent.hub")) is None or sys.is_finalizing():
        return None
    hub = module._get_hub()
    return None if hub is module.getcurrent() else hub


def wait_in_hub(hub: Any, call: Call, timeout: float | None) -> None:
    pid, waiters, watcher = getattr(hub, "dynamo_waiters", (0, None, None))
    if waiters is None or watcher is None or pid != os.getpid():
        if watcher is not None:
            watcher.close()
        waiters = Waiters()
        watcher = hub.loop.io(waiters.descriptor, 1)
        hub.dynamo_waiters = os.getpid(), waiters, watcher
    ready, future = __import__("gevent.event").event.Event(), call.future
    waiters.add(call, ready.set)
    try:
        if not watcher.active:
            watcher.start(waiters.wake)
        ready.wait(timeout)
    finally:
        del waiters.waiting[future]
        if not waiters.waiting:
            watcher.stop()


def until_ready(call: Call, timeout: float | None = None) -> None:
    if (hub := gevent_hub()) is not None and not lib.dynamo_wait(call.future, 0):
        return wait_in_hub(hub, call, timeout)
    end = math.inf if timeout is None else time.monotonic() + timeout
    # Python runs signal handlers only between two calls.
    while (left := min(end - time.monotonic(), 0.05)) > 0:
        if lib.dynamo_wait(call.future, math.ceil(left * 1000)):
            break


def result_of(steps: Steps[T]) -> T:
    call = None
    try:
        while isinstance(call := next(steps), Call):
            until_ready(call)
        raise TypeError("an async function needs an AsyncClient")
    except StopIteration as end:
        result: T = end.value
        return result
    except BaseException:
        if isinstance(call, Call):
            call.abandon()
        steps.close()
        raise


def blocking(start: Callable[Concatenate[BaseClient, P], Steps[T]]
             ) -> Callable[Concatenate[BaseClient, P], T]:
    def method(client: BaseClient, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return result_of(start(client, *args, **kwargs))
    describe(method, start)
    return method


class Cursor(BaseCursor):
    """Iterates over a scan or a watch."""

    def __iter__(self) -> "Cursor":
        return self

    def __next__(self) -> Got:
        if (call := self._next()) is not None:
            until_ready(call, self._timeout)
            if (got := self._take(call)) is not None:
                return got
        raise StopIteration


class Client(BaseClient):
    __doc__ = BaseClient.__doc__
    require = blocking(calls.require)
    get = blocking(calls.get)
    value = blocking(calls.value)
    put = blocking(calls.put)
    delete = blocking(calls.delete)
    touch = blocking(calls.touch)
    add = blocking(calls.add)
    compare_and_set = blocking(calls.compare_and_set)
    update = blocking(calls.update)
    get_many = blocking(calls.get_many)
    put_many = blocking(calls.put_many)
    delete_many = blocking(calls.delete_many)

    def _waits(self) -> int:
        return MAY_BLOCK if gevent_hub() is None else 0

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @contextlib.contextmanager
    def lock(self, name: Data, *, ttl: Seconds | None = None,
             wait: Seconds | None = None) -> Iterator[Lock]:
        """Holds the lock during the block. Raises Conflict if it is not free within `wait`,
        and at the end if it was lost."""
        call = calls.lock(self, name, ttl, wait)
        try:
            held = Lock(result_of(calls.ready(call)))
            try:
                yield held
            except BaseException:
                with contextlib.suppress(Error):
                    result_of(calls.unlock(call))
                raise
            result_of(calls.unlock(call))
        finally:
            call.abandon()

    def scan(self, prefix: Data = b"", *, values: bool = True,
             timeout: Seconds | None = None) -> Cursor:
        """Returns the keys with the prefix, in no order. `timeout` is for each of them."""
        return Cursor(lib.dynamo_scan, self, prefix, calls.scan_options(values), timeout)

    def watch(self, prefix: Data = b"", *, since: str = "", current: bool = False,
              timeout: Seconds | None = None) -> Cursor:
        """Returns each later state of the keys with the prefix. `timeout` is for each of them."""
        cursor = Cursor(lib.dynamo_watch, self, prefix, calls.watch_options(since, current), timeout)
        result_of(calls.ready(cursor._opened))
        return cursor
