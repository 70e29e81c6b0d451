"""The client for asyncio. Each event loop watches one descriptor for all its requests."""
import asyncio
import contextlib
import weakref
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _calls as calls
from ._calls import BaseClient, BaseCursor, Lock
from ._native import Call, Error, Waiters, lib
from ._steps import Steps, describe
from ._values import Data, Got, Seconds

P = ParamSpec("P")
T = TypeVar("T")
LOOPS: "weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, Waiters]" = weakref.WeakKeyDictionary()


async def until_ready(call: Call, timeout: float | None = None) -> None:
    if (future := call.future) is None:
        return
    loop = asyncio.get_running_loop()
    if (waiters := LOOPS.get(loop)) is None:
        waiters = LOOPS[loop] = Waiters()
        loop.add_reader(waiters.descriptor, waiters.wake)
    waiter = loop.create_future()

    def wake() -> None:
        if not waiter.done():
            waiter.set_result(None)

    waiters.add(call, wake)
    timer = None if timeout is None else loop.call_later(timeout, wake)
    try:
        await waiter
    finally:
        del waiters.waiting[future]
        if timer is not None:
            timer.cancel()


async def result_of(steps: Steps[T]) -> T:
    step = made = None
    try:
        while True:
            step = steps.send(made)
            made = await (until_ready(step) if isinstance(step, Call) else step)
    except StopIteration as end:
        result: T = end.value
        return result
    except BaseException:
        if isinstance(step, Call):
            step.abandon()
        steps.close()
        raise


def awaitable(start: Callable[Concatenate[BaseClient, P], Steps[T]]
              ) -> Callable[Concatenate[BaseClient, P], Coroutine[Any, Any, T]]:
    async def method(client: BaseClient, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await result_of(start(client, *args, **kwargs))
    describe(method, start)
    return method


class AsyncCursor(BaseCursor):
    """Iterates over a scan or a watch."""

    def __aiter__(self) -> "AsyncCursor":
        return self

    async def __anext__(self) -> Got:
        if (call := self._next()) is not None:
            await until_ready(call, self._timeout)
            if (got := self._take(call)) is not None:
                return got
        raise StopAsyncIteration


class AsyncClient(BaseClient):
    """As Client; a task that is cancelled cancels its request."""
    require = awaitable(calls.require)
    get = awaitable(calls.get)
    value = awaitable(calls.value)
    put = awaitable(calls.put)
    delete = awaitable(calls.delete)
    touch = awaitable(calls.touch)
    add = awaitable(calls.add)
    compare_and_set = awaitable(calls.compare_and_set)
    update = awaitable(calls.update)
    get_many = awaitable(calls.get_many)
    put_many = awaitable(calls.put_many)
    delete_many = awaitable(calls.delete_many)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()

    @contextlib.asynccontextmanager
    async def lock(self, name: Data, *, ttl: Seconds | None = None,
                   wait: Seconds | None = None) -> AsyncIterator[Lock]:
        """Holds the lock during the block. Raises Conflict if it is not free within `wait`,
        and at the end if it was lost."""
        call = calls.lock(self, name, ttl, wait)
        try:
            held = Lock(await result_of(calls.ready(call)))
            try:
                yield held
            except GeneratorExit:  # it may not wait any more
                raise
            except BaseException:
                with contextlib.suppress(Error):
                    await result_of(calls.unlock(call))
                raise
            await result_of(calls.unlock(call))
        finally:
            call.abandon()

    def scan(self, prefix: Data = b"", *, values: bool = True,
             timeout: Seconds | None = None) -> AsyncCursor:
        """Returns the keys with the prefix, in no order. `timeout` is for each of them."""
        return AsyncCursor(lib.dynamo_scan, self, prefix, calls.scan_options(values), timeout)

    async def watch(self, prefix: Data = b"", *, since: str = "", current: bool = False,
                    timeout: Seconds | None = None) -> AsyncCursor:
        """Returns each later state of the keys with the prefix. `timeout` is for each of them."""
        cursor = AsyncCursor(lib.dynamo_watch, self, prefix, calls.watch_options(since, current), timeout)
        await result_of(calls.ready(cursor._opened))
        return cursor
