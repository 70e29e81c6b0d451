"""The client for asyncio. Each event loop watches one descriptor for all its requests."""
import asyncio
import contextlib
import functools
import weakref
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _calls as calls
from ._calls import Base, CursorBase, Data, Got, Lock
from ._native import Call, Error, Handle, lib

P = ParamSpec("P")
T = TypeVar("T")


class Waiters:
    """The tasks of one event loop that wait for futures of the library."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        pointer = lib.dynamo_queue_open()
        if pointer is None:
            raise Error("this process has too many open files; raise its limit (ulimit -n)",
                        "unreachable")
        self.queue = Handle(pointer, lib.dynamo_queue_close)
        self.waiting: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(lib.dynamo_queue_fd(self.queue), self.wake)

    def wake(self) -> None:
        while future := lib.dynamo_queue_take(self.queue):
            if (waiter := self.waiting.get(future)) is not None and not waiter.done():
                waiter.set_result(None)


LOOPS: "weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, Waiters]" = weakref.WeakKeyDictionary()


async def until_ready(call: Call[Any], cancels: bool = True) -> None:
    if call.future is None:
        return
    loop = asyncio.get_running_loop()
    if (waiters := LOOPS.get(loop)) is None:
        waiters = LOOPS[loop] = Waiters(loop)
    if call.future in waiters.waiting:
        raise RuntimeError("another task waits for the next item of this cursor")
    waiter = waiters.waiting[call.future] = loop.create_future()
    lib.dynamo_notify(call.future, waiters.queue)
    try:
        await waiter
    except BaseException:
        if cancels:
            lib.dynamo_cancel(call.future)
        raise
    finally:
        del waiters.waiting[call.future]


async def result_of(call: Call[T]) -> T:
    await until_ready(call)
    return call.result()


def awaitable(start: Callable[Concatenate[Base, P], Call[T]]
              ) -> Callable[Concatenate[Base, P], Coroutine[Any, Any, T]]:
    async def method(client: Base, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await result_of(start(client, *args, **kwargs))
    functools.update_wrapper(method, start)
    return method


class AsyncCursor(CursorBase):
    """Iterates over a scan or a watch."""

    def __aiter__(self) -> "AsyncCursor":
        return self

    async def __anext__(self) -> Got:
        if (call := self._next()) is not None:
            await until_ready(call, cancels=False)
            if (got := self._take(call)) is not None:
                return got
        raise StopAsyncIteration


class AsyncClient(Base):
    """As Client; a task that is cancelled cancels its request."""
    get = awaitable(calls.get)
    value = awaitable(calls.value)
    put = awaitable(calls.put)
    delete = awaitable(calls.delete)
    add = awaitable(calls.add)
    compare_and_set = awaitable(calls.compare_and_set)
    update = awaitable(calls.update)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()

    @contextlib.asynccontextmanager
    async def lock(self, name: Data, *, ttl: float | None = None,
                   wait: float | None = None) -> AsyncIterator[Lock]:
        call = calls.lock(self, name, ttl, wait)
        await until_ready(call)
        held = Lock(call)
        try:
            yield held
        except BaseException:
            with contextlib.suppress(Error):
                await result_of(calls.unlock(held))
            raise
        await result_of(calls.unlock(held))

    def scan(self, prefix: Data = b"", *, values: bool = True) -> AsyncCursor:
        return AsyncCursor(lib.dynamo_scan, self, prefix, calls.scan_options(values))

    async def watch(self, prefix: Data = b"", *, since: str = "",
                    current: bool = False) -> AsyncCursor:
        cursor = AsyncCursor(lib.dynamo_watch, self, prefix, calls.watch_options(since, current))
        await result_of(cursor._opened)
        return cursor
